/*
 * The table "Permissions" of services/operating.md, row by row, at daemons as they are started:
 * somebody who lacks what a door asks for stays out. These rows have their tests elsewhere,
 * as ONLY=SUITE runs them:
 *
 *   a value saved with Store      contract-kv: nothing_is_done_without_a_known_token,
 *                                 stored_values_are_common_to_all,
 *                                 a_stored_value_is_deleted_by_operators_alone
 *   paymentd                      payment: takes_only_clients_with_a_certificate_of_its_ca;
 *                                 contract-payment: every_method_is_for_those_that_it_names
 *   pets, pictures and pages; a   contract-petstore: every_method_is_for_those_that_it_names,
 *   cart and an order; pets that  orders_of_others_are_not_found,
 *   come, change and go           staff_give_up_the_order_of_a_customer
 *   gRPC's health and reflection; admin: daemons/tell_health_and_interface_without_a_token,
 *   --no-reflection               keep_the_interface_to_themselves_when_told_so;
 *                                 http: http_pages/do_not_list_a_private_interface
 *   ipc://                        contract-rpc: local_file/lets_nobody_in_before_it_is_closed,
 *                                 has_the_mode_and_group_that_were_asked_for
 *   abstract://                   contract-rpc: local/name_without_a_file_is_served
 *   messages between processes    actors: messages/of_strangers_are_refused
 *   rpcproxy --control            proxy: its_controls_describe_themselves
 */
#include "kv/access/access.h"
#include "kv/v1/cluster.client.h"
#include "kv/v1/kv.client.h"
#include "kv/v1/maintenance.client.h"
#include "kv/v1/replication.client.h"
#include "tests/support/daemon.h"
#include "tests/support/probe.h"
#include "tests/support/tokens.h"

#include <arpa/inet.h>
#include <rpcrt/http.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static struct {
    char folder[64];
    char socket[96]; /* of ipc:// */
    char tokens[96];
    char log[96];
    char crl[96];
    struct daemon store;
    struct rpcrt_channel *channel; /* to the socket */
} self;

static void
put_list(const char *name)
{
    char *whole = realpath(bed_cert(name), NULL);

    cr_assert_not_null(whole);
    (void)unlink(self.crl);
    cr_assert_eq(symlink(whole, self.crl), 0);
    free(whole);
}

/* A member of a cluster, with the doors that a store can have. */
static void
store_start(void)
{
    char data[96], address[DAEMON_ADDRESS_SIZE], text[512] = "";
    const struct daemon_options options = {.log = self.log};
    const char *const arguments[] = {"--listen",
                                     "http://127.0.0.1:0",
                                     "--listen",
                                     address,
                                     "--socket-mode",
                                     "0600",
                                     "--admin-listen",
                                     "http://127.0.0.1:0",
                                     "--peer-listen",
                                     "tls+tcp://127.0.0.1:0",
                                     "--peer-tls-ca",
                                     bed_cert("ca.pem"),
                                     "--peer-tls-cert",
                                     bed_cert("member.pem"),
                                     "--peer-tls-key",
                                     bed_cert("member.key"),
                                     "--peer-tls-crl",
                                     self.crl,
                                     "--engine",
                                     "raft",
                                     "--data",
                                     data,
                                     "--tokens",
                                     self.tokens,
                                     "--http-origin",
                                     "https://shop.example",
                                     NULL};

    (void)snprintf(data, sizeof data, "%s/data", self.folder);
    (void)snprintf(address, sizeof address, "ipc://%s", self.socket);
    token_line("red", "keeper", "operator", text, sizeof text);
    token_line("red", "owner", "", text, sizeof text);
    token_line("red", "reader", "read-only", text, sizeof text);
    daemon_file_write(self.tokens, text);
    cr_assert(daemon_start(&self.store, "KVD", arguments, &options));
}

static struct rpcrt_channel *
dial(const char *address, const struct rpcrt_tls *tls)
{
    const struct rpcrt_channel_options options = {.tls = tls};

    return bed_channel(address, &options);
}

