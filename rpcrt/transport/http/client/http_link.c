/*
 * A link's life, the calls that its channel orders, and the responses.
 */
#include "transport/http/client/http_link.h"

#include "core/alloc.h"
#include "core/utf8.h"
#include "transport/http/server/parsed_request.h"
#include "transport/http/socket.h"
#include <rpcrt/transport.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* -- loops for all links of the process ------------------------------------ */

static pthread_mutex_t shared_lock = PTHREAD_MUTEX_INITIALIZER;
static struct http_port *shared; /* while there are links */
static unsigned n_links;

static void
ignore_warning(void *arg, const char *line, bool handshake)
{
    (void)arg;
    (void)line;
    (void)handshake;
}

static struct http_port *
port_new(void)
{
    static struct http_settings settings = {
        .options = {.stall_timeout_ms = RPCRT_HTTP_STALL_TIMEOUT_MS}};
    struct http_port *port = rpcrt__calloc(1, sizeof *port);

    if (port != NULL) {
        port->settings = &settings;
        port->events.on_warning = ignore_warning;
        if (http_loops_start(port, 1) != RPCRT_OK) {
            http_loops_stop(port);
            rpcrt__free(port);
            port = NULL;
        }
    }
    return port;
}

/* The port of all links, with one user more; NULL without memory or thread. */
static struct http_port *
port_take(void)
{
    struct http_port *port;

    pthread_mutex_lock(&shared_lock);
    if (shared == NULL) {
        shared = port_new();
    }
    port = shared;
    n_links += port != NULL;
    pthread_mutex_unlock(&shared_lock);
    return port;
}

static void
port_give(void)
{
    struct http_port *port = NULL;

    pthread_mutex_lock(&shared_lock);
    if (--n_links == 0) {
        port = shared;
        shared = NULL;
    }
    pthread_mutex_unlock(&shared_lock);
    if (port != NULL) {
        http_loops_stop(port);
        rpcrt__free(port);
    }
}

/* -- responses for the channel --------------------------------------------- */

void
http_link_deliver(const struct http_link *link,
                  const struct rpcrt__response *response)
{
    link->events.on_response(link->arg, response);
}

void
http_link_metadata(const struct http_fields *fields, struct http_buffer *out,
                   uint16_t *ret_n)
{
    int n = http_metadata_read(fields, out, NULL);

    /* The channel ends a call with more than metadata can hold. */
    if (n < 0 || http_buffer_size(out) > RPCRT_METADATA_BYTES_MAX) {
        n = UINT16_MAX;
    }
    if (n > (int)RPCRT_METADATA_ENTRIES_MAX) {
        http_buffer_clear(out);
    }
    *ret_n = (uint16_t)n;
}

void
http_link_headers(const struct http_link *link, uint64_t call,
                  const struct http_fields *fields)
{
    struct http_buffer metadata = {.bytes = NULL};
    struct rpcrt__headers headers = {.call = call};

    http_link_metadata(fields, &metadata, &headers.n_metadata);
    headers.metadata = http_buffer_at(&metadata);
    headers.metadata_size = (uint32_t)http_buffer_size(&metadata);
    if (headers.n_metadata > 0) {
        http_link_deliver(link, &(struct rpcrt__response){.headers = &headers});
    }
    http_buffer_free(&metadata);
}

void
http_link_data(const struct http_link *link, uint64_t call,
               const struct http_piece *piece)
{
    const struct rpcrt__data data = {
        .call = call,
        .starts = piece->starts,
        .message_size = piece->size,
        .size = (uint32_t)piece->n,
        .bytes = piece->n > 0 ? piece->bytes : (const uint8_t *)""};

    http_link_deliver(link, &(struct rpcrt__response){.data = &data});
}

void
http_link_window(const struct http_link *link, uint64_t call, size_t bytes)
{
    http_link_deliver(link, &(struct rpcrt__response){
                                .call = call, .window = (uint32_t)bytes});
}

void
http_link_leave(struct http_conn *conn, const char *why)
{
    if (!conn->leaving) {
        conn->leaving = true;
        http_link_deliver(conn->link, &(struct rpcrt__response){.leaves = why});
    }
}

