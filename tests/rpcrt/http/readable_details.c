/*
 * Servers that were written by hand, and tell why a call failed in JSON that
 * people can read.
 */
#include "rpcrt/http/hear.h"
#include "rpcrt/http/host.h"

#include <rpcrt/details.h>

/* Answer a call with an error that has this detail; the reason that its caller
 * reads, and its domain, or "". */
static void
expect_reason(const char *detail, const char *reason, const char *domain)
{
    struct rpcrt_error_info info;
    struct rpcrt_call *call;
    struct visitor client;

    HOST_AS(host, "connect", NULL);
    call = host_ask(&host);
    host_accept(&host, &client);
    cr_assert(hear_request(&client, HEAR_EMPTY));
    visitor_say(&client,
                "HTTP/1.1 404 x\r\n\r\n{\"code\":\"not_found\",\"details\":[{"
                "\"type\":\"google.rpc.ErrorInfo\",%s}]}",
                detail);
    visitor_leave(&client);
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    cr_expect(rpcrt_call_error_info(call, &info), "%s", detail);
    cr_expect_str_eq(info.reason, reason);
    cr_expect_str_eq(info.domain, domain);
    host_expect(call, RPCRT_NOT_FOUND, NULL);
}

Test(http_readable_details, tell_the_reason_without_bytes, .timeout = 60)
{
    expect_reason("\"debug\":{\"reason\":\"NO_CUP\",\"domain\":\"probe.v1\","
                  "\"more\":[1]}",
                  "NO_CUP", "probe.v1");
    expect_reason("\"value\":\"CgZOT19DVVA\",\"debug\":{\"reason\":\"OTHER\"}",
                  "NO_CUP", "");
    expect_reason("\"debug\":[\"NO_CUP\"]", "", "");
}
