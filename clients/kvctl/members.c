/*
 * kvctl members: show the servers of a primary-replica group. Each server that
 * replies names further servers.
 */
#include "kvctl/members.h"
#include "kv/v1/maintenance.client.h"
#include "kvctl/kvctl.h"
#include "text/scheme.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* -- discovery ------------------------------------------------------------- */

/* Initialise a member that hasn't been queried yet. `address` may point into
 * another member. */
static void
member_init(struct member *member, const struct cli *cli, const char *address)
{
    char dial_address[MEMBER_ADDRESS_SIZE];

    (void)snprintf(dial_address, sizeof(dial_address), "%s", address);
    *member = (struct member){.cli = cli_for(cli, member->dial_address)};
    memcpy(member->dial_address, dial_address, sizeof(dial_address));
    memcpy(member->address, dial_address, sizeof(dial_address));
}

static void
member_add(struct members *members, const struct cli *cli, const char *address)
{
    size_t i;

    if (address[0] == '\0' || strlen(address) >= MEMBER_ADDRESS_SIZE ||
        members->n_members == MEMBERS_MAX) {
        return;
    }
    for (i = 0; i < members->n_members; i++) {
        if (strcmp(members->members[i].dial_address, address) == 0 ||
            strcmp(members->members[i].address, address) == 0) {
            return;
        }
    }
    member_init(&members->members[members->n_members++], cli, address);
}

/* Add the servers of a comma-separated list. A server without a scheme has the
 * scheme of the server before it. */
static void
members_add(struct members *members, const struct cli *cli, const char *list)
{
    const char *scheme = list;
    size_t scheme_size = 0;

    while (*(list += strspn(list, " ")) != '\0') {
        char address[MEMBER_ADDRESS_SIZE];
        size_t size = strcspn(list, ",");

        if (rpcrt__scheme_size(list) > 0) {
            scheme = list;
            scheme_size = rpcrt__scheme_size(list);
        }
        if (snprintf(address, sizeof(address), "%.*s%.*s",
                     scheme == list ? 0 : (int)scheme_size, scheme, (int)size,
                     list) < (int)sizeof(address)) {
            member_add(members, cli, address);
        }
        list += size + (list[size] == ',');
    }
}

bool
member_accept_reply(struct member *member, enum rpcrt_code code)
{
    if (code == RPCRT_OK && member->state->position != NULL) {
        return true;
    }
    member->state = NULL;
    if (code == RPCRT_OK) {
        (void)snprintf(member->trouble, sizeof(member->trouble),
                       "the server sent no header");
    } else {
        cli_failure_text(&member->cli, member->cli.call, member->trouble);
    }
    return false;
}

/* Connect to a member and get its state. Returns false only if cli_connect()
 * fails, for example because of invalid flags or an unreadable token file. */
static bool
member_query(struct member *member, int *ret_exit)
{
    Kv__V1__GetMemberRequest request = KV__V1__GET_MEMBER_REQUEST__INIT;

    if (!cli_connect(&member->cli, ret_exit)) {
        return false;
    }
    if (member_accept_reply(
            member, kv_replication_get_member(member->cli.call, &request,
                                              &member->state)) &&
        strlen(member->state->address) < sizeof(member->address)) {
        (void)snprintf(member->address, sizeof(member->address), "%s",
                       member->state->address);
    }
    return true;
}

/* Remove the member at index `number` if it was already queried under another
 * address, and return true if so. The members after it must not have been
 * queried yet. */
static bool
duplicate_remove(struct members *members, const struct cli *cli, size_t number)
{
    struct member *member = &members->members[number];
    size_t i = 0;

    while (i < number &&
           strcmp(members->members[i].address, member->address) != 0) {
        i++;
    }
    if (i == number) {
        return false;
    }
    cli_disconnect(&member->cli);
    members->n_members--;
    for (i = number; i < members->n_members; i++) {
        member_init(&members->members[i], cli,
                    members->members[i + 1].dial_address);
    }
    return true;
}

/* Discover the members as members_find() does, into an empty group. Returns
 * false after printing the error. */
