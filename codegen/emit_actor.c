/*
 * Writes x.actor.h and x.actor.c. An actor service gets a struct of functions
 * and a function that hosts it. Every unary method gets functions that send to
 * it from a turn.
 */
#include "emit.h"

#include "actor.h"

#include <string.h>

/* -- senders --------------------------------------------------------------- */

/* The kinds of function that a turn uses to send a message to an actor or a
 * plain server. */
static const struct sender {
    const char *verb;
    const char *parameters; /* a template that may use $in$ and $out$ */
    const char *arguments;
} senders[] = {
    {"tell", "const char *key, const $in$ *request",
     "key, (const void *)request"},
    {"ask", "const char *key, const $in$ *request, uint32_t timeout_ms",
     "key, (const void *)request, timeout_ms"},
    {"after", "uint32_t delay_ms, const $in$ *request",
     "delay_ms, (const void *)request"},
    {"answer", "const char *name, const $out$ *reply",
     "name, (const void *)reply"},
};

/* Declare or define the functions that send to a method. Only an actor service
 * gets x_after() and x_answer(). */
static void
sender_functions(struct text *text, bool is_declared,
                 const struct service *service, const struct method *method)
{
    const struct text_var vars[] = {
        {"function", method->function}, {"prefix", service->prefix},
        {"index", method->index},       {"in", method->request->c_type},
        {"out", method->reply->c_type}, {NULL, NULL}};
    const char *comment = method->comment[0] == '\0' || service->actor != NULL
                              ? method->path + 1
                              : method->comment;
    size_t i;

    for (i = 0; i < (service->actor != NULL ? 4u : 2u); i++) {
        const struct sender *sender = &senders[i];

        if (is_declared) {
            emit_abi_symbol(text, service->file, method->function,
                            pool_format(text->pool, "_%s", sender->verb));
            text_markup_comment(text, 0, i == 0 ? comment : "", NULL);
        }
        text_emit(text, vars,
                  pool_format(
                      text->pool,
                      "%s\n"
                      "$function$_%s(@struct rpcrt_actor *actor, %s@)%s\n",
                      is_declared ? "RPCRT_STUB void" : "\nvoid", sender->verb,
                      sender->parameters, is_declared ? ";" : ""));
        if (!is_declared) {
            text_emit(text, vars,
                      pool_format(text->pool,
                                  "{\n"
                                  "    rpcrt_actor_%s(@actor, &$prefix$_rpc, "
                                  "$index$, %s@);\n"
                                  "}\n",
                                  sender->verb, sender->arguments));
            emit_abi_alias(text, service->file, method->function,
                           pool_format(text->pool, "_%s", sender->verb));
        }
    }
}

static void
method_declarations(struct text *text, const struct service *service,
                    const struct method *method)
{
    if (model_is_stream(method)) {
        return;
    }
    text_add(text, "\n");
    sender_functions(text, true, service, method);
}

/* -- header ---------------------------------------------------------------- */

static void
method_member(struct text *text, const struct service *service,
              const struct method *method)
{
    const struct text_var vars[] = {
        {"comment", emit_handler_comment(text->pool, method, true)},
        {"state", service->actor->state->c_type},
        {"in", method->request->c_type},
        {"out", method->reply->c_type},
        {NULL, NULL}};

    emit_with_handler(
        text, vars, method,
        "$comment$"
        "    enum rpcrt_code (*$member$)(@struct rpcrt_actor *actor, "
        "$state$ *state, const $in$ *request, $out$ *reply@);\n");
    text_add(text, "\n");
}

static void
reply_member(struct text *text, const struct service *service,
             const struct reply_handler *reply_handler)
{
    const struct text_var vars[] = {
        {"member", reply_handler->member},
        {"state", service->actor->state->c_type},
        {"out", reply_handler->method->reply->c_type},
        {NULL, NULL}};

    text_emit(text, vars,
              "    enum rpcrt_code (*$member$)(@struct rpcrt_actor *actor, "
              "$state$ *state, const $out$ *reply@);\n");
}

static void
reply_members(struct text *text, const struct service *service)
{
    const struct actor *actor = service->actor;
    size_t i;

    if (actor->n_reply_handlers == 0) {
        return;
    }
    text_add(text, "    /* Answers to what it has asked. NULL as reply: there "
                   "is none, see\n"
                   "     * rpcrt_actor_code(). */\n");
    for (i = 0; i < actor->n_reply_handlers; i++) {
        reply_member(text, service, &actor->reply_handlers[i]);
    }
    text_add(text, "\n");
}

#define HOST                                                                   \
    "$prefix$_host(@struct rpcrt_actors *actors, const struct "                \
    "$prefix$_actor *functions, const struct rpcrt_actor_options *options, "   \
    "void *self@)"

