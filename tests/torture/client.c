/*
 * The client of the library's scenarios: torture-client ADDRESS
 *
 * It reads one-letter commands: s makes the channel, c makes some calls, r
 * reloads the CA file, and f frees the channel. Each prints lines with "ok
 * WHAT", "wrong WHAT" or "error WHAT CODE MESSAGE", and then "end".
 */
#include "torture/hello.client.h"

#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Leave it to the harness to tell a hang from a busy machine. */
#define DEADLINE_MS 3600000

static char large[200000], expected[sizeof(large) + 100];

static void
report(const char *what, struct rpcrt_call *call, enum rpcrt_code code,
       bool right)
{
    if (code != RPCRT_OK) {
        printf("error %s %d %s\n", what, (int)code, rpcrt_call_message(call));
    } else {
        printf("%s %s\n", right ? "ok" : "wrong", what);
    }
}

static void
unary(struct rpcrt_call *call, const char *what, char *name)
{
    GreetRequest request = GREET_REQUEST__INIT;
    char *titles[] = {"Dr", "Countess"};
    const GreetReply *reply;
    enum rpcrt_code code = rpcrt_call_set_metadata_text(call, "mood", "glad");

    if (code != RPCRT_OK) {
        printf("error %s %d no room for metadata\n", what, (int)code);
        return;
    }
    request.name = name;
    request.titles = titles;
    request.n_titles = 2;
    snprintf(expected, sizeof(expected), "Hello, %s! 2 0 glad", name);
    code = hello_greet(call, &request, &reply);
    if (strcmp(name, "nobody") == 0 &&
        (code == RPCRT_OK || code == RPCRT_NOT_FOUND)) {
        report(what, call, RPCRT_OK, code == RPCRT_NOT_FOUND);
    } else {
        report(what, call, code,
               code == RPCRT_OK && strcmp(reply->text, expected) == 0);
    }
}

static void
streams(struct rpcrt_call *call, bool both_ways)
{
    GreetRequest request = GREET_REQUEST__INIT;
    char *names[] = {"Ada", large, "Grace"};
    const GreetReply *reply;
    int n_right = 0, n = 0;

    request.name = "Ada";
    hello_cheer_open(call, &request);
    for (; hello_cheer_next(call, &reply); n++) {
        n_right += strcmp(reply->text, "Ada") == 0;
    }
    report("cheer", call, hello_cheer_finish(call), n == 3 && n_right == 3);
    if (!both_ways) {
        return;
    }
    hello_each_open(call);
    for (n = 0; n < 3; n++) {
        request.name = names[n];
        if (!hello_each_send(call, &request)) {
            break;
        }
    }
    hello_each_close_send(call);
    for (n = n_right = 0; hello_each_next(call, &reply); n++) {
        n_right += n < 3 && strcmp(reply->text, names[n]) == 0;
    }
    report("each", call, hello_each_finish(call), n == 3 && n_right == 3);
}

static enum rpcrt_code
make_calls(struct rpcrt_channel *channel, bool both_ways)
{
    struct rpcrt_call *call;
    enum rpcrt_code code = rpcrt_call_new(channel, DEADLINE_MS, &call);

    if (code == RPCRT_OK) {
        unary(call, "small", "Ada");
        unary(call, "large", large);
        unary(call, "refused", "nobody");
        streams(call, both_ways);
        rpcrt_call_free(call);
    }
    return code;
}

int
main(int argc, char **argv)
{
    static const struct rpcrt_tls tls = {.ca_file = "ca.pem"};
    static char buffer[4096];
    struct rpcrt_channel_options options = {0};
    struct rpcrt_channel *channel = NULL;
    char command;

    if (argc != 2) {
        return 2;
    }
    setvbuf(stdout, buffer, _IOLBF, sizeof(buffer));
    memset(large, 'x', sizeof(large) - 1);
    if (strstr(argv[1], "tls+") != NULL || strstr(argv[1], "s://") != NULL) {
        options.tls = &tls;
    }
    while (read(STDIN_FILENO, &command, 1) == 1) {
        enum rpcrt_code code = RPCRT_OK;

        if (command == 's') {
            code = rpcrt_channel_new(argv[1], &options, &channel);
        } else if (command == 'c') {
            code = make_calls(channel, strstr(argv[1], "connect") == NULL);
        } else if (command == 'r') {
            code = rpcrt_channel_reload_tls(channel);
        } else {
            rpcrt_channel_free(channel);
            channel = NULL;
        }
        if (code != RPCRT_OK) {
            printf("error setup %d %s\n", (int)code, rpcrt_last_error());
        }
        puts("end");
    }
    return 0;
}
