#include "marks.h"

#include "names.h"
#include "options.h"
#include "text.h"
#include "wire/protobuf/descriptor.h"

#include <string.h>

#define LEVEL(name) GOOGLE__PROTOBUF__METHOD_OPTIONS__IDEMPOTENCY_LEVEL__##name

/* The search for the declarations that one parameter names. */
struct search {
    struct pool *pool;    /* for the options that it sets */
    struct pool *scratch; /* for the names that it compares */
    const char *kind;     /* the parameter's name, such as "sensitive" */
    const char *name;
    bool is_found;
    const char
        *import; /* the file that has it, if that gets no code in this run */
    const char
        *owner; /* the innermost service or message that it begins with */
    struct text members; /* the owner's methods or fields */
    const char *longer;  /* a full name that ends with it */
};

/* Note a declaration whose full name only lacks a beginning in the parameter. */
static void
note_longer(struct search *search, const char *scope, const char *member)
{
    const char *last = strrchr(search->name, '.'), *full_name;
    size_t size = strlen(search->name), full_size;

    if (member == NULL ||
        strcmp(last == NULL ? search->name : last + 1, member) != 0) {
        return;
    }
    full_name = name_join(search->scratch, scope, member);
    full_size = strlen(full_name);
    if (full_size > size && full_name[full_size - size - 1] == '.' &&
        strcmp(full_name + full_size - size, search->name) == 0) {
        search->longer = full_name;
    }
}

static void
set_owner(struct search *search, const char *owner)
{
    search->owner = owner;
    text_init(&search->members, search->scratch);
}

/* Return true if the parameter names this member of the owner. */
static bool
names_member(struct search *search, const char *member)
{
    const char *rest = search->name + strlen(search->owner);

    if (member == NULL) {
        return false;
    }
    text_format(&search->members, "%s%s", search->members.size == 0 ? "" : ", ",
                member);
    return rest[0] == '.' && strcmp(rest + 1, member) == 0;
}

/* -- methods --------------------------------------------------------------- */

/* NO_SIDE_EFFECTS implies IDEMPOTENT, so idempotent= leaves it. */
static void
mark_method(const struct search *search,
            Google__Protobuf__MethodDescriptorProto *method)
{
    Google__Protobuf__MethodOptions *options = method->options;

    if (options == NULL) {
        options = method->options = pool_alloc(search->pool, sizeof *options);
        google__protobuf__method_options__init(options);
    }
    if (strcmp(search->kind, "nonblocking") == 0) {
        options_set_flag(search->pool, &options->base, OPTION_NONBLOCKING);
    } else if (options->idempotency_level != LEVEL(NO_SIDE_EFFECTS)) {
        options->has_idempotency_level = true;
        options->idempotency_level = strcmp(search->kind, "idempotent") == 0
                                         ? LEVEL(IDEMPOTENT)
                                         : LEVEL(NO_SIDE_EFFECTS);
    }
}

static void
search_service(struct search *search, const char *package,
               Google__Protobuf__ServiceDescriptorProto *service)
{
    const char *name = name_join(search->scratch, package, service->name);
    bool is_owner = name_is_within(search->name, name);
    bool is_whole = strcmp(search->name, name) == 0;

    note_longer(search, package, service->name);
    search->is_found |= is_whole;
    if (is_owner) {
        set_owner(search, name);
    }
    for (size_t i = 0; i < service->n_method; i++) {
        note_longer(search, name, service->method[i]->name);
        if (is_owner &&
            (names_member(search, service->method[i]->name) || is_whole)) {
            mark_method(search, service->method[i]);
            search->is_found = true;
        }
    }
}

/* -- fields ---------------------------------------------------------------- */

static void
mark_field(struct pool *pool, Google__Protobuf__FieldDescriptorProto *field)
{
    if (field->options == NULL) {
        field->options = pool_alloc(pool, sizeof *field->options);
        google__protobuf__field_options__init(field->options);
    }
    options_set_flag(pool, &field->options->base, OPTION_SENSITIVE);
}

