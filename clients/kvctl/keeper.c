#include "kvctl/keeper.h"
#include "kv/v1/lease.client.h"

/* Divisors of the lease's TTL: for the interval between renewals, and for the
 * wait for a reply before the next server is tried too. A lock of 15 s must
 * outlast one interval and the 5 s after which a hanging leader hands over, and
 * then have a quarter left. */
#define RENEW_DIVISOR 4u
#define FAILOVER_DIVISOR 6u
/* The interval between polls for a reply, and the delay before a new stream is
 * opened. */
#define POLL_MS 10u
#define RETRY_MS 100u
/* How long to wait for the server to end the stream. */
#define FINISH_MS 500

/* -- a stream to a server -------------------------------------------------- */

/* Initialise a link, which takes ownership of `stream` and `own`. The stream
 * has no timeout, and waits for its server to become reachable. */
static void
link_init(struct kvctl_keeper_link *link, struct rpcrt_call *stream,
          struct rpcrt_channel *own)
{
    *link = (struct kvctl_keeper_link){.stream = stream, .own = own};
    rpcrt_call_set_timeout(stream, 0);
    rpcrt_call_set_wait_for_ready(stream, true);
}

static void
link_close(struct kvctl_keeper_link *link)
{
    rpcrt_call_free(link->stream);
    rpcrt_channel_free(link->own);
    *link = (struct kvctl_keeper_link){.stream = NULL};
}

static void
link_send(struct kvctl_keeper_link *link, uint64_t id, uint64_t now_ms)
{
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;

    if (!link->open) {
        kv_lease_keep_alive_open(link->stream);
    }
    request.id = id;
    link->sent_ms = now_ms;
    link->awaits_reply = kv_lease_keep_alive_send(link->stream, &request);
    link->open = link->awaits_reply;
}

/* Process the reply to a renewal without blocking, and return true if one has
 * arrived. If the stream has ended instead, clear `awaits_reply` and return
 * false. */
static bool
link_receive(struct kvctl_keeper_link *link, struct kvctl_keeper *keeper)
{
    const Kv__V1__LeaseKeepAliveReply *reply = NULL;

    if (!link->awaits_reply ||
        rpcrt_call_wait_next(link->stream, 0) != RPCRT_OK) {
        return false;
    }
    link->awaits_reply = false;
    link->open = kv_lease_keep_alive_next(link->stream, &reply);
    if (link->open) {
        keeper->ttl_ms = reply->ttl_ms;
        keeper->end_ms = link->sent_ms + reply->ttl_ms;
        keeper->next_ms = link->sent_ms + reply->ttl_ms / RENEW_DIVISOR;
    }
    return link->open;
}

/* -- the keeper ------------------------------------------------------------ */

bool
kvctl_keeper_init(struct kvctl_keeper *keeper, const struct cli *cli,
                  uint64_t id, uint32_t ttl_ms, uint64_t requested_ms)
{
    struct rpcrt_call *stream = NULL;

    *keeper =
        (struct kvctl_keeper){.cli = cli,
                              .id = id,
                              .ttl_ms = ttl_ms,
                              .end_ms = requested_ms + ttl_ms,
                              .next_ms = requested_ms + ttl_ms / RENEW_DIVISOR};
    if (!cli_call_new(cli, &stream)) {
        return false;
    }
    link_init(&keeper->link, stream, NULL);
    return true;
}

void
kvctl_keeper_fini(struct kvctl_keeper *keeper)
{
    struct kvctl_keeper_link *link = &keeper->link;

    if (link->open) {
        kv_lease_keep_alive_close_send(link->stream);
        if (rpcrt_call_wait(link->stream, FINISH_MS) != RPCRT_OK) {
            rpcrt_call_cancel(link->stream);
        }
    }
    link_close(&keeper->other);
    link_close(link);
}

/* Send a renewal to the next server too, because the current one doesn't reply.
 * Move on through the list if that one doesn't reply either. */
static void
try_next_server(struct kvctl_keeper *keeper, uint64_t now_ms)
{
    struct kvctl_keeper_link *other = &keeper->other;
    struct cli next;

    if (other->stream != NULL &&
        now_ms - other->sent_ms <
            (other->awaits_reply ? keeper->ttl_ms / RENEW_DIVISOR : RETRY_MS)) {
        return;
    }
    link_close(other);
    if (kvctl_connect_next(keeper->cli, keeper->list, &next)) {
        link_init(other, next.call, next.channel);
        link_send(other, keeper->id, now_ms);
    }
}

uint64_t
kvctl_keeper_step(struct kvctl_keeper *keeper)
{
    struct kvctl_keeper_link *link = &keeper->link;
    uint64_t now_ms = cli_now_ms();

    /* Take the next server's reply first, whatever the current one is doing. */
    if (link_receive(&keeper->other, keeper)) {
        link_close(link);
        *link = keeper->other;
        keeper->other = (struct kvctl_keeper_link){.stream = NULL};
        return keeper->next_ms;
    }
    if (!link->awaits_reply && now_ms >= keeper->next_ms) {
        link_send(link, keeper->id, now_ms);
    }
    if (link_receive(link, keeper)) {
        link_close(&keeper->other);
    } else if (link->awaits_reply) {
        if (now_ms - link->sent_ms >= keeper->ttl_ms / FAILOVER_DIVISOR) {
            try_next_server(keeper, now_ms);
        }
    } else if (now_ms >= keeper->next_ms) {
        /* The stream has failed or ended, as it does when a member is cut off
         * from its cluster. */
        try_next_server(keeper, now_ms);
        keeper->next_ms = now_ms + RETRY_MS;
    }
    return link->awaits_reply ? now_ms + POLL_MS : keeper->next_ms;
}
