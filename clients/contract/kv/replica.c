/*
 * Rules for a primary, the first server, with one replica. A change is
 * acknowledged only when both have it, so one server alone can answer reads but
 * accept no change. --level replica runs the rules of together.c before these.
 */
#include "contract/kv/changes.h"

#include <string.h>

/* Lets a replica answer without its primary, as kv.proto describes. */
#define MAX_AGE_MS 3600000u
/* How long a server must be silent before it counts as paused. */
#define SILENT_MS 200u

enum role { PRIMARY, BACKUP, ROLES };

static const char *const names[ROLES] = {"the primary", "the replica"};

static struct pair {
    struct keeping *keys;
    struct rpcrt_channel *channels[ROLES];
    struct rpcrt_call *calls[ROLES];
    /* the acknowledged changes, and their folders as the primary showed them */
    struct change *made[3 * CHANGES_KINDS];
    const char *shown[3 * CHANGES_KINDS];
    size_t n_made;
} pair;

/* -- servers --------------------------------------------------------------- */

static struct rpcrt_call *
call_at(struct pair *c, enum role role)
{
    struct rpcrt_call *call =
        rule_call(c->channels[role], rule_secret_if_any(RULE_TOKEN));

    rule_call_set_label(call, rule_text("at %s", names[role]));
    return call;
}

/* Use a new channel, since an old one would delay its next attempt to
 * connect. */
static void
server_connect(struct pair *c, enum role role)
{
    c->channels[role] = rule_channel(rule_server()->members[role]);
    c->calls[role] = call_at(c, role);
}

static void
server_change(struct pair *c, enum role role, enum rule_fault fault)
{
    static const char *const verbs[] = {[RULE_KILL] = "killed",
                                        [RULE_START] = "restarted",
                                        [RULE_PAUSE] = "paused",
                                        [RULE_RESUME] = "resumed"};

    rule_note(rule_text("%s is %s", names[role], verbs[fault]));
    rule_fault(fault, role);
    if (fault == RULE_START) {
        server_connect(c, role);
        c->keys->call = c->calls[PRIMARY];
    }
}

/* Wait until both servers work. Otherwise one that is still recovering would
 * add to the next fault. */
static void
both_await(struct pair *c)
{
    const Kv__V1__RangeRequest *request =
        change_listing(change_new(c->keys, 0));
    enum role role;

    for (role = PRIMARY; role < ROLES; role++) {
        (void)changes_read(c->calls[role], request);
        changes_await_writes(c->calls[role], c->keys);
    }
}

static struct pair *
pair_begin(void)
{
    struct pair *c = &pair;

    *c = (struct pair){.keys = keeping_begin()};
    server_connect(c, PRIMARY);
    server_connect(c, BACKUP);
    both_await(c);
    rule_clear_history();
    return c;
}

/* Keep the rule, but leave its keys: they can't be deleted while a server is
 * down. The runner restarts that server. */
static void
end_with_one_server(void)
{
    rule_finally(NULL);
}

/* -- acknowledged changes survive ------------------------------------------ */

static const char *
details_at(struct pair *c, enum role role, const struct change *change,
           uint32_t max_age_ms)
{
    Kv__V1__RangeRequest *request = change_listing(change);

    request->max_age_ms = max_age_ms;
    return change_details(change, changes_read(c->calls[role], request));
}

/* Make a change of each kind at one server. Nothing is read at the replica,
 * since that could fill a cache there. */
static void
changes_make(struct pair *c, enum role role)
{
    unsigned kind;

    for (kind = 0; kind < CHANGES_KINDS; kind++) {
        struct change *change = change_new(c->keys, kind);

        change_prepare(c->calls[role], change);
        change_make(c->calls[role], change);
        c->shown[c->n_made] = details_at(c, PRIMARY, change, 0);
        c->made[c->n_made++] = change;
    }
    rule_clear_history();
    rule_note(
        rule_text("%s has acknowledged changes of each kind", names[role]));
}

/* Expect a server to have all changes, beginning with the latest. */
static void
expect_everything(struct pair *c, enum role role, uint32_t max_age_ms,
                  const char *hint)
{
    size_t i;

    for (i = c->n_made; i-- > 0;) {
        const struct change *change = c->made[i];
        const char *actual;

        change_expect(c->calls[role], change, max_age_ms,
                      rule_text("The last change there was a %s. %s",
                                change_name(change), hint));
        actual = details_at(c, role, change, max_age_ms);
        expect_that(strcmp(actual, c->shown[i]) == 0,
                    rule_text("%s, as the primary has shown", c->shown[i]),
                    "%s at %s. %s", actual, names[role], hint);
    }
}

RULE_OF(pair, the_replica_has_everything_when_the_primary_is_killed)
{
    changes_make(c, BACKUP);
    changes_make(c, PRIMARY);
    server_change(c, PRIMARY, RULE_KILL);
    expect_everything(c, BACKUP, MAX_AGE_MS,
                      "Does the replica have each change before its OK?");
    end_with_one_server();
}

/* Kill and restart a server twice. The first call afterwards is once a read and
 * once a change, since either could find the server still empty. */
static void
restart_twice(struct pair *c, enum role role)
{
    static const char hint[] =
        "Does a restarted server answer before it has caught up?";
    unsigned round;

    for (round = 0; round < 2; round++) {
        changes_make(c, PRIMARY);
        server_change(c, role, RULE_KILL);
        server_change(c, role, RULE_START);
        if (round == 0) {
            changes_await_writes(c->calls[PRIMARY], c->keys);
        }
        change_expect(c->calls[role], c->made[0], 0, hint);
        if (round == 0 || role == PRIMARY) {
            expect_everything(c, role, 0, hint);
            both_await(c);
        }
    }
}

