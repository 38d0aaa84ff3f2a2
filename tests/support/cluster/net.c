/* Messages and snapshots on their way between members: see sim.h. */
#include "tests/support/cluster/inner.h"
#include "tests/support/exec/exec.h"

#include <stdlib.h>

struct sim_member *
sim_member_find(struct sim *sim, uint64_t id)
{
    unsigned i;

    for (i = 0; i < sim->n_members; i++) {
        if (sim->members[i].disk != NULL && sim->members[i].disk->id == id) {
            return &sim->members[i];
        }
    }
    return NULL;
}

/* -- messages -------------------------------------------------------------- */

static void
message_drop(void *what)
{
    kvs_raft_message_free(what);
}

/* As real ones: through bytes, of which one bit may flip. NULL: the receiver has
 * noticed that. */
static struct kvs_raft_message *
message_copy(struct sim *sim, const struct kvs_raft_message *message)
{
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_memory memory = kvs_pool_memory(&pool);
    Kv__V1__ClusterMessage proto;
    Kv__V1__ClusterMessage *read;
    struct kvs_raft_message *copy = NULL;
    uint8_t *bytes;
    size_t size;

    if (!kvs_raft_message_to_proto(message, &memory, &proto)) {
        abort();
    }
    proto.checksum = kvs_raft_message_checksum(&proto);
    size = kv__v1__cluster_message__get_packed_size(&proto);
    bytes = sim_alloc(size + 1);
    (void)kv__v1__cluster_message__pack(&proto, bytes);
    if (!sim_is_calm(sim) && sim_chance(sim, 20)) {
        bytes[sim_random(sim, size)] ^= (uint8_t)(1u << sim_random(sim, 8));
    }
    read = kv__v1__cluster_message__unpack(NULL, size, bytes);
    if (read != NULL && kvs_raft_message_is_whole(read)) {
        copy = kvs_raft_message_from_proto(read);
    }
    kv__v1__cluster_message__free_unpacked(read, NULL);
    free(bytes);
    kvs_pool_reset(&pool);
    return copy;
}

static void
message_trace(struct sim *sim, const struct sim_event *event,
              const struct kvs_core_message *core)
{
    const ProtobufCEnumValue *type = protobuf_c_enum_descriptor_get_value(
        &kv__v1__cluster_message__type__descriptor, (int)core->type);

    sim_trace(sim,
              "m%u <- m%llu %s term %llu index %llu of term %llu, %zu entries, "
              "commit %llu%s%s",
              event->member, (unsigned long long)event->number, type->name,
              (unsigned long long)core->term, (unsigned long long)core->index,
              (unsigned long long)core->index_term, core->n_entries,
              (unsigned long long)core->commit,
              core->rejected != 0 ? " REJECTED" : "",
              !core->granted                                       ? ""
              : core->type == KV__V1__CLUSTER_MESSAGE__TYPE__VOTED ? " GRANTED"
                                                                   : " WANTED");
}

static void
message_arrive(struct sim *sim, struct sim_event *event)
{
    struct kvs_raft_message *message = event->what;
    struct sim_member *member = &sim->members[event->member];

    /* What was on its way is lost with the connection. */
    if (sim->cut[event->number][event->member] ||
        sim->members[event->number].refused || member->refused ||
        event->order < sim->members[event->number].silent) {
        message_drop(message);
        return;
    }
    /* A stream begins with the sender's address. */
    memcpy(sim->told[event->member][event->number],
           sim->members[event->number].address, sizeof(member->address));
    if (!exec_is_program(member->core)) {
        message_trace(sim, event, &message->core);
    }
    sim_diagram_message(sim, (unsigned)event->number, event->member,
                        &message->core);
    sim_note(sim, event->member * 16 + (uint64_t)message->core.type);
    sim_note(sim, message->core.term * 1000003 + message->core.index);
    sim->result->messages++;
    kvs_node_receive(member->node, message);
}

/* How long something takes: it arrives in the order in which it was sent, over each
 * link. */
