/* Print a server's spans. Of the traces that begin here, sample one in ten. */
#include <rpcrt/trace.h>
#include <stdio.h>

static void
print_span(void *, const struct rpcrt_span *span)
{
    char id[RPCRT_TRACEPARENT_SIZE];

    rpcrt_trace_format(&span->trace, id);
    printf("%s %s %s\n", id, span->method, rpcrt_code_name(span->code));
}

enum rpcrt_code
trace_calls(struct rpcrt_server *server)
{
    static struct rpcrt_tracer tracer = {.fn = print_span, .sample_one_in = 10};
    struct rpcrt_server_interceptor interceptor = rpcrt_tracer_server(&tracer);

    return rpcrt_server_add_interceptor(server, &interceptor);
}
