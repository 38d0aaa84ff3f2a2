/*
 * The handlers of Replication, for other members of the group and operators.
 */
#include "kv/api/kv.h"
#include "kv/convert/replies.h"
#include "kv/replica/member.h"
#include "kv/v1/replication.server.h"

#include <dirent.h>
#include <rpcrt/build.h>
#include <rpcrt/message.h>
#include <stdio.h>

/* The most files of discarded changes that a reply lists. */
#define DIVERGED_MAX 64u

/* -- describing a member --------------------------------------------------- */

/* Add the addresses from the flags to `reply->others`: the configured replicas,
 * and the comma-separated list `options->of`. */
static void
others_fill(struct rpcrt_builder *b, const struct kvs_member_options *options,
            Kv__V1__Member *reply)
{
    const char *of = options->of == NULL ? "" : options->of;
    char address[KVS_ADDRESS_SIZE];

    for (size_t i = 0; i < options->policy.n_replicas; i++) {
        RPCRT_APPEND(b, reply, others, options->policy.replicas[i]);
    }
    while (kvs_address_next(&of, address)) {
        RPCRT_APPEND(b, reply, others, address);
    }
}

/* List the files of discarded changes, which stay until an operator removes them. */
static void
diverged_fill(struct rpcrt_builder *b, const char *directory,
              Kv__V1__Member *reply)
{
    DIR *dir = opendir(directory);
    const struct dirent *entry;

    if (dir == NULL) {
        return;
    }
    while (reply->n_orphans < DIVERGED_MAX && (entry = readdir(dir)) != NULL) {
        if (strncmp(entry->d_name, KVS_DIVERGED, strlen(KVS_DIVERGED)) == 0) {
            RPCRT_APPEND(b, reply, orphans, entry->d_name);
        }
    }
    (void)closedir(dir);
}

/* Fill in the member's role and replication state. Strings are borrowed, so
 * copy `reply` before unlocking. Returns false if out of memory. The caller
 * holds `member->monitor`. */
static bool
state_fill(struct kvs_member *member, struct rpcrt_ctx *ctx,
           Kv__V1__Member *reply)
{
    const struct kvs_memory memory = kvs_message_memory(ctx);
    bool serves = member->epoch != 0;

    reply->role =
        serves ? KV__V1__MEMBER__ROLE__PRIMARY : KV__V1__MEMBER__ROLE__REPLICA;
    reply->promised_epoch = member->state.epoch;
    reply->address = member->address;
    reply->primary = member->state.primary;
    reply->trouble = serves ? "" : member->trouble;
    if (!kvs_divergences_describe(member, ctx, reply)) {
        return false;
    }
    if (!serves) {
        return true;
    }
    reply->followers = kvs_message_list(&memory, KVS_FOLLOWING_MAX,
                                        sizeof(*reply->followers[0]));
    if (reply->followers != NULL) {
        reply->n_followers = kvs_followers_list(member, reply->followers[0]);
    }
    return reply->followers != NULL;
}

