/*
 * The parts of a call, as every protocol passes them to a channel or a server.
 */
#ifndef RPCRT_WIRE_CALL_H
#define RPCRT_WIRE_CALL_H

#include <protobuf-c/protobuf-c.h>
#include <stdint.h>

struct rpcrt__transcoder;

/* The cost of a single request that needs no allowance, and the first allowance of
 * each stream. */
#define RPCRT__UNASKED_MAX (16u << 10)

/* What a call says about its stamp. The values are flags of the native CALL frame. */
enum rpcrt__stamp_flags {
    RPCRT__STAMPED = 1u << 3, /* the call has a stamp */
    /* An earlier attempt may have run, but none before the stamp. */
    RPCRT__RETRY = 1u << 4
};

struct rpcrt__call_open {
    uint64_t call;
    uint16_t json;       /* bits of enum rpcrt__json; 0: binary messages */
    uint8_t stamp_flags; /* RPCRT__STAMPED and RPCRT__RETRY */
    bool predates_drain; /* serve it even if a drain has begun meanwhile */
    bool is_probe;       /* /healthz or /readyz makes the call */
    uint64_t stamp;      /* valid with RPCRT__STAMPED */
    /* A server's HTTP port sets this instead of `timeout_ms`, because it may open a
     * call long after its headers have arrived. 0: no deadline. */
    uint64_t deadline_ns;
    uint32_t timeout_ms; /* time left until the deadline; 0: no deadline */
    uint32_t message_size;
    uint32_t metadata_size;
    uint16_t n_metadata;
    const uint8_t *metadata;
    const char *user_agent; /* a server's HTTP header, or NULL */
    const uint8_t *data;
    uint32_t data_size;
    /* `transcoder` and `reply_field` are valid only with RPCRT__JSON_ROUTE. */
    const struct rpcrt__transcoder *transcoder;
    /* the only field of the reply to send; NULL: the whole reply */
    const ProtobufCFieldDescriptor *reply_field;
};

/* Flags of a call that uses JSON or a REST route. The native protocol has no
 * such calls. */
enum rpcrt__json {
    RPCRT__JSON = 1u << 0,
    RPCRT__JSON_STRICT = 1u << 1,   /* reject unknown fields */
    RPCRT__JSON_ROUTE = 1u << 3,    /* a REST route: see schema/transcoder.h */
    RPCRT__JSON_NUMBERS = 1u << 4,  /* print enums as numbers */
    RPCRT__JSON_DEFAULTS = 1u << 5, /* print fields that have their default
                                       value */
    RPCRT__JSON_BINARY = 1u << 6,   /* a route replies with protobuf */
    RPCRT__JSON_RAW = 1u << 7, /* a route replies with an HttpBody's data */
    /* For an AI model (MCP): print the .proto's names and all fields, redact
     * sensitive fields, and accept objects that are quoted as strings. */
    RPCRT__JSON_FOR_MODEL = 1u << 2,
    RPCRT__JSON_PROTO_NAMES = 1u << 8 /* print the .proto's names */
};

/* A part of a message. `message_size` is that of the whole, and valid with `starts`. */
struct rpcrt__data {
    uint64_t call;
    bool starts;
    bool ends; /* no message follows */
    uint32_t message_size;
    uint32_t size;
    const uint8_t *bytes;
};

struct rpcrt__status {
    uint64_t call;
    bool refused;       /* no handler was or will be run */
    bool maybe_refused; /* an HTTP peer claims that, without proof */
    bool unsent;        /* the call never left an HTTP client's queue */
    uint8_t code;
    uint8_t origin;
    uint16_t n_metadata;
    uint32_t text_size;
    uint32_t metadata_size;
    uint32_t details_size;
    uint32_t retry_after_ms; /* from HTTP's Retry-After, or 0; not in a frame */
    const uint8_t *text;
    const uint8_t *metadata;
    const uint8_t *details;
};

struct rpcrt__headers {
    uint64_t call;
    uint16_t n_metadata;
    const uint8_t *metadata;
    uint32_t metadata_size;
};

#endif
