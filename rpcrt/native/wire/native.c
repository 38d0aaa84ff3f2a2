/*
 * This file checks each frame by itself. The session or connection checks the
 * rules that depend on which calls are open.
 */
#include "native/wire/native.h"

#include <inttypes.h>

/* -- writing --------------------------------------------------------------- */

uint8_t *
rpcrt__put_header(uint8_t *at, const struct rpcrt__header *header)
{
    *at++ = RPCRT__WIRE_VERSION;
    *at++ = header->flags;
    at = rpcrt__put_u16(at, header->keep);
    at = rpcrt__put_u32(at, 0);
    at = rpcrt__put_u64(at, header->session);
    return rpcrt__put_u64(at, header->seq);
}

uint8_t *
rpcrt__put_hello(uint8_t *at, const struct rpcrt__hello *hello)
{
    at = rpcrt__put_u32(at, hello->contexts);
    at = rpcrt__put_u32(at, hello->message_size_max);
    at = rpcrt__put_u64(at, hello->instance);
    at = rpcrt__put_u32(at, hello->stream_window);
    at = rpcrt__put_u32(at, hello->transport_size_max);
    at = rpcrt__put_u32(at, hello->features);
    return rpcrt__put_u32(at, hello->calls_max);
}

uint8_t *
rpcrt__put_room(uint8_t *at, uint8_t type, uint64_t call, uint32_t size)
{
    at = rpcrt__put_frame(at, type, 0, 0, 0, RPCRT__ROOM_SIZE);
    return rpcrt__put_u32(rpcrt__put_u64(at, call), size);
}

uint8_t *
rpcrt__put_headers(uint8_t *at, const struct rpcrt__headers *headers)
{
    at = rpcrt__put_u16(at, headers->n_metadata);
    return rpcrt__put_u16(at, 0);
}

bool
rpcrt__fit(size_t capacity, size_t fixed, uint32_t rest, uint32_t *ret_size)
{
    uint32_t size = rest < RPCRT_DATA_FRAME_MAX ? rest : RPCRT_DATA_FRAME_MAX;

    if (capacity <
        fixed + (size < RPCRT__CHUNK_MIN ? size : RPCRT__CHUNK_MIN)) {
        return false;
    }
    capacity -= fixed;
    *ret_size = size < capacity ? size : (uint32_t)capacity;
    return true;
}

/* -- reading --------------------------------------------------------------- */

void
rpcrt__get_hello(const struct rpcrt__frame *frame,
                 struct rpcrt__hello *ret_hello)
{
    ret_hello->contexts = rpcrt__get_u32(frame->payload);
    ret_hello->message_size_max = rpcrt__get_u32(frame->payload + 4);
    ret_hello->instance = rpcrt__get_u64(frame->payload + 8);
    ret_hello->stream_window = rpcrt__get_u32(frame->payload + 16);
    ret_hello->transport_size_max = rpcrt__get_u32(frame->payload + 20);
    ret_hello->features = rpcrt__get_u32(frame->payload + 24);
    ret_hello->calls_max = rpcrt__get_u32(frame->payload + 28);
    if (ret_hello->transport_size_max < RPCRT_TRANSPORT_MESSAGE_MAX) {
        ret_hello->transport_size_max = RPCRT_TRANSPORT_MESSAGE_MAX;
    } else if (ret_hello->transport_size_max > RPCRT_TRANSPORT_MESSAGE_LARGE) {
        ret_hello->transport_size_max = RPCRT_TRANSPORT_MESSAGE_LARGE;
    }
}

void
rpcrt__get_call_open(const struct rpcrt__frame *frame,
                     struct rpcrt__call_open *ret_open)
{
    const uint8_t *at = frame->payload;
    uint32_t head_size = RPCRT__CALL_SIZE + rpcrt__stamp_size(frame->flags);

    ret_open->call = frame->call;
    ret_open->json = 0;
    ret_open->is_probe = false;
    ret_open->predates_drain = false;
    ret_open->user_agent = NULL;
    ret_open->stamp_flags = frame->flags & (RPCRT__STAMPED | RPCRT__RETRY);
    ret_open->stamp = head_size > RPCRT__CALL_SIZE
                          ? rpcrt__get_u64(at + RPCRT__CALL_SIZE)
                          : 0;
    ret_open->deadline_ns = 0;
    ret_open->timeout_ms = rpcrt__get_u32(at);
    ret_open->message_size = rpcrt__get_u32(at + 4);
    ret_open->metadata_size = rpcrt__get_u32(at + 8);
    ret_open->n_metadata = rpcrt__get_u16(at + 12);
    ret_open->metadata = at + head_size;
    ret_open->data = ret_open->metadata + ret_open->metadata_size;
    ret_open->data_size = frame->size - head_size - ret_open->metadata_size;
}

