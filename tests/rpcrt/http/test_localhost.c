/*
 * Listening in both IP versions, with the native protocol and with HTTP.
 */
#include "rpcrt/http/ground.h"
#include "support/network.h"
#include "support/port.h"

#include "http/runtime/server_link.h"
#include "net/names.h"
#include "net/sockets.h"
#include "server/server.h"

static const char *const schemes[] = {"tcp", "http"};
static const char *const loopbacks[] = {"127.0.0.1", "[::1]"};
static struct probe probe;
static atomic_uint n_warnings;

/* Listen on a loopback address as another program would; -1 if that fails. */
static int
occupy(const char *host, unsigned port)
{
    struct addrinfo *found;
    char number[12];
    int fd;

    (void)snprintf(number, sizeof number, "%u", port);
    cr_assert_eq(rpcrt__names_get(host, number, &found), 0);
    fd = rpcrt__tcp_listen(found, false);
    freeaddrinfo(found);
    return fd;
}

static void
need_both_versions(void)
{
    int fd = occupy("::1", 0);

    if (fd < 0) {
        cr_skip_test("this machine has no IPv6");
    }
    (void)close(fd);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static const char *
address_of(const char *scheme, const char *host, unsigned port)
{
    static char address[64];

    (void)snprintf(address, sizeof address, "%s://%s:%u", scheme, host, port);
    return address;
}

static void
count_warning(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    if (level == RPCRT_LOG_WARNING &&
        strstr(line, "accepts only IPv") != NULL) {
        atomic_fetch_add(&n_warnings, 1);
    }
}

static void
enable(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
}

static struct rpcrt_server *
serve(const char *scheme, const char *host, unsigned port)
{
    const struct rpcrt_server_options options = {.log = count_warning};

    bed_before_listening = enable;
    return bed_serve(&probe, address_of(scheme, host, port), NULL, &options);
}

static void
expect_served(const char *scheme, const char *host, unsigned port)
{
    CHANNEL(channel, address_of(scheme, host, port), NULL);
    CALL(call, channel);
    bed_echo(call, 1);
}

/* Return the index in `loopbacks` of the address that the server takes first,
 * which a second listener can't have. */
static size_t
find_first(struct rpcrt_server *server, const char *scheme, unsigned port)
{
    size_t n_opened = 0;
    size_t first = 0;

    for (size_t i = 0; i < 2; i++) {
        if (rpcrt_server_listen(server, address_of(scheme, loopbacks[i], port),
                                NULL) == RPCRT_OK) {
            n_opened++;
            first = 1 - i;
        }
    }
    cr_assert_eq(n_opened, 1, "%s", rpcrt_last_error());
    return first;
}

Test(localhost, is_both_loopback_addresses, .timeout = 30)
{
    need_both_versions();
    for (size_t i = 0; i < 2; i++) {
        SERVER_OF(server, serve(schemes[i], "localhost", 0));
        unsigned port = port_number(rpcrt_server_address(server, 0));

        cr_expect_str_eq(rpcrt_server_address(server, 0),
                         address_of(schemes[i], "localhost", port));
        cr_expect_null(rpcrt_server_address(server, 1));
        expect_served(schemes[i], loopbacks[0], port);
        expect_served(schemes[i], loopbacks[1], port);
    }
    cr_expect_eq(atomic_load(&n_warnings), 0);
}

/* A program may listen on the second address itself, with either protocol, and
 * with the same server or another. */
Test(localhost, gives_its_second_address_to_a_later_listener, .timeout = 60)
{
    need_both_versions();
    for (size_t i = 0; i < 4; i++) {
        const char *scheme = schemes[i % 2];
        const char *later = schemes[1 - i % 2];
        unsigned port = port_number(port_refusing());
        size_t first;

        SERVER_OF(server, serve(scheme, "localhost", port));
        SERVER_OF(other, serve("tcp", "127.0.0.1", 0));
        first = find_first(i < 2 ? server : other, later, port);
        expect_served(scheme, loopbacks[first], port);
        expect_served(later, loopbacks[1 - first], port);
    }
}

Test(localhost, warns_if_another_program_has_the_second_address, .timeout = 30)
{
    need_both_versions();
    for (unsigned i = 0; i < 2; i++) {
        unsigned port = port_number(port_refusing());
        struct rpcrt_server *trial = serve(schemes[i], "localhost", port);
        size_t first = find_first(trial, schemes[i], port);
        int fd;

        rpcrt_server_free(trial);
        fd = occupy(first == 0 ? "::1" : "127.0.0.1", port);
        cr_assert_geq(fd, 0);
        SERVER_OF(server, serve(schemes[i], "localhost", port));
        cr_expect_eq(atomic_load(&n_warnings), i + 1);
        expect_served(schemes[i], loopbacks[first], port);
        (void)close(fd);
    }
}

static const struct rpcrt__server_transport *real_transport;
static int rival_fd;

/* Take the first port that the server wants for its second address. */
static enum rpcrt_code
listen_after_rival(void *link, const struct rpcrt__listen_options *options,
                   struct rpcrt__error *ret_error,
                   struct rpcrt__listening *ret_listening)
{
    if (options->host != NULL && rival_fd < 0) {
        rival_fd = occupy(options->host, options->port);
    }
    return real_transport->listen(link, options, ret_error, ret_listening);
}

Test(localhost, tries_another_port_if_the_second_address_is_taken,
     .timeout = 30)
{
    static struct rpcrt__http_transport copy;

    need_both_versions();
    for (size_t i = 0; i < 2; i++) {
        SERVER_OF(server, serve(schemes[i], "127.0.0.1", 0));
        struct rpcrt__port *port =
            i == 0 ? &server->builtin : server->builtin.next;

        real_transport = port->transport;
        memcpy(&copy, real_transport, i == 0 ? sizeof copy.base : sizeof copy);
        copy.base.listen = listen_after_rival;
        rival_fd = -1;
        port->transport = &copy.base;
        cr_assert_eq(rpcrt_server_listen(
                         server, address_of(schemes[i], "localhost", 0), NULL),
                     RPCRT_OK);
        port->transport = real_transport;
        cr_assert_geq(rival_fd, 0);
        cr_expect_eq(atomic_load(&n_warnings), 0, "%s", schemes[i]);
        (void)close(rival_fd);
    }
}

/* The namespace keeps other machines away from these listeners. */
Test(wildcards, of_both_versions_share_a_port, .timeout = 30)
{
    network_isolate();
    need_both_versions();
    for (size_t i = 0; i < 2; i++) {
        unsigned port = port_number(port_refusing());
        struct rpcrt_server *alone = serve(schemes[i], "[::]", port);

        expect_served(schemes[i], loopbacks[0], port);
        cr_expect_eq(rpcrt_server_listen(
                         alone, address_of(schemes[i], "0.0.0.0", port), NULL),
                     RPCRT_UNAVAILABLE);
        cr_expect_not_null(strstr(rpcrt_last_error(), "[::] covers IPv4"));
        rpcrt_server_free(alone);

        SERVER_OF(server, serve(schemes[i], "0.0.0.0", port));
        cr_assert_eq(rpcrt_server_listen(
                         server, address_of(schemes[i], "[::]", port), NULL),
                     RPCRT_OK, "%s", rpcrt_last_error());
        expect_served(schemes[i], loopbacks[0], port);
        expect_served(schemes[i], loopbacks[1], port);
    }
}
