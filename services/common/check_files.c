#include "common/check_files.h"

#include "common/peer.h"

#include <rpcrt/http.h>
#include <string.h>

static bool
has_named_pipe(const struct rpcrt_tls *tls)
{
    return common_is_named_pipe(tls->ca_file) ||
           common_is_named_pipe(tls->cert_file) ||
           common_is_named_pipe(tls->key_file) ||
           common_is_named_pipe(tls->crl_file);
}

/* Only a listener loads certificates as a reload does, and the two schemes may have
 * different TLS libraries. The server has no methods, and never runs. */
bool
common_check_listener(const char *address, const struct rpcrt_tls *tls,
                      struct common_error *ret_error)
{
    struct rpcrt_server *server = NULL;
    enum rpcrt_code code;
    bool is_http;

    if (address == NULL || !common_address_is_secure(address) ||
        has_named_pipe(tls)) {
        return true;
    }
    is_http = strncmp(address, "https", 5) == 0;
    code = rpcrt_server_new(NULL, &server);
    if (code == RPCRT_OK && is_http) {
        code = rpcrt_http_enable(server, NULL);
    }
    if (code == RPCRT_OK) {
        code = rpcrt_server_listen(
            server, is_http ? "https://127.0.0.1:0" : "tls+tcp://127.0.0.1:0",
            tls);
    }
    code = common_error_last(ret_error, code);
    rpcrt_server_free(server);
    return code == RPCRT_OK;
}

static bool
listeners_check(const struct rpcrt__flag_list *list,
                const struct rpcrt_tls *tls, struct common_error *ret_error)
{
    size_t i = 0;

    while (i < list->n_items &&
           common_check_listener(list->items[i], tls, ret_error)) {
        i++;
    }
    return i == list->n_items;
}

bool
common_check_daemon(const struct common_daemon *daemon,
                    struct common_error *ret_error)
{
    const struct rpcrt_tls tls = {.ca_file = daemon->tls_ca,
                                  .cert_file = daemon->tls_cert,
                                  .key_file = daemon->tls_key,
                                  .crl_file = daemon->tls_crl};

    return listeners_check(&daemon->listen, &tls, ret_error) &&
           listeners_check(&daemon->admin_listen, &tls, ret_error);
}

/* A channel connects only at its first call. */
bool
common_check_link(const struct common_link *link, const char *address,
                  struct common_error *ret_error)
{
    struct common_peer peer = {.channel = NULL};
    bool skips_tls = address == NULL || has_named_pipe(&link->tls);
    bool ok = common_peer_open(skips_tls ? "inproc://nobody" : address,
                               &link->tls, link->token_file, NULL, ret_error,
                               &peer) == RPCRT_OK &&
              common_error_last(
                  ret_error, rpcrt_channel_check_tls(peer.channel)) == RPCRT_OK;

    common_peer_close(&peer);
    return ok;
}