enum rpcrt_code
kvs_member_describe(struct kvs_member *member, struct rpcrt_ctx *ctx,
                    Kv__V1__Member *ret_reply)
{
    const struct kvs_memory memory = kvs_message_memory(ctx);
    struct rpcrt_builder *b = rpcrt_ctx_builder(ctx);
    const Kv__V1__Member *copy = NULL;
    struct kvs_ack_policy policy;
    struct kvs_status status;
    struct common_error error;
    bool ok;

    if (kvs_policy_load(member->store, &error, &policy) != RPCRT_OK ||
        kvs_engine_status(member->store, &error, &status) != RPCRT_OK ||
        kvs_runs_describe(member->store, &memory, &error, &ret_reply->runs,
                          &ret_reply->n_runs) != RPCRT_OK) {
        return kvs_message_error(ctx, &error);
    }
    ret_reply->acknowledge = (Kv__V1__Acknowledge)policy.mode;
    ret_reply->wanted = (Kv__V1__Acknowledge)policy.wanted;
    ret_reply->wanted_replicas = policy.n_wanted;
    for (size_t i = 0; i < policy.n_replicas; i++) {
        RPCRT_APPEND(b, ret_reply, replicas, policy.replicas[i]);
    }
    diverged_fill(b, member->options.directory, ret_reply);
    others_fill(b, &member->options, ret_reply);
    ret_reply->position = kvs_message_header(ctx, &status.header);
    ok = ret_reply->position != NULL && rpcrt_builder_check(b) == RPCRT_OK;
    common_monitor_lock(&member->monitor);
    if (ok && state_fill(member, ctx, ret_reply)) {
        copy = rpcrt_ctx_copy_message(ctx, &ret_reply->base);
    }
    common_monitor_unlock(&member->monitor);
    if (copy == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    *ret_reply = *copy;
    if (ret_reply->role == KV__V1__MEMBER__ROLE__REPLICA) {
        const Kv__V1__Header *position;

        kvs_member_mark(member, &status.header);
        position = kvs_message_header(ctx, &status.header);
        if (position == NULL) {
            return rpcrt_ctx_no_memory(ctx);
        }
        ret_reply->stale = position->stale;
    }
    return RPCRT_OK;
}

/* -- handlers -------------------------------------------------------------- */

static enum rpcrt_code
get_member(void *self, struct rpcrt_ctx *ctx,
           const Kv__V1__GetMemberRequest *request, Kv__V1__Member *reply)
{
    (void)request;
    return kvs_member_describe(self, ctx, reply);
}

static enum rpcrt_code
seal(void *self, struct rpcrt_ctx *ctx, const Kv__V1__SealRequest *request,
     Kv__V1__Member *reply)
{
    struct common_error error;

    return kvs_member_seal(self, request->epoch, request->promised_epoch,
                           &error) == RPCRT_OK
               ? kvs_member_describe(self, ctx, reply)
               : kvs_message_error(ctx, &error);
}

static enum rpcrt_code
policy_read(struct rpcrt_ctx *ctx, const Kv__V1__PromoteRequest *request,
            struct kvs_ack_policy *ret_policy)
{
    size_t i;

    if (request->n_replicas > KVS_REPLICAS_MAX ||
        request->acknowledge > KV__V1__ACKNOWLEDGE__ALL ||
        request->wanted > KV__V1__ACKNOWLEDGE__ALL) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                              "more than %u replicas, or an unknown way to "
                              "acknowledge",
                              KVS_REPLICAS_MAX);
    }
    *ret_policy =
        (struct kvs_ack_policy){.mode = (enum kvs_ack_mode)request->acknowledge,
                                .wanted = (enum kvs_ack_mode)request->wanted,
                                .n_wanted = request->wanted_replicas};
    for (i = 0; i < request->n_replicas; i++) {
        const char *address = request->replicas[i];

        if (address[0] == '\0' || strpbrk(address, " \n") != NULL ||
            !kvs_ack_policy_add(ret_policy, address)) {
            return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                                  "replicas[%zu] is not a valid address", i);
        }
    }
    if (ret_policy->mode != KVS_ACK_ASYNC && request->n_replicas == 0) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                              "there is no replica to confirm changes: name "
                              "one, or choose async");
    }
    return RPCRT_OK;
}

static enum rpcrt_code
promote(void *self, struct rpcrt_ctx *ctx,
        const Kv__V1__PromoteRequest *request, Kv__V1__Member *reply)
{
    struct kvs_ack_policy policy;
    struct common_error error;
    enum rpcrt_code code = policy_read(ctx, request, &policy);

    if (code != RPCRT_OK) {
        return code;
    }
    return kvs_member_promote(self, request->epoch, &policy, &error) == RPCRT_OK
               ? kvs_member_describe(self, ctx, reply)
               : kvs_message_error(ctx, &error);
}

static const struct kv_replication_service handlers = {
    .follow = kvs_follower_serve,
    .get_member = get_member,
    .seal = seal,
    .promote = promote,
};

enum rpcrt_code
kvs_member_serve(struct rpcrt_server *server, struct kvs_service *service)
{
    return service->member == NULL
               ? RPCRT_OK
               : kv_replication_serve(server, &handlers, service->member);
}