/* Copy the text of a status from the server, up to the size that a status can
 * have. Bytes that are not UTF-8 could not stand in a message of the
 * program's. */
static uint32_t
copy_text(char text[RPCRT_TEXT_SIZE], const uint8_t *from, size_t size)
{
    uint32_t n = 0;

    while (size > 0) {
        size_t step = rpcrt__utf8_character_size(from, size);
        bool well = step > 0 && *from != '\0';

        step = well ? step : 1;
        if (step >= RPCRT_TEXT_SIZE - n) {
            break;
        }
        memcpy(text + n, well ? (const char *)from : "?", step);
        n += (uint32_t)step;
        from += step;
        size -= step;
    }
    return n;
}

void
http_link_status(const struct http_link *link, struct rpcrt__status *status)
{
    char text[RPCRT_TEXT_SIZE];

    status->text_size = copy_text(text, status->text, status->text_size);
    status->text = (const uint8_t *)text;
    if (status->details_size > RPCRT_DETAILS_SIZE_MAX) {
        status->details_size = 0;
    }
    http_link_deliver(link, &(struct rpcrt__response){.status = status});
}

/* -- orders of the channel, under its lock --------------------------------- */

static void
order_free(struct http_order *order)
{
    http_buffer_free(&order->metadata);
    http_buffer_free(&order->message);
    rpcrt__free(order);
}

/* Give the loop an order, which is filled in by then; it is woken unless a caller
 * polls. */
static bool
give(struct http_link *link, struct http_order *order, bool polls)
{
    pthread_mutex_lock(&link->lock);
    rpcrt__list_append(&link->orders, &order->node);
    pthread_mutex_unlock(&link->lock);
    if (!polls) {
        http_loop_wake(link->port, link->peer, 0);
    }
    return true;
}

static struct http_order *
order_new(uint64_t call)
{
    struct http_order *order = rpcrt__calloc(1, sizeof *order);

    if (order != NULL) {
        order->call = call;
    }
    return order;
}

static bool
add_message(struct http_order *order, const uint8_t *bytes, uint32_t size)
{
    uint8_t *at =
        http_buffer_reserve(&order->message, HTTP_MESSAGE_ROOM + (size_t)size);

    if (at == NULL) {
        return false;
    }
    if (size > 0) {
        memcpy(at + HTTP_MESSAGE_ROOM, bytes, size);
    }
    http_buffer_extend(&order->message, HTTP_MESSAGE_ROOM + (size_t)size);
    order->message.from = HTTP_MESSAGE_ROOM;
    order->has_message = true;
    return true;
}

