#include "common/ownership.h"
#include "common/ids.h"
#include "common/store.h"
#include "common/record.pb-c.h"

#include <stdio.h>
#include <string.h>

#define CANT_START "can't start"
#define PROBE_MS 1000

/* The service that claims the namespace. */
struct claim {
    const char *name;
    const char *other; /* the service's name under the other --model */
    bool by_actors;
};

/* Return true if the namespace has a key from " " up to, but excluding, "~".
 * Returns false if it has none or the read fails. */
static bool
has_data(struct common_work *work)
{
    static const struct common_span all = {
        .first = " ", .end = "~", .keys_only = true, .limit = 1};
    struct common_page page = {.n_records = 0};

    return common_scan(work, &all, NULL, &page) == RPCRT_OK &&
           page.n_records > 0;
}

static enum rpcrt_code
reject(const struct claim *claim, const char *owner,
       struct common_error *ret_error)
{
    if (strcmp(owner, claim->other) == 0) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "the key-value store has data of --model %s, "
                                "which the other model can't change: start "
                                "with that",
                                claim->by_actors ? "calls" : "actors");
    }
    return common_error_set(
        ret_error, RPCRT_FAILED_PRECONDITION,
        "this namespace of the key-value store belongs to the service '%.40s': "
        "give '%.40s' a token with a namespace of its own",
        owner, claim->name);
}

static enum rpcrt_code
claim_make(struct common_work *work, void *arg, struct common_error *ret_error)
{
    const struct claim *claim = arg;
    Common__Record__Service fresh = COMMON__RECORD__SERVICE__INIT;
    const Common__Record__Service *owner;
    struct common_record record;

    common_read(work, "service", &common__record__service__descriptor, &record);
    if (common_read_now(work) != RPCRT_OK) {
        return common_work_error(work, CANT_START, ret_error);
    }
    owner = (const Common__Record__Service *)record.message;
    if (owner != NULL) {
        return strcmp(owner->name, claim->name) == 0
                   ? RPCRT_OK
                   : reject(claim, owner->name, ret_error);
    }
    if (claim->by_actors && has_data(work)) {
        return reject(claim, claim->other, ret_error);
    }
    fresh.name = claim->name;
    common_expect(work, &record);
    common_put(work, record.key, &fresh.base);
    return common_commit(work) == RPCRT_OK
               ? RPCRT_OK
               : common_work_error(work, CANT_START, ret_error);
}

enum rpcrt_code
common_store_claim(struct common_store *store, const char *service,
                   bool by_actors, struct common_error *ret_error)
{
    /* The actor model claims a different name, so that the service rejects
     * the namespace when it runs without actors. */
    char actors[64];
    struct claim claim = {
        .name = service, .other = actors, .by_actors = by_actors};

    (void)snprintf(actors, sizeof(actors), "%s --model actors", service);
    if (by_actors) {
        claim.name = actors;
        claim.other = service;
    }
    return common_store_update(store, "claim", claim_make, &claim, ret_error);
}

void
common_store_probe(struct common_store *store, const char *address,
                   const struct common_log *log)
{
    int64_t began_ms = common_monotonic_ms();

    /* A quick failure, such as a rejected token, isn't worth a message about
     * waiting. */
    if (!common_store_reachable(store, PROBE_MS) &&
        common_monotonic_ms() - began_ms > PROBE_MS / 2) {
        common_log_format(log, RPCRT_LOG_INFO,
                          "waiting for the key-value store at %s", address);
    }
}
