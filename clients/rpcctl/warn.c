/*
 * Prints warnings, which any part of rpcctl may have.
 */
#include "rpcctl/rpcctl.h"
#include "text/control.h"

void
rpcctl_warn(const struct cli *cli, const char *text)
{
    flockfile(stderr);
    (void)fprintf(stderr, "%s: %s: warning: ", cli->program,
                  cli->command->name);
    for (size_t size; *text != '\0'; text += size) {
        if (rpcrt__text_control(text, &size) != 0) {
            (void)fputc('?', stderr);
        } else {
            (void)fwrite(text, 1, size, stderr);
        }
    }
    (void)fputc('\n', stderr);
    funlockfile(stderr);
}
