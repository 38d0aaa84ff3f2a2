/*
 * HTTP/2 as a visitor speaks it: frames written by hand. Of nghttp2 there is
 * only what unpacks the headers of answers.
 */
#include "rpcrt/http/ground.h"

#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

void
h2_come(struct visitor *visitor, const struct ground *ground)
{
    visitor_come(visitor, ground);
    h2_greet(visitor);
}

void
h2_greet(struct visitor *visitor)
{
    nghttp2_hd_inflater *fields;

    cr_assert_eq(nghttp2_hd_inflate_new(&fields), 0);
    visitor->fields = fields;
    visitor_say(visitor, PREFACE);
    (void)h2_send(visitor, H2_SETTINGS, 0, 0, NULL, 0);
}

bool
h2_send(struct visitor *visitor, unsigned type, unsigned flags, uint32_t stream,
        const void *payload, size_t size)
{
    const uint8_t head[9] = {(uint8_t)(size >> 16),   (uint8_t)(size >> 8),
                             (uint8_t)size,           (uint8_t)type,
                             (uint8_t)flags,          (uint8_t)(stream >> 24),
                             (uint8_t)(stream >> 16), (uint8_t)(stream >> 8),
                             (uint8_t)stream};

    return visitor_send(visitor, head, sizeof head) &&
           visitor_send(visitor, payload, size);
}

/* A length as HPACK has it, behind 7 bits. */
static size_t
put_size(uint8_t *out, size_t size)
{
    size_t n = 0;

    if (size < 127) {
        out[n++] = (uint8_t)size;
        return n;
    }
    out[n++] = 127;
    for (size -= 127; size >= 128; size /= 128) {
        out[n++] = (uint8_t)(128 + size % 128);
    }
    out[n++] = (uint8_t)size;
    return n;
}

size_t
h2_fields(uint8_t *out, const char *const *fields)
{
    size_t n = 0;

    for (size_t i = 0; fields[i] != NULL; i++) {
        size_t size = strlen(fields[i]);

        if (i % 2 == 0) {
            out[n++] = 0; /* name and value follow, and nobody remembers them */
        }
        n += put_size(out + n, size);
        memcpy(out + n, fields[i], size);
        n += size;
    }
    return n;
}

void
h2_open(struct visitor *visitor, uint32_t stream, unsigned flags,
        const char *method, const char *type)
{
    char path[128];
    const char *const fields[] = {
        ":method", "POST",       ":scheme", "http",         ":path",
        path,      ":authority", "test",    "content-type", type,
        "te",      "trailers",   NULL};
    uint8_t block[1024];

    (void)snprintf(path, sizeof path, "/probe.v1.Probe/%s", method);
    (void)h2_send(visitor, H2_HEADERS, H2_END_HEADERS | flags, stream, block,
                  h2_fields(block, fields));
}

void
h2_call(struct visitor *visitor, uint32_t stream, const char *method,
        const char *json)
{
    h2_open(visitor, stream, 0, method, "application/json");
    cr_assert(
        h2_send(visitor, H2_DATA, H2_END_STREAM, stream, json, strlen(json)));
}

/* -- answers --------------------------------------------------------------- */

/* Unpack the fields of a frame. */
static void
read_fields(struct visitor *visitor, struct frame *frame)
{
    const uint8_t *at = frame->payload;
    size_t left = frame->size;
    size_t used = 0;
    nghttp2_nv field;
    int flags = 0;

    while ((flags & NGHTTP2_HD_INFLATE_FINAL) == 0) {
        ssize_t n = nghttp2_hd_inflate_hd2(visitor->fields, &field, &flags, at,
                                           left, 1);

        cr_assert_geq(n, 0);
        at += n;
        left -= (size_t)n;
        if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0) {
            used += (size_t)snprintf(
                frame->fields + used, sizeof frame->fields - used,
                "%.*s: %.*s\n", (int)field.namelen, (const char *)field.name,
                (int)field.valuelen, (const char *)field.value);
            cr_assert_lt(used, sizeof frame->fields);
        }
    }
    (void)nghttp2_hd_inflate_end_headers(visitor->fields);
}