static bool
order_call(void *arg, const struct rpcrt__client_call *call)
{
    struct http_link *link = arg;
    struct http_order *order = order_new(call->open.call);
    bool streams = (call->method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0;

    if (order == NULL ||
        !http_buffer_add(&order->metadata, call->extra, call->extra_size) ||
        !http_buffer_add(&order->metadata, call->open.metadata,
                         call->open.metadata_size) ||
        (!streams &&
         !add_message(order, call->open.data, call->open.data_size))) {
        if (order != NULL) {
            order_free(order);
        }
        return false;
    }
    order->method = call->method;
    order->open = call->open;
    order->open.metadata = http_buffer_at(&order->metadata);
    order->open.metadata_size = (uint32_t)http_buffer_size(&order->metadata);
    order->ends = !streams;
    return give(link, order, call->polls && link->h2);
}

static bool
order_message(void *arg, uint64_t call, const uint8_t *bytes, uint32_t size)
{
    struct http_order *order = order_new(call);

    if (order == NULL || (bytes != NULL && !add_message(order, bytes, size))) {
        rpcrt__free(order);
        return false;
    }
    order->ends = bytes == NULL;
    return give(arg, order, false);
}

static bool
order_window(void *arg, uint64_t call, uint32_t bytes)
{
    struct http_order *order = order_new(call);

    if (order != NULL) {
        order->window = bytes;
    }
    return order != NULL && give(arg, order, false);
}

static bool
order_cancel(void *arg, uint64_t call)
{
    struct http_order *order = order_new(call);

    if (order != NULL) {
        order->cancels = true;
    }
    return order != NULL && give(arg, order, false);
}

static bool
order_ping(void *arg)
{
    struct http_order *order = order_new(0);

    return order != NULL && give(arg, order, false);
}

/* -- taking the orders ----------------------------------------------------- */

static bool
take_order(struct http_conn *conn, struct http_order *order)
{
    struct http_link *link = conn->link;
    struct rpcrt__idnode *node;

    if (order->method != NULL) {
        return link->h2 ? http_request_open(conn, order)
                        : http_h1_call_open(conn, order);
    }
    if (order->call == 0 && link->h2) {
        return http_h2_ping(conn);
    }
    if (order->call == 0) { /* HTTP/1.1 has nothing like it */
        http_link_deliver(link, &(struct rpcrt__response){.call = 0});
        return true;
    }
    node = rpcrt__idmap_find(&link->calls, order->call);
    return node == NULL ||
           (link->h2
                ? http_request_order(
                      RPCRT__ELEMENT(node, struct http_request, by_call), order)
                : http_h1_call_order(
                      RPCRT__ELEMENT(node, struct http_h1_call, by_call),
                      order));
}

bool
http_link_waits(struct http_link *link)
{
    bool waits;

    pthread_mutex_lock(&link->lock);
    waits = !rpcrt__list_empty(&link->orders);
    pthread_mutex_unlock(&link->lock);
    return waits;
}

bool
http_link_take(struct http_conn *conn)
{
    struct http_link *link = conn->link;
    struct rpcrt__list orders;
    struct rpcrt__list *node;
    bool well = true;

    rpcrt__list_init(&orders);
    pthread_mutex_lock(&link->lock);
    rpcrt__list_move(&link->orders, &orders);
    pthread_mutex_unlock(&link->lock);
    while ((node = rpcrt__list_take(&orders)) != NULL) {
        struct http_order *order =
            RPCRT__ELEMENT(node, struct http_order, node);

        well = well && take_order(conn, order);
        order_free(order);
    }
    return well;
}

/* -- life ------------------------------------------------------------------ */

/* "connect+proto+h2://", each part or none; all else is gRPC. */
static void
read_scheme(struct http_link *link)
{
    const char *words = link->address + strcspn(link->address, "+:");

    link->connects = strncmp(link->address, "connect", 7) == 0;
    link->json = strncmp(words, "+proto", 6) != 0;
    link->h2 =
        !link->connects || strncmp(words + (link->json ? 0 : 6), "+h2", 3) == 0;
}

/* Many servers may stand behind a name, and know only that. */
static void
read_authority(struct http_link *link, const char *name)
{
    char *host = strstr(link->address, "://") + 3;
    bool named = name != NULL && strchr(name, ':') == NULL;

    host[strcspn(host, "/")] = '\0';
    (void)snprintf(link->authority, sizeof link->authority, "%.*s%s",
                   (int)(sizeof link->authority - sizeof ":65535"),
                   named ? name : host, named ? strrchr(host, ':') : "");
}

static enum rpcrt_code
open_link(const struct rpcrt__client_link_options *options, void *identity,
          const struct rpcrt__client_link_events *events, void *arg,
          struct rpcrt__error *ret_error, void **ret_link)
{
    struct http_link *link = rpcrt__calloc(1, sizeof *link);
    struct http_port *port = link == NULL ? NULL : port_take();

    if (port == NULL) {
        rpcrt__free(link);
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "connect %s: no memory or no thread",
                                options->address);
    }
    link->events = *events;
    link->arg = arg;
    link->identity = identity;
    (void)snprintf(link->address, sizeof link->address, "%s", options->address);
    read_authority(link, options->server_name);
    link->port = port;
    link->stop = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    link->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    read_scheme(link);
    http_h1_calls_init(&link->h1_calls);
    if (options->server_name != NULL) {
        link->server_name = rpcrt__strdup(options->server_name);
    }
    (void)pthread_mutex_init(&link->lock, NULL);
    (void)pthread_cond_init(&link->changed, NULL);
    rpcrt__idmap_init(&link->calls);
    rpcrt__list_init(&link->orders);
    link->reply_size_max = options->reply_size_max;
    link->stream_window = options->stream_window;
    if (link->stop < 0 || link->wake_fd < 0 ||
        (options->server_name != NULL && link->server_name == NULL)) {
        http_client_transport.free(link);
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "connect %s: no memory", options->address);
    }
    *ret_link = link;
    return RPCRT_OK;
}

