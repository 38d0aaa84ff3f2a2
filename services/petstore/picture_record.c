#include "petstore/picture_record.h"

#include <string.h>

#define PART_SIZE (SHOP_PICTURE_SIZE_MAX / SHOP_PICTURE_PARTS)

static char *
part_key(struct common_work *work, const char *pet_id, unsigned number)
{
    return common_work_format(work, "picture/%s/%u", pet_id, number);
}

void
shop_picture_read(struct common_work *work, const char *pet_id,
                  struct shop_picture *ret_picture)
{
    unsigned i;

    for (i = 0; i < SHOP_PICTURE_PARTS; i++) {
        common_read(work, part_key(work, pet_id, i),
                    &petstore__record__picture_part__descriptor,
                    &ret_picture->parts[i]);
    }
}

/* Return the data of a picture part, or NULL if the part is missing or belongs
 * to an earlier pet with the same id. A store may still hold the parts of a
 * removed pet. */
static const ProtobufCBinaryData *
part_of(const Petstore__Record__Pet *pet, const struct common_record *record)
{
    const Petstore__Record__PicturePart *part =
        (const Petstore__Record__PicturePart *)record->message;

    return part != NULL && part->added_at_ms == pet->added_at_ms ? &part->data
                                                                 : NULL;
}

bool
shop_picture_join(struct rpcrt_ctx *ctx, const Petstore__Record__Pet *pet,
                  const struct shop_picture *picture,
                  ProtobufCBinaryData *ret_file)
{
    const ProtobufCBinaryData *part;
    size_t size = 0;
    uint8_t *file;
    unsigned i;

    for (i = 0; i < SHOP_PICTURE_PARTS; i++) {
        part = part_of(pet, &picture->parts[i]);
        size += part == NULL ? 0 : part->len;
    }
    *ret_file = (ProtobufCBinaryData){0, NULL};
    if (size == 0) {
        return true;
    }
    file = rpcrt_ctx_alloc(ctx, size);
    if (file == NULL) {
        return false;
    }
    for (i = 0; i < SHOP_PICTURE_PARTS; i++) {
        part = part_of(pet, &picture->parts[i]);
        if (part != NULL && part->len > 0) {
            memcpy(file + ret_file->len, part->data, part->len);
            ret_file->len += part->len;
        }
    }
    ret_file->data = file;
    return true;
}

void
shop_picture_put(struct common_work *work, const Petstore__Record__Pet *pet,
                 const uint8_t *bytes, size_t size)
{
    Petstore__Record__PicturePart part = PETSTORE__RECORD__PICTURE_PART__INIT;
    unsigned i;

    part.added_at_ms = pet->added_at_ms;
    for (i = 0; i < SHOP_PICTURE_PARTS; i++) {
        const char *key = part_key(work, pet->id, i);

        if (size == 0) {
            common_delete(work, key);
            continue;
        }
        /* the bytes are never modified */
        part.data.data = (uint8_t *)(uintptr_t)bytes;
        part.data.len = size < PART_SIZE ? size : PART_SIZE;
        common_put(work, key, &part.base);
        bytes += part.data.len;
        size -= part.data.len;
    }
}
