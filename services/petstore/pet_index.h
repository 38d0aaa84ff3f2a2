/*
 * The index keys of pets, which list the pets in each sort order. No I/O.
 *
 *   list/<scope>/<order>/<species>/<sort key>/<id>
 *
 *   scope     all     every pet, regardless of its status
 *             free    only AVAILABLE pets
 *   order     price   sort key: 16 hexadecimal digits
 *             name    sort key: the first 64 bytes of shop_text_letters()
 *             newest  sort key: the time added, 16 hexadecimal digits
 *   species   the first 20 bytes, or "*" in the list of all species
 *
 * Names and species are escaped. ASCII letters become lower case, and each byte
 * from ' ' to '0', including '/', becomes '0' and a letter. So the keys sort
 * like the texts, and a name sorts before longer names that begin with it.
 * Truncated bytes don't affect the order, and filters must check them in the
 * pet's record.
 *
 * A store may also hold keys of the old format, which has the name's bytes
 * without shop_text_letters(). The formats differ only for non-ASCII names: see
 * pet_repair.h.
 */
#ifndef PETSTORE_PET_INDEX_H
#define PETSTORE_PET_INDEX_H

#include "petstore/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The buffer size for the longest index key and its terminating NUL. */
#define SHOP_INDEX_KEY_SIZE 257u
/* The number of keys that a pet has in one scope. */
#define SHOP_INDEX_KEYS 6u

enum shop_scope { SHOP_SCOPE_ALL, SHOP_SCOPE_FREE };
enum shop_order { SHOP_ORDER_PRICE, SHOP_ORDER_NAME, SHOP_ORDER_NEWEST };

/* Format all of a pet's keys in `scope`. Each position in `ret_keys` has the
 * same sort order for every pet. The pet's fields must be valid according to
 * petstore.proto. */
void shop_index_keys(const Petstore__Record__Pet *pet, enum shop_scope scope,
                     char ret_keys[SHOP_INDEX_KEYS][SHOP_INDEX_KEY_SIZE]);

/* The buffer size for the species in a key, with its terminating NUL. */
#define SHOP_INDEX_SPECIES_SIZE 21u
/* Extract the species, which may be truncated, from an index key. Gives "" for
 * a key in the list of all species. */
void shop_index_species(const char *key,
                        char ret_species[SHOP_INDEX_SPECIES_SIZE]);

/* Format the prefix of all keys in one list. `species` is in lower case, or
 * NULL for the list of all species. */
void shop_index_prefix(enum shop_scope scope, enum shop_order order,
                       const char *species,
                       char ret_prefix[SHOP_INDEX_KEY_SIZE]);

/* Format the lower bound for keys that have at least `price`, in the list by
 * price that has the given `prefix`. */
void shop_index_price(const char *prefix, int64_t price,
                      char ret_key[SHOP_INDEX_KEY_SIZE]);

/* Return the pet's id, which is the last part of `key`. */
const char *shop_index_id(const char *key);
/* Return the scope that `key` belongs to. */
enum shop_scope shop_index_scope(const char *key);

/* Return true if `key`, from a list by name, has a non-ASCII name. */
bool shop_index_beyond_ascii(const char *key);

/* Write `key`, from a list by name, to `ret_key` in the current format. Returns
 * true if the two differ, because `key` has the name's raw bytes. */
bool shop_index_is_old_format(const char *key,
                              char ret_key[SHOP_INDEX_KEY_SIZE]);

#endif
