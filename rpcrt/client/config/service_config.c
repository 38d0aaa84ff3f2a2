/*
 * Parses and validates the members of a service config.
 */
#include "client/config/service_config.h"

#include "client/config/service_config_json.h"
#include "client/warn.h"
#include "core/alloc.h"
#include "core/ascii.h"

#include <stdio.h>
#include <string.h>

#define MEMBER(type, name, fn, member) {name, fn, offsetof(type, member)}
#define WHOLE(name, fn) {name, fn, 0}
#define N_OF(array) (sizeof(array) / sizeof(array)[0])

/* Ensure that an array of `n` elements has capacity for one more. Returns the
 * array, which may have moved, or NULL if out of memory. */
static void *
grow(void *array, size_t n, size_t *capacity, size_t size)
{
    if (n == *capacity) {
        array = rpcrt__grow(array, n, n * 2 + 4, size);
        *capacity = array != NULL ? n * 2 + 4 : n;
    }
    return array;
}

/* -- names ----------------------------------------------------------------- */

struct name {
    char *service;
    char *method;
};

static bool
read_text(struct rpcrt__config_read *read, void *to)
{
    struct rpcrt__json_slice text;
    char **copy = to;

    if (!rpcrt__config_string(read, &text)) {
        return false;
    }
    if (memchr(text.data, '\0', text.size) != NULL) {
        return rpcrt__config_fail(read, "a zero byte in a name");
    }
    *copy = rpcrt__calloc(1, text.size + 1);
    if (*copy == NULL) {
        return rpcrt__config_out_of_memory(read);
    }
    memcpy(*copy, text.data, text.size);
    return true;
}

/* Return true if `name` is empty or a word, or with `has_dots`, several words
 * with a dot between them. A word may have '-', although a .proto's can't,
 * because gRPC also has services without a .proto. */
static bool
is_name(const char *name, bool has_dots)
{
    for (const char *c = name; *c != '\0'; c++) {
        bool joins =
            has_dots && *c == '.' && c != name && c[1] != '.' && c[1] != '\0';

        if (!joins && !rpcrt__ascii_is_alnum(*c) && *c != '_' && *c != '-') {
            return false;
        }
    }
    return true;
}

static bool
read_valid_name(struct rpcrt__config_read *read, char **name, bool has_dots,
                const char *problem)
{
    const uint8_t *start = read->scan.at;

    return read_text(read, name) &&
           (is_name(*name, has_dots) ||
            rpcrt__config_fail_name(read, start, *name, problem));
}

static bool
read_service_name(struct rpcrt__config_read *read, void *to)
{
    return read_valid_name(read, to, true,
                           "expected a name like \"kv.v1.Kv\", not");
}

static bool
read_method_name(struct rpcrt__config_read *read, void *to)
{
    return read_valid_name(read, to, false,
                           "expected a name like \"Put\", not");
}

/* Return a new string "/service/method", "/service/" or "". Returns NULL if out
 * of memory. */
static char *
make_path(const char *service, const char *method)
{
    size_t size = strlen(service) + strlen(method) + 3;
    char *path = rpcrt__calloc(1, size);

    if (path != NULL && service[0] != '\0') {
        (void)snprintf(path, size, "/%s/%s", service, method);
    }
    return path;
}

/* Add `path` as a name for the "methodConfig" element being parsed, taking
 * ownership of it on success. Returns false for a duplicate, or if out of
 * memory. */
static bool
add_name(struct rpcrt__config_read *read, struct rpcrt__config *config,
         char *path)
{
    struct rpcrt__config_name *names;

    for (size_t i = 0; i < config->n_names; i++) {
        if (strcmp(config->names[i].path, path) == 0) {
            return rpcrt__config_fail(read, "duplicate name");
        }
    }
    names = grow(config->names, config->n_names, &config->names_capacity,
                 sizeof config->names[0]);
    if (names == NULL) {
        return rpcrt__config_out_of_memory(read);
    }
    config->names = names;
    names[config->n_names++] =
        (struct rpcrt__config_name){.path = path, .method = config->n_methods};
    return true;
}

