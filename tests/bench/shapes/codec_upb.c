/*
 * upb, with an arena whose first block holds the whole message. It copies strings out of the input,
 * as rpcrt and C++ do.
 */
#include "bench/shapes/codec.h"

#include <upb/json/decode.h>
#include <upb/json/encode.h>
#include <upb/wire/decode.h>
#include <upb/wire/encode.h>

#include "shapes.upbdefs.h"

static _Alignas(16) char block[16 << 20];
static upb_DefPool *pool;
static const upb_MessageDef *type;
static const upb_MiniTable *table;
static upb_Arena *loaded_arena;
static upb_Message *loaded;

static bool
decode(const struct bytes *binary, upb_Message *message, upb_Arena *arena)
{
    return upb_Decode(binary->data, binary->size, message, table, NULL, 0,
                      arena) == kUpb_DecodeStatus_Ok;
}

static bool
encode(const upb_Message *message, upb_Arena *arena, const char *result_path)
{
    char *bytes;
    size_t size;

    if (upb_Encode(message, table, 0, arena, &bytes, &size) !=
        kUpb_EncodeStatus_Ok) {
        return false;
    }
    if (result_path != NULL) {
        file_write(result_path, bytes, size);
    }
    return true;
}

static bool
parse(const struct bytes *json, upb_Message *message, upb_Arena *arena)
{
    upb_Status status;

    upb_Status_Clear(&status);
    return upb_JsonDecode(json->data, json->size, message, type, pool, 0, arena,
                          &status);
}

static bool
print(const char *result_path)
{
    upb_Status status;
    size_t size;

    upb_Status_Clear(&status);
    size = upb_JsonEncode(loaded, type, pool, 0, block, sizeof block, &status);
    if (size < sizeof block && result_path != NULL) {
        file_write(result_path, block, size);
    }
    return size < sizeof block;
}

const char *
codec_name(void)
{
    return "upb " UPB_RELEASE;
}

bool
codec_load(const struct codec_input *input)
{
    if (pool == NULL) {
        pool = upb_DefPool_New();
        type = shapes_Box_getmsgdef(pool);
        table = upb_MessageDef_MiniTable(type);
    } else {
        upb_Arena_Free(loaded_arena);
    }
    loaded_arena = upb_Arena_New();
    loaded = upb_Message_New(table, loaded_arena);
    return decode(&input->binary, loaded, loaded_arena);
}

bool
codec_run(enum codec_operation operation, const struct codec_input *input,
          const char *result_path)
{
    upb_Arena *arena;
    bool ok;

    if (operation == CODEC_PRINT) {
        return print(result_path);
    }
    arena = upb_Arena_Init(block, sizeof block, &upb_alloc_global);
    if (operation == CODEC_DECODE || operation == CODEC_PARSE) {
        upb_Message *message = upb_Message_New(table, arena);

        ok = operation == CODEC_DECODE ? decode(&input->binary, message, arena)
                                       : parse(&input->json, message, arena);
        ok = ok && (result_path == NULL || encode(message, arena, result_path));
    } else {
        ok = encode(loaded, arena, result_path);
    }
    upb_Arena_Free(arena);
    return ok;
}
