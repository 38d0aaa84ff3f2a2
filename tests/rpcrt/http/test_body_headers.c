/*
 * A header that describes a raw body becomes metadata only if it fits.
 */
#include "rpcrt/http/ground.h"

#include "http/files.server.h"

#include <string.h>

static atomic_bool has_disposition;

static enum rpcrt_code
put_bare(void *, struct rpcrt_ctx *ctx, Files__Receipt *)
{
    const Google__Api__HttpBody *piece;
    enum rpcrt_code code;

    has_disposition =
        rpcrt_ctx_metadata(ctx, "content-disposition", NULL) != NULL;
    do {
        code = files_put_bare_receive(ctx, &piece);
    } while (code == RPCRT_OK && piece != NULL);
    return code;
}

static void
serve(struct rpcrt_server *server)
{
    static const struct files_service files = {.put_bare = put_bare};

    cr_assert_eq(files_serve(server, &files, NULL), RPCRT_OK);
}

/* Upload with `n_others` other headers, and return true if the handler saw the disposition. */
static bool
is_passed(const struct ground *ground, unsigned n_others, size_t size)
{
    static char value[9000];
    struct answer answer;

    memset(value, 'a', sizeof value);
    VISITOR(visitor, ground);
    visitor_say(&visitor,
                "POST /bare HTTP/1.1\r\nHost: localhost\r\ncontent-type: "
                "image/png\r\ncontent-length: 1\r\n");
    for (unsigned i = 0; i < n_others; i++) {
        visitor_say(&visitor, "x-%u: 1\r\n", i);
    }
    visitor_say(&visitor, "content-disposition: ");
    cr_assert(visitor_send(&visitor, value, size));
    visitor_say(&visitor, "\r\n\r\nx");
    visitor_expect(&visitor, 200, &answer);
    return has_disposition;
}

Test(body_headers, fail_no_call_if_they_exceed_a_limit, .timeout = 60)
{
    GROUND(ground, &(struct ground_options){
                       .http = {.routes = true, .routes_uploads = true},
                       .before = serve});
    cr_expect(is_passed(&ground, 0, 1));
    cr_expect_not(is_passed(&ground, 0, 9000));
    cr_expect_not(is_passed(&ground, RPCRT_METADATA_ENTRIES_MAX, 1));
}
