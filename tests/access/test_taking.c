/*
 * The table "Limits per client" of services/operating.md, at daemons as they are started.
 * These rows have their tests elsewhere, as ONLY=SUITE runs them:
 *
 *   unfinished requests       protocol: giving_way; http: http_giving_way
 *   streams without a token   protocol: places/of_streams_are_left_for_who_has_a_token,
 *                             giving_way/strangers_leave_threads_for_streams_with_a_token;
 *                             common: shares/of_streams_without_a_token_leave_places_for_others
 *   calls                     common: shares/of_calls_are_as_large_as_the_flag_says
 *   space in the store        contract-kv: a_namespace_stores_no_more_than_its_quota
 *   wrong passwords           access: guesses; petstore: askers
 */
#define _GNU_SOURCE /* prlimit() */
#include "kv/v1/kv.client.h"
#include "tests/rpcrt/native/transport/raw.h"
#include "tests/support/daemon.h"
#include "tests/support/probe.h"
#include "tests/support/tokens.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define CROWD_MAX 300u

static struct {
    char folder[64];
    char log[96];
    char native[DAEMON_ADDRESS_SIZE];
    bool no_auth;
    struct daemon store;
    int crowd[CROWD_MAX];
    unsigned n;
} self;

static void
store_start_at(const char *address, const char *connections)
{
    bool tls = address[1] == 'l';
    char tokens[96], text[512] = "";
    const struct daemon_options options = {.log = self.log};
    const char *const arguments[] = {"--listen",
                                     address,
                                     "--listen",
                                     self.native,
                                     "--engine",
                                     "memory",
                                     self.no_auth ? "--no-auth" : "--tokens",
                                     self.no_auth ? "--no-reflection" : tokens,
                                     "--connections",
                                     connections,
                                     tls ? "--tls-cert" : NULL,
                                     tls ? bed_cert("server.pem") : NULL,
                                     "--tls-key",
                                     tls ? bed_cert("server.key") : NULL,
                                     NULL};

    daemon_folder_make(self.folder);
    (void)snprintf(self.log, sizeof self.log, "%s/log", self.folder);
    (void)snprintf(self.native, sizeof self.native, "ipc://%s/kv", self.folder);
    (void)snprintf(tokens, sizeof tokens, "%s/tokens", self.folder);
    token_line("red", "keeper", "operator", text, sizeof text);
    token_line("red", "owner", "", text, sizeof text);
    daemon_file_write(tokens, text);
    cr_assert(daemon_start(&self.store, "KVD", arguments, &options));
}

static void
store_start(const char *connections)
{
    store_start_at("http://127.0.0.1:0", connections);
}

static void
end(void)
{
    while (self.n > 0) {
        (void)close(self.crowd[--self.n]);
    }
    (void)daemon_end(&self.store, SIGTERM);
    daemon_folder_remove(self.folder);
}

TestSuite(taking, .fini = end, .timeout = 60);

#define POST(path)                                                             \
    "POST " path " HTTP/1.1\r\nHost: localhost\r\n"                            \
    "Content-Type: application/json\r\n"
#define HEALTH                                                                 \
    POST("/grpc.health.v1.Health/Watch") "Content-Length: 2\r\n\r\n{}"
#define WATCH                                                                  \
    POST("/kv.v1.Kv/Watch")                                                    \
    "Authorization: Bearer owner\r\nContent-Length: "                          \
    "14\r\n\r\n{\"key\":\"YQ==\"}"

/* So many clients connect, one after the other, ask, get an answer, and stay. */
static void
crowd_come(unsigned n, const char *request)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    to.sin_port = htons((uint16_t)atoi(strrchr(self.store.address, ':') + 1));
    for (unsigned i = 0; i < n; i++) {
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        char status[13] = "";

        self.crowd[self.n++] = fd;
        cr_assert_eq(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
        cr_assert_gt(send(fd, request, strlen(request), MSG_NOSIGNAL), 0);
        cr_assert_eq(recv(fd, status, 12, MSG_WAITALL), 12, "client %u", i);
        cr_assert_str_eq(status, "HTTP/1.1 200", "client %u: %s", i, status);
    }
}