void
rpcrt__get_data(const struct rpcrt__frame *frame, struct rpcrt__data *ret_data)
{
    unsigned skip = (frame->flags & RPCRT__START) != 0 ? 4 : 0;

    ret_data->call = frame->call;
    ret_data->starts = skip > 0;
    ret_data->ends = (frame->flags & RPCRT__END) != 0;
    ret_data->message_size = skip > 0 ? rpcrt__get_u32(frame->payload) : 0;
    ret_data->size = frame->size - skip;
    ret_data->bytes = frame->payload + skip;
}

void
rpcrt__get_status(const struct rpcrt__frame *frame,
                  struct rpcrt__status *ret_status)
{
    *ret_status = (struct rpcrt__status){
        .call = frame->call, .refused = (frame->flags & RPCRT__REFUSED) != 0};
    rpcrt__read_status(frame->payload, ret_status);
}

void
rpcrt__get_headers(const struct rpcrt__frame *frame,
                   struct rpcrt__headers *ret_headers)
{
    ret_headers->call = frame->call;
    ret_headers->n_metadata = rpcrt__get_u16(frame->payload);
    ret_headers->metadata = frame->payload + RPCRT__HEADERS_SIZE;
    ret_headers->metadata_size = frame->size - RPCRT__HEADERS_SIZE;
}

/* The rules for one frame type. */
struct shape {
    const char *name;
    bool from[2];      /* the sides that may send the frame, indexed by enum
                          rpcrt__side */
    uint8_t flags[2];  /* the flags that each side may set */
    bool has_call;     /* the frame belongs to a call */
    uint32_t size_min; /* smallest payload, in bytes */
    uint32_t size_max;
};

static const struct shape shapes[] = {
    [RPCRT__FRAME_HELLO] = {"HELLO",
                            {true, true},
                            {0, 0},
                            false,
                            RPCRT__HELLO_SIZE,
                            RPCRT_DATA_FRAME_MAX},
    [RPCRT__FRAME_METHOD] =
        {"METHOD", {true, false}, {0, 0}, false, 1, RPCRT_METHOD_PATH_MAX},
    [RPCRT__FRAME_CALL] = {"CALL",
                           {true, false},
                           {(unsigned)RPCRT__END | RPCRT__STAMPED |
                                RPCRT__RETRY,
                            0},
                           true,
                           RPCRT__CALL_SIZE,
                           RPCRT__CALL_SIZE + RPCRT__STAMP_SIZE +
                               RPCRT_METADATA_BYTES_MAX + RPCRT_DATA_FRAME_MAX},
    [RPCRT__FRAME_DATA] = {"DATA",
                           {true, true},
                           {RPCRT__START | RPCRT__END,
                            RPCRT__START | RPCRT__END},
                           true,
                           0,
                           RPCRT_DATA_FRAME_MAX + 4},
    [RPCRT__FRAME_CANCEL] = {"CANCEL", {true, false}, {0, 0}, true, 0, 0},
    [RPCRT__FRAME_STATUS] = {"STATUS",
                             {false, true},
                             {0, RPCRT__REFUSED},
                             true,
                             RPCRT__STATUS_SIZE,
                             RPCRT_DATA_FRAME_MAX},
    [RPCRT__FRAME_GOAWAY] =
        {"GOAWAY", {false, true}, {0, 0}, false, 0, RPCRT_TEXT_SIZE},
    [RPCRT__FRAME_PING] = {"PING", {true, true}, {0, 0}, false, 0, 64},
    [RPCRT__FRAME_PONG] = {"PONG", {true, true}, {0, 0}, false, 0, 64},
    [RPCRT__FRAME_WINDOW] = {"WINDOW", {true, true}, {0, 0}, true, 4, 4},
    [RPCRT__FRAME_HEADERS] = {"HEADERS",
                              {false, true},
                              {0, 0},
                              true,
                              RPCRT__HEADERS_SIZE,
                              RPCRT__HEADERS_SIZE + RPCRT_METADATA_BYTES_MAX},
    [RPCRT__FRAME_STAMP] = {"STAMP",
                            {false, true},
                            {0, 0},
                            false,
                            RPCRT__STAMP_SIZE,
                            RPCRT__STAMP_SIZE},
    [RPCRT__FRAME_ASK] = {"ASK",
                          {true, false},
                          {0, 0},
                          false,
                          RPCRT__ROOM_SIZE,
                          RPCRT__ROOM_SIZE},
    [RPCRT__FRAME_GRANT] = {"GRANT",
                            {false, true},
                            {0, 0},
                            false,
                            RPCRT__ROOM_SIZE,
                            RPCRT__ROOM_SIZE},
    [RPCRT__FRAME_ALLOW] = {"ALLOW",
                            {false, true},
                            {0, 0},
                            false,
                            RPCRT__ALLOW_SIZE,
                            RPCRT__ALLOW_SIZE},
};

