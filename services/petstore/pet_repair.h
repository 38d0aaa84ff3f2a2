/*
 * Migrates, in the background, pets that are stored in an old format.
 *
 * In the old format of the lists by name, a key has the name's raw bytes, so "Ängel"
 * follows "Zorro". For non-ASCII names, such keys differ from those of pet_index.h,
 * and a change of the pet leaves them behind. So a pet may have keys in both formats,
 * and stale keys. But it always has a key with its current name. pet_list.c skips the
 * keys that a pet shouldn't have, and this module replaces them. Meanwhile a client
 * may miss a pet that moves between two pages.
 *
 * Species are stored in one spelling: normalized (NFC), in lower case, and without
 * surrounding spaces. In the old format, only ASCII letters are in lower case, as in
 * "lÖwe" or "dog ". No query finds those pets, so this module rewrites them.
 *
 * Each server makes a pass at full speed when it starts. If that finds something or
 * fails, slow passes follow, until one finds nothing.
 */
#ifndef PETSTORE_PET_REPAIR_H
#define PETSTORE_PET_REPAIR_H

#include "petstore/pet_index.h"
#include "petstore/service.h"

#include <stdbool.h>

struct shop_passes {
    bool complete; /* the first pass has finished */
    bool unclean;  /* this pass has found something, or failed to check it */
    bool done;     /* a pass has found nothing, so ticks do nothing */
};

/* The progress of the species repair. Set `service`, and zero the other
 * fields. */
struct shop_spelling {
    const struct shop_service *service;
    char after[SHOP_INDEX_KEY_SIZE]; /* the key to resume after; "": start
                                        over */
    struct shop_passes passes;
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
    struct shop_passes passes;
};

/* Repair the next batch of keys in the lists by name. This is a ticker's task,
 * and `arg` is a struct shop_sorting. Returns true to run again at once, until
 * the first pass has finished; false if the scan fails. */
bool shop_sorting_tick(void *arg);

#endif