static bool
read_name(struct rpcrt__config_read *read, void *to)
{
    static const struct rpcrt__config_member members[] = {
        MEMBER(struct name, "service", read_service_name, service),
        MEMBER(struct name, "method", read_method_name, method)};
    struct name name = {NULL, NULL};
    uint32_t seen;
    bool ok = rpcrt__config_object(read, members, N_OF(members), &name, &seen);
    const char *service = name.service == NULL ? "" : name.service;
    const char *method = name.method == NULL ? "" : name.method;
    char *path = ok ? make_path(service, method) : NULL;

    if (ok && service[0] == '\0' && method[0] != '\0') {
        ok = rpcrt__config_fail(read, "a method without its service");
    } else if (ok) {
        ok = path != NULL ? add_name(read, to, path)
                          : rpcrt__config_out_of_memory(read);
    }
    if (!ok) {
        rpcrt__free(path);
    }
    rpcrt__free(name.service);
    rpcrt__free(name.method);
    return ok;
}

/* -- policies -------------------------------------------------------------- */

/* Require member `i`: return true if its bit is set in `seen`, and otherwise
 * fail with `problem`. */
static bool
check_seen(struct rpcrt__config_read *read, uint32_t seen, unsigned i,
           const char *problem)
{
    return (seen >> i & 1) != 0 || rpcrt__config_fail(read, problem);
}

static bool
read_attempts(struct rpcrt__config_read *read, void *to)
{
    uint32_t *attempts = to;

    if (!rpcrt__config_uint32(read, to)) {
        return false;
    }
    if (*attempts < 2) {
        return rpcrt__config_fail(read, "less than 2");
    }
    if (*attempts > RPCRT_ATTEMPTS_MAX) {
        *attempts = RPCRT_ATTEMPTS_MAX;
    }
    return true;
}

static bool
read_factor(struct rpcrt__config_read *read, void *to)
{
    return rpcrt__config_double(read, to) &&
           (*(double *)to > 0 || rpcrt__config_fail(read, "not above 0"));
}

static bool
read_retry_policy(struct rpcrt__config_read *read, void *to)
{
#define FIELD(name, fn, member)                                                \
    MEMBER(struct rpcrt_retry_policy, name, fn, member)
    static const struct rpcrt__config_member members[] = {
        FIELD("maxAttempts", read_attempts, attempts_max),
        FIELD("initialBackoff", rpcrt__config_duration_ms, backoff_ms_min),
        FIELD("maxBackoff", rpcrt__config_duration_ms, backoff_ms_max),
        FIELD("backoffMultiplier", read_factor, backoff_factor),
        FIELD("retryableStatusCodes", rpcrt__config_codes, codes)};
    struct rpcrt_retry_policy *policy = to;
    uint32_t seen;

    return rpcrt__config_object(read, members, N_OF(members), to, &seen) &&
           check_seen(read, seen, 0, "no maxAttempts") &&
           check_seen(read, seen, 1, "no initialBackoff") &&
           check_seen(read, seen, 2, "no maxBackoff") &&
           check_seen(read, seen, 3, "no backoffMultiplier") &&
           (policy->codes != 0 ||
            rpcrt__config_fail(read, "no retryableStatusCodes"));
}

static bool
read_hedging_policy(struct rpcrt__config_read *read, void *to)
{
    static const struct rpcrt__config_member members[] = {
        FIELD("maxAttempts", read_attempts, attempts_max),
        FIELD("hedgingDelay", rpcrt__config_duration_ms, hedging_ms),
        FIELD("nonFatalStatusCodes", rpcrt__config_codes, codes)};
    struct rpcrt_retry_policy *policy = to;
    uint32_t seen;

    policy->hedging_ms = 1; /* default delay; 0 would turn hedging off */
    return rpcrt__config_object(read, members, N_OF(members), to, &seen) &&
           check_seen(read, seen, 0, "no maxAttempts");
#undef FIELD
}

/* -- methods --------------------------------------------------------------- */

struct element {
    struct rpcrt__config *config;
    struct rpcrt__config_method method;
};

static bool
read_names(struct rpcrt__config_read *read, void *to)
{
    return rpcrt__config_array(read, read_name, *(struct rpcrt__config **)to);
}

