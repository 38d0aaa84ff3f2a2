/*
 * Repairs, in the background, the index keys and species that older versions of
 * petstored write.
 *
 * Those daemons sort lists by the bytes of names, where "Ängel" comes behind
 * "Zorro". For names beyond ASCII they write other keys than pet_index.h makes, and
 * when they change a pet they leave those that they do not know. Theirs are
 * left here in return. So a pet may have keys of both kinds, and old ones; but
 * one always has the letters of its name, for whoever puts it into a list, or
 * gives it another name, writes his own kind.
 *
 * All daemons read the same lists, in the order of the store, so page tokens
 * are good everywhere. pet_list.c passes over the keys that a pet should not have.
 * Here they are replaced, for as long as the shop is open.
 */
#ifndef PETSTORE_PET_REPAIR_H
#define PETSTORE_PET_REPAIR_H

#include "petstore/pet_index.h"
#include "petstore/service.h"

#include <stdbool.h>

/* -- spelling -------------------------------------------------------------- */

/* All zero but the service. */
struct shop_spelling {
    const struct shop_service *service;
    char after[SHOP_INDEX_KEY_SIZE]; /* where to go on; "": at the start */
    bool complete;                   /* all were looked at once */
};

/* One round, for a ticker: true as long as there is more to do at once. */
bool shop_spelling_tick(void *arg);

/* All zero but the service. */
struct shop_sorting {
    const struct shop_service *service;
    enum shop_scope scope;
    char after[SHOP_INDEX_KEY_SIZE]; /* where to go on; "": at the start */
    bool complete;                   /* all were looked at once */
};

/* One round, for a ticker: true as long as there is more to do at once. */
bool shop_sorting_tick(void *arg);

#endif
