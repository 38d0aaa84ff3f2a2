/*
 * Repairs, in the background, the index keys and species that older versions of
 * petstored write.
 *
 * Older versions sort lists by the bytes of names, so "Ängel" follows "Zorro".
 * For non-ASCII names, their keys differ from those of pet_index.h. When either
 * version changes a pet, it leaves the other version's keys behind. So a pet
 * may have keys in both formats, and stale keys. But it always has a key with
 * its current name, because any server that adds a pet to a list, or renames
 * it, writes a key in its own format.
 *
 * All servers read the same lists in the store's order, so a page token works
 * on any of them. pet_list.c skips the keys that a pet shouldn't have, and this
 * module replaces them for as long as the server runs.
 *
 * Each server checks all keys when it starts, and then 128 a second. Meanwhile
 * an older version may list a pet twice, and a client may miss a pet that moves
 * between two pages.
 *
 * Species are stored in one spelling: normalized (NFC), in lower case, and
 * without surrounding spaces. Older versions store "lÖwe" and "dog " as they
 * arrive. Every ten seconds, each server checks one key for each of up to 64
 * species, and rewrites the pets that have another spelling.
 */
#ifndef PETSTORE_PET_REPAIR_H
#define PETSTORE_PET_REPAIR_H

#include "petstore/pet_index.h"
#include "petstore/service.h"

#include <stdbool.h>

/* -- spelling -------------------------------------------------------------- */

/* The progress of the species repair. Set `service`, and zero the other
 * fields. */
struct shop_spelling {
    const struct shop_service *service;
    char after[SHOP_INDEX_KEY_SIZE]; /* the key to resume after; "": start
                                        over */
    bool complete;                   /* one full pass has finished */
};

/* Repair the spelling of the next few species. This is a ticker's task, and
 * `arg` is a struct shop_spelling. Returns true to run again at once, until the
 * first pass has finished; false after a failure. */
bool shop_spelling_tick(void *arg);

/* The progress of the repair of lists by name. Set `service`, and zero the
 * other fields. */
struct shop_sorting {
    const struct shop_service *service;
    enum shop_scope scope;
    char after[SHOP_INDEX_KEY_SIZE]; /* the key to resume after; "": start of
                                        `scope` */
    bool complete;                   /* one full pass has finished */
};

/* Repair the next batch of keys in the lists by name. This is a ticker's task,
 * and `arg` is a struct shop_sorting. Returns true to run again at once, until
 * the first pass has finished; false if the scan fails. */
bool shop_sorting_tick(void *arg);

#endif
