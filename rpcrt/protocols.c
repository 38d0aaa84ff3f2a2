/*
 * Names the protocols' tables, and the schemes that choose them. It is the only file
 * that knows both native/ and http/.
 */
#include "client/protocol.h"
#include "http/runtime/connection.h"
#include "http/runtime/session.h"
#include "native/client/protocol.h"
#include "native/server/port.h"
#include "server/protocol.h"

const struct rpcrt__server_protocols rpcrt__server_protocols = {
    .builtin = &rpcrt__native_server_protocol,
    .builtin_transport = &rpcrt__native_server_transport,
    .added = &rpcrt__http_server_protocol};

enum { NATIVE, HTTP };

const struct rpcrt__client_protocol *const
    rpcrt__client_protocols[RPCRT__TRANSPORTS] = {
        [NATIVE] = &rpcrt__native_client_protocol,
        [HTTP] = &rpcrt__http_client_protocol};

/* HTTP's are listed here because they are needed before its library is loaded. */
const struct rpcrt__client_scheme rpcrt__client_schemes[] = {
    {"tls+tcp://", NATIVE, RPCRT__SCHEME_TLS},
    {"grpc://", HTTP, RPCRT__SCHEME_PLAIN},
    {"grpcs://", HTTP, RPCRT__SCHEME_TLS},
    {"connect://", HTTP, RPCRT__SCHEME_PLAIN},
    {"connects://", HTTP, RPCRT__SCHEME_TLS},
    {"connect+", HTTP, RPCRT__SCHEME_PLAIN},
    {"connects+", HTTP, RPCRT__SCHEME_TLS},
    {"http://", HTTP, RPCRT__SCHEME_PLAIN},
    {"https://", HTTP, RPCRT__SCHEME_TLS},
    {"unix:", HTTP, RPCRT__SCHEME_UNIX},
    {"unix-abstract:", HTTP, RPCRT__SCHEME_UNIX},
    {}};
