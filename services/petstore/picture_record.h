/*
 * Pictures that staff have uploaded, in the store. Each file is split into
 * parts that fit into a value, and all parts change in one commit.
 *
 * There are four parts, and the commit also has the pet's record.
 */
#ifndef PETSTORE_PICTURE_RECORD_H
#define PETSTORE_PICTURE_RECORD_H

#include "petstore/record.pb-c.h"
#include "petstore/service.h"

/* The maximum size of a picture file, in bytes. With its overhead, the file
 * fits into one transaction of any store; etcd accepts 1.5 MiB. */
#define SHOP_PICTURE_SIZE_MAX (1u << 20)
#define SHOP_PICTURE_PARTS 4u

struct shop_picture {
    struct common_record parts[SHOP_PICTURE_PARTS];
};

/* Queue reads of a picture's parts for the next common_read_now() on `work`.
 * Read the pet in the same request. `pet_id` must pass shop_pet_id_ok(). */
void shop_picture_read(struct common_work *work, const char *pet_id,
                       struct shop_picture *ret_picture);

/* Join a picture's parts into a file, allocated from `ctx`. The file is empty
 * if the pet has no picture. Returns false if out of memory. */
RPCRT_MUST_CHECK bool shop_picture_join(struct rpcrt_ctx *ctx,
                                        const Petstore__Record__Pet *pet,
                                        const struct shop_picture *picture,
                                        ProtobufCBinaryData *ret_file);

/* Replace the pet's picture in the next commit of `work`. `size` is at most
 * SHOP_PICTURE_SIZE_MAX, and 0 deletes the picture. */
void shop_picture_put(struct common_work *work,
                      const Petstore__Record__Pet *pet, const uint8_t *bytes,
                      size_t size);

#endif
