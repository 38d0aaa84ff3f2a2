/*
 * Follows the paths from a chain's anchor upwards through ca_file, depth first.
 */
#include "tls/x509/ancestors.h"

#include <errno.h>
#include <stddef.h>

/* The most paths to try, because each level of cross-signed CAs multiplies their number. */
#define PATHS_MAX 32u

/* A path through ca_file, from its highest CA down to the anchor. */
struct path {
    void *ca;
    const struct path *below;
    bool is_valid; /* all of its CAs are */
};

struct search {
    const struct rpcrt__ancestor_ops *ops;
    void *arg;
    unsigned anchor_depth;
    unsigned n_paths;
    bool has_valid_path;
    bool is_allowed; /* by a path that counts */
    bool is_out_of_memory;
    struct rpcrt__violation violation;
};

/* -- checking one path ----------------------------------------------------- */

static bool
allows(struct search *search, void *ca, void *cert)
{
    if (search->ops->allows(search->arg, ca, cert)) {
        return true;
    }
    search->violation = (struct rpcrt__violation){ca, cert};
    return false;
}

/* Check the constraints of each CA on the path against all certificates below it. */
static bool
path_allows(struct search *search, const struct path *path)
{
    bool ok = true;

    for (; ok && path != NULL; path = path->below) {
        for (unsigned i = 0; ok && i < search->anchor_depth; i++) {
            ok =
                allows(search, path->ca, search->ops->in_chain(search->arg, i));
        }
        for (const struct path *at = path->below; ok && at != NULL;
             at = at->below) {
            ok = allows(search, path->ca, at->ca);
        }
    }
    return ok;
}

static void
check_path(struct search *search, const struct path *path)
{
    search->n_paths++;
    if (path->is_valid || (!search->has_valid_path && !search->is_allowed)) {
        search->has_valid_path = path->is_valid;
        search->is_allowed = path_allows(search, path);
    }
}

/* -- finding the paths ----------------------------------------------------- */

static bool
is_done(const struct search *search)
{
    return (search->has_valid_path && search->is_allowed) ||
           search->n_paths == PATHS_MAX;
}

static bool
has_issued(struct search *search, void *ca, void *cert)
{
    if (!search->ops->names_issuer(cert, ca)) {
        return false;
    }
    errno = 0;
    if (search->ops->has_signed(ca, cert)) {
        return true;
    }
    /* Don't mistake a lack of memory for a wrong signature, which would skip the constraints. */
    search->is_out_of_memory |= errno == ENOMEM;
    return false;
}

static bool
contains(const struct path *path, const void *ca)
{
    while (path != NULL && path->ca != ca) {
        path = path->below;
    }
    return path != NULL;
}

struct cursor {
    unsigned index;
    void *ca;
};

/* Move a cursor, zeroed at first, to the next issuer of `cert` that isn't on the path `skipped`.
 * Returns false if there is none, or if the search is over. */
static bool
next_issuer(struct search *search, void *cert, const struct path *skipped,
            struct cursor *at)
{
    while (!is_done(search) &&
           (at->ca = search->ops->in_file(search->arg, at->index++, at->ca)) !=
               NULL) {
        if (!contains(skipped, at->ca) && has_issued(search, at->ca, cert)) {
            return true;
        }
    }
    return false;
}

/* Put `ca` on top of a path, and check every complete path that begins like this. */
static void
climb(struct search *search, const struct path *below, void *ca)
{
    const struct path path = {ca, below,
                              (below == NULL || below->is_valid) &&
                                  search->ops->is_valid(search->arg, ca)};
    struct cursor at = {0, NULL};

    /* A root ends the path, even if ca_file has a cross-signed copy of it. */
    if (!next_issuer(search, ca, &path, &at) || has_issued(search, ca, ca)) {
        check_path(search, &path);
        return;
    }
    do {
        climb(search, &path, at.ca);
    } while (next_issuer(search, ca, &path, &at));
}

enum rpcrt_code
rpcrt__ancestors_check(const struct rpcrt__ancestor_ops *ops, void *arg,
                       unsigned length, struct rpcrt__violation *ret_violation)
{
    struct search search = {.ops = ops, .arg = arg, .anchor_depth = length - 1};
    const struct path anchor = {.ca = ops->in_chain(arg, length - 1)};
    struct cursor at = {0, NULL};

    if (length == 1) {
        return RPCRT_OK; /* the peer is pinned, and ca_file has no issuer for it */
    }
    climb(&search, NULL, anchor.ca);
    /* Try the anchor's other certificates too: the library took the first that fits. */
    while (next_issuer(&search, ops->in_chain(arg, length - 2), &anchor, &at)) {
        if (ops->is_valid(arg, at.ca)) {
            climb(&search, NULL, at.ca);
        }
    }
    if (search.is_out_of_memory) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    *ret_violation = search.violation;
    return search.is_allowed ? RPCRT_OK : RPCRT_PERMISSION_DENIED;
}
