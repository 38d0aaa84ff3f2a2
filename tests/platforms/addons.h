/*
 * The parts of mirror.c that need add-on libraries. A program links either
 * with_addons.c or without_addons.c.
 */
#ifndef TESTS_PLATFORMS_ADDONS_H
#define TESTS_PLATFORMS_ADDONS_H

#include <rpcrt/rpcrt.h>

enum rpcrt_code addons_serve(struct rpcrt_server *server);
enum rpcrt_code addons_enable_clients(void);

#endif
