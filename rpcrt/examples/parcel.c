/*
 * Set one field of each kind in a client, and read them in a handler.
 * See rpcrt/docs/messages.md.
 */
#include "parcel.client.h"
#include "parcel.server.h"
#include <rpcrt/build.h>
#include <rpcrt/rpcrt.h>
#include <rpcrt/well_known.h>
#include <stdio.h>

/* Read each kind of field, and reply from the memory of the call. */
static enum rpcrt_code
take(void *, struct rpcrt_ctx *ctx, const Post__Parcel *parcel,
     Post__Receipt *receipt)
{
    struct rpcrt_builder *b = rpcrt_ctx_builder(ctx);
    struct timespec now;
    auto blue = post__parcel__find_stamps(parcel, "blue");
    const char *from = RPCRT_HAS(parcel, company)
                           ? RPCRT_GET(parcel, company)
                           : RPCRT_GET(parcel, person->name);

    if (!RPCRT_HAS(parcel, to)) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "to: is missing");
    }
    timespec_get(&now, TIME_UTC);
    rpcrt_timestamp_from_timespec(b, RPCRT_MUTABLE(b, receipt, sent), now);
    RPCRT_APPEND(b, receipt, lines,
                 rpcrt_builder_format(b, "%s for %s in %s, from %s",
                                      post__size__name(parcel->size),
                                      RPCRT_GET(parcel, to->name),
                                      RPCRT_GET(parcel, to->city), from));
    RPCRT_APPEND(
        b, receipt, lines,
        rpcrt_builder_format(b, "%u g, %u blue stamps, %zu bytes of photo",
                             RPCRT_GET(parcel, grams), RPCRT_GET(blue, value),
                             parcel->photo.len));
    for (size_t i = 0; i < parcel->n_contents; i++) {
        RPCRT_APPEND(b, receipt, lines, parcel->contents[i]);
    }
    return rpcrt_builder_check(b);
}

/* Set each kind of field. */
static Post__Parcel *
build_parcel(struct rpcrt_builder *b)
{
    const uint8_t photo[] = {0xff, 0xd8, 0xff};
    auto parcel = RPCRT_NEW(b, post__parcel);

    RPCRT_SET(b, parcel, to->name, "Ada"); /* creates the Address */
    RPCRT_SET(b, parcel, to->city, "London");
    RPCRT_APPEND(b, parcel, contents, "a book");
    RPCRT_APPEND(b, parcel, contents, "tea");
    RPCRT_PUT(b, parcel, stamps, "blue", 3);
    RPCRT_SET(b, parcel, size, POST__SIZE__SIZE_SMALL);
    RPCRT_SET(b, parcel, photo, rpcrt_bytes(photo, sizeof photo));
    RPCRT_SET(b, parcel, grams, 350);
    RPCRT_SET(b, parcel, company, "Babbage & Co."); /* sets from_case too */
    RPCRT_SET(b, parcel, patience->seconds, 3600);
    return parcel;
}

int
main(void)
{
    static const struct post_post_service service = {.send = take};
    struct rpcrt_builder *b = rpcrt_builder_new();
    const Post__Parcel *parcel = build_parcel(b);
    const Post__Receipt *receipt;
    struct rpcrt_server *server = nullptr;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    int failed = 1;

    if (rpcrt_builder_check(b) != RPCRT_OK ||
        rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        post_post_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, "inproc://post", nullptr) != RPCRT_OK ||
        rpcrt_channel_new("inproc://post", nullptr, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 1000, &call) != RPCRT_OK) {
        fprintf(stderr, "parcel: %s\n", rpcrt_last_error());
    } else if (post_post_send(call, parcel, &receipt) != RPCRT_OK) {
        fprintf(stderr, "parcel: %s\n", rpcrt_call_message(call));
    } else {
        for (size_t i = 0; i < receipt->n_lines; i++) {
            puts(receipt->lines[i]);
        }
        failed = receipt->sent == nullptr;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    rpcrt_builder_free(b);
    return failed;
}
