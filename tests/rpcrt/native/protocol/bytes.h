/*
 * Messages of the native protocol, put together and taken apart by hand:
 * spelled out here once more, without the code under test.
 */
#ifndef TESTS_PROTOCOL_BYTES_H
#define TESTS_PROTOCOL_BYTES_H

#include "support/scope.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* -- bytes ----------------------------------------------------------------- */

struct bytes {
    uint8_t *data;
    size_t size;
    size_t room;
};

void bytes_put(struct bytes *bytes, const void *data, size_t size);
void bytes_put_number(struct bytes *bytes, uint64_t value, unsigned n_bytes);
void bytes_free(struct bytes *bytes);
uint64_t bytes_number(const uint8_t *at, unsigned n_bytes);

/* Bytes that are freed at the end of the block: empty, or what `made` returns. */
#define BYTES(name) CLOSED_BY(bytes_free) struct bytes name = {0}
#define BYTES_OF(name, made) CLOSED_BY(bytes_free) struct bytes name = (made)

/* -- messages -------------------------------------------------------------- */

enum {
    HELLO = 1,
    METHOD,
    CALL,
    DATA,
    CANCEL,
    STATUS,
    GOAWAY,
    PING,
    PONG,
    WINDOW,
    HEADERS,
    STAMP,
    ASK,
    GRANT,
    ALLOW,
    HEADER_SIZE = 24,
    FRAME_SIZE = 16
};
enum { START = 1, END = 2, REFUSED = 4, STAMPED = 8, RETRY = 16, MORE = 1 };
enum { HAS_STAMPS = 1, HAS_ASKS = 2 };

void put_header(struct bytes *bytes, uint16_t keep, uint64_t session,
                uint64_t seq);
void put_frame(struct bytes *bytes, uint8_t type, uint8_t flags, uint16_t aux,
               uint64_t call, const void *payload, size_t size);
/* What raw peers let each stream send at first. */
#define STREAM_WINDOW (64u << 10)

void put_hello(struct bytes *bytes, uint32_t contexts,
               uint32_t message_size_max);
/* A HELLO that offers features. */
void put_hello_with(struct bytes *bytes, uint32_t contexts, uint32_t features);
void put_method(struct bytes *bytes, uint16_t number, const char *path);
/* A call with the whole of its request, `size` bytes. */
void put_call(struct bytes *bytes, uint64_t call, uint16_t method,
              uint32_t timeout_ms, const void *request, size_t size);
/* A call that says its request has `size` bytes and brings `now` of them. */
void put_call_part(struct bytes *bytes, uint64_t call, uint16_t method,
                   uint32_t size, const void *request, size_t now);
/* A call whose client streams. */
void put_open(struct bytes *bytes, uint64_t call, uint16_t method,
              uint32_t timeout_ms);
/* The first frame of a message that is to have `size` bytes, with `now` of
 * them. */
void put_start(struct bytes *bytes, uint8_t flags, uint64_t call, uint32_t size,
               const void *data, size_t now);
void put_window(struct bytes *bytes, uint64_t call, uint32_t grant);

/* A message of a table: what stands in its header instead of what is due, its
 * frames, and how many bytes are missing at the end. */
struct draft {
    struct {
        unsigned at;
        unsigned n_bytes; /* 0: nothing */
        uint64_t value;
    } head;
    struct {
        unsigned type; /* 0: there is no more frame; TYPE_0: 0 is sent */
        uint8_t flags;
        uint16_t aux;
        uint64_t call;
        const void *payload;
        size_t size;
    } frames[7];
    size_t cut;
};
enum { TYPE_0 = 256 };

/* Where numbers of the header stand, for `head`. */
#define IN_VERSION 0, 1
#define IN_FLAGS 1, 1
#define IN_KEEP 2, 2
#define IN_RESERVED 4, 4
#define IN_SESSION 8, 8
#define IN_SEQ 16, 8

/* One of `frames`; the payload is a literal. */
#define FRAME(type, flags, aux, call, payload)                                 \
    {type, flags, aux, call, payload, sizeof(payload) - 1}

/* Drafts: of HEAD(IN_KEEP, 0), of frames, and of one frame. */
#define HEAD(...)                                                              \
    {                                                                          \
        .head = { __VA_ARGS__ }                                                \
    }
#define FRAMES(...)                                                            \
    {                                                                          \
        .frames = { __VA_ARGS__ }                                              \
    }
#define ONE(...) FRAMES(FRAME(__VA_ARGS__))

/* Parts of payloads, and a whole HELLO; numbers are four bytes. */
#define ZEROS "\0\0\0\0"
#define CONTEXTS(number)                                                       \
    number "\xe8\3\0\0" ZEROS ZEROS "\0\0\1\0" ZEROS ZEROS ZEROS

/* Add a draft to a message that has its header and maybe more. The number
 * `call` is added to those of calls. */
void put_draft(struct bytes *bytes, const struct draft *draft, uint64_t call);

/* The next frame of a message that came; at is an offset, HEADER_SIZE at
 * first. False at the end or when it is malformed. */
struct frame {
    uint8_t type;
    uint8_t flags;
    uint16_t aux;
    uint64_t call;
    const uint8_t *payload;
    uint32_t size;
};
bool next_frame(const struct bytes *message, size_t *at,
                struct frame *ret_frame);

/* Find the first frame of a type, of a call (0: of none); false if there is
 * none. */
bool find_frame(const struct bytes *message, uint8_t type, uint64_t call,
                struct frame *ret_frame);

#endif
