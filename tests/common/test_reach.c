/*
 * Where text goes in plain: by what the connection will be, however the address is
 * written. Nothing is connected or looked up.
 */
#include "common/locality.h"

#include <criterion/criterion.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

Test(reach, is_told_by_where_a_connection_leads)
{
    static const struct {
        const char *address;
        bool certified;
        const char *plain; /* NULL: nothing */
    } cases[] = {
        {"tcp://192.0.2.1:1", false, "tcp://192.0.2.1:1"},
        {"connect://192.0.2.1:1", false, "connect://192.0.2.1:1"},
        {"connect+proto+h2://192.0.2.1:1", false,
         "connect+proto+h2://192.0.2.1:1"},
        {"dns:///grpc://x.invalid:1", false, "dns:///grpc://x.invalid:1"},
        {"dns:///x.invalid:1", false, "dns:///x.invalid:1"},
        {"connect://127.0.0.1.invalid:1", false,
         "connect://127.0.0.1.invalid:1"},
        {"tcp://0.0.0.0:1", false, "tcp://0.0.0.0:1"},
        {"tcp://127.0.0.1:1,192.0.2.1:2", false, "tcp://192.0.2.1:2"},
        {"ipc://a,grpc://127.0.0.1:1,[2001:db8::1]:2", false,
         "grpc://[2001:db8::1]:2"},
        {"dns:///grpc://localhost:1,x.invalid:2", false,
         "dns:///grpc://x.invalid:2"},
        {"dns:///x.invalid:1", true, NULL},
        {"dns:///tls+tcp://x.invalid:1", false, NULL},
        {"tls+tcp://192.0.2.1:1", true, NULL},
        {"grpcs://192.0.2.1:1", false, NULL},
        {"connects+proto://192.0.2.1:1", false, NULL},
        {"abstract://a", false, NULL},
        {" ipc://a, ipc://b", false, NULL},
        {"tcp://localhost:1 ,\tlocalhost:2, grpcs://192.0.2.1:1", false, NULL},
        {"tls+tcp://192.0.2.1:1, tcp://192.0.2.1:2", true, "tcp://192.0.2.1:2"},
        {"unix:a,b,connect+unix-abstract:c,unix:///d", false, NULL},
        {"tcp://127.0.0.1:1,unix:2", false, "tcp://unix:2"},
        {"ipc:///run/kvd/socket", false, NULL},
        {"tcp://127.1.2.3:1,localhost:2,[::1]:3,[::ffff:127.0.0.1]:4", false,
         NULL},
        {"file:///etc/servers", false, NULL},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char server[RPCRT_ADDRESS_SIZE] = "";
        bool plain = common_find_plaintext_server(
            cases[i].address, cases[i].certified, false, server);

        cr_expect_eq(plain, cases[i].plain != NULL, "%s", cases[i].address);
        if (plain && cases[i].plain != NULL) {
            cr_expect_str_eq(server, cases[i].plain);
        }
    }
}

Test(reach, of_a_socket_is_asked_of_the_socket)
{
    struct sockaddr_in any = {.sin_family = AF_INET};
    char address[64];
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    cr_expect(common_address_is_local("http://[::ffff:127.0.0.1]:0"));
    cr_expect(common_address_is_local("abstract://a"));
    cr_expect_not(common_address_is_local("tcp://0.0.0.0:1"));
    cr_expect_not(common_address_is_local("http://[::]:1"));
    (void)snprintf(address, sizeof address, "http+fd://%d", fd);
    cr_assert_eq(bind(fd, (struct sockaddr *)&any, sizeof any), 0);
    cr_expect_not(common_address_is_local(address));
    cr_assert_eq(close(fd), 0);
}
