#include "common/reloadables.h"

#include <pthread.h>

static struct {
    pthread_mutex_t lock;
    struct common_reloadable *first;
} all = {.lock = PTHREAD_MUTEX_INITIALIZER};

void
common_reloadable_add(struct common_reloadable *reloadable)
{
    (void)pthread_mutex_lock(&all.lock);
    reloadable->next = all.first;
    reloadable->link = &all.first;
    if (reloadable->next != NULL) {
        reloadable->next->link = &reloadable->next;
    }
    all.first = reloadable;
    (void)pthread_mutex_unlock(&all.lock);
}

void
common_reloadable_remove(struct common_reloadable *reloadable)
{
    (void)pthread_mutex_lock(&all.lock);
    if (reloadable->link != NULL) {
        *reloadable->link = reloadable->next;
        if (reloadable->next != NULL) {
            reloadable->next->link = reloadable->link;
        }
        reloadable->link = NULL;
    }
    (void)pthread_mutex_unlock(&all.lock);
}

bool
common_reloadables_have(enum common_reloadable_kind kind)
{
    const struct common_reloadable *reloadable;

    (void)pthread_mutex_lock(&all.lock);
    reloadable = all.first;
    while (reloadable != NULL && reloadable->kind != kind) {
        reloadable = reloadable->next;
    }
    (void)pthread_mutex_unlock(&all.lock);
    return reloadable != NULL;
}

enum rpcrt_code
common_reloadables_check(struct common_error *ret_error)
{
    const struct common_reloadable *reloadable;

    ret_error->code = RPCRT_OK;
    (void)pthread_mutex_lock(&all.lock);
    for (reloadable = all.first;
         reloadable != NULL && ret_error->code == RPCRT_OK;
         reloadable = reloadable->next) {
        (void)reloadable->check(reloadable->arg, ret_error);
    }
    (void)pthread_mutex_unlock(&all.lock);
    return ret_error->code;
}

bool
common_reloadables_check_tls(void)
{
    const struct common_reloadable *reloadable;
    struct common_error ignored;

    (void)pthread_mutex_lock(&all.lock);
    reloadable = all.first;
    while (reloadable != NULL &&
           (reloadable->check_tls == NULL ||
            reloadable->check_tls(reloadable->arg, &ignored) == RPCRT_OK)) {
        reloadable = reloadable->next;
    }
    (void)pthread_mutex_unlock(&all.lock);
    return reloadable == NULL;
}

enum rpcrt_code
common_reloadables_apply(struct common_error *ret_error)
{
    const struct common_reloadable *reloadable;
    struct common_error error;

    ret_error->code = RPCRT_OK;
    (void)pthread_mutex_lock(&all.lock);
    for (reloadable = all.first; reloadable != NULL;
         reloadable = reloadable->next) {
        if (reloadable->use != NULL &&
            reloadable->use(reloadable->arg, &error) != RPCRT_OK) {
            *ret_error = error;
        }
    }
    (void)pthread_mutex_unlock(&all.lock);
    return ret_error->code;
}