bool
http_link_adopted(struct http_link *link, uint64_t peer)
{
    uint64_t count;
    bool wanted;

    pthread_mutex_lock(&link->lock);
    link->peer = peer;
    wanted = read(link->stop, &count, sizeof count) < 0;
    pthread_mutex_unlock(&link->lock);
    return wanted;
}

void
http_link_greeted(struct http_link *link)
{
    pthread_mutex_lock(&link->lock);
    if (link->state == HTTP_LINK_DIALS) {
        link->state = HTTP_LINK_UP;
        link->greeted = true;
        (void)pthread_cond_broadcast(&link->changed);
    }
    pthread_mutex_unlock(&link->lock);
}

void
http_link_closed(struct http_link *link, const char *said)
{
    bool was_up;
    struct rpcrt__error why;

    pthread_mutex_lock(&link->lock);
    if (link->why.code == RPCRT_OK && said != NULL) {
        (void)rpcrt__error_set(&link->why, RPCRT_UNAVAILABLE, "%s", said);
    } else if (link->why.code == RPCRT_OK && link->state == HTTP_LINK_DIALS) {
        (void)rpcrt__error_set(&link->why, RPCRT_UNAVAILABLE,
                               "the server closed the connection: it may not "
                               "speak HTTP/2 here, or only with TLS (%s://)",
                               link->connects ? "connects" : "grpcs");
    } else if (link->why.code == RPCRT_OK) {
        (void)rpcrt__error_set(&link->why, RPCRT_UNAVAILABLE,
                               "the peer closed the connection");
    }
    was_up = link->state == HTTP_LINK_UP;
    why = link->why;
    pthread_mutex_unlock(&link->lock);
    if (was_up) {
        link->events.on_down(link->arg, &why);
    }
    pthread_mutex_lock(&link->lock);
    link->state = HTTP_LINK_DOWN;
    (void)pthread_cond_broadcast(&link->changed);
    pthread_mutex_unlock(&link->lock);
}

/* The server has reset the connection, with TLS perhaps for a reason that is to be read. */
static enum rpcrt_code
fail_reset(const struct http_link *link, struct rpcrt__error *ret_error)
{
    char why[RPCRT_TEXT_SIZE] = "the server closed the connection at once";
    struct http_secure *secure = link->h1_calls.secure;
    uint8_t byte;
    size_t size;

    (void)http_socket_read(link->h1_calls.fd, secure, &byte, 1, &size);
    (void)http_secure_is_refused(secure, why);
    return rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE, "connect %s: %s",
                            link->address, why);
}

static enum rpcrt_code
dial(void *arg, struct rpcrt__error *ret_error)
{
    struct http_link *link = arg;
    struct http_secure *secure = NULL;
    enum rpcrt_code code;
    int fd = -1;

    code = http_dial(link, ret_error, &fd, &secure);
    if (code == RPCRT_OK && !link->h2) {
        if (!http_h1_calls_dialed(&link->h1_calls, fd, secure)) {
            return fail_reset(link, ret_error);
        }
        secure = NULL;
        fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK); /* never ready */
        if (fd < 0) {
            code = rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE,
                                    "connect %s: no file descriptor",
                                    link->address);
        }
    }
    if (code != RPCRT_OK) {
        return code;
    }
    pthread_mutex_lock(&link->lock);
    link->state = HTTP_LINK_DIALS;
    pthread_mutex_unlock(&link->lock);
    if (!http_conn_dialed(shared, link, fd, secure)) {
        pthread_mutex_lock(&link->lock);
        link->state = HTTP_LINK_DOWN;
        pthread_mutex_unlock(&link->lock);
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "connect %s: no memory", link->address);
    }
    /* A server that is closing takes connections, too: it counts when it has
     * spoken. */
    pthread_mutex_lock(&link->lock);
    while (link->state == HTTP_LINK_DIALS) {
        (void)pthread_cond_wait(&link->changed, &link->lock);
    }
    if (!link->greeted) { /* else the channel has heard why it ended */
        code = rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE, "connect %s: %s",
                                link->address, link->why.text);
    }
    pthread_mutex_unlock(&link->lock);
    return code;
}