static void
start(void)
{
    char address[DAEMON_ADDRESS_SIZE];

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    daemon_folder_make(self.folder);
    (void)snprintf(self.socket, sizeof self.socket, "%s/socket", self.folder);
    (void)snprintf(self.tokens, sizeof self.tokens, "%s/tokens", self.folder);
    (void)snprintf(self.log, sizeof self.log, "%s/log", self.folder);
    (void)snprintf(self.crl, sizeof self.crl, "%s/crl.pem", self.folder);
    put_list("test/crl-empty.pem");
    store_start();
    (void)snprintf(address, sizeof address, "ipc://%s", self.socket);
    self.channel = dial(address, NULL);
}

static void
end(void)
{
    rpcrt_channel_free(self.channel);
    (void)daemon_end(&self.store, SIGTERM);
    daemon_folder_remove(self.folder);
}

TestSuite(doors, .init = start, .fini = end, .timeout = 60);

/* -- calls ----------------------------------------------------------------- */

/* A call with a token, "": none, that names a namespace, or NULL. */
static struct rpcrt_call *
call_by(struct rpcrt_channel *channel, const char *token, const char *space)
{
    struct rpcrt_call *call = bed_call(channel, BED_TIMEOUT_MS);
    char value[64];

    (void)snprintf(value, sizeof value, "Bearer %s", token);
    cr_assert(*token == '\0' || rpcrt_call_set_metadata_text(
                                    call, "authorization", value) == RPCRT_OK);
    cr_assert(space == NULL ||
              rpcrt_call_set_metadata_text(call, KVS_NAMESPACE_METADATA,
                                           space) == RPCRT_OK);
    return call;
}

