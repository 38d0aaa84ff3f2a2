/*
 * A blocking call is refused on a thread that its own reply would need.
 */
#include "rpcrt/server/incident/ward.h"
#include "support/port.h"

#include <stdlib.h>
#include <string.h>

static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
static struct rpcrt_channel *listed;
static atomic_int inner_code = -1;

static enum rpcrt_code
call_listed(void)
{
    const ProtobufCMessage *reply;

    CALL(call, listed);
    return rpcrt_call_unary(call, &ward_methods[QUICK], &request.base, &reply);
}

/* The completion of a call over gRPC runs on one of HTTP's threads. */
static void
call_and_wait(struct rpcrt_call *, void *)
{
    inner_code = (int)call_listed();
}

/* The channel's own address doesn't say that its servers speak gRPC. */
Test(shared_threads, do_not_wait_for_grpc_servers_from_a_file, .timeout = 120)
{
    char address[] = "file:///tmp/rpcrt-servers-XXXXXX";
    char *path = address + strlen("file://");
    struct rpcrt_call *outer;

    ward_open(&(struct ward_plan){.scheme = "grpc"});
    const int fd = mkstemp(path);

    cr_assert_geq(fd, 0);
    cr_expect_gt(dprintf(fd, "grpc://127.0.0.1:%u\n",
                         port_number(rpcrt_server_address(ward.server, 1))),
                 0);
    (void)close(fd);
    listed = bed_channel(address, NULL);
    cr_expect_eq(call_listed(), RPCRT_OK);
    (void)unlink(path);
    outer = ward.calls[ward.n_calls++] = bed_call(ward.direct, 0);
    rpcrt_call_start(outer, &ward_methods[HANG], &request.base, call_and_wait,
                     NULL);
    AWAIT(ward.n_blocked == 1);
    ward_release();
    AWAIT(inner_code != -1);
    cr_expect_eq(inner_code, RPCRT_FAILED_PRECONDITION, "%d", inner_code);
    rpcrt_channel_free(listed);
    ward_close();
}