static bool
members_fill(struct cli *cli, struct members *members, int *ret_exit)
{
    bool found = false;
    size_t i;
    size_t j;

    if (cli->address == NULL) {
        return cli_connect(cli, ret_exit); /* this prints the error about the
                                              missing address */
    }
    members_add(members, cli, cli->address);
    for (i = 0; i < members->n_members; i++) {
        const Kv__V1__Member *state;

        if (!member_query(&members->members[i], ret_exit)) {
            return false;
        }
        if (duplicate_remove(members, cli, i)) {
            i--;
            continue;
        }
        state = members->members[i].state;
        if (state == NULL) {
            continue;
        }
        found = true;
        member_add(members, cli, state->primary);
        for (j = 0; j < state->n_replicas; j++) {
            member_add(members, cli, state->replicas[j]);
        }
        for (j = 0; j < state->n_others; j++) {
            member_add(members, cli, state->others[j]);
        }
        for (j = 0; j < state->n_followers; j++) {
            member_add(members, cli, state->followers[j]->address);
        }
    }
    if (!found) {
        *ret_exit = kvctl_call_failed(&members->members[0].cli);
    }
    return found;
}

struct members *
members_find(struct cli *cli, int *ret_exit)
{
    struct members *members = calloc(1, sizeof(*members));

    if (members == NULL) {
        *ret_exit = cli_fail(cli, "out of memory");
        return NULL;
    }
    if (!members_fill(cli, members, ret_exit)) {
        members_free(members);
        return NULL;
    }
    return members;
}

void
members_free(struct members *members)
{
    size_t i;

    for (i = 0; i < members->n_members; i++) {
        rpcrt_call_free(members->members[i].discovery);
        cli_disconnect(&members->members[i].cli);
    }
    free(members);
}

/* -- output ---------------------------------------------------------------- */

/* Format a member's REMARK column: its problem, its acknowledgement mode or its
 * lag. */
static void
remark_make(const struct member *member, char *text, size_t size)
{
    const Kv__V1__Member *state = member->state;

    if (state == NULL) {
        (void)snprintf(text, size, "%s", member->trouble);
    } else if (state->trouble[0] != '\0') {
        (void)snprintf(text, size, "%s", state->trouble);
    } else if (state->n_divergences > 0) {
        (void)snprintf(text, size, "has diverged from %s: see 'kvctl doctor'",
                       state->divergences[0]->address);
    } else if (state->n_orphans > 0) {
        (void)snprintf(text, size, "has changes that no other server has: %s",
                       state->orphans[0]);
    } else if (state->role == KV__V1__MEMBER__ROLE__PRIMARY) {
        (void)snprintf(text, size, "acknowledges %s",
                       kv__v1__acknowledge__name(state->acknowledge));
    } else if (state->stale == NULL) {
        text[0] = '\0';
    } else if (state->stale->age_ms == UINT32_MAX) {
        (void)snprintf(text, size, "of unknown age, %llu revisions behind",
                       (unsigned long long)state->stale->behind);
    } else {
        (void)snprintf(text, size, "%lu ms, %llu revisions behind",
                       (unsigned long)state->stale->age_ms,
                       (unsigned long long)state->stale->behind);
    }
}

static void
print_json(const struct member *member)
{
    const Kv__V1__Member *state = member->state;
    char remark[CLI_FAILURE_SIZE];

    remark_make(member, remark, sizeof(remark));
    output_json_begin();
    output_json_text("address", member->address);
    output_json_bool("answers", state != NULL);
    if (state != NULL) {
        output_json_text("role", kv__v1__member__role__name(state->role));
        output_json_number("promised_epoch", state->promised_epoch);
        output_json_number("epoch", state->position->epoch);
        output_json_number("revision", state->position->revision);
    }
    output_json_text("remark", remark);
    output_json_end_line();
}

int
members_print(const struct cli *cli, const struct members *members)
{
    size_t i;

    output_table_begin("ADDRESS ROLE EPOCH REVISION REMARK");
    for (i = 0; i < members->n_members; i++) {
        const struct member *member = &members->members[i];
        const Kv__V1__Member *state = member->state;
        char remark[CLI_FAILURE_SIZE];

        if (cli->json) {
            print_json(member);
            continue;
        }
        remark_make(member, remark, sizeof(remark));
        output_table_text(member->address);
        output_table_text(
            state == NULL ? "-" : kv__v1__member__role__name(state->role));
        output_table_number(state == NULL ? 0 : state->promised_epoch);
        output_table_number(state == NULL ? 0 : state->position->revision);
        output_table_text(remark);
    }
    if (cli->json) {
        return 0;
    }
    return cli_table_end(cli, 0);
}

static int
run(struct cli *cli)
{
    int exit_code = 0;
    struct members *members = members_find(cli, &exit_code);

    if (members != NULL) {
        exit_code = members_print(cli, members);
        members_free(members);
    }
    return exit_code;
}

const struct cli_command command_members =
    CLI_COMMAND("members", "", "show the primary and its replicas",
                .reads = true, .run = run);
