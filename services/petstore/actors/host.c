#include "petstore/actors/host.h"

#include "petstore/actors/types.h"
#include "petstore/payment_link.h"

#include <stdlib.h>
#include <string.h>

#define LEASE_MS_MIN 100u /* the shortest lease that the store allows */
#define KEYS_MAX 1000u
#define PUTS_MAX 100u

struct shop_actors {
    struct common_actors *common;
    struct common_peer payment;
    const struct shop_actors_options *options; /* valid only during
                                                  shop_actors_start() */
    bool lists_all_orders; /* shop_actors_lists_tick() has succeeded */
};

static bool
watch(void *arg, struct rpcrt_channel *channel)
{
    const struct shop_actors *actors = arg;

    return actors->options->daemon == NULL ||
           common_daemon_instrument(actors->options->daemon, channel);
}

static enum rpcrt_code
payment_open(struct shop_actors *actors, struct common_error *ret_error)
{
    const struct common_link *link = actors->options->payment;
    const struct rpcrt_channel_options channel = shop_payment_channel_options(
        link->address, actors->options->plaintext_here);
    enum rpcrt_code code =
        common_peer_open_as_given(link->address, &link->tls, link->token_file,
                                  &channel, ret_error, &actors->payment);

    if (code == RPCRT_OK && !watch(actors, actors->payment.channel)) {
        code = common_error_no_memory(ret_error);
    }
    if (code == RPCRT_OK && actors->options->daemon != NULL) {
        shop_payment_preconnect(actors->payment.channel);
    }
    return code;
}

static enum rpcrt_code
host(void *arg, struct rpcrt_actors *system)
{
    static const struct rpcrt_actor_options durable = {.durable = true};
    const struct shop_actors *actors = arg;
    struct shop_service *service = actors->options->service;
    enum rpcrt_code code = rpcrt_actors_connect(system, "payment.v1.Payment",
                                                actors->payment.channel);

    if (code == RPCRT_OK) {
        code = rpcrt_actors_connect(system, "payment.v1.Direct",
                                    actors->payment.channel);
    }
    if (code == RPCRT_OK) {
        code = shop_pet_host(system, &shop_pet_turns, &durable, service);
    }
    if (code == RPCRT_OK) {
        code = shop_cart_host(system, &shop_cart_turns, &durable, service);
    }
    return code != RPCRT_OK
               ? code
               : shop_order_host(system, &shop_order_turns, &durable, service);
}

/* -- the list of all orders ------------------------------------------------ */

/* Compare the users' lists of orders, orders/<user>/<time>/<id>, with the list
 * of all orders, whose user "*" sorts first. If `puts` is false, count the
 * entries that the list of all orders lacks into `ret_n_missing`. If it is
 * true, copy every user's entries into that list. Returns the work's status. */
static enum rpcrt_code
lists_compare(struct common_work *work, bool puts, int64_t *ret_n_missing)
{
    struct common_span span = {.first = "orders/",
                               .after = puts ? "orders/*0" : NULL,
                               .keys_only = true,
                               .limit = puts ? PUTS_MAX : KEYS_MAX};
    struct common_page page = {.more = true};
    size_t i;

    *ret_n_missing = 0;
    while (page.more && common_scan(work, &span, NULL, &page) == RPCRT_OK) {
        for (i = 0; i < page.n_records; i++) {
            const char *user = page.records[i].key + strlen(span.first);

            *ret_n_missing += user[0] == '*' ? -1 : 1;
            if (puts) {
                common_put(
                    work,
                    common_work_format(work, "orders/*%s", strchr(user, '/')),
                    NULL);
            }
        }
        if (puts && i > 0) {
            /* A commit with a put must write a record that it expects. */
            common_expect(work, &page.records[0]);
            common_put(work, page.records[0].key, NULL);
            if (common_commit(work) == RPCRT_ABORTED) {
                page.more = true; /* Another process is copying too, so retry
                                     this page. */
                continue;
            }
        }
        span.after = i > 0 ? page.records[i - 1].key : span.after;
        /* Counting reads all pages at one revision. */
        span.revision = puts ? 0 : page.revision;
    }
    return common_work_code(work);
}

bool
shop_actors_lists_tick(void *arg)
{
    const struct shop_service *service = arg;
    struct common_work *work;
    int64_t n_missing = 0;
    enum rpcrt_code code;

    if (service->actors->lists_all_orders) {
        return false;
    }
    work = common_work_new(service->store, NULL, "lists");
    if (work == NULL) {
        return false;
    }
    code = lists_compare(work, false, &n_missing);
    if (code == RPCRT_OK && n_missing > 0) {
        code = lists_compare(work, true, &n_missing);
    }
    service->actors->lists_all_orders = code == RPCRT_OK;
    if (code != RPCRT_OK) {
        common_log_format(service->log, RPCRT_LOG_WARNING,
                          "the list of all orders may lack some: %s",
                          common_work_message(work));
    }
    common_work_free(work);
    return false;
}

enum rpcrt_code
shop_actors_start(const struct shop_actors_options *options,
                  struct common_error *ret_error)
{
    struct shop_service *service = options->service;
    struct shop_actors *actors = calloc(1, sizeof(*actors));
    const struct common_actors_options common = {
        .name = "petstore",
        .store = service->store,
        .kv = options->kv,
        .listen = options->listen,
        .tls = options->tls,
        .allows_plaintext = !options->plaintext_here,
        .lease_ms = service->options.rescue_after_ms < LEASE_MS_MIN
                        ? LEASE_MS_MIN
                        : (uint32_t)service->options.rescue_after_ms,
        .host = host,
        .watch = watch,
        .arg = actors,
        .log = common_log_line,
        .log_arg = (void *)(uintptr_t)service->log,
    };
    enum rpcrt_code code;

    if (actors == NULL) {
        return common_error_no_memory(ret_error);
    }
    service->actors = actors;
    actors->options = options;
    code = payment_open(actors, ret_error);
    if (code == RPCRT_OK) {
        code = common_actors_start(&common, ret_error, &actors->common);
    }
    actors->options = NULL;
    if (code == RPCRT_OK) {
        (void)shop_actors_lists_tick(service);
    }
    return code;
}

const struct common_actors *
shop_actors_client(const struct shop_actors *actors)
{
    return actors->common;
}

void
shop_actors_stop(struct shop_service *service)
{
    struct shop_actors *actors = service->actors;

    if (actors == NULL) {
        return;
    }
    common_actors_stop(actors->common);
    common_peer_close(&actors->payment);
    service->actors = NULL;
    free(actors);
}
