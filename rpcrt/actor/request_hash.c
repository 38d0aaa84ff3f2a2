#include "actor/request_hash.h"

#include "actor/turn.h"
#include "core/alloc.h"
#include "core/member.h"
#include "wire/protobuf/pack.h"
#include <string.h>

struct hasher {
    const struct rpcrt__hash_key *key;
    const struct rpcrt_file *file;
    bool portable;
    bool out_of_memory;
};

static uint64_t hash_message(struct hasher *hasher,
                             const ProtobufCMessage *message);

static uint64_t
hash_submessage(struct hasher *hasher, const ProtobufCMessage *message)
{
    uint8_t *bytes;
    uint64_t hash;
    size_t size;

    if (!hasher->portable || rpcrt__has_secret(hasher->file, message)) {
        return hash_message(hasher, message);
    }
    size = rpcrt__packed_size(message);
    bytes = rpcrt__alloc(size + 1);
    if (bytes == NULL) {
        hasher->out_of_memory = true;
        return 0;
    }
    rpcrt__pack_checked(message, size, bytes);
    hash = rpcrt__hash(hasher->key, bytes, size);
    rpcrt__free(bytes);
    return hash;
}

static uint64_t
hash_number(const struct hasher *hasher, ProtobufCType type, const void *value)
{
    size_t size = rpcrt__element_size(type);
    int64_t wide;

    if (!hasher->portable || size == sizeof wide) {
        return rpcrt__hash(hasher->key, value, size);
    }
    if (type == PROTOBUF_C_TYPE_UINT32) {
        wide = *(const uint32_t *)value;
    } else {
        int32_t bits;

        memcpy(&bits, value, sizeof bits);
        wide = bits;
    }
    return rpcrt__hash(hasher->key, &wide, sizeof wide);
}

static uint64_t
hash_value(struct hasher *hasher, ProtobufCType type, const void *value)
{
    const ProtobufCBinaryData *bytes = value;
    const char *const *text = value;

    switch (type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        return hash_submessage(hasher, *(ProtobufCMessage *const *)value);
    case PROTOBUF_C_TYPE_STRING:
        return *text == NULL ? 0
                             : rpcrt__hash(hasher->key, *text, strlen(*text));
    case PROTOBUF_C_TYPE_BYTES:
        return rpcrt__hash(hasher->key, bytes->data, bytes->len);
    default:
        return hash_number(hasher, type, value);
    }
}

/* Hash a message field by field. Returns 0 if it has unknown fields. */
static uint64_t
hash_message(struct hasher *hasher, const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    uint64_t words[3] = {1};

    if (message->n_unknown_fields > 0) {
        return 0;
    }
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        size_t n = rpcrt__member_count(field, message);

        if (n == 0 ||
            rpcrt__member_is_sensitive(hasher->file, type, field->id)) {
            continue;
        }
        words[1] = field->id;
        for (size_t j = 0; j < n; j++) {
            words[2] = hash_value(hasher, field->type,
                                  rpcrt__member_at(field, message, j));
            if (words[2] == 0) {
                return 0;
            }
            words[0] = rpcrt__hash(hasher->key, words, sizeof words);
        }
    }
    return words[0];
}

bool
rpcrt__request_hash(const struct rpcrt__hash_key *key,
                    const struct rpcrt_file *file,
                    const ProtobufCMessage *request,
                    Rpcrt__Actor__V1__Identity *identity)
{
    struct hasher hasher = {.key = key, .file = file};

    identity->request = hash_message(&hasher, request);
    hasher.portable = true;
    /* Don't pack unknown fields, which may be sensitive. */
    identity->portable_request =
        identity->request == 0 ? 0 : hash_message(&hasher, request);
    return !hasher.out_of_memory;
}

bool
rpcrt__request_matches(const Rpcrt__Actor__V1__Identity *a,
                       const Rpcrt__Actor__V1__Identity *b)
{
    return a->request == b->request || a->request == 0 || b->request == 0 ||
           (a->portable_request != 0 &&
            a->portable_request == b->portable_request);
}
