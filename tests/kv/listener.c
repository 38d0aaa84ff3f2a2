/*
 * A watcher without a call: see listener.h.
 */
#include "tests/kv/listener.h"

#include <criterion/criterion.h>
#include <stdio.h>

static void
add(struct listener *listener, const struct kvs_entry *change)
{
    const uint8_t *zero = memchr(change->key.data, 0, change->key.size);
    int space_size = (int)(zero - change->key.data);

    listener->length += (size_t)snprintf(
        listener->text + listener->length,
        sizeof(listener->text) - listener->length, "%s%llu:%.*s/%.*s%s%.*s",
        listener->length == 0 ? "" : " ",
        (unsigned long long)change->mod_revision, space_size,
        (const char *)change->key.data, (int)change->key.size - space_size - 1,
        (const char *)zero + 1, change->version == 0 ? "" : "=",
        (int)(change->value.size < 10 ? change->value.size : 10),
        change->value.size == 0 ? "" : (const char *)change->value.data);
}

static enum rpcrt_code
take(struct kvs_watcher *watcher, const struct kvs_watch_update *news)
{
    struct listener *listener = (struct listener *)(void *)watcher;
    const struct kvs_entry *change;
    bool full;

    common_monitor_lock(&listener->monitor);
    listener->holding = listener->held;
    common_monitor_signal(&listener->monitor);
    while (listener->held) {
        (void)common_monitor_wait(&listener->monitor, 1000);
    }
    full = listener->full;
    if (!full) {
        for (change = news->changes; change != NULL; change = change->next) {
            if (listener->length < sizeof(listener->text) / 2) {
                add(listener, change);
            }
            listener->n_changes++;
        }
        listener->header = news->header;
        listener->n_news++;
    }
    listener->refused = full;
    common_monitor_signal(&listener->monitor);
    common_monitor_unlock(&listener->monitor);
    return full ? RPCRT_LATER : RPCRT_OK;
}

static void
end(struct kvs_watcher *watcher, const struct common_error *why)
{
    struct listener *listener = (struct listener *)(void *)watcher;

    common_monitor_lock(&listener->monitor);
    listener->over = true;
    listener->why = *why;
    common_monitor_signal(&listener->monitor);
    common_monitor_unlock(&listener->monitor);
}

static const struct kvs_watcher_ops listener_ops = {take, end};

/* Follow all keys of all spaces. */
void
listener_init(struct listener *listener, struct kvs_hub *hub)
{
    static const uint8_t last = 0xff;

    *listener =
        (struct listener){.watcher = {.hub = hub,
                                      .ops = &listener_ops,
                                      .span = {{&last, 0}, {&last, 1}, false}}};
    cr_assert(common_monitor_init(&listener->monitor));
}

void
listener_set_full(struct listener *listener, bool full)
{
    common_monitor_lock(&listener->monitor);
    listener->full = full;
    common_monitor_unlock(&listener->monitor);
    if (!full) {
        kvs_watch_ready(&listener->watcher);
    }
}

void
listener_await_refusal(struct listener *listener)
{
    common_monitor_lock(&listener->monitor);
    while (!listener->refused) {
        (void)common_monitor_wait(&listener->monitor, 1000);
    }
    common_monitor_unlock(&listener->monitor);
}

/* Wait until everything up to a revision was told; what it was. */
const char *
listener_told(struct listener *listener, uint64_t revision)
{
    common_monitor_lock(&listener->monitor);
    while (!listener->over &&
           (listener->n_news == 0 || listener->header.revision < revision)) {
        (void)common_monitor_wait(&listener->monitor, 1000);
    }
    common_monitor_unlock(&listener->monitor);
    cr_assert(!listener->over, "%s", listener->why.text);
    return listener->text;
}

void
listener_await_end(struct listener *listener, enum rpcrt_code expected)
{
    common_monitor_lock(&listener->monitor);
    while (!listener->over) {
        (void)common_monitor_wait(&listener->monitor, 1000);
    }
    common_monitor_unlock(&listener->monitor);
    cr_assert_eq(listener->why.code, expected, "%s",
                 rpcrt_code_name(listener->why.code));
    common_monitor_fini(&listener->monitor);
}

struct kvs_hub *
hub_open(struct kvs_engine *engine, uint64_t backlog_max)
{
    struct common_error error;
    struct kvs_hub *hub = NULL;

    cr_assert_eq(kvs_hub_open(engine, backlog_max, true, &error, &hub),
                 RPCRT_OK);
    return hub;
}

void
listener_set_held(struct listener *listener, bool held)
{
    common_monitor_lock(&listener->monitor);
    listener->held = held;
    common_monitor_signal(&listener->monitor);
    common_monitor_unlock(&listener->monitor);
}

void
listener_await_holding(struct listener *listener)
{
    common_monitor_lock(&listener->monitor);
    while (!listener->holding) {
        (void)common_monitor_wait(&listener->monitor, 1000);
    }
    common_monitor_unlock(&listener->monitor);
}