RULE_OF(pair, a_restarted_replica_has_everything)
{
    restart_twice(c, BACKUP);
    server_change(c, PRIMARY, RULE_KILL);
    expect_everything(c, BACKUP, MAX_AGE_MS,
                      "Does a restarted replica get all data back before it "
                      "answers?");
    end_with_one_server();
}

RULE_OF(pair, a_restarted_primary_has_everything)
{
    restart_twice(c, PRIMARY);
    changes_make(c, PRIMARY);
    expect_everything(c, BACKUP, 0,
                      "Does a restarted primary go on counting where it "
                      "stopped?");
}

/* -- one server alone acknowledges nothing --------------------------------- */

/* A change that is sent while the other server is down. */
struct attempt {
    struct change *change;
    struct rpcrt_call *call;
};

/* Pause the replica, and wait until it is silent, since a signal takes a while
 * to stop all threads. */
static void
replica_pause(struct pair *c)
{
    const Kv__V1__RangeRequest *request =
        change_listing(change_new(c->keys, 0));
    struct rpcrt_call *call = call_at(c, BACKUP);
    const Kv__V1__RangeReply *page;

    server_change(c, BACKUP, RULE_PAUSE);
    rpcrt_call_set_timeout(call, SILENT_MS);
    while ((kv_range)(call, request, &page) == RPCRT_OK) {
    }
}

/* Break the rule if the attempt has ended with OK. */
static void
attempt_check(struct attempt *attempt, enum role victim)
{
    if (attempt->call == NULL ||
        rpcrt_call_wait(attempt->call, RPCRT_NO_WAIT) != RPCRT_OK) {
        return;
    }
    expect_that(change_take(attempt->call, attempt->change) != RPCRT_OK,
                rule_text("an error or no answer, since %s can't have the "
                          "change",
                          names[victim]),
                "OK. Only one server has this change. Does it wait for the "
                "other's reply, and fail if there is none?");
    attempt->call = NULL;
}

/* Send the change, and expect that it is neither acknowledged nor shown. */
static void
attempt_start(struct pair *c, struct attempt *attempt, enum role victim)
{
    enum role survivor = victim == PRIMARY ? BACKUP : PRIMARY;
    const struct change *change = attempt->change;
    const Kv__V1__RangeRequest *request = change_listing(change);
    struct rpcrt_call *reader = call_at(c, survivor);
    const Kv__V1__RangeReply *page;

    attempt->call = call_at(c, survivor);
    change_start(attempt->call, change);
    if (!changes_ends_meanwhile(attempt->call)) {
        rule_record_start(attempt->call, change_name(change), change->request);
    }
    attempt_check(attempt, victim);
    kv_range_start(reader, request, NULL, NULL);
    if (changes_ends_meanwhile(reader) &&
        rule_record_call(reader, "Range", &request->base,
                         kv_range_take(reader, &page), &page) == RPCRT_OK) {
        const char *expected = change_before(change, request);
        const char *actual = change_text(change, page);

        expect_that(strcmp(actual, expected) == 0,
                    rule_text("%s, an error or no answer", expected),
                    "%s. Only one server has this change, so a crash would "
                    "undo what a client has seen",
                    actual);
    }
}

/* A change without an OK may take effect at any time, so read the replica
 * before and after the primary. */
static void
attempt_finish(struct pair *c, const struct attempt *attempt)
{
    const struct change *change = attempt->change;
    const char *early = details_at(c, BACKUP, change, 0);
    const char *actual = details_at(c, PRIMARY, change, 0);

    expect_that(strcmp(actual, early) == 0 ||
                    strcmp(early, details_at(c, BACKUP, change, 0)) != 0,
                rule_text("%s, as at the replica", early),
                "%s at the primary. Does one server keep a change that has "
                "failed, without ever sending it again?",
                actual);
}

/* Send changes of `n_kinds` kinds to one server while `victim` is down. */
static void
attempts_run(struct pair *c, enum role victim, enum rule_fault fault,
             unsigned n_kinds)
{
    struct attempt attempts[CHANGES_KINDS] = {{NULL, NULL}};
    unsigned i;

    for (i = 0; i < n_kinds; i++) {
        attempts[i].change = change_new(c->keys, i);
        change_prepare(c->calls[PRIMARY], attempts[i].change);
    }
    rule_clear_history();
    if (fault == RULE_PAUSE) {
        replica_pause(c);
    } else {
        server_change(c, victim, fault);
    }
    for (i = 0; i < n_kinds; i++) {
        attempt_start(c, &attempts[i], victim);
    }
    for (i = 0; i < n_kinds; i++) {
        attempt_check(&attempts[i], victim);
    }
    server_change(c, victim, fault == RULE_PAUSE ? RULE_RESUME : RULE_START);
    /* Compare the servers before the next change, which could repair them. */
    for (i = 0; i < n_kinds; i++) {
        attempt_finish(c, &attempts[i]);
    }
    both_await(c);
    changes_make(c, PRIMARY);
    expect_everything(c, BACKUP, 0,
                      "Has a change that failed put the servers out of step?");
}

RULE_OF(pair, no_change_is_acknowledged_without_the_replica)
{
    attempts_run(c, BACKUP, RULE_KILL, CHANGES_KINDS);
}

RULE_OF(pair, no_change_is_acknowledged_while_the_replica_is_paused)
{
    attempts_run(c, BACKUP, RULE_PAUSE, 1);
}

RULE_OF(pair, no_change_is_acknowledged_without_the_primary)
{
    attempts_run(c, PRIMARY, RULE_KILL, CHANGES_KINDS);
}
