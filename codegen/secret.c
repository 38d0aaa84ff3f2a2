/*
 * The search visits each message once, because message types may be recursive.
 */
#include "secret.h"

#include "actor.h"

/* The state of a search: a stack of messages to visit, and flags for those
 * already found. */
struct search {
    const struct message **open;
    size_t n_open;
    bool **seen; /* indexed by file, and then by message */
};

static void
add(struct search *search, const struct message *message)
{
    bool *seen =
        &search->seen[message->file->index][message - message->file->messages];

    if (!*seen) {
        *seen = true;
        search->open[search->n_open++] = message;
    }
}

static const struct field *
search_in(struct pool *scratch, const struct model *model,
          const struct message *message, bool debug_redact)
{
    struct search search = {NULL, 0, NULL};
    size_t count = 0, i;

    search.seen = pool_array(scratch, model->n_files, sizeof(bool *));
    for (i = 0; i < model->n_files; i++) {
        search.seen[i] =
            pool_array(scratch, model->files[i].n_messages, sizeof(bool));
        count += model->files[i].n_messages;
    }
    search.open = pool_array(scratch, count, sizeof(struct message *));
    add(&search, message);
    while (search.n_open > 0) {
        message = search.open[--search.n_open];
        for (i = 0; i < message->n_fields; i++) {
            if (debug_redact ? message->fields[i].debug_redact
                             : message->fields[i].sensitive) {
                return &message->fields[i];
            }
            if (message->fields[i].message_type != NULL) {
                add(&search, message->fields[i].message_type);
            }
        }
    }
    return NULL;
}

/* Search in a temporary pool. A search needs memory for every message of the schema, and
 * the plugin searches once for each tool and actor. */
static const struct field *
find(const struct model *model, const struct message *message,
     bool debug_redact)
{
    struct pool *scratch = pool_new();
    const struct field *field =
        search_in(scratch, model, message, debug_redact);

    pool_free(scratch);
    return field;
}

const struct field *
secret_find(const struct model *model, const struct message *message)
{
    return find(model, message, false);
}

/* Return a field with debug_redact within `message`. Returns NULL if there is
 * none, or if a sensitive field causes an error anyway. */
static const struct field *
find_debug_redact(const struct model *model, const struct message *message)
{
    return message == NULL || secret_find(model, message) != NULL
               ? NULL
               : find(model, message, true);
}

void
secret_warn(const struct model *model, const struct service *service,
            struct problems *warnings)
{
    const struct field *field =
        service->actor == NULL
            ? NULL
            : find_debug_redact(model, service->actor->state);

    if (field != NULL) {
        problems_add(warnings, &service->element,
                     "warning: the actor's state may be stored, including %s; "
                     "debug_redact hides it only from logs. If it is secret, "
                     "keep it out of the state",
                     field->element.name);
    }
    for (size_t i = 0; i < service->n_methods; i++) {
        const struct method *method = &service->methods[i];

        field = method->tool == NULL
                    ? NULL
                    : find_debug_redact(model, method->request);
        if (field != NULL) {
            problems_add(warnings, &method->element,
                         "warning: a model would see %s; debug_redact hides it "
                         "only from logs. If it is secret, keep it out of a "
                         "tool's request",
                         field->element.name);
        }
    }
}