static bool
read_method(struct rpcrt__config_read *read, void *to)
{
#define FIELD(name, fn, member) MEMBER(struct element, name, fn, method.member)
    enum { REQUEST_MAX = 3, REPLY_MAX, RETRY, HEDGING };
    static const struct rpcrt__config_member members[] = {
        MEMBER(struct element, "name", read_names, config),
        FIELD("timeout", rpcrt__config_duration_ms, timeout_ms),
        FIELD("waitForReady", rpcrt__config_bool, wait_for_ready),
        FIELD("maxRequestMessageBytes", rpcrt__config_uint32, request_size_max),
        FIELD("maxResponseMessageBytes", rpcrt__config_uint32, reply_size_max),
        FIELD("retryPolicy", read_retry_policy, policy),
        FIELD("hedgingPolicy", read_hedging_policy, policy)};
#undef FIELD
    struct rpcrt__config *config = to;
    struct element element = {.config = config};
    struct rpcrt__config_method *methods;
    uint32_t seen;

    if (!rpcrt__config_object(read, members, N_OF(members), &element, &seen)) {
        return false;
    }
    if ((seen >> RETRY & 1) != 0 && (seen >> HEDGING & 1) != 0) {
        return rpcrt__config_fail(read,
                                  "both a retryPolicy and a hedgingPolicy");
    }
    methods = grow(config->methods, config->n_methods,
                   &config->methods_capacity, sizeof config->methods[0]);
    if (methods == NULL) {
        return rpcrt__config_out_of_memory(read);
    }
    config->methods = methods;
    element.method.has_request_max = (seen >> REQUEST_MAX & 1) != 0;
    element.method.has_reply_max = (seen >> REPLY_MAX & 1) != 0;
    methods[config->n_methods++] = element.method;
    return true;
}

static bool
read_methods(struct rpcrt__config_read *read, void *to)
{
    return rpcrt__config_array(read, read_method, to);
}

/* -- throttling and load balancing ----------------------------------------- */

struct throttling {
    uint32_t tokens_max;
    double token_ratio;
};

static bool
read_throttling(struct rpcrt__config_read *read, void *to)
{
    static const struct rpcrt__config_member members[] = {
        MEMBER(struct throttling, "maxTokens", rpcrt__config_uint32,
               tokens_max),
        MEMBER(struct throttling, "tokenRatio", read_factor, token_ratio)};
    struct throttling throttling = {0, 0};
    struct rpcrt__config *config = to;
    uint32_t seen;

    if (!rpcrt__config_object(read, members, N_OF(members), &throttling,
                              &seen)) {
        return false;
    }
    if (throttling.tokens_max == 0 || throttling.tokens_max > 1000) {
        return rpcrt__config_fail(read, "maxTokens is not 1 to 1000");
    }
    if (throttling.token_ratio < 0.001 || throttling.token_ratio > 1000) {
        return rpcrt__config_fail(read, "tokenRatio is not 0.001 to 1000");
    }
    config->tokens_max = throttling.tokens_max * 1000;
    config->token_ratio = (uint32_t)(throttling.token_ratio * 1000);
    return true;
}

static const struct {
    const char *name;
    enum rpcrt__config_balancing balancing;
} policies[] = {{"pick_first", RPCRT__CONFIG_PICK_FIRST},
                {"round_robin", RPCRT__CONFIG_ROUND_ROBIN},
                {"least_request", RPCRT__CONFIG_LEAST_REQUEST},
                {"least_request_experimental", RPCRT__CONFIG_LEAST_REQUEST}};

/* Parse one balancing policy's settings. The member's name selects the policy. */
static bool
read_policy(struct rpcrt__config_read *read, void *to)
{
    static const struct rpcrt__config_member shuffle =
        WHOLE("shuffleAddressList", rpcrt__config_bool);
    const char *name = read->levels[read->depth - 1].field;
    struct rpcrt__config *config = to;
    size_t n_members = 0;
    uint32_t seen;

    /* The first known policy in the list wins. */
    for (size_t i = 0; i < N_OF(policies); i++) {
        if (config->balancing == RPCRT__CONFIG_BALANCING_UNSET &&
            strcmp(name, policies[i].name) == 0) {
            config->balancing = policies[i].balancing;
            n_members = config->balancing == RPCRT__CONFIG_PICK_FIRST ? 1 : 0;
        }
    }
    return rpcrt__config_object(read, &shuffle, n_members, &config->shuffle,
                                &seen);
}

static bool
read_choice(struct rpcrt__config_read *read, void *to)
{
    static const struct rpcrt__config_member members[] = {
        WHOLE("pick_first", read_policy), WHOLE("round_robin", read_policy),
        WHOLE("least_request", read_policy),
        /* gRPC's name for "least_request" */
        WHOLE("least_request_experimental", read_policy)};
    const struct rpcrt__config *config = to;
    bool fallback = config->balancing != RPCRT__CONFIG_BALANCING_UNSET;
    size_t ignored_size = strlen(read->ignored);
    uint32_t seen;
    bool ok = rpcrt__config_object(read, members, N_OF(members), to, &seen);

    if (fallback) { /* it would have no effect in gRPC either */
        read->ignored[ignored_size] = '\0';
    }
    return ok;
}

