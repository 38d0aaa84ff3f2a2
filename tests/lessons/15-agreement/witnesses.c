/*
 * Numbers are told to machines of which one is always off, and asked for again
 * when another one is off:
 *   witnesses MACHINES
 */
#include "lessons/services.client.h"
#include "lessons/services.server.h"
#include "tests/lessons/lesson.h"

enum { MACHINES_MAX = 9, ROUNDS = 50 };

static int n_machines;

struct machine {
    char address[40];
    uint64_t disk;               /* stays when it is off */
    struct rpcrt_server *server; /* NULL: it is off */
};

static enum rpcrt_code
remember(void *self, struct rpcrt_ctx *ctx, const Lessons__Number *request,
         Lessons__Number *reply)
{
    struct machine *machine = self;

    (void)ctx;
    if (request->value > machine->disk) {
        machine->disk = request->value;
    }
    reply->value = machine->disk;
    return RPCRT_OK;
}

static void
machine_switch(struct machine *machine, bool on)
{
    static const struct witness_service service = {.remember = remember};

    if (on && machine->server == NULL) {
        need(rpcrt_server_new(NULL, &machine->server));
        need(witness_serve(machine->server, &service, machine));
        need(rpcrt_server_listen(machine->server, machine->address, NULL));
    } else if (!on) {
        rpcrt_server_free(machine->server);
        machine->server = NULL;
    }
}

/* One machine is off, a random one. */
static void
machines_fail(struct machine *machines)
{
    int off = rand() % n_machines;

    for (int i = 0; i < n_machines; i++) {
        machine_switch(&machines[i], i != off);
    }
}

/* Tell one machine a number, and get the one that it remembers. */
static bool
machine_tell(const struct machine *machine, uint64_t number, uint64_t *newest)
{
    Lessons__Number request = LESSONS__NUMBER__INIT;
    const Lessons__Number *reply;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    bool answered;

    request.value = number;
    need(rpcrt_channel_new(machine->address, NULL, &channel));
    need(rpcrt_call_new(channel, 1000, &call));
    answered = witness_remember(call, &request, &reply) == RPCRT_OK;
    if (answered && reply->value > *newest) {
        *newest = reply->value;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return answered;
}

/* Go from one machine to the next, beginning anywhere, until `needed` have
 * answered. False: there were not that many. */
static bool
machines_tell(const struct machine *machines, int needed, uint64_t number,
              uint64_t *ret_newest)
{
    int first = rand() % n_machines;
    int answers = 0;

    *ret_newest = 0;
    for (int i = 0; i < n_machines && answers < needed; i++) {
        answers += machine_tell(&machines[(first + i) % n_machines], number,
                                ret_newest);
    }
    return answers == needed;
}

/* True: every number was kept, and found again. */
static bool
rounds_play(struct machine *machines, int needed)
{
    int refused = 0;
    int old = 0;

    for (uint64_t number = 1; number <= ROUNDS; number++) {
        uint64_t newest;

        machines_fail(machines);
        if (!machines_tell(machines, needed, number, &newest)) {
            refused++;
            continue;
        }
        machines_fail(machines);
        if (machines_tell(machines, needed, 0, &newest) && newest < number) {
            old++;
        }
    }
    printf("%d of %d%16d%16d\n", needed, n_machines, refused, old);
    return refused == 0 && old == 0;
}

int
main(int argc, char **argv)
{
    bool right = false;

    n_machines = argc == 2 ? (int)strtol(argv[1], NULL, 10) : 3;
    if (n_machines < 2 || n_machines > MACHINES_MAX) {
        fputs("usage: witnesses NUMBER, from 2 to 9 machines\n", stderr);
        return 2;
    }
    puts("needed   not possible      old answers");
    for (int needed = 1; needed <= n_machines; needed++) {
        struct machine machines[MACHINES_MAX] = {{.server = NULL}};

        for (int i = 0; i < n_machines; i++) {
            (void)snprintf(machines[i].address, sizeof(machines[i].address),
                           "ipc://%d-%d.socket", needed, i);
        }
        right |= rounds_play(machines, needed) && needed == 2;
        for (int i = 0; i < n_machines; i++) {
            machine_switch(&machines[i], false);
        }
    }
    return right ? CLAIM_TRUE : CLAIM_FALSE;
}
