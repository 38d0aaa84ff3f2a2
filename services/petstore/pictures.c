#include "petstore/pictures.h"

#include "petstore/handlers.h"
#include "common/store.h"
#include "petstore/drawing.h"
#include "petstore/image.h"
#include "petstore/job.h"
#include "petstore/pet_record.h"
#include "petstore/picture_record.h"
#include "petstore/reject.h"

#include <sodium.h>

/* The maximum width and height of a picture. A browser needs 64 MiB to decode a
 * picture of this size. */
#define PIXELS_MAX 4096u

/* -- GetPicture ------------------------------------------------------------ */

static bool
drawing_make(struct rpcrt_ctx *ctx, const Petstore__Record__Pet *pet,
             ProtobufCBinaryData *ret_file)
{
    char *svg = rpcrt_ctx_alloc(ctx, SHOP_DRAWING_SIZE);

    if (svg != NULL) {
        ret_file->len = shop_draw(pet->species, pet->id, false, svg);
        ret_file->data = (uint8_t *)svg;
    }
    return svg != NULL;
}

#define TAG_BYTES 8u

/* Return a file's tag, which is the start of its hash in hexadecimal. Returns
 * NULL if out of memory. */
static char *
tag_make(struct rpcrt_ctx *ctx, const ProtobufCBinaryData *file)
{
    uint8_t hash[crypto_generichash_BYTES];
    char *tag = rpcrt_ctx_alloc(ctx, 2 * TAG_BYTES + 1);

    if (tag != NULL) {
        (void)crypto_generichash(hash, sizeof(hash), file->data, file->len,
                                 NULL, 0);
        (void)sodium_bin2hex(tag, 2 * TAG_BYTES + 1, hash, TAG_BYTES);
    }
    return tag;
}

static enum rpcrt_code
make_reply(struct rpcrt_ctx *ctx, const Petstore__Record__Pet *pet,
           const struct shop_picture *picture,
           Petstore__V1__GetPictureReply *reply)
{
    struct shop_image image = {.type = "image/svg+xml"};
    char *tag;

    if (!shop_picture_join(ctx, pet, picture, &reply->data)) {
        return rpcrt_ctx_no_memory(ctx);
    }
    if (!shop_image_read(reply->data.data, reply->data.len, &image) &&
        !drawing_make(ctx, pet, &reply->data)) {
        return rpcrt_ctx_no_memory(ctx);
    }
    tag = tag_make(ctx, &reply->data);
    if (tag == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    reply->content_type = image.type;
    reply->tag = tag;
    return RPCRT_OK;
}

static enum rpcrt_code
get(struct shop_job *job)
{
    const Petstore__V1__GetPictureRequest *request = job->request;
    struct shop_picture picture;
    struct common_record pet;
    enum rpcrt_code code;

    if (shop_pet_id_ok(request->pet_id)) {
        shop_picture_read(job->work, request->pet_id, &picture);
    }
    code = shop_pet_find(job->work, job->ctx, request->pet_id, &pet);
    return code == RPCRT_OK
               ? make_reply(job->ctx, shop_pet_of(&pet), &picture, job->reply)
               : code;
}

enum rpcrt_code
shop_pictures_get(void *self, struct rpcrt_ctx *ctx,
                  const Petstore__V1__GetPictureRequest *request,
                  Petstore__V1__GetPictureReply *reply)
{
    return shop_job_run(self, ctx, SHOP_VISITOR, get, request, reply);
}

/* -- SetPicture ------------------------------------------------------------ */

static enum rpcrt_code
file_check(struct rpcrt_ctx *ctx, const ProtobufCBinaryData *file)
{
    const Petstore__V1__Reason reason = PETSTORE__V1__REASON__PICTURE_INVALID;
    struct shop_image image;

    if (file->len == 0) {
        return RPCRT_OK;
    }
    if (file->len > SHOP_PICTURE_SIZE_MAX) {
        return shop_reject_for(
            ctx, RPCRT_INVALID_ARGUMENT, reason,
            "the picture has %zu bytes; the limit is %u. The "
            "staff's page scales photos down",
            file->len, SHOP_PICTURE_SIZE_MAX);
    }
    if (!shop_image_read(file->data, file->len, &image)) {
        return shop_reject_for(ctx, RPCRT_INVALID_ARGUMENT, reason,
                               "the picture must be a PNG or JPEG file");
    }
    if (image.width > PIXELS_MAX || image.height > PIXELS_MAX) {
        return shop_reject_for(
            ctx, RPCRT_INVALID_ARGUMENT, reason,
            "the picture has %u x %u pixels; the limit is %u a side",
            image.width, image.height, PIXELS_MAX);
    }
    return RPCRT_OK;
}

/* Validate an uploaded file, and return a copy without its metadata in
 * `ret_file`. Errors are set on `ctx`. */
static enum rpcrt_code
file_prepare(struct rpcrt_ctx *ctx, const ProtobufCBinaryData *file,
             ProtobufCBinaryData *ret_file)
{
    enum rpcrt_code code = file_check(ctx, file);

    *ret_file = *file;
    if (code != RPCRT_OK || file->len == 0) {
        return code;
    }
    ret_file->data = rpcrt_ctx_copy(ctx, file->data, file->len);
    if (ret_file->data == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    ret_file->len = shop_image_strip(ret_file->data, file->len);
    return RPCRT_OK;
}

static enum rpcrt_code
set(struct shop_job *job)
{
    const Petstore__V1__SetPictureRequest *request = job->request;
    const Petstore__Record__Pet *pet;
    struct common_record record;
    ProtobufCBinaryData file;
    enum rpcrt_code code = file_prepare(job->ctx, &request->data, &file);

    if (code == RPCRT_OK) {
        code = shop_pet_find(job->work, job->ctx, request->pet_id, &record);
    }
    if (code == RPCRT_OK) {
        code = shop_pet_check_available(job->ctx, shop_pet_of(&record));
    }
    if (code != RPCRT_OK) {
        return code;
    }
    pet = shop_pet_of(&record);
    common_expect(job->work, &record);
    /* The pet is rewritten unchanged, because a commit with a put must write a
     * record that it expects. */
    shop_pet_put(job->work, pet, pet);
    shop_picture_put(job->work, pet, file.data, file.len);
    return common_commit(job->work) == RPCRT_OK
               ? RPCRT_OK
               : common_work_fail(job->work, job->ctx);
}

enum rpcrt_code
shop_pictures_set(void *self, struct rpcrt_ctx *ctx,
                  const Petstore__V1__SetPictureRequest *request,
                  Petstore__V1__SetPictureReply *reply)
{
    return shop_job_run(self, ctx, SHOP_STAFF, set, request, reply);
}
