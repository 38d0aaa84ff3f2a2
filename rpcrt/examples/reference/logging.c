/* Log each call of a server to stderr. */
#include <rpcrt/logging.h>

enum rpcrt_code
log_calls(struct rpcrt_server *server)
{
    static struct rpcrt_logger logger = {.fn = rpcrt_log_stderr,
                                         .level = RPCRT_LOG_DEBUG};
    struct rpcrt_server_interceptor interceptor = rpcrt_logger_server(&logger);

    return rpcrt_server_add_interceptor(server, &interceptor);
}