static void
cut(void *arg)
{
    struct http_link *link = arg;
    const uint64_t one = 1;
    uint64_t peer;

    pthread_mutex_lock(&link->lock);
    peer = link->peer;
    if (link->state == HTTP_LINK_DIALS) {
        (void)rpcrt__error_set(&link->why, RPCRT_UNAVAILABLE,
                               "the server accepts the connection but sends "
                               "nothing: it may not speak HTTP/2 here");
    }
    if (peer == 0 && write(link->stop, &one, sizeof one) < 0) {
        peer = 0; /* it was cut before */
    }
    pthread_mutex_unlock(&link->lock);
    if (peer != 0) {
        http_loop_cut(shared, peer);
    }
    http_link_wake(link);
}

static uint64_t
moved(void *arg)
{
    return atomic_load(&((struct http_link *)arg)->moved);
}

static void
free_link(void *arg)
{
    struct http_link *link = arg;

    cut(link);
    pthread_mutex_lock(&link->lock);
    while (link->state == HTTP_LINK_DIALS || link->state == HTTP_LINK_UP) {
        (void)pthread_cond_wait(&link->changed, &link->lock);
    }
    pthread_mutex_unlock(&link->lock);
    port_give();
    while (!rpcrt__list_empty(&link->orders)) {
        order_free(RPCRT__ELEMENT(rpcrt__list_take(&link->orders),
                                  struct http_order, node));
    }
    http_h1_calls_fini(&link->h1_calls);
    rpcrt__idmap_fini(&link->calls);
    http_gzip_free(link->gzip);
    if (link->stop >= 0) {
        (void)close(link->stop);
    }
    if (link->wake_fd >= 0) {
        (void)close(link->wake_fd);
    }
    (void)pthread_cond_destroy(&link->changed);
    (void)pthread_mutex_destroy(&link->lock);
    rpcrt__free(link->server_name);
    rpcrt__free(link);
}

/* A server's port has other events. */
static bool
is_here(void)
{
    const struct http_port *port = http_loops_here();

    return port != NULL && port->events.on_warning == ignore_warning;
}

/* -- the table ------------------------------------------------------------- */

const struct rpcrt__client_transport http_client_transport = {
    .check = http_check,
    .identity_new = http_tls_client,
    .identity_free = http_tls_free,
    .identity_renew = http_tls_renew,
    .open = open_link,
    .dial = dial,
    .call = order_call,
    .message = order_message,
    .window = order_window,
    .cancel = order_cancel,
    .ping = order_ping,
    .poll = http_link_poll,
    .wake = http_link_wake,
    .cut = cut,
    .moved = moved,
    .free = free_link,
    .is_here = is_here};

const void *
rpcrt_http_attach(const void *host, unsigned version)
{
    if (host == NULL || version != RPCRT__HOST_VERSION) {
        return NULL;
    }
    http_host = host;
    return &http_client_transport;
}

enum rpcrt_code
rpcrt_http_enable_clients(void)
{
    const void *transport = rpcrt_http_attach(
        rpcrt_transport_host(RPCRT__HOST_VERSION), RPCRT__HOST_VERSION);

    return transport != NULL &&
                   rpcrt_transport_add_client(transport, RPCRT__HOST_VERSION)
               ? RPCRT_OK
               : RPCRT_FAILED_PRECONDITION;
}
