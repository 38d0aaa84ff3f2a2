#!/bin/sh
# No message struct or method table of a client library changes under a released symbol. A program
# has the layout compiled in, while the library reads and writes by the descriptor.
#   sh tests/released/shapes.sh OUTPUT [--all]
# OUTPUT is build/release. The file `shapes` beside this script has a line for each descriptor and
# method table whose version was counted by hand. A version that is a checksum needs only its copy
# in clients/frozen. With --all, a symbol that has no line, copy or checksum fails too.
set -eu

output=$(cd "$1" && pwd)
top=$(cd "$(dirname "$0")/../.." && pwd)
kept=$top/tests/released/shapes
# Options have no library, and librpcrt-run is never installed.
names=$(cd "$top/idl" && printf '%s\n' */*/*.proto | cut -d / -f 1 | sort -u | grep -vxE 'rpcrt|run')
sh "$top/tests/released/kept.sh"
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

cat >"$dir/list.c" <<'C'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <rpcrt/dynamic.h>
#include <stdio.h>
#include <string.h>

static const char *
symbol_at(const void *address)
{
    Dl_info info;

    return dladdr(address, &info) && info.dli_sname ? info.dli_sname : "?";
}

/* Print NUMBER:LABEL,TYPE@OFFSET,QUANTIFIER_OFFSET[>MESSAGE] for each field. */
static void
print_message(const ProtobufCMessageDescriptor *message)
{
    printf(" size=%zu", message->sizeof_message);
    for (unsigned i = 0; i < message->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->fields[i];

        printf(" %s=%u:%d,%d@%u,%u", field->name, field->id, field->label,
               field->type, field->offset, field->quantifier_offset);
        if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
            printf(">%s", symbol_at(field->descriptor));
        }
    }
}

/* Print every method: a server has one handler for each row of the table. */
static void
print_service(const struct rpcrt_service *service)
{
    for (size_t i = 0; i < service->n_methods; i++) {
        const struct rpcrt_method *method = &service->methods[i];

        printf(" %s=%zu:%s%s>%s%s", strrchr(method->path, '/') + 1, i,
               method->flags & RPCRT_METHOD_CLIENT_STREAMING ? "stream," : "",
               symbol_at(method->request),
               method->flags & RPCRT_METHOD_SERVER_STREAMING ? "stream," : "",
               symbol_at(method->reply));
    }
}

/* Print the shapes of the symbols on stdin, from the library argv[1]. */
int
main(int argc, char **argv)
{
    void *library = dlopen(argv[argc - 1], RTLD_NOW);
    char name[512];

    if (library == NULL) {
        fprintf(stderr, "%s\n", dlerror());
        return 1;
    }
    while (scanf("%511s", name) == 1) {
        const ProtobufCMessageDescriptor *message = dlsym(library, name);

        if (strstr(name, "__descriptor") == NULL) {
            printf("%s", name);
            print_service(dlsym(library, name));
            printf("\n");
        } else if (message->magic == PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC) {
            printf("%s", name);
            print_message(message);
            printf("\n");
        }
    }
    return 0;
}
C
${CC:-gcc} -std=c11 -I"$top/rpcrt/include" -o "$dir/list" "$dir/list.c" -ldl

for name in $names; do
    library=$output/lib/librpcrt-$name.so
    nm -D --defined-only "$library" | awk '$2 ~ /[DR]/ { sub(/@.*/, "", $3); print $3 }' |
        grep -E '(__descriptor|_rpc)(__abi[0-9]{1,9})?$' | LC_ALL=C sort |
        LD_LIBRARY_PATH=$output/lib "$dir/list" "$library"
done >"$dir/today"
nm --defined-only "$output"/obj/gen/frozen/*/*/*/*/*.o | awk '{ print $3 }' >"$dir/copied"

awk -v all="${2:-}" '
    # Return the words of a line that the other line lacks.
    function only_in(line, other,    words, n, i, found) {
        n = split(line, words)
        for (i = 2; i <= n; i++)
            if (!index(other " ", " " words[i] " "))
                found = found " " words[i]
        return found == "" ? " nothing" : found
    }
    FILENAME == ARGV[1] { kept[$1] = $0; next }
    FILENAME == ARGV[2] { copied[$1]; next }
    !($1 in kept) { if (all && !($1 in copied)) { unlisted++; example = $1 }; next }
    kept[$1] != $0 {
        print $1 " has changed: lost" only_in(kept[$1], $0) "; gained" only_in($0, kept[$1])
        broken = 1
    }
    { delete kept[$1] }
    END {
        for (symbol in kept) {
            print symbol " is gone"
            broken = 1
        }
        if (broken)
            print "Compiled programs would crash. Run `make freeze`, which first checks that the" \
                " edit is compatible; see idl/README.md."
        else if (unlisted)
            print unlisted " symbols, such as " example ", are not frozen. Run `make freeze`."
        exit broken || unlisted
    }' "$kept" "$dir/copied" "$dir/today"