static void
search_message(struct search *search, const char *scope,
               Google__Protobuf__DescriptorProto *message)
{
    const char *name = name_join(search->scratch, scope, message->name);
    bool is_owner = name_is_within(search->name, name);

    if (is_owner) {
        set_owner(search, name);
    }
    for (size_t i = 0; i < message->n_field; i++) {
        note_longer(search, name, message->field[i]->name);
        if (is_owner && names_member(search, message->field[i]->name)) {
            mark_field(search->pool, message->field[i]);
            search->is_found = true;
        }
    }
    for (size_t i = 0; i < message->n_nested_type; i++) {
        search_message(search, name, message->nested_type[i]);
    }
}

/* -- parameters ------------------------------------------------------------ */

/* generate.sh looks for ", add elsewhere=" in these messages. */
static void
report(const struct search *search, const char *what,
       const struct parameters *parameters, struct problems *problems)
{
    if (search->owner != NULL && !search->is_found) {
        problems_add(problems, NULL, "parameter %s: no %s '%s'; %s has %s",
                     search->kind, what, search->name, search->owner,
                     search->members.size == 0 ? "none" : search->members.data);
    } else if (parameters_name(&parameters->elsewhere, search->name) != NULL) {
        return;
    } else if (search->import != NULL) {
        problems_add(problems, NULL,
                     "parameter %s: '%s' is in %s, whose code this run doesn't "
                     "write, so pass the parameter to the run that does; if "
                     "you do, add elsewhere=%s",
                     search->kind, search->name, search->import, search->name);
    } else if (search->longer != NULL) {
        problems_add(
            problems, NULL,
            "parameter %s: no %s '%s'; write the full name, as in %s=%s",
            search->kind, what, search->name, search->kind, search->longer);
    } else {
        problems_add(problems, NULL,
                     "parameter %s: no %s '%s'; check its spelling, and only "
                     "if another run of protoc has its file, add elsewhere=%s",
                     search->kind, what, search->name, search->name);
    }
}

static bool
gets_code(const Google__Protobuf__Compiler__CodeGeneratorRequest *request,
          const char *file)
{
    for (size_t i = 0; file != NULL && i < request->n_file_to_generate; i++) {
        if (strcmp(request->file_to_generate[i], file) == 0) {
            return true;
        }
    }
    return false;
}

static void
apply(Google__Protobuf__Compiler__CodeGeneratorRequest *request,
      const struct parameters_name *mark, const struct parameters *parameters,
      struct problems *problems)
{
    struct search search = {
        .pool = problems->pool, .kind = mark->name, .name = mark->of};
    bool is_for_field = strcmp(search.kind, "sensitive") == 0;

    if (is_for_field && (name_is_within(search.name, "google.protobuf") ||
                         name_is_within(search.name, "google.api.HttpBody"))) {
        problems_add(
            problems, NULL,
            "parameter sensitive: '%s' can't be changed, because rpcrt "
            "includes that type in compiled form; name the "
            "field that has that type",
            search.name);
        return;
    }
    search.scratch = pool_new();
    for (size_t i = 0; i < request->n_proto_file; i++) {
        Google__Protobuf__FileDescriptorProto *file = request->proto_file[i];
        bool was_found = search.is_found;

        for (size_t j = 0; is_for_field && j < file->n_message_type; j++) {
            search_message(&search, file->package, file->message_type[j]);
        }
        for (size_t j = 0; !is_for_field && j < file->n_service; j++) {
            search_service(&search, file->package, file->service[j]);
        }
        if (search.is_found && !was_found && !gets_code(request, file->name)) {
            search.import = file->name;
        }
    }
    if (!search.is_found || search.import != NULL) {
        report(&search, is_for_field ? "field" : "method or service",
               parameters, problems);
    }
    pool_free(search.scratch);
}

void
marks_apply(Google__Protobuf__Compiler__CodeGeneratorRequest *request,
            const struct parameters *parameters, struct problems *problems)
{
    for (size_t i = 0; i < parameters->marks.n_items; i++) {
        apply(request, &parameters->marks.items[i], parameters, problems);
    }
}
