/*
 * Wraps two functions of the actor runtime, with the linker's --wrap. Failing
 * here and not in the store also repeats the turns that need no transaction.
 */
#include "tests/support/first_commit.h"

#include "actor/turn.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

struct rpcrt__message *
__real_rpcrt__message_new(const rpcrt__envelope *envelope);
struct rpcrt__message *
__wrap_rpcrt__message_new(const rpcrt__envelope *envelope);
void __real_rpcrt__turn_commit(struct rpcrt_actor *turn);
void __wrap_rpcrt__turn_commit(struct rpcrt_actor *turn);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static void *failed; /* a tree of the messages whose first commit has failed */

bool
first_commit_fails(void)
{
    const char *value = getenv("FIRST_COMMIT");

    return value != NULL && strcmp(value, "fails") == 0;
}

static int
compare(const void *a, const void *b)
{
    return ((uintptr_t)a > (uintptr_t)b) - ((uintptr_t)a < (uintptr_t)b);
}

/* Forget an earlier message that had the same address. */
struct rpcrt__message *
__wrap_rpcrt__message_new(const rpcrt__envelope *envelope)
{
    struct rpcrt__message *message = __real_rpcrt__message_new(envelope);

    if (first_commit_fails()) {
        pthread_mutex_lock(&lock);
        (void)tdelete(message, &failed, compare);
        pthread_mutex_unlock(&lock);
    }
    return message;
}

/* Record a commit for `message`, and return true if it is the first. */
static bool
is_first(const struct rpcrt__message *message)
{
    bool first;

    pthread_mutex_lock(&lock);
    first = tfind(message, &failed, compare) == NULL;
    if (tsearch(message, &failed, compare) == NULL) {
        abort();
    }
    pthread_mutex_unlock(&lock);
    return first;
}

void
__wrap_rpcrt__turn_commit(struct rpcrt_actor *turn)
{
    if (first_commit_fails() && is_first(turn->message)) {
        rpcrt__turn_retry(turn, false); /* as when the store is full */
    } else {
        __real_rpcrt__turn_commit(turn);
    }
}
