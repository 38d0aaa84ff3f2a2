#include "tool.h"

#include "secret.h"

#include <string.h>

/* Return true if `name` is a tool name that clients and models accept: a
 * lower-case letter followed by lower-case letters, digits and underscores, up
 * to TOOL_NAME_MAX in all. */
static bool
is_name(const char *name)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_");

    return name[0] >= 'a' && name[0] <= 'z' && name[size] == '\0' &&
           size <= TOOL_NAME_MAX;
}

/* Return the first method in the file with the same tool name as `tool`, which
 * may be `tool` itself. */
static const struct method *
find_first(const struct file *file, const struct method *tool)
{
    size_t i, j;

    for (i = 0; i < file->n_services; i++) {
        for (j = 0; j < file->services[i].n_methods; j++) {
            const struct method *method = &file->services[i].methods[j];

            if (method == tool || (method->tool != NULL &&
                                   strcmp(method->tool, tool->tool) == 0)) {
                return method;
            }
        }
    }
    return tool;
}

static void
check(const struct model *model, const struct file *file,
      const struct method *method, struct problems *problems)
{
    const struct method *first = find_first(file, method);
    const struct field *secret =
        method->request == NULL ? NULL : secret_find(model, method->request);

    if (model_is_stream(method)) {
        problems_add(problems, &method->element,
                     "tool is for methods without streams");
    }
    if (secret != NULL) {
        problems_add(problems, &method->element,
                     "a tool's request can't have the sensitive field %s, "
                     "because a model would see it",
                     secret->element.name);
    }
    if (!is_name(method->tool)) {
        problems_add(problems, &method->element,
                     "the tool's name '%s' is not made of up to %d letters "
                     "a-z, digits and underscores, a letter first: rename it "
                     "with (rpcrt.v1.tool).name",
                     method->tool, TOOL_NAME_MAX);
    } else if (first != method) {
        problems_add(problems, &method->element,
                     "the tool's name '%s' is also that of %s: rename it with "
                     "(rpcrt.v1.tool).name",
                     method->tool, first->element.name);
    }
}

void
tool_check(const struct model *model, const struct service *service,
           struct problems *problems)
{
    size_t i;

    for (i = 0; i < service->n_methods; i++) {
        if (service->methods[i].tool != NULL) {
            check(model, service->file, &service->methods[i], problems);
        }
    }
}

bool
tool_any_in_file(const struct file *file)
{
    size_t i, j;

    for (i = 0; i < file->n_services; i++) {
        for (j = 0; j < file->services[i].n_methods; j++) {
            if (file->services[i].methods[j].tool != NULL) {
                return true;
            }
        }
    }
    return false;
}
