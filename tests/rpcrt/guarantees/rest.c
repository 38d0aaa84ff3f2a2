/*
 * Delivery and ordering at REST routes. The client is curl, which has only HTTP's own framing to
 * tell a whole body from a part.
 */
#include "table.h"

#include "support/program.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CURL_PARTIAL_FILE 18
#define CURL_RESET 56
#define CURL_HTTP2_STREAM 92

/* Start curl in the stage's folder, with one more flag. It writes the body to `out`. */
static pid_t
start_curl(const struct stage *stage, const char *flag, const char *path,
           FILE *out)
{
    const char *place = strstr(stage->address, "://");
    bool h2 = strstr(stage->address, "+h2") != NULL;
    char url[512];

    cr_assert_not_null(out);
    (void)snprintf(url, sizeof url, "http%.*s%s", (int)strcspn(place, ","),
                   place, path);
    cr_assert_eq(setenv("CURL", "/usr/bin/curl", 0), 0);
    return program_start(
        "CURL",
        (const char *[]){"-q", "-fs", "-m60", "--noproxy", "*",
                         h2 ? "--http2-prior-knowledge" : "--http1.1", flag,
                         url, NULL},
        &(struct program_options){.folder = stage->folder, .out = fileno(out)});
}

void
rest_cut_download_fails(struct stage *stage)
{
    FILE *out = tmpfile();
    pid_t curl =
        start_curl(stage, "-XGET",
                   "/files/0?action=FAIL&n_pieces=40&piece_size=32768", out);
    int code = program_wait(curl);

    cr_assert(code == CURL_PARTIAL_FILE || code == CURL_RESET ||
                  code == CURL_HTTP2_STREAM,
              "curl exits with %d", code);
    (void)fclose(out);
}

static void
expect_body(const struct stage *stage, const char *flag, const char *path,
            const char *wanted)
{
    FILE *out = tmpfile();
    char text[128];

    cr_assert_eq(program_wait(start_curl(stage, flag, path, out)), 0);
    rewind(out);
    cr_assert_not_null(fgets(text, sizeof text, out));
    cr_assert_str_eq(text, wanted);
    (void)fclose(out);
}

void
rest_encoded_path_arrives(struct stage *stage)
{
    expect_body(stage, "-XGET", "/names/a%3Ab%3Fc%25d%20e",
                "{\"name\":\"a:b?c%d e\"}");
}

void
rest_encoded_slash_arrives(struct stage *stage)
{
    expect_body(stage, "-XGET", "/names/x%2F..%2Fy", "{\"name\":\"x/../y\"}");
}

void
rest_large_upload_arrives(struct stage *stage)
{
    char path[128];

    (void)snprintf(path, sizeof path, "%s/large", stage->folder);
    daemon_file_write(path, "");
    cr_assert_eq(truncate(path, 20000000), 0);
    expect_body(stage, "-Tlarge", "/file", "{\"count\":20000000}");
}

/* A proxy that speaks HTTP/2 to the server puts them all on one connection. */
void
rest_many_busy_uploads_arrive(struct stage *stage)
{
    FILE *out = tmpfile();
    char path[128];
    pid_t curls[32];

    (void)snprintf(path, sizeof path, "%s/large", stage->folder);
    daemon_file_write(path, "");
    cr_assert_eq(truncate(path, 6000000), 0);
    for (unsigned i = 0; i < 32; i++) {
        curls[i] = start_curl(stage, "-Tlarge", "/file", out);
    }
    for (unsigned i = 0; i < 32; i++) {
        cr_assert_eq(program_wait(curls[i]), 0);
    }
    (void)fclose(out);
}

/* Use PUT, which a proxy may take for idempotent whatever the .proto says. */
void
rest_crash_repeats_no_put(struct stage *stage)
{
    FILE *out = tmpfile();
    pid_t curl = start_curl(stage, "-XPUT", "/tasks/0?action=HOLD", out);
    int code;

    stage_kill_holder(stage);
    code = program_wait(curl);
    cr_assert_eq(stage->record->n_runs[0], 1);
    cr_assert_neq(code, 0);
    (void)fclose(out);
}