/* Call with an empty request. */
static void
expect_in(struct rpcrt_channel *channel, const struct rpcrt_method *method,
          const char *token, const char *space, enum rpcrt_code expected)
{
    CALL_OF(call, call_by(channel, token, space));
    uint64_t request[64];
    ProtobufCMessage *message = (ProtobufCMessage *)(void *)request;
    const ProtobufCMessage *reply;
    enum rpcrt_code code;

    cr_assert_leq(method->request->sizeof_message, sizeof request);
    protobuf_c_message_init(method->request, message);
    if ((method->flags & (RPCRT_METHOD_CLIENT_STREAMING |
                          RPCRT_METHOD_SERVER_STREAMING)) == 0) {
        code = rpcrt_call_unary(call, method, message, &reply);
    } else {
        bool sends = (method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0;

        rpcrt_call_open(call, method, sends ? NULL : message);
        code = rpcrt_call_finish(call, NULL);
    }
    cr_expect_eq(code, expected, "%s with '%s': %s", method->path, token,
                 rpcrt_call_message(call));
}

static void
expect_for_operators(struct rpcrt_channel *channel,
                     const struct rpcrt_service *service)
{
    for (size_t i = 0; i < service->n_methods; i++) {
        const struct rpcrt_method *method = &service->methods[i];

        expect_in(channel, method, "", NULL, RPCRT_UNAUTHENTICATED);
        expect_in(channel, method, "x", NULL, RPCRT_UNAUTHENTICATED);
        expect_in(channel, method, "owner", NULL, RPCRT_PERMISSION_DENIED);
    }
}

Test(doors, kvd_at_every_address)
{
    const struct rpcrt_method *status = &kv_rpc.methods[KV_METHOD_STATUS];
    char address[DAEMON_ADDRESS_SIZE];
    struct rpcrt_channel *channels[2] = {self.channel};

    (void)snprintf(address, sizeof address, "connect%s",
                   self.store.address + strlen("http"));
    channels[1] = dial(address, NULL);
    for (size_t i = 0; i < 2; i++) {
        expect_in(channels[i], status, "", NULL, RPCRT_UNAUTHENTICATED);
        expect_in(channels[i], status, "x", NULL, RPCRT_UNAUTHENTICATED);
        expect_in(channels[i], status, "owner", NULL, RPCRT_OK);
    }
    rpcrt_channel_free(channels[1]);
}

Test(doors, a_namespace_of_the_store)
{
    const struct rpcrt_method *status = &kv_rpc.methods[KV_METHOD_STATUS];
    const struct rpcrt_method *put = &kv_rpc.methods[KV_METHOD_PUT];

    expect_in(self.channel, status, "owner", "red", RPCRT_OK);
    expect_in(self.channel, status, "owner", "blue", RPCRT_PERMISSION_DENIED);
    expect_in(self.channel, put, "owner", "blue", RPCRT_PERMISSION_DENIED);
    expect_in(self.channel, put, "reader", NULL, RPCRT_PERMISSION_DENIED);
    expect_in(self.channel, status, "keeper", "blue", RPCRT_OK);
}

/* Not even by an operator. */
Test(doors, a_value_that_store_has_kept_is_not_deleted_without_the_flag)
{
    const char *const arguments[] = {
        "--listen", "tcp://127.0.0.1:0", "--engine", "memory",
        "--tokens", self.tokens,         NULL};
    struct rpcrt_channel *channel;
    struct daemon kvd;

    cr_assert(daemon_start(&kvd, "KVD", arguments, NULL));
    channel = dial(kvd.address, NULL);
    expect_in(channel,
              &kv_maintenance_rpc.methods[KV_MAINTENANCE_METHOD_DELETE_STORED],
              "keeper", NULL, RPCRT_FAILED_PRECONDITION);
    rpcrt_channel_free(channel);
    cr_expect_eq(daemon_end(&kvd, SIGTERM), 0);
}

Test(doors, looking_after_a_store)
{
    char data[96];
    char token[96];
    char replica[96];
    const char *const arguments[] = {"--listen=tcp://127.0.0.1:0",
                                     "--role=primary",
                                     "--ack=async",
                                     "--replica",
                                     replica,
                                     "--peer-token-file",
                                     token,
                                     "--data",
                                     data,
                                     "--tokens",
                                     self.tokens,
                                     NULL};
    struct rpcrt_channel *channel;
    struct daemon primary;

    (void)snprintf(data, sizeof data, "%s/primary", self.folder);
    (void)snprintf(replica, sizeof replica, "ipc://%s/replica", self.folder);
    (void)snprintf(token, sizeof token, "%s/token", self.folder);
    daemon_file_write(token, "keeper\n");
    cr_assert(daemon_start(&primary, "KVD", arguments, NULL));
    channel = dial(primary.address, NULL);
    expect_for_operators(channel, &kv_replication_rpc);
    expect_for_operators(channel, &kv_maintenance_rpc);
    expect_in(channel,
              &kv_replication_rpc.methods[KV_REPLICATION_METHOD_GET_MEMBER],
              "keeper", NULL, RPCRT_OK);
    rpcrt_channel_free(channel);
    cr_expect_eq(daemon_end(&primary, SIGTERM), 0);
    expect_for_operators(self.channel, &kv_cluster_rpc);
}

Test(doors, peer_listen_and_joining_a_cluster)
{
    const Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;
    const struct rpcrt_method *get =
        &kv_peers_rpc.methods[KV_PEERS_METHOD_GET_PEER];
    const Kv__V1__ClusterState *state;
    CALL_OF(call, call_by(self.channel, "keeper", NULL));
    struct rpcrt_tls tls = {.ca_file = bed_cert("ca.pem")};
    struct rpcrt_channel *channel;

    expect_ok(call, kv_cluster_get_cluster(call, &request, &state));
    channel = dial(state->address, &tls);
    expect_in(channel, get, "keeper", NULL, RPCRT_UNAVAILABLE);
    rpcrt_channel_free(channel);
    tls.cert_file = bed_cert("member.pem");
    tls.key_file = bed_cert("member.key");
    channel = dial(state->address, &tls);
    expect_for_operators(channel, &kv_peers_rpc);
    expect_in(channel, get, "keeper", NULL, RPCRT_OK);
    rpcrt_channel_free(channel);
}

/* Whether a peer with these files is served on a new connection. */
static bool
peer_gets_in(const char *address, const char *cert, const char *key)
{
    const Kv__V1__GetPeerRequest request = KV__V1__GET_PEER_REQUEST__INIT;
    const struct rpcrt_tls tls = {.ca_file = bed_cert("ca.pem"),
                                  .cert_file = bed_cert(cert),
                                  .key_file = bed_cert(key)};
    CHANNEL_OF(channel, dial(address, &tls));
    CALL_OF(call, call_by(channel, "keeper", NULL));
    const Kv__V1__ClusterMember *reply;
    bool served = kv_peers_get_peer(call, &request, &reply) == RPCRT_OK;

    return served;
}

Test(doors, peer_listen_and_a_revoked_certificate)
{
    const Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;
    const Kv__V1__ClusterState *state;
    CALL_OF(call, call_by(self.channel, "keeper", NULL));

    expect_ok(call, kv_cluster_get_cluster(call, &request, &state));
    cr_assert(
        peer_gets_in(state->address, "test/device.pem", "test/device.key"));
    put_list("test/crl.pem");
    cr_assert_eq(kill(self.store.pid, SIGHUP), 0);
    while (peer_gets_in(state->address, "test/device.pem", "test/device.key")) {
        bed_sleep_ms(20);
    }
    cr_expect(peer_gets_in(state->address, "member.pem", "member.key"));
}

/* -- by HTTP --------------------------------------------------------------- */

/* Ask at http://127.0.0.1:PORT, and expect a status; a body is JSON. Returns the answer,
 * until the next. */
__attribute__((format(printf, 4, 5))) static const char *
expect_status(const char *address, unsigned expected, const char *body,
              const char *format, ...)
{
    static char answer[65536];
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char head[512];
    unsigned status = 0;
    size_t size = 0;
    ssize_t n;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(head, sizeof head, format, args);
    va_end(args);
    to.sin_port = htons((uint16_t)atoi(strrchr(address, ':') + 1));
    cr_assert_eq(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    cr_assert_gt(dprintf(fd,
                         "%sConnection: close\r\nContent-Length: %zu\r\n"
                         "Content-Type: application/json\r\n\r\n%s",
                         head, strlen(body), body),
                 0);
    while ((n = recv(fd, answer + size, sizeof answer - 1 - size, 0)) > 0) {
        size += (size_t)n;
    }
    (void)close(fd);
    answer[size] = '\0';
    cr_assert_eq(sscanf(answer, "HTTP/1.1 %u", &status), 1, "%s", answer);
    cr_expect_eq(status, expected, "%s%u", head, status);
    return answer;
}

#define GET(address, status, path, head)                                       \
    (void)expect_status(address, status, "", "GET %s HTTP/1.1\r\n%s", path,    \
                        head)

Test(doors, calls_from_pages_in_browsers)
{
    static const char *const origins[] = {"https://shop.example",
                                          "https://elsewhere.example", "null"};

    for (size_t i = 0; i < 3; i++) {
        (void)expect_status(self.store.address, i == 0 ? 200 : 403, "{}",
                            "POST /kv.v1.Kv/Status HTTP/1.1\r\n"
                            "Host: localhost\r\nOrigin: %s\r\n"
                            "Authorization: Bearer owner\r\n",
                            origins[i]);
    }
}

/* The address of the page for operators, which the log tells last. */
static void
admin_address(char ret_address[DAEMON_ADDRESS_SIZE])
{
    FILE *file = fopen(self.log, "r");
    char line[512];

    cr_assert_not_null(file);
    ret_address[0] = '\0';
    while (fgets(line, sizeof line, file) != NULL) {
        const char *at = strstr(line, "listening on http://");

        if (at != NULL) {
            at += strlen("listening on ");
            (void)snprintf(ret_address, DAEMON_ADDRESS_SIZE, "%.*s",
                           (int)strcspn(at, "\"\n"), at);
        }
    }
    (void)fclose(file);
    cr_assert_neq(ret_address[0], '\0');
    cr_assert_str_neq(ret_address, self.store.address);
}

Test(doors, metrics_and_rpc)
{
    static const char *const strangers[] = {
        "Host: shop.example\r\n",
        "Host: localhost\r\nX-Forwarded-For: 203.0.113.5\r\n",
        "Host: localhost\r\nX-Forwarded-Port: 443\r\n",
        "Host: localhost\r\nX-Real-IP: 203.0.113.5\r\n"};
    static const char *const pages[] = {"/metrics", "/rpc"};
    char admin[DAEMON_ADDRESS_SIZE];

    admin_address(admin);
    for (size_t i = 0; i < 2; i++) {
        GET(self.store.address, i == 0 ? 404 : 200, pages[i],
            "Host: localhost\r\n");
        for (size_t k = 0; k < 4; k++) {
            GET(self.store.address, 404, pages[i], strangers[k]);
            GET(admin, i == 0 ? 200 : 404, pages[i], strangers[k]);
        }
    }
}

Test(doors, healthz_readyz_and_openapi)
{
    GET(self.store.address, 200, "/healthz", "Host: shop.example\r\n");
    GET(self.store.address, 503, "/readyz",
        "Host: shop.example\r\n"); /* alone */
    GET(self.store.address, 200, "/openapi.json", "Host: shop.example\r\n");
}

/* -- other servers --------------------------------------------------------- */

Test(doors, mcp)
{
    static const char request[] =
        "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"tools/call\",\"params\":"
        "{\"name\":\"payment_list_payments\",\"arguments\":{}}}";
    const char *const store[] = {"--listen", "tcp://127.0.0.1:0", "--engine",
                                 "memory",   "--no-auth",         NULL};
    struct daemon kvd, paymentd;
    char secrets[96], text[256] = "";
    const char *const payment[] = {"--listen",
                                   "http://127.0.0.1:0",
                                   "--insecure-plaintext",
                                   "--kv",
                                   kvd.address,
                                   "--tokens",
                                   self.tokens,
                                   "--secrets",
                                   secrets,
                                   "--mcp",
                                   "all",
                                   NULL};

    (void)snprintf(secrets, sizeof secrets, "%s/secrets", self.folder);
    daemon_file_write(secrets, "1 00112233445566778899aabbccddeeff"
                               "00112233445566778899aabbccddeeff"
                               "00112233445566778899aabbccddeeff\n");
    token_line("merchant red", "owner", "", text, sizeof text);
    daemon_file_write(self.tokens, text);
    cr_assert(daemon_start(&kvd, "KVD", store, NULL));
    cr_assert(daemon_start(&paymentd, "PAYMENTD", payment, NULL));
    for (size_t i = 0; i < 3; i++) {
        static const char *const tokens[] = {"", "Authorization: Bearer x\r\n",
                                             "Authorization: Bearer owner\r\n"};
        const char *answer = expect_status(
            paymentd.address, 200, request,
            "POST /mcp HTTP/1.1\r\nHost: localhost\r\n%s", tokens[i]);

        cr_expect_eq(strstr(answer, "unauthenticated") != NULL, i < 2, "%s%s",
                     tokens[i], answer);
    }
    cr_expect_eq(daemon_end(&paymentd, SIGTERM), 0);
    cr_expect_eq(daemon_end(&kvd, SIGTERM), 0);
}

/* The switches: whoever has the address has the secret behind its "#". */
Test(doors, make_run)
{
    const char *const arguments[] = {"--listen", "http://127.0.0.1:0", NULL};
    struct daemon rund;

    cr_assert(daemon_start(&rund, "RUND", arguments, NULL));
    for (size_t i = 0; i < 3; i++) {
        static const char *const tokens[] = {
            "", "Authorization: Bearer\r\n",
            "Authorization: Bearer 00000000000000000000000000000000\r\n"};

        (void)expect_status(rund.address, 401, "{}",
                            "POST /run.v1.Run/Mend HTTP/1.1\r\n"
                            "Host: localhost\r\n%s",
                            tokens[i]);
    }
    cr_expect_eq(daemon_end(&rund, SIGTERM), 0);
}

Test(doors, ipc)
{
    struct stat stat_of;

    cr_assert_eq(stat(self.socket, &stat_of), 0);
    cr_expect_eq(stat_of.st_mode & 0777, 0600u);
}
