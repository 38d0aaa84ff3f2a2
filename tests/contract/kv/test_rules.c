/*
 * The rules of kv.proto, lease.proto and maintenance.proto hold for the store
 * of this project, on each engine and transport.
 */
#include "tests/contract/kv/inside.h"

/* A test for each. */
#define RULE(name, ...) INSIDE(name, 0, 0)
#define LEFT_OUT(name, method, why)
#include "contract/kv/rules.def"
