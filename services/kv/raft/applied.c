#include "kv/raft/applied.h"

/* -- sessions -------------------------------------------------------------- */

struct kvs_session *
kvs_session_find(struct kvs_applied *applied, uint64_t id)
{
    size_t i;

    for (i = 0; i < applied->n_sessions; i++) {
        if (applied->sessions[i].id == id) {
            return &applied->sessions[i];
        }
    }
    return NULL;
}

void
kvs_session_add(struct kvs_applied *applied)
{
    struct kvs_session *session = &applied->sessions[0];
    size_t i;

    if (applied->n_sessions < KVS_SESSIONS_MAX) {
        session = &applied->sessions[applied->n_sessions++];
    } else {
        for (i = 1; i < KVS_SESSIONS_MAX; i++) {
            if (applied->sessions[i].used < session->used) {
                session = &applied->sessions[i];
            }
        }
    }
    *session = (struct kvs_session){applied->index, 0, applied->index};
}

bool
kvs_session_next(struct kvs_applied *applied, uint64_t id, uint64_t sequence)
{
    struct kvs_session *session = kvs_session_find(applied, id);

    if (session == NULL || sequence != session->sequence + 1) {
        return false;
    }
    session->sequence = sequence;
    session->used = applied->index;
    return true;
}

/* -- encoding -------------------------------------------------------------- */

size_t
kvs_applied_encode(const struct kvs_applied *applied,
                   uint8_t ret_bytes[KVS_MARK_SIZE_MAX])
{
    Kv__V1__ClusterMark message = KV__V1__CLUSTER_MARK__INIT;
    struct kvs_roster roster;
    Kv__V1__ClusterSession sessions[KVS_SESSIONS_MAX];
    Kv__V1__ClusterSession *pointers[KVS_SESSIONS_MAX];
    size_t i;

    kvs_configuration_to_proto(&applied->configuration, &roster);
    for (i = 0; i < applied->n_sessions; i++) {
        kv__v1__cluster_session__init(&sessions[i]);
        sessions[i].id = applied->sessions[i].id;
        sessions[i].sequence = applied->sessions[i].sequence;
        sessions[i].used = applied->sessions[i].used;
        pointers[i] = &sessions[i];
    }
    message.index = applied->index;
    message.term = applied->term;
    message.n_writes = applied->n_writes;
    message.roster = &roster.message;
    message.sessions = pointers;
    message.n_sessions = applied->n_sessions;
    return kv__v1__cluster_mark__pack(&message, ret_bytes);
}

static bool
mark_from_proto(const Kv__V1__ClusterMark *message,
                struct kvs_applied *ret_applied)
{
    size_t i;

    *ret_applied = (struct kvs_applied){.index = message->index,
                                        .term = message->term,
                                        .n_writes = message->n_writes};
    if (message->index == 0 || message->n_sessions > KVS_SESSIONS_MAX ||
        message->roster == NULL ||
        !kvs_configuration_from_proto(message->roster,
                                      &ret_applied->configuration)) {
        return false;
    }
    for (i = 0; i < message->n_sessions; i++) {
        const Kv__V1__ClusterSession *session = message->sessions[i];

        ret_applied->sessions[i] =
            (struct kvs_session){session->id, session->sequence, session->used};
    }
    ret_applied->n_sessions = message->n_sessions;
    return true;
}

bool
kvs_applied_decode(struct kvs_slice bytes, struct kvs_applied *ret_applied)
{
    struct kvs_scratch scratch;
    const Kv__V1__ClusterMark *message =
        kvs_scratch_unpack(&scratch, &kv__v1__cluster_mark__descriptor, bytes);

    return message != NULL && mark_from_proto(message, ret_applied);
}

bool
kvs_applied_of_mark(const struct kvs_mark *mark,
                    struct kvs_applied *ret_applied)
{
    return kvs_applied_decode((struct kvs_slice){mark->bytes, mark->size},
                              ret_applied);
}
