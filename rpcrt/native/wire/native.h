/*
 * The native wire format: converts between bytes and structs, without I/O.
 * docs/protocol.md specifies the format.
 *
 * A transport message is a header followed by frames. All numbers are little
 * endian. The structs for CALL, DATA, STATUS and HEADERS are in wire/call.h.
 */
#ifndef RPCRT_NATIVE_WIRE_NATIVE_H
#define RPCRT_NATIVE_WIRE_NATIVE_H

#include "core/error.h"
#include "wire/call.h"
#include "wire/little_endian.h"
#include "wire/status.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define RPCRT__WIRE_VERSION 1u
/* The smallest fragment, in bytes, that is split off a message to fill a
 * frame. */
#define RPCRT__CHUNK_MIN 1024u

#define RPCRT__HEADER_SIZE 24u
#define RPCRT__FRAME_SIZE 16u

enum rpcrt__message_flags {
    RPCRT__MORE = 1u << 0 /* from a server: more frames are waiting for credits
                             (requests to reply to; credits.h) */
};

struct rpcrt__header {
    uint8_t flags;
    uint16_t keep;    /* client: credits that the server may keep; server: 0 */
    uint64_t session; /* the id that the client chose for the connection */
    uint64_t seq;     /* the sender's sequence number, from 0 */
};

enum rpcrt__frame_type {
    RPCRT__FRAME_HELLO = 1,   /* either side: its first frame, sent once */
    RPCRT__FRAME_METHOD = 2,  /* client: assigns the method number `aux` to a
                                 path */
    RPCRT__FRAME_CALL = 3,    /* client: opens a call of method number `aux` */
    RPCRT__FRAME_DATA = 4,    /* either side: bytes of a message */
    RPCRT__FRAME_CANCEL = 5,  /* client: abandons a call */
    RPCRT__FRAME_STATUS = 6,  /* server: ends a call */
    RPCRT__FRAME_GOAWAY = 7,  /* server: no new calls; `aux` is a status code */
    RPCRT__FRAME_PING = 8,    /* either side */
    RPCRT__FRAME_PONG = 9,    /* either side: the reply to a PING */
    RPCRT__FRAME_WINDOW = 10, /* either side: grants a stream more bytes
                                 (u32) */
    RPCRT__FRAME_HEADERS = 11, /* server: metadata before the first reply */
    RPCRT__FRAME_STAMP = 12,   /* server: its current stamp (u64) */
    RPCRT__FRAME_ASK = 13,     /* client: needs room for a message */
    RPCRT__FRAME_GRANT = 14,   /* server: the answer */
    RPCRT__FRAME_ALLOW = 15    /* server: the connection's allowance (u64) */
};

enum rpcrt__frame_flags {
    RPCRT__START = 1u << 0, /* DATA: the payload begins with the message size */
    /* In a CALL, the request is the client's only message. In a client's DATA,
     * no more messages follow. In a server's DATA, the call ends with OK. */
    RPCRT__END = 1u << 1,
    RPCRT__REFUSED = 1u << 2 /* STATUS: the handler was not and won't be run */
    /* CALL also has RPCRT__STAMPED and RPCRT__RETRY, of wire/call.h. */
};

#define RPCRT__STAMP_SIZE 8u
/* The payload of an ASK or a GRANT: a u64 call, and u32 bytes. */
#define RPCRT__ROOM_SIZE 12u
#define RPCRT__ALLOW_SIZE 8u

/* Protocol extensions that a peer supports: the bits of `features` in its HELLO. */
enum rpcrt__feature {
    RPCRT__HAS_STAMPS = 1u << 0, /* it knows STAMP frames and stamped CALLs */
    RPCRT__HAS_ASKS = 1u << 1    /* it knows ASK, GRANT and ALLOW */
};

struct rpcrt__frame {
    uint8_t type;
    uint8_t flags;
    uint16_t aux;
    uint64_t call;
    const uint8_t *payload;
    uint32_t size;
};

/* The size of a HELLO frame's payload, from either side. */
#define RPCRT__HELLO_SIZE 32u
struct rpcrt__hello {
    uint32_t contexts;         /* K, the number of slots: the client's offer, or
                                  the server's choice */
    uint32_t message_size_max; /* largest request or reply that the sender
                                  accepts */
    uint64_t instance; /* server: a random id of the server object; client: 0 */
    uint32_t stream_window; /* initial window of each stream to the sender,
                                  in bytes */
    /* The largest transport message that the sender accepts, in bytes. 0 means
     * the default, RPCRT_TRANSPORT_MESSAGE_MAX. */
    uint32_t transport_size_max;
    uint32_t features; /* bits of enum rpcrt__feature */
    /* server: open calls above which the client should wait; 0: no such limit */
    uint32_t calls_max;
};

/* The size of the fixed part of a CALL frame's payload. Any stamp, the metadata
 * and the request's first bytes follow that part. */
#define RPCRT__CALL_SIZE 16u

/* A DATA frame's payload is the size of the whole message, if the message starts in
 * that frame, followed by the message's next bytes. */

