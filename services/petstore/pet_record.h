/*
 * Pets in the store. A pet has one record and several index entries
 * (pet_index.h). Only this module decides which entries to write, so that they
 * always agree with the record.
 *
 * A pet is in six lists: by price, name and age, both among all pets and within
 * its species. It has two entries in each, one permanent and one while it is
 * AVAILABLE. Reserving, selling or releasing a pet therefore costs seven
 * operations, and a cart of 16 pets fits into one transaction.
 */
#ifndef PETSTORE_PET_RECORD_H
#define PETSTORE_PET_RECORD_H

#include "petstore/record.pb-c.h"
#include "petstore/service.h"
#include "petstore/v1/petstore.pb-c.h"

#include <stdbool.h>

/* Return true if `id` is a valid pet id, and therefore safe to use in a key. */
bool shop_pet_id_ok(const char *id);

/* Queue a read of a pet for the next common_read_now() on `work`. `id` must
 * pass shop_pet_id_ok(). */
void shop_pet_read(struct common_work *work, const char *id,
                   struct common_record *ret_record);

/* Read a pet that must exist, together with any other reads queued in `work`.
 * Returns OK, NOT_FOUND (PET_UNKNOWN), or the store's error. Errors are set on
 * `ctx`. */
enum rpcrt_code shop_pet_find(struct common_work *work, struct rpcrt_ctx *ctx,
                              const char *id, struct common_record *ret_record);

/* Return OK if `pet` is AVAILABLE, and so may be changed. Otherwise fail `ctx`
 * with FAILED_PRECONDITION (PET_NOT_AVAILABLE). */
enum rpcrt_code shop_pet_check_available(struct rpcrt_ctx *ctx,
                                         const Petstore__Record__Pet *pet);

/* Return the pet in a record that has been read, or NULL if it doesn't
 * exist. */
const Petstore__Record__Pet *shop_pet_of(const struct common_record *record);

/*
 * Add a pet's record and the changes to its index entries to the next commit of
 * `work`. The caller adds the expectations. A failure is recorded in `work`.
 *
 * `before` is the pet as it was read, or NULL for a new pet. `after` has the
 * same `id` and `added_at_ms`, or is NULL to remove the pet.
 */
void shop_pet_put(struct common_work *work, const Petstore__Record__Pet *before,
                  const Petstore__Record__Pet *after);

/* The callback for an index key that must be added (`present` is true) or
 * deleted. `key` is valid only during the callback. */
typedef void shop_pet_entry_fn(void *arg, const char *key, bool present);
/* Call `fn` for each index key that differs between `before` and `after`. NULL
 * means that the pet doesn't exist. */
void shop_pet_entries(const Petstore__Record__Pet *before,
                      const Petstore__Record__Pet *after, shop_pet_entry_fn *fn,
                      void *arg);

/* Return true if `key` is one of the index keys that `pet` should have. Returns
 * false if `pet` is NULL. */
bool shop_pet_has_key(const Petstore__Record__Pet *pet, const char *key);

/* Replace the wrong index `key` with the keys that the pet in `record` should
 * have in the same scope, in the next commit of `work`. */
void shop_pet_repair_key(struct common_work *work,
                         const struct common_record *record, const char *key);

#endif
