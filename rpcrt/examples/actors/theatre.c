/*
 * Book several seats or none, with durable actors. See rpcrt/docs/actors.md.
 */
#include "theatre.actor.h"
#include <rpcrt/auth.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static enum rpcrt_code
take(struct rpcrt_actor *actor, Theatre__SeatState *seat,
     const Theatre__Nothing *, Theatre__SeatState *reply)
{
    if (seat->guest[0] != '\0') {
        return rpcrt_actor_refuse(actor, RPCRT_FAILED_PRECONDITION, "TAKEN",
                                  "seat %s is taken", rpcrt_actor_key(actor));
    }
    seat->guest = rpcrt_actor_from(actor);
    *reply = *seat;
    return RPCRT_OK;
}

static enum rpcrt_code
leave(struct rpcrt_actor *actor, Theatre__SeatState *seat,
      const Theatre__Nothing *, Theatre__SeatState *)
{
    if (strcmp(seat->guest, rpcrt_actor_from(actor)) == 0) {
        seat->guest = "";
    }
    return RPCRT_OK;
}

/* Ask for all seats at once; the last answer decides. */
static enum rpcrt_code
book(struct rpcrt_actor *actor, Theatre__GuestState *guest,
     const Theatre__BookRequest *request, Theatre__GuestState *)
{
    Theatre__Nothing nothing = THEATRE__NOTHING__INIT;

    if (guest->n_seats > 0 || request->n_seats == 0) {
        return rpcrt_actor_refuse(actor, RPCRT_FAILED_PRECONDITION, "BOOKED",
                                  "you have seats, or want none");
    }
    guest->seats = request->seats;
    guest->n_seats = request->n_seats;
    guest->awaited = (uint32_t)request->n_seats;
    for (size_t i = 0; i < request->n_seats; i++) {
        seat_take_ask(actor, request->seats[i], &nothing, 0);
    }
    return rpcrt_actor_later(actor, "");
}

static enum rpcrt_code
taken(struct rpcrt_actor *actor, Theatre__GuestState *guest,
      const Theatre__SeatState *seat)
{
    Theatre__Nothing nothing = THEATRE__NOTHING__INIT;

    if (seat == nullptr) { /* refused */
        guest->refusal = rpcrt_actor_message(actor);
    }
    if (--guest->awaited > 0) {
        return RPCRT_OK;
    }
    guest_book_answer(actor, "", guest);
    if (guest->refusal[0] != '\0') {
        for (size_t i = 0; i < guest->n_seats; i++) {
            seat_leave_tell(actor, guest->seats[i], &nothing);
        }
        guest->n_seats = 0;
        guest->refusal = "";
    }
    return RPCRT_OK;
}

static bool
host(struct rpcrt_actors *actors)
{
    static const struct seat_actor seats = {.take = take, .leave = leave};
    static const struct guest_actor guests = {.book = book,
                                              .on_seat_take = taken};
    static const struct rpcrt_actor_options durable = {.durable = true};

    return seat_host(actors, &seats, &durable, nullptr) == RPCRT_OK &&
           guest_host(actors, &guests, &durable, nullptr) == RPCRT_OK;
}

/* Compare in constant time, so that a guess reveals nothing. */
static enum rpcrt_code
check_token(void *secret, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_identity)
{
    const char *wanted = secret;
    size_t wanted_size = strlen(wanted);
    int differs = size != wanted_size;

    for (size_t i = 0; i < size && i < wanted_size; i++) {
        differs |= token[i] ^ wanted[i];
    }
    if (differs != 0) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "unknown token");
    }
    *ret_identity = "box office";
    return RPCRT_OK;
}

/* Admit only clients with this token, and the other processes of the theatre. */
static enum rpcrt_code
require_token(struct rpcrt_server *server, char *token)
{
    static struct rpcrt_auth auth = {.fn = check_token};
    struct rpcrt_server_interceptor interceptor;

    auth.arg = token;
    interceptor = rpcrt_auth_server(&auth);
    return rpcrt_server_add_interceptor(server, &interceptor);
}

int
main(int argc, char **argv)
{
    struct rpcrt_actors_options options = {.name = "theatre"};
    struct rpcrt_actors *actors = nullptr;
    char *token = getenv("THEATRE_TOKEN");
    int failed = 1;

    if (argc != 3) {
        fputs("usage: theatre ADDRESS STORE\n", stderr);
        return 2;
    }
    if (rpcrt_channel_new(argv[2], nullptr, &options.store) != RPCRT_OK ||
        rpcrt_server_new(nullptr, &options.server) != RPCRT_OK ||
        (token != nullptr &&
         require_token(options.server, token) != RPCRT_OK) ||
        rpcrt_actors_new(&options, &actors) != RPCRT_OK || !host(actors) ||
        rpcrt_reflection_serve(options.server) != RPCRT_OK ||
        rpcrt_server_listen(options.server, argv[1], nullptr) != RPCRT_OK ||
        rpcrt_actors_start(actors, rpcrt_server_address(options.server, 0)) !=
            RPCRT_OK) {
        fprintf(stderr, "theatre: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(options.server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(options.server);
    }
    rpcrt_server_free(options.server);
    rpcrt_actors_free(actors);
    rpcrt_channel_free(options.store);
    return failed;
}
