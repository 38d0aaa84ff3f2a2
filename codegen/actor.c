/*
 * protoc doesn't resolve the names in an option's value, so this file does,
 * searching from the innermost package outwards.
 */
#include "actor.h"

#include "model.h"
#include "secret.h"

#include <string.h>

/* Field numbers of the message Actor. */
enum { STATE = 1, ASKS = 2 };

struct actor *
actor_read(struct pool *pool, struct rpcrt__fields message)
{
    struct actor *actor = pool_alloc(pool, sizeof *actor);
    struct rpcrt__fields name;

    actor->state_name = wire_text(pool, message, STATE);
    if (actor->state_name == NULL) {
        actor->state_name = "";
    }
    actor->asks = pool_array(pool, rpcrt__fields_count(message, ASKS),
                             sizeof *actor->asks);
    while (rpcrt__fields_find(&message, ASKS, &name)) {
        actor->asks[actor->n_asks++].name = pool_copy(
            pool, (const char *)name.at, (size_t)(name.end - name.at));
    }
    return actor;
}

/* -- name resolution ------------------------------------------------------- */

/* The scope in which a file's names are resolved. */
struct lookup {
    const struct model *model;
    const struct file *file;
    const struct file *const *files; /* the files visible from `file`;
                                        NULL-terminated */
};

static const void *
find_message(const struct file *file, const char *name)
{
    size_t i;

    for (i = 0; i < file->n_messages; i++) {
        if (strcmp(file->messages[i].element.name, name) == 0) {
            return &file->messages[i];
        }
    }
    return NULL;
}

static const void *
find_service(const struct file *file, const char *name)
{
    size_t i;

    for (i = 0; i < file->n_services; i++) {
        if (strcmp(file->services[i].element.name, name) == 0) {
            return &file->services[i];
        }
    }
    return NULL;
}

/* Resolve `name` with `find`, searching from the innermost package outwards. A
 * name with a leading dot is fully qualified. Returns NULL if there is no
 * match. */
static const void *
resolve_name(const struct lookup *lookup, const char *name,
             const void *(*find)(const struct file *file, const char *name))
{
    const struct model *model = lookup->model;
    size_t size = name[0] == '.' ? 0 : strlen(lookup->file->package);
    const char *full = name + (name[0] == '.');
    const void *found = NULL;
    size_t i;

    for (;;) {
        if (size > 0) {
            full = pool_format(model->pool, "%.*s.%s", (int)size,
                               lookup->file->package, name);
        }
        for (i = 0; lookup->files[i] != NULL && found == NULL; i++) {
            found = find(lookup->files[i], full);
        }
        if (found != NULL || size == 0) {
            return found;
        }
        while (size > 0 && lookup->file->package[--size] != '.') {
        }
        full = name;
    }
}

static void
find_asked(const struct lookup *lookup, struct actor *actor)
{
    size_t i, j;

    for (i = 0; i < actor->n_asks; i++) {
        struct asked *asked = &actor->asks[i];

        asked->service = resolve_name(lookup, asked->name, find_service);
        for (j = 0; asked->service != NULL && j < i; j++) {
            asked->is_repeated |= actor->asks[j].service == asked->service;
        }
    }
}

static void
list_reply_handlers(struct pool *pool, struct actor *actor)
{
    size_t count = 0, i, j;

    for (i = 0; i < actor->n_asks; i++) {
        if (actor->asks[i].service != NULL) {
            count += actor->asks[i].service->n_methods;
        }
    }
    actor->reply_handlers =
        pool_array(pool, count, sizeof *actor->reply_handlers);
    for (i = 0; i < actor->n_asks; i++) {
        const struct service *service = actor->asks[i].service;

        if (service == NULL || actor->asks[i].is_repeated) {
            continue;
        }
        for (j = 0; j < service->n_methods; j++) {
            const struct method *method = &service->methods[j];

            if (!model_is_stream(method)) {
                actor->reply_handlers[actor->n_reply_handlers++] =
                    (struct reply_handler){service, method,
                                           pool_format(pool, "on_%s_%s",
                                                       service->prefix,
                                                       method->snake)};
            }
        }
    }
}

/* -- resolving a file ------------------------------------------------------ */

void
actor_resolve(const struct model *model, struct file *file)
{
    struct pool *scratch = pool_new();
    const struct lookup lookup = {
        model, file, model_files(model, scratch, file, MODEL_VISIBLE)};
    size_t i;

    for (i = 0; i < file->n_services; i++) {
        struct actor *actor = file->services[i].actor;

        if (actor == NULL) {
            continue;
        }
        actor->state = resolve_name(&lookup, actor->state_name, find_message);
        find_asked(&lookup, actor);
        if (!file->wanted) {
            continue; /* an import needs only what its checksum covers */
        }
        if (actor->state != NULL) {
            actor->secret = secret_find(model, actor->state);
        }
        list_reply_handlers(model->pool, actor);
    }
    pool_free(scratch);
}

/* -- checks ---------------------------------------------------------------- */

static void
check_state(const struct service *service, struct problems *problems)
{
    const struct actor *actor = service->actor;

    if (actor->state_name[0] == '\0') {
        problems_add(problems, &service->element,
                     "actor: name the message that is its state");
    } else if (actor->state == NULL) {
        problems_add(
            problems, &service->element,
            "actor: state '%s' is not a message of this file or its imports",
            actor->state_name);
    } else if (actor->state->file->no_generate) {
        problems_add(problems, &service->element,
                     "actor: state '%s' is not generated: its file has "
                     "(pb_c_file).no_generate",
                     actor->state->element.name);
    } else if (actor->secret != NULL) {
        problems_add(problems, &service->element,
                     "actor: state '%s' may be stored, so it can't have %s, "
                     "which is sensitive: send that on in the turn that gets "
                     "it",
                     actor->state->element.name, actor->secret->element.name);
    }
}

void
actor_check(const struct service *service, struct problems *problems)
{
    const struct actor *actor = service->actor;
    size_t i;

    check_state(service, problems);
    for (i = 0; i < actor->n_asks; i++) {
        if (actor->asks[i].service == NULL) {
            problems_add(problems, &service->element,
                         "actor: asks '%s', which is not a service of this "
                         "file or its imports",
                         actor->asks[i].name);
        } else if (actor->asks[i].is_repeated) {
            problems_add(problems, &service->element,
                         "actor: asks '%s' twice: once is enough",
                         actor->asks[i].name);
        }
    }
    for (i = 0; i < service->n_methods; i++) {
        if (model_is_stream(&service->methods[i])) {
            problems_add(problems, &service->methods[i].element,
                         "an actor can't have streaming methods: move them to "
                         "another service");
        }
    }
}
