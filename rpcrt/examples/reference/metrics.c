/* Count a server's calls, and write the metrics to a file. The set comes from
 * rpcrt_metrics_new(). */
#include <rpcrt/metrics.h>
#include <stdio.h>

enum rpcrt_code
count_calls(struct rpcrt_server *server, struct rpcrt_metrics *metrics)
{
    struct rpcrt_server_interceptor counter = rpcrt_metrics_server(metrics);

    return rpcrt_server_add_interceptor(server, &counter);
}

static void
write_text(void *file, const char *text, size_t size)
{
    (void)fwrite(text, 1, size, file);
}

bool
write_metrics(struct rpcrt_metrics *metrics, FILE *file)
{
    rpcrt_metrics_print(metrics, write_text, file);
    return fflush(file) == 0 && !ferror(file);
}
