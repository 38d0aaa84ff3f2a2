/*
 * OpenSSL as the engine of tls+tcp://. It uses the contexts and connections of the HTTP transports,
 * with settings that suit the native protocol.
 */
#ifndef RPCRT_TLS_OPENSSL_ENGINE_H
#define RPCRT_TLS_OPENSSL_ENGINE_H

#include "tls/engine.h"

extern const struct rpcrt__tls_engine http_tls_engine;

#endif
