/* Log each call of a server to stderr. */
#include <rpcrt/logging.h>
#include <stdio.h>

static void
write_line(void *, enum rpcrt_log_level, const char *line)
{
    fprintf(stderr, "%s\n", line);
}

enum rpcrt_code
log_calls(struct rpcrt_server *server)
{
    static struct rpcrt_logger logger = {.fn = write_line,
                                         .level = RPCRT_LOG_DEBUG};
    struct rpcrt_server_interceptor interceptor = rpcrt_logger_server(&logger);

    return rpcrt_server_add_interceptor(server, &interceptor);
}
