/*
 * x__unpack() and x__free_unpacked() always call librpcrt. The packers do so only in files
 * with `optional` fields: librpcrt's sends more, such as -0.0, and that would overflow a
 * buffer that a program has sized with protobuf-c.
 */
#include "redirect.h"

#include "edits.h"

#include <string.h>

/* Redirect each call of protobuf_c_message_NAME(). */
static void
redirect(struct edits *edits, const char *name, const char *to)
{
    const char *call =
        pool_format(edits->pool, " protobuf_c_message_%s (", name);
    const char *at = edits->source;

    while ((at = strstr(at, call)) != NULL) {
        const char *line = at;

        while (line > edits->source && line[-1] != '\n') {
            line--;
        }
        /* A default value may have the same text. */
        if (line[0] == ' ') {
            edits_add(edits, at + 1, strlen(call) - strlen("  ("), to);
        }
        at += strlen(call);
    }
}

const char *
redirect_calls(struct pool *pool, const struct file *file, const char *source)
{
    struct edits edits = {.pool = pool, .source = source};
    const char *own_include = strstr(source, "\n#include \"");

    if (file->n_messages == 0 || own_include == NULL) {
        return source;
    }
    /* Put the #include next to the file's own, so that it follows the
     * definition of PROTOBUF_C__NO_DEPRECATED. */
    edits_add(&edits, own_include, 0, "\n#include <rpcrt/pack.h>");
    redirect(&edits, "unpack", "rpcrt_gen_unpack");
    redirect(&edits, "free_unpacked", "rpcrt_gen_free_unpacked");
    if (file->packs_with_rpcrt) {
        redirect(&edits, "get_packed_size", "rpcrt_gen_packed_size");
        redirect(&edits, "pack", "rpcrt_gen_pack");
        redirect(&edits, "pack_to_buffer", "rpcrt_gen_pack_to_buffer");
    }
    return edits_apply(&edits);
}

void
redirect_header(struct text *text, const struct file *file)
{
    /* protobuf-c's generic functions don't see a number, bytes or an editions string that
     * was only assigned. They lose or leak it, and their size is too small for x__pack(). */
    if (file->packs_with_rpcrt) {
        text_add(
            text,
            "#include <rpcrt/pack.h>\n"
            "#if !defined(RPCRT__INSIDE) && !defined(protobuf_c_message_pack)\n"
            "/* These also see an optional value that was only assigned. */\n"
            "#define protobuf_c_message_get_packed_size rpcrt_gen_packed_size\n"
            "#define protobuf_c_message_pack rpcrt_gen_pack\n"
            "#define protobuf_c_message_pack_to_buffer "
            "rpcrt_gen_pack_to_buffer\n"
            "#define protobuf_c_message_free_unpacked rpcrt_gen_free_unpacked\n"
            "#endif\n\n");
    } else if (file->checksum == 0) {
        /* librpcrt-wkt has this file's code, and follows librpcrt on a linker's command line.
         * The header makes the program need librpcrt, so that the linker doesn't skip it. */
        text_add(text, "#include <rpcrt/api.h>\n\n");
    }
}
