/*
 * The fields of a pet: checks them, and copies them from requests to the stored
 * record and from there to replies. A new field goes here.
 */
#ifndef PETSTORE_PET_FIELDS_H
#define PETSTORE_PET_FIELDS_H

#include "petstore/job.h"
#include "petstore/record.pb-c.h"
#include "petstore/v1/petstore.pb-c.h"

/* Validate the pet of an AddPet request, and build its record. Returns OK, or
 * an error that is set on the job's call. */
enum rpcrt_code shop_pet_make(const struct shop_job *job,
                              const Petstore__V1__Pet *request,
                              Petstore__Record__Pet *ret_pet);

/* Return true if `added`, a record from shop_pet_make(), only repeats the
 * AddPet that created `stored`. */
bool shop_pet_same(const Petstore__Record__Pet *stored,
                   const Petstore__Record__Pet *added);

/* Apply an UpdatePet request to a copy of `before`, and validate the result.
 * Returns OK, or an error that is set on the job's call. */
enum rpcrt_code shop_pet_update(const struct shop_job *job,
                                const Petstore__Record__Pet *before,
                                const Petstore__V1__UpdatePetRequest *request,
                                Petstore__Record__Pet *ret_after);

/* Convert a stored pet to a reply message, allocated from `ctx`. The message
 * borrows the strings of `record`. Returns NULL if out of memory. */
Petstore__V1__Pet *shop_pet_message(const struct shop_service *service,
                                    struct rpcrt_ctx *ctx,
                                    const Petstore__Record__Pet *record);

#endif
