/*
 * The table of rules for each service, made from the .def files in its folder.
 */
#include "contract/runner.h"
#include "kv/v1/kv.client.h"
#include "kv/v1/lease.client.h"
#include "kv/v1/maintenance.client.h"
#include "payment/v1/payment.client.h"
#include "petstore/v1/petstore.client.h"

/* The .def files are included twice: first to declare the rules' functions,
 * then to build each service's table. */
#define RULE(name, flags, description) void keeping_rule_##name(void);
#define LEFT_OUT(name, why)
#include "contract/kv/rules.def"
#undef RULE
#define RULE(name, flags, description) void together_rule_##name(void);
#include "contract/kv/together.def"
#undef RULE
#define RULE(name, flags, description) void pair_rule_##name(void);
#include "contract/kv/replica.def"
#undef RULE
#define RULE(name, flags, description) void caching_rule_##name(void);
#include "contract/kv/cache.def"
#undef RULE
#define RULE(name, flags, description) void faults_rule_##name(void);
#include "contract/kv/faults.def"
#undef RULE
#define RULE(name, flags, description) void paying_rule_##name(void);
#include "contract/payment/rules.def"
#undef RULE
#define RULE(name, flags, description) void shopping_rule_##name(void);
#include "contract/petstore/rules.def"
#undef RULE
#undef LEFT_OUT

#define LEFT_OUT(name, why) {#name, why, NULL, FULL},
static const struct rule of_kv[] = {
#define RULE(name, flags, description)                                         \
    {#name, description, keeping_rule_##name, flags},
#include "contract/kv/rules.def"
#undef RULE
#define RULE(name, flags, description)                                         \
    {#name, description, together_rule_##name, flags},
#include "contract/kv/together.def"
#undef RULE
#define RULE(name, flags, description)                                         \
    {#name, description, pair_rule_##name, flags},
#include "contract/kv/replica.def"
#undef RULE
#define RULE(name, flags, description)                                         \
    {#name, description, caching_rule_##name, flags},
#include "contract/kv/cache.def"
#undef RULE
#define RULE(name, flags, description)                                         \
    {#name, description, faults_rule_##name, flags},
#include "contract/kv/faults.def"
#undef RULE
};
static const struct rule of_payment[] = {
#define RULE(name, flags, description)                                         \
    {#name, description, paying_rule_##name, flags},
#include "contract/payment/rules.def"
#undef RULE
};
static const struct rule of_petstore[] = {
#define RULE(name, flags, description)                                         \
    {#name, description, shopping_rule_##name, flags},
#include "contract/petstore/rules.def"
#undef RULE
};

#define FILES(...)                                                             \
    (const struct rpcrt_file *const[])                                         \
    {                                                                          \
        __VA_ARGS__, NULL                                                      \
    }

const struct rule_set rule_sets[] = {
    {"kv", of_kv, N_OF(of_kv), &kv_rpc,
     FILES(&kv_v1_kv_proto, &kv_v1_lease_proto, &kv_v1_maintenance_proto)},
    {"payment", of_payment, N_OF(of_payment), &payment_rpc,
     FILES(&payment_v1_payment_proto)},
    {"petstore", of_petstore, N_OF(of_petstore), &petstore_rpc,
     FILES(&petstore_v1_petstore_proto)}};