static int64_t
way_us(struct sim *sim, unsigned from, const struct sim_member *to)
{
    int64_t *last_us = &sim->link_us[from][to->number];
    int64_t at_us = sim->now_us + sim->latency_us / 2 +
                    (int64_t)sim_random(sim, (uint64_t)sim->latency_us);

    if (!sim_is_calm(sim) && sim_chance(sim, 5)) {
        at_us += (int64_t)sim_random(sim, 200000);
    }
    if (to->thin_us != 0) {
        int64_t lag_us = sim->now_us - to->thin_us;

        at_us += lag_us < SIM_THIN_LAG_US_MAX ? lag_us : SIM_THIN_LAG_US_MAX;
    }
    if (at_us <= *last_us) {
        at_us = *last_us + 1;
    }
    *last_us = at_us;
    return at_us - sim->now_us;
}

static void
message_carry(struct sim *sim, unsigned from, struct sim_member *to,
              struct kvs_raft_message *message)
{
    if (message == NULL) {
        return;
    }
    sim_at(sim, way_us(sim, from, to),
           &(struct sim_event){.run = message_arrive,
                               .member = to->number,
                               .life = to->life,
                               .number = from,
                               .what = message,
                               .drop = message_drop});
}

static void
connection_lost(struct sim *sim, struct sim_event *event)
{
    sim_trace(sim, "m%u sees its connection from %llx end", event->member,
              (unsigned long long)event->number);
    kvs_node_lost(sim->members[event->member].node, event->number);
}

void
sim_connections_end(struct sim *sim, unsigned from)
{
    unsigned i;

    for (i = 0; i < sim->n_members; i++) {
        struct sim_member *to = &sim->members[i];

        if (i != from && to->up && !sim->cut[from][i]) {
            sim_at(sim, way_us(sim, from, to),
                   &(struct sim_event){.run = connection_lost,
                                       .member = i,
                                       .life = to->life,
                                       .number = sim->members[from].disk->id});
        }
    }
}

/* The first entries of a message, or those behind them. */
static struct kvs_raft_message *
message_part(const struct kvs_raft_message *message, size_t first, size_t n)
{
    const struct kvs_core_message *core = &message->core;
    struct kvs_raft_message *part =
        kvs_raft_message_new(core->type, n, (struct kvs_slice){NULL, 0});
    struct kvs_log_entry *const *entries;
    size_t i;

    if (part == NULL) {
        abort();
    }
    entries = part->core.entries;
    part->from = message->from;
    part->to = message->to;
    part->number = message->number;
    part->full = message->full;
    part->lagging = message->lagging;
    part->others_fit = message->others_fit;
    part->unheard = message->unheard;
    part->stats = message->stats;
    part->core = *core;
    part->core.entries = entries;
    part->core.n_entries = 0;
    part->core.index = core->index + first;
    if (first > 0) {
        part->core.index_term = core->entries[first - 1]->term;
    }
    for (i = 0; i < n; i++) {
        kvs_raft_message_add(part, core->entries[first + i]);
    }
    return part;
}

static void
message_send(struct sim *sim, struct sim_member *from, struct sim_member *to,
             struct kvs_raft_message *message)
{
    if (!sim_is_calm(sim) && sim_chance(sim, sim->loss)) {
        kvs_raft_message_free(message);
        return;
    }
    if (sim_chance(sim, 100)) {
        struct kvs_raft_message *copy = message_copy(sim, message);

        if (!sim_is_calm(sim) && sim_chance(sim, 100)) {
            message_carry(sim, from->number, to, message_copy(sim, message));
        }
        kvs_raft_message_free(message);
        message = copy;
    }
    message_carry(sim, from->number, to, message);
}

/* What comes next on a link takes longer. */
static void
link_slow(struct sim *sim, unsigned from, unsigned to)
{
    int64_t until_us = sim->now_us + (int64_t)sim_random(sim, sim->slow_us);

    if (!sim_is_calm(sim) && sim->link_us[from][to] < until_us) {
        sim->link_us[from][to] = until_us;
    }
}

