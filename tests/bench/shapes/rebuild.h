/*
 * Build a shapes.Box field by field, as a handler builds its reply from its own data. rebuild_cpp.h
 * does the same with C++'s setters. codec.py lists the shapes that both can build.
 */
#ifndef BENCH_SHAPES_REBUILD_H
#define BENCH_SHAPES_REBUILD_H

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/build.h>

/* Fill the empty Box `to` with the values of `from`. It is weak, because the programs with other
 * schemas lack it. */
[[gnu::weak]] void rebuild(struct rpcrt_builder *b, ProtobufCMessage *to,
                           const ProtobufCMessage *from);

#endif