static void
actor_declarations(struct text *text, const struct service *service)
{
    const struct text_var vars[] = {
        {"name", service->element.name},
        {"prefix", service->prefix},
        {"state", service->actor->state->c_type},
        {NULL, NULL},
    };
    size_t i;

    emit_abi_symbol(text, service->file, service->prefix, "_host");
    text_add(text, "\n");
    text_markup_comment(
        text, 0,
        service->comment[0] == '\0' ? service->element.name : service->comment,
        "Each function runs as one turn. If a method's function is "
        "NULL, its calls "
        "fail with UNIMPLEMENTED. If an on_x() is NULL, its answers "
        "are dropped.");
    text_emit(text, vars, "struct $prefix$_actor {\n");
    for (i = 0; i < service->n_methods; i++) {
        method_member(text, service, &service->methods[i]);
    }
    reply_members(text, service);
    text_emit(
        text, vars,
        "    /* One that it watches has ended: rpcrt_actor_from(). */\n"
        "    enum rpcrt_code (*on_end)(struct rpcrt_actor *actor,\n"
        "                              $state$ *state);\n"
        "};\n"
        "\n"
        "/**\n"
        " * Have actors of $name$ in this process. Before the start.\n"
        " *\n"
        " * functions  kept, not copied\n"
        " * options    copied; all zero is every default\n"
        " * self       what rpcrt_actor_self() returns\n"
        " * Returns    OK; ALREADY_EXISTS if it does; FAILED_PRECONDITION "
        "after the\n"
        " *            start; RESOURCE_EXHAUSTED without memory.\n"
        " */\n"
        "RPCRT_STUB enum rpcrt_code\n" HOST ";\n");
}

static const char about[] =
    " *\n"
    " * An actor handles one message in each turn, in which it changes its "
    "state and\n"
    " * sends messages; see rpcrt/actor.h. The functions below copy their "
    "message,\n"
    " * which is sent only if the turn commits.\n"
    " *\n"
    " *   x_tell()    sends a message that gets no answer.\n"
    " *   x_ask()     sends a request, whose answer comes to the sender's "
    "on_x(). If\n"
    " *               no actor has taken it within timeout_ms, it is withdrawn "
    "with\n"
    " *               DEADLINE_EXCEEDED; 0 means no timeout. Once it is taken, "
    "its\n"
    " *               answer arrives, however late.\n"
    " *   x_after()   sends the actor a message after a delay, even across a "
    "restart.\n"
    " *   x_answer()  replies to all requests that wait under a name; see\n"
    " *               rpcrt_actor_later(). In an on_x() that got an error, a "
    "NULL\n"
    " *               reply passes that error on.\n";

/* Append an #include of the .rpc.h header of `other`, unless `text` already has
 * it. */
static void
include_file(struct text *text, const struct file *file,
             const struct file *other)
{
    struct text line;

    text_init(&line, text->pool);
    emit_include(&line, file, pool_format(text->pool, "%s.rpc.h", other->stem));
    if (strstr(text->data, line.data) == NULL) {
        text_add(text, line.data);
    }
}

/* Return the #include lines for x.actor.h. They cover the files that declare
 * the actors' states and the services that they ask. */
static const char *
includes(struct pool *pool, const struct file *file)
{
    struct text text;
    size_t i, j;

    text_init(&text, pool);
    text_add(&text, "#include <rpcrt/actor.h>\n");
    include_file(&text, file, file);
    for (i = 0; i < file->n_services; i++) {
        const struct actor *actor = file->services[i].actor;

        if (actor == NULL) {
            continue;
        }
        include_file(&text, file, actor->state->file);
        for (j = 0; j < actor->n_asks; j++) {
            include_file(&text, file, actor->asks[j].service->file);
        }
    }
    return text.data;
}

void
emit_actor_header(struct text *text, const struct file *file)
{
    size_t i, j;

    emit_banner(text, file,
                emit_has_methods(file, false) ? about
                                              : " * It has nothing to send.\n");
    emit_file_comment(text, file);
    emit_header_begin(text, file, "actor", includes(text->pool, file));
    emit_markup_begin(text, file);
    for (i = 0; i < file->n_services; i++) {
        const struct service *service = &file->services[i];

        if (service->actor != NULL) {
            actor_declarations(text, service);
        }
        for (j = 0; j < service->n_methods; j++) {
            method_declarations(text, service, &service->methods[j]);
        }
    }
    emit_markup_end(text, file);
    emit_header_end(text);
}

/* -- source ---------------------------------------------------------------- */

/* Write the table of the methods that an actor asks. Returns the table's name,
 * or "NULL" if there are none. */
