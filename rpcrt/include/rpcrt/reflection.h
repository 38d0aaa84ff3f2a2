/*
 * Server reflection: describe services and messages to clients without
 * generated code. Such clients include rpcctl and grpcurl. The protocols are
 * grpc.reflection.v1 and v1alpha. Link with rpcrt-admin.
 */
#ifndef RPCRT_REFLECTION_H
#define RPCRT_REFLECTION_H

#include <rpcrt/server.h>

RPCRT_BEGIN_DECLS

/**
 * Serve reflection for all of a server's services, including those added later.
 * Call this before listening.
 *
 * Each file comes with all of its imports, as grpcurl and buf curl require.
 * Imports that only define options have no generated code, so reflection leaves
 * them out of the file's list of imports. The exception is
 * google/protobuf/descriptor.proto, which is built in: a file that declares
 * options, such as csi.proto, keeps them. Only a declaration whose type is in
 * an omitted import is left out, and then so are the file's comments.
 *
 * Returns  the same as rpcrt_server_add(): OK; ALREADY_EXISTS;
 *          FAILED_PRECONDITION once the server is listening;
 *          RESOURCE_EXHAUSTED.
 */
RPCRT_API enum rpcrt_code rpcrt_reflection_serve(struct rpcrt_server *server);

RPCRT_END_DECLS

#endif