static void
expect_call(const char *token, enum rpcrt_code expected)
{
    const Kv__V1__StatusRequest request = KV__V1__STATUS_REQUEST__INIT;
    const Kv__V1__StatusReply *reply;

    CHANNEL(channel, self.native, NULL);
    CALL(call, channel);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", token),
                 RPCRT_OK);
    expect_code(call, expected, kv_status(call, &request, &reply));
}

/* How many lines of the log have these words. */
static unsigned
count_lines(const char *words)
{
    return daemon_lines_count(self.log, words);
}

Test(taking, connections)
{
    store_start("8");
    crowd_come(100, HEALTH);
    expect_call("Bearer owner", RPCRT_OK);
    cr_expect_geq(count_lines("closed to make room"), 1);
    cr_expect_lt(count_lines("closed to make room"), 20);
}

Test(taking, connections_for_operators)
{
    store_start("8");
    crowd_come(8, WATCH);
    crowd_come(100, HEALTH);
    expect_call("Bearer owner", RPCRT_RESOURCE_EXHAUSTED);
    expect_call("Bearer keeper", RPCRT_OK);
}

/* The server keeps descriptors for its own files. */
Test(taking, file_descriptors)
{
    const struct rlimit few = {.rlim_cur = 256, .rlim_max = 256};
    char path[64];
    unsigned n_free = 0;

    store_start("1024");
    cr_assert_eq(prlimit(self.store.pid, RLIMIT_NOFILE, &few, NULL), 0);
    crowd_come(CROWD_MAX, HEALTH);
    expect_call("Bearer owner", RPCRT_OK);
    for (unsigned fd = 0; fd < 256; fd++) {
        (void)snprintf(path, sizeof path, "/proc/%d/fdinfo/%u",
                       (int)self.store.pid, fd);
        n_free += access(path, F_OK) != 0;
    }
    cr_expect_geq(n_free, 32);
    cr_expect_eq(count_lines("may open only 256 files"), 1);
}

/* Nothing tells its watchers from good clients, so they stay while they fit. */
Test(taking, file_descriptors_without_tokens)
{
    const struct rlimit few = {.rlim_cur = 256, .rlim_max = 256};

    self.no_auth = true;
    store_start("1024");
    cr_assert_eq(prlimit(self.store.pid, RLIMIT_NOFILE, &few, NULL), 0);
    crowd_come(150, HEALTH);
    bed_sleep_ms(1100); /* now they have kept the server waiting */
    crowd_come(50, HEALTH);
    cr_expect_eq(count_lines("closed to make room"), 0);
    crowd_come(100, HEALTH);
    expect_call("", RPCRT_OK);
}

/* They send nothing, so the server knows of no connection that could give way. It does
 * not wait out the 10 s that they have. */
static void
crowd_shake_hands(const char *address)
{
    const struct rlimit few = {.rlim_cur = 256, .rlim_max = 256};
    time_t began = time(NULL);

    cr_assert_eq(prlimit(self.store.pid, RLIMIT_NOFILE, &few, NULL), 0);
    while (self.n < CROWD_MAX) {
        self.crowd[self.n++] = raw_connect(address);
    }
    cr_assert(raw_ended(self.crowd[60]));
    expect_call("Bearer owner", RPCRT_OK);
    cr_expect_lt(time(NULL) - began, 10);
}

Test(taking, file_descriptors_in_handshakes_of_tcp)
{
    store_start_at("tcp://127.0.0.1:0", "1024");
    crowd_shake_hands(self.store.address);
}

Test(taking, file_descriptors_in_handshakes_of_tls)
{
    store_start_at("tls+tcp://127.0.0.1:0", "1024");
    crowd_shake_hands(self.store.address);
}

Test(taking, file_descriptors_in_handshakes_of_ipc)
{
    store_start("1024");
    crowd_shake_hands(self.native);
}

Test(taking, file_descriptors_that_are_too_few_are_named_at_the_start)
{
    const struct rlimit few = {.rlim_cur = 512, .rlim_max = 512};

    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &few), 0);
    store_start("1024");
    cr_expect_eq(count_lines("--connections 1024 needs 1152: raise ulimit -n"),
                 1);
}