bool
h2_next(struct visitor *visitor, struct frame *ret_frame)
{
    const uint8_t *head;

    if (!visitor_hear(visitor, 9)) {
        return false;
    }
    head = visitor->bytes + visitor->from;
    *ret_frame = (struct frame){
        .size = (uint32_t)head[0] << 16 | (uint32_t)head[1] << 8 | head[2],
        .type = head[3],
        .flags = head[4],
        .stream = (uint32_t)head[5] << 24 | (uint32_t)head[6] << 16 |
                  (uint32_t)head[7] << 8 | head[8]};
    if (!visitor_hear(visitor, 9 + ret_frame->size)) {
        return false;
    }
    ret_frame->payload = visitor->bytes + visitor->from + 9;
    visitor->from += 9 + ret_frame->size;
    if (ret_frame->type == H2_HEADERS) {
        read_fields(visitor, ret_frame);
    }
    if (ret_frame->type == H2_SETTINGS && (ret_frame->flags & H2_ACK) == 0) {
        (void)h2_send(visitor, H2_SETTINGS, H2_ACK, 0, NULL, 0);
    } else if (ret_frame->type == H2_PING && (ret_frame->flags & H2_ACK) == 0) {
        (void)h2_send(visitor, H2_PING, H2_ACK, 0, ret_frame->payload, 8);
    }
    return true;
}

/* Add what a frame says to an answer. */
static void
add_frame(struct answer *answer, const struct frame *frame)
{
    if (frame->type == H2_HEADERS) {
        strncat(answer->head, frame->fields,
                sizeof answer->head - strlen(answer->head) - 1);
        if (answer->status == 0) {
            answer->status = (unsigned)atoi(answer_field(answer, ":status"));
        }
    } else if (frame->type == H2_DATA) {
        size_t left = answer->size < sizeof answer->body - 1
                          ? sizeof answer->body - 1 - answer->size
                          : 0;

        memcpy(answer->body + answer->size * (left > 0), frame->payload,
               frame->size < left ? frame->size : left);
        answer->size += frame->size;
    } else if (frame->type == H2_RST_STREAM) {
        answer->reset = true;
        answer->why = frame->payload[3];
    }
}

/* Return the link to a stream's oldest kept response, or to its incomplete one.
 * Appends one if there is none: a reset may follow a complete response. */
static struct kept_answer **
find_kept(struct visitor *visitor, uint32_t stream, bool only_incomplete)
{
    struct kept_answer **link = &visitor->kept;

    for (; *link != NULL; link = &(*link)->next) {
        if ((*link)->stream == stream &&
            !(only_incomplete && (*link)->complete)) {
            return link;
        }
    }
    *link = calloc(1, sizeof **link);
    cr_assert_not_null(*link);
    (*link)->stream = stream;
    return link;
}

bool
h2_answer(struct visitor *visitor, uint32_t stream, struct answer *ret_answer)
{
    struct kept_answer **link = find_kept(visitor, stream, false);
    struct kept_answer *wanted = *link;
    struct frame frame;
    bool complete;

    while (!wanted->complete && h2_next(visitor, &frame)) {
        struct kept_answer *kept = *find_kept(visitor, frame.stream, true);

        add_frame(&kept->answer, &frame);
        kept->complete =
            frame.type == H2_RST_STREAM ||
            (frame.type <= H2_HEADERS && (frame.flags & H2_END_STREAM) != 0);
    }
    *ret_answer = wanted->answer;
    complete = wanted->complete;
    *link = wanted->next;
    free(wanted);
    return complete;
}

void
h2_expect(struct visitor *visitor, uint32_t stream, unsigned status,
          struct answer *ret_answer)
{
    cr_assert(h2_answer(visitor, stream, ret_answer),
              "the connection ended without an answer");
    cr_assert_eq(ret_answer->status, status, "%u instead of %u, reset %u: %s",
                 ret_answer->status, status, ret_answer->why, ret_answer->body);
}

uint32_t
h2_expect_end(struct visitor *visitor)
{
    struct frame frame;
    uint32_t why = UINT32_MAX;

    errno = 0;
    while (h2_next(visitor, &frame)) {
        if (frame.type == H2_GOAWAY) {
            why = frame.payload[7];
        }
    }
    cr_assert_neq(errno, EAGAIN, "the server does not close");
    return why;
}

bool
h2_closes_if_malformed(void)
{
    return nghttp2_version(0x014300) != NULL &&
           nghttp2_version(0x014500) == NULL;
}

void
h2_expect_error(struct visitor *visitor, const struct ground *ground,
                uint32_t stream, uint32_t why)
{
    bool closes = why == NGHTTP2_FLOW_CONTROL_ERROR
                      ? nghttp2_version(0x014300) != NULL
                      : h2_closes_if_malformed();
    struct answer answer;

    if (!closes) {
        cr_assert(h2_answer(visitor, stream, &answer));
        cr_assert(answer.reset);
        cr_assert_eq(answer.why, why);
        return;
    }
    cr_assert_eq(h2_expect_end(visitor), why);
    visitor_leave(visitor);
    h2_come(visitor, ground);
}