static bool
read_balancing(struct rpcrt__config_read *read, void *to)
{
    const struct rpcrt__config *config = to;

    return rpcrt__config_array(read, read_choice, to) &&
           (config->balancing != RPCRT__CONFIG_BALANCING_UNSET ||
            rpcrt__config_fail(read, "no known policy"));
}

/* Parse gRPC's older "loadBalancingPolicy", which names "pick_first" or
 * "round_robin" in any case. Other names are ignored. */
static bool
read_balancing_name(struct rpcrt__config_read *read, void *to)
{
    enum rpcrt__config_balancing *balancing = to;
    struct rpcrt__json_slice name;

    if (!rpcrt__config_string(read, &name)) {
        return false;
    }
    for (size_t i = 0; i < 2; i++) {
        if (name.size == strlen(policies[i].name) &&
            rpcrt__ascii_same_n(name.data, policies[i].name, name.size)) {
            *balancing = policies[i].balancing;
            return true;
        }
    }
    rpcrt__config_ignore(read, name);
    return true;
}

static bool
read_health(struct rpcrt__config_read *read, void *to)
{
    static const struct rpcrt__config_member member =
        WHOLE("serviceName", read_text);
    struct rpcrt__config *config = to;
    char *name = NULL;
    uint32_t seen;

    if (!rpcrt__config_object(read, &member, 1, &name, &seen)) {
        rpcrt__free(name);
        return false;
    }
    config->health_service = name != NULL ? name : rpcrt__strdup("");
    return config->health_service != NULL || rpcrt__config_out_of_memory(read);
}

/* -- the whole config ------------------------------------------------------ */

enum rpcrt_code
rpcrt__config_new(const char *json, struct rpcrt__error *ret_error,
                  struct rpcrt__config **ret_config)
{
    static const struct rpcrt__config_member members[] = {
        WHOLE("methodConfig", read_methods),
        WHOLE("retryThrottling", read_throttling),
        WHOLE("healthCheckConfig", read_health),
        WHOLE("loadBalancingConfig", read_balancing),
        MEMBER(struct rpcrt__config, "loadBalancingPolicy", read_balancing_name,
               balancing_name)};
    struct rpcrt__config *config = rpcrt__calloc(1, sizeof *config);
    struct rpcrt__config_read read;
    enum rpcrt_code code = RPCRT_OK;
    uint32_t seen;

    rpcrt__config_read_init(&read, json);
    if (config == NULL ||
        !rpcrt__config_object(&read, members, N_OF(members), config, &seen) ||
        !rpcrt__json_end(&read.scan)) {
        read.no_memory = read.no_memory || config == NULL;
        code = rpcrt__config_describe(&read, ret_error);
        rpcrt__config_free(config);
    } else {
        if (config->balancing == RPCRT__CONFIG_BALANCING_UNSET) {
            config->balancing = config->balancing_name;
        }
        if (read.ignored[0] != '\0') {
            rpcrt__warn_once("service config: ignored as unsupported:%s "
                             "(man rpcrt_retry)",
                             read.ignored);
        }
        *ret_config = config;
    }
    rpcrt__config_read_fini(&read);
    return code;
}

void
rpcrt__config_free(struct rpcrt__config *config)
{
    if (config == NULL) {
        return;
    }
    for (size_t i = 0; i < config->n_names; i++) {
        rpcrt__free(config->names[i].path);
    }
    rpcrt__free(config->health_service);
    rpcrt__free(config->names);
    rpcrt__free(config->methods);
    rpcrt__free(config);
}

const struct rpcrt__config_method *
rpcrt__config_find(const struct rpcrt__config *config, const char *path)
{
    const char *slash = strrchr(path, '/');
    size_t service_size = slash == NULL ? 0 : (size_t)(slash - path) + 1;
    const struct rpcrt__config_name *best = NULL;
    size_t best_size = 0;

    for (size_t i = 0; i < config->n_names; i++) {
        const char *name = config->names[i].path;
        size_t size = strlen(name);

        if ((size == 0 || strcmp(name, path) == 0 ||
             (size == service_size && memcmp(name, path, size) == 0)) &&
            (best == NULL || size > best_size)) {
            best = &config->names[i];
            best_size = size;
        }
    }
    return best == NULL ? NULL : &config->methods[best->method];
}

bool
rpcrt__config_names(const struct rpcrt__config *config, const char *path)
{
    for (size_t i = 0; i < config->n_names; i++) {
        if (strcmp(config->names[i].path, path) == 0) {
            return true;
        }
    }
    return false;
}