bool
sim_address(void *arg, uint64_t id, char ret_address[KVS_ADDRESS_SIZE])
{
    const struct sim_member *from = arg;
    const struct sim_member *to = sim_member_find(from->sim, id);
    const char *told =
        to == NULL ? "" : from->sim->told[from->number][to->number];

    memcpy(ret_address, told, strlen(told) + 1);
    return told[0] != '\0';
}

void
sim_send(void *arg, struct kvs_raft_message *message, const char *address)
{
    struct sim_member *from = arg;
    struct sim *sim = from->sim;
    struct sim_member *to = sim_member_find(sim, message->to);
    char told[KVS_ADDRESS_SIZE];

    if (from->up && (sim_is_lesson(sim) || sim->options.sick)) {
        sim_steps_check_message(sim, from, &message->core);
    }
    if (sim->leaders_doubt) {
        message->others_fit = false;
        message->unheard = false;
    }
    if (sim_address(from, message->to, told)) {
        address = told;
    }
    if (!from->up || to == NULL || !to->up || address == NULL ||
        strcmp(address, to->address) != 0 ||
        sim->cut[from->number][to->number]) {
        kvs_raft_message_free(message);
        return;
    }
    /* As members do with large entries. */
    if (message->core.n_entries > 1 && sim_chance(sim, sim->split)) {
        size_t n = 1 + sim_random(sim, message->core.n_entries - 1);

        message_send(sim, from, to, message_part(message, 0, n));
        link_slow(sim, from->number, to->number);
        message_send(sim, from, to,
                     message_part(message, n, message->core.n_entries - n));
        kvs_raft_message_free(message);
        return;
    }
    message_send(sim, from, to, message);
}

/* -- snapshots ------------------------------------------------------------- */

struct transfer {
    uint64_t peer;
    struct kvs_snapshot *snapshot;
};

static void
transfer_drop(void *what)
{
    struct transfer *transfer = what;

    if (transfer->snapshot != NULL) {
        kvs_snapshot_fini(transfer->snapshot);
        free(transfer->snapshot);
    }
    free(transfer);
}

static void
transfer_fail(struct sim_member *to, uint64_t number, struct transfer *transfer)
{
    transfer_drop(transfer);
    kvs_node_receive_failed(to->node, number);
}

/* The next part arrives. */
static void
transfer_part(struct sim *sim, struct sim_event *event)
{
    struct transfer *transfer = event->what;
    struct sim_member *to = &sim->members[event->member];
    struct sim_member *from = sim_member_find(sim, transfer->peer);
    struct common_error error;

    if (from == NULL || !from->up || sim->cut[from->number][to->number] ||
        sim->cut[to->number][from->number] ||
        (!sim_is_calm(sim) && sim_chance(sim, 50))) {
        transfer_fail(to, event->number, transfer);
        return;
    }
    if (transfer->snapshot == NULL) {
        transfer->snapshot = kvs_node_take_snapshot(from->node, event->number);
    }
    if (transfer->snapshot == NULL ||
        kvs_snapshot_next(transfer->snapshot, &error) != RPCRT_OK ||
        kvs_node_receive_part(to->node, event->number,
                              &transfer->snapshot->part, &error) != RPCRT_OK) {
        transfer_fail(to, event->number, transfer);
        return;
    }
    if (transfer->snapshot->part.last) {
        sim->result->states++;
        sim_trace(sim, "m%u has the state of m%u", to->number, from->number);
        transfer_drop(transfer);
        return;
    }
    sim_at(sim, 1000 + (int64_t)sim_random(sim, 20000), event);
}

void
sim_fetch(void *arg, uint64_t peer, uint64_t number)
{
    struct sim_member *member = arg;
    struct sim *sim = member->sim;
    struct transfer *transfer = sim_alloc(sizeof(*transfer));

    transfer->peer = peer;
    sim_at(sim, 1000 + (int64_t)sim_random(sim, 50000),
           &(struct sim_event){.run = transfer_part,
                               .member = member->number,
                               .life = member->life,
                               .number = number,
                               .what = transfer,
                               .drop = transfer_drop});
}