/* A STATUS frame's payload is an encoded status: see wire/status.h. */

/* The size of the fixed part of a HEADERS frame's payload. The metadata follows
 * that part. */
#define RPCRT__HEADERS_SIZE 4u

/* Return the size of the stamp in a CALL frame with these flags. */
static inline uint32_t
rpcrt__stamp_size(unsigned flags)
{
    return (flags & RPCRT__STAMPED) != 0 ? RPCRT__STAMP_SIZE : 0;
}

/* -- writing (the caller ensures that there is space) ---------------------- */

/* Write a whole ASK or GRANT frame, and return its end. */
uint8_t *rpcrt__put_room(uint8_t *at, uint8_t type, uint64_t call,
                         uint32_t size);

uint8_t *rpcrt__put_header(uint8_t *at, const struct rpcrt__header *header);
/* Write a frame's header. Returns the position for its payload. */
static inline uint8_t *
rpcrt__put_frame(uint8_t *at, uint8_t type, uint8_t flags, uint16_t aux,
                 uint64_t call, uint32_t size)
{
    *at++ = type;
    *at++ = flags;
    at = rpcrt__put_u16(at, aux);
    at = rpcrt__put_u32(at, size);
    return rpcrt__put_u64(at, call);
}
uint8_t *rpcrt__put_hello(uint8_t *at, const struct rpcrt__hello *hello);
/* Write the fixed part of a CALL frame's payload and any stamp, and return their
 * end. rpcrt__put_headers() also writes only the fixed part. */
static inline uint8_t *
rpcrt__put_call_open(uint8_t *at, const struct rpcrt__call_open *open)
{
    at = rpcrt__put_u32(at, open->timeout_ms);
    at = rpcrt__put_u32(at, open->message_size);
    at = rpcrt__put_u32(at, open->metadata_size);
    at = rpcrt__put_u16(at, open->n_metadata);
    at = rpcrt__put_u16(at, 0);
    return (open->stamp_flags & RPCRT__STAMPED) != 0
               ? rpcrt__put_u64(at, open->stamp)
               : at;
}
uint8_t *rpcrt__put_headers(uint8_t *at, const struct rpcrt__headers *headers);

/* Compute how many of a message's `rest` remaining bytes fit into a frame,
 * given `capacity` bytes of which `fixed` are overhead. Returns false if
 * neither the whole rest nor RPCRT__CHUNK_MIN bytes fit. */
RPCRT_MUST_CHECK bool rpcrt__fit(size_t capacity, size_t fixed, uint32_t rest,
                                 uint32_t *ret_size);

/* -- reading untrusted input ----------------------------------------------- */

/* The side that sent a message. Each side may send different frame types. */
enum rpcrt__side { RPCRT__CLIENT, RPCRT__SERVER };

/* Parse a message's header, and check the type, flags and size of every frame,
 * and that the frames fill the message exactly. Returns UNIMPLEMENTED for an
 * unknown version, type or flag, and INVALID_ARGUMENT for a malformed message.
 * `ret_error` describes the fault. */
enum rpcrt_code rpcrt__read_message(const uint8_t *bytes, size_t size,
                                    enum rpcrt__side sender,
                                    struct rpcrt__header *ret_header,
                                    struct rpcrt__error *ret_error);

/* Read the frame at offset `*at` of a checked message, and advance `*at`. Start
 * with RPCRT__HEADER_SIZE. Returns false at the end of the message. */
static inline bool
rpcrt__next_frame(const uint8_t *bytes, size_t size, size_t *at,
                  struct rpcrt__frame *ret_frame)
{
    const uint8_t *head = bytes + *at;

    if (size - *at < RPCRT__FRAME_SIZE) {
        return false;
    }
    ret_frame->type = head[0];
    ret_frame->flags = head[1];
    ret_frame->aux = rpcrt__get_u16(head + 2);
    ret_frame->size = rpcrt__get_u32(head + 4);
    ret_frame->call = rpcrt__get_u64(head + 8);
    ret_frame->payload = head + RPCRT__FRAME_SIZE;
    if (ret_frame->size > size - *at - RPCRT__FRAME_SIZE) {
        return false;
    }
    *at += RPCRT__FRAME_SIZE + ret_frame->size;
    return true;
}

/* Parse the payload of a HELLO frame. Like the other payload parsers below,
 * this needs a frame that rpcrt__read_message() has checked. */
void rpcrt__get_hello(const struct rpcrt__frame *frame,
                      struct rpcrt__hello *ret_hello);
void rpcrt__get_call_open(const struct rpcrt__frame *frame,
                          struct rpcrt__call_open *ret_open);
void rpcrt__get_data(const struct rpcrt__frame *frame,
                     struct rpcrt__data *ret_data);
void rpcrt__get_status(const struct rpcrt__frame *frame,
                       struct rpcrt__status *ret_status);
void rpcrt__get_headers(const struct rpcrt__frame *frame,
                        struct rpcrt__headers *ret_headers);

#endif