/* Return true if the lengths inside a CALL or STATUS frame agree with the
 * frame's size, and if a DATA frame with START has a message size. The CALL of
 * a streaming client must contain no message, and RETRY needs a stamp. */
static bool
inner_lengths_fit(const struct rpcrt__frame *frame)
{
    if (frame->type == RPCRT__FRAME_CALL) {
        uint32_t metadata_size = rpcrt__get_u32(frame->payload + 8);
        uint32_t message_size = rpcrt__get_u32(frame->payload + 4);
        uint64_t head_size = (uint64_t)RPCRT__CALL_SIZE +
                             rpcrt__stamp_size(frame->flags) + metadata_size;
        bool streams = (frame->flags & RPCRT__END) == 0;

        return head_size <= frame->size &&
               frame->size - head_size <= message_size &&
               !(streams && message_size > 0) &&
               (frame->flags & (RPCRT__STAMPED | RPCRT__RETRY)) != RPCRT__RETRY;
    }
    if (frame->type == RPCRT__FRAME_STATUS) {
        uint64_t sum = (uint64_t)rpcrt__get_u32(frame->payload + 4) +
                       rpcrt__get_u32(frame->payload + 8) +
                       rpcrt__get_u32(frame->payload + 12);

        return sum == frame->size - RPCRT__STATUS_SIZE;
    }
    return (frame->flags & RPCRT__START) == 0 || frame->size >= 4;
}

static enum rpcrt_code
check_frame(const struct rpcrt__frame *frame, size_t offset,
            enum rpcrt__side sender, struct rpcrt__error *ret_error)
{
    const struct shape *shape;

    if (frame->type >= sizeof shapes / sizeof shapes[0] ||
        shapes[frame->type].name == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_UNIMPLEMENTED,
                                "protocol: unknown frame type %u at byte %zu",
                                frame->type, offset);
    }
    shape = &shapes[frame->type];
    if ((frame->flags & ~shape->flags[sender]) != 0) {
        return rpcrt__error_set(
            ret_error, RPCRT_UNIMPLEMENTED,
            "protocol: unknown flags 0x%02x of %s frame at byte %zu",
            frame->flags, shape->name, offset);
    }
    if (!shape->from[sender]) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "protocol: %s frame from the wrong side at "
                                "byte %zu",
                                shape->name, offset);
    }
    if (frame->size < shape->size_min || frame->size > shape->size_max ||
        (frame->call != 0) != shape->has_call || !inner_lengths_fit(frame)) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "protocol: malformed %s frame of %" PRIu32
                                " bytes, call %" PRIu64 ", at byte %zu",
                                shape->name, frame->size, frame->call, offset);
    }
    return RPCRT_OK;
}

static enum rpcrt_code
check_header(const uint8_t *bytes, size_t size, enum rpcrt__side sender,
             struct rpcrt__error *ret_error)
{
    if (size < RPCRT__HEADER_SIZE || size > RPCRT_TRANSPORT_MESSAGE_LARGE) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "protocol: message of %zu bytes", size);
    }
    if (bytes[0] != RPCRT__WIRE_VERSION) {
        return rpcrt__error_set(ret_error, RPCRT_UNIMPLEMENTED,
                                "protocol: version %u, this end speaks %u",
                                bytes[0], RPCRT__WIRE_VERSION);
    }
    if ((bytes[1] & ~(sender == RPCRT__SERVER ? RPCRT__MORE : 0u)) != 0 ||
        rpcrt__get_u32(bytes + 4) != 0) {
        return rpcrt__error_set(ret_error, RPCRT_UNIMPLEMENTED,
                                "protocol: unknown message flags 0x%02x",
                                bytes[1]);
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__read_message(const uint8_t *bytes, size_t size, enum rpcrt__side sender,
                    struct rpcrt__header *ret_header,
                    struct rpcrt__error *ret_error)
{
    enum rpcrt_code code = check_header(bytes, size, sender, ret_error);
    size_t at = RPCRT__HEADER_SIZE;
    size_t offset = at;
    struct rpcrt__frame frame;

    if (code != RPCRT_OK) {
        return code;
    }
    while (rpcrt__next_frame(bytes, size, &at, &frame)) {
        code = check_frame(&frame, offset, sender, ret_error);
        if (code != RPCRT_OK) {
            return code;
        }
        offset = at;
    }
    if (at != size) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "protocol: frame at byte %zu does not end in "
                                "its message",
                                at);
    }
    ret_header->flags = bytes[1];
    ret_header->keep = rpcrt__get_u16(bytes + 2);
    ret_header->session = rpcrt__get_u64(bytes + 8);
    ret_header->seq = rpcrt__get_u64(bytes + 16);
    return RPCRT_OK;
}