static const char *
question_table(struct text *text, const struct service *service)
{
    const struct actor *actor = service->actor;
    const char *table =
        pool_format(text->pool, "%s_questions", service->prefix);
    size_t i;

    if (actor->n_reply_handlers == 0) {
        return "NULL";
    }
    text_format(text, "\nstatic const struct rpcrt_actor_question %s[] = {\n",
                table);
    for (i = 0; i < actor->n_reply_handlers; i++) {
        text_format(text, "    {&%s_rpc, %s},\n",
                    actor->reply_handlers[i].service->prefix,
                    actor->reply_handlers[i].method->index);
    }
    text_add(text, "};\n");
    return table;
}

/* The template for one case in the switch that turn_function() writes. */
static const char turn_case[] =
    "    case $label$:\n"
    "        is_there = own->$member$ != NULL;\n"
    "        if (is_there && actor != NULL) {\n"
    "            return (own->$member$)(@actor, (void *)state$arguments$@);\n"
    "        }\n"
    "        break;\n";

static void
turn(struct text *text, const char *label, const char *member,
     const char *arguments)
{
    const struct text_var vars[] = {{"label", label},
                                    {"member", member},
                                    {"arguments", arguments},
                                    {NULL, NULL}};

    text_emit(text, vars, turn_case);
}

static void
turns(struct text *text, const struct service *service)
{
    const struct actor *actor = service->actor;
    size_t i;

    for (i = 0; i < service->n_methods; i++) {
        const struct text_var vars[] = {
            {"label", service->methods[i].index},
            {"arguments", ", (const void *)message, (void *)reply"},
            {NULL, NULL}};

        emit_with_handler(text, vars, &service->methods[i], turn_case);
    }
    for (i = 0; i < actor->n_reply_handlers; i++) {
        turn(text, pool_format(text->pool, "%zu", service->n_methods + i),
             actor->reply_handlers[i].member, ", (const void *)message");
    }
    turn(text,
         pool_format(text->pool, "%zu",
                     service->n_methods + actor->n_reply_handlers),
         "on_end", "");
}

static void
turn_function(struct text *text, const struct service *service)
{
    const struct text_var vars[] = {
        {"prefix", service->prefix},
        {"no_message",
         service->n_methods + service->actor->n_reply_handlers == 0
             ? "    (void)message;\n"
             : ""},
        {"no_reply", service->n_methods == 0 ? "    (void)reply;\n" : ""},
        {NULL, NULL}};

    text_emit(text, vars,
              "\n"
              "static enum rpcrt_code\n"
              "$prefix$_turn(@const void *functions, uint32_t turn, struct "
              "rpcrt_actor *actor, ProtobufCMessage *state, const "
              "ProtobufCMessage *message, ProtobufCMessage *reply@)\n"
              "{\n"
              "    const struct $prefix$_actor *own = functions;\n"
              "    bool is_there = false;\n"
              "\n"
              "$no_message$$no_reply$"
              "    switch (turn) {\n");
    turns(text, service);
    text_add(text, "    default:\n"
                   "        break;\n"
                   "    }\n"
                   "    return is_there ? RPCRT_OK : RPCRT_UNIMPLEMENTED;\n"
                   "}\n");
}

static void
actor_definitions(struct text *text, const struct service *service)
{
    const struct text_var vars[] = {
        {"prefix", service->prefix},
        {"state", service->actor->state->c_lower},
        {"questions", question_table(text, service)},
        {"n_questions",
         pool_format(text->pool, "%zu", service->actor->n_reply_handlers)},
        {NULL, NULL},
    };

    turn_function(text, service);
    text_emit(text, vars,
              "\n"
              "static const struct rpcrt_actor_type $prefix$_type = {\n"
              "    .service = &$prefix$_rpc,\n"
              "    .state = &$state$__descriptor,\n"
              "    .questions = $questions$,\n"
              "    .n_questions = $n_questions$,\n"
              "    .glue = $prefix$_turn,\n"
              "};\n"
              "\n"
              "enum rpcrt_code\n" HOST "\n"
              "{\n"
              "    return rpcrt_actor_host(@actors, &$prefix$_type, functions, "
              "options, self@);\n"
              "}\n");
    emit_abi_alias(text, service->file, service->prefix, "_host");
}

void
emit_actor_source(struct text *text, const struct file *file)
{
    bool has_code = emit_has_methods(file, false);
    size_t i, j;

    for (i = 0; i < file->n_services; i++) {
        has_code |= file->services[i].actor != NULL;
    }
    emit_banner(text, file, "");
    emit_own_header(text, file, "actor", has_code);
    text_add(text, has_code ? "\n#include <rpcrt/actor_gen.h>\n" : "");
    for (i = 0; i < file->n_services; i++) {
        const struct service *service = &file->services[i];

        if (service->actor != NULL) {
            actor_definitions(text, service);
        }
        for (j = 0; j < service->n_methods; j++) {
            if (!model_is_stream(&service->methods[j])) {
                sender_functions(text, false, service, &service->methods[j]);
            }
        }
    }
}
