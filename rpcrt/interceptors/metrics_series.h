/*
 * The internals of rpcrt/metrics.h: one series of counters for each method and
 * side (server or client). The tables need no lock, because series are only
 * added, atomically, and never removed.
 */
#ifndef RPCRT_INTERCEPTORS_METRICS_SERIES_H
#define RPCRT_INTERCEPTORS_METRICS_SERIES_H

#include <rpcrt/limits.h>
#include <rpcrt/metrics.h>
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>

/* -- histograms ------------------------------------------------------------ */

/* A histogram of durations, like HdrHistogram (http://hdrhistogram.org). It is
 * exact below 16 us. Above that, each power of two has 8 buckets, up to about
 * an hour. Any thread may use it. */

#define RPCRT__HISTOGRAM_EXACT 16u
#define RPCRT__HISTOGRAM_PARTS 8u /* buckets for each power of two */
#define RPCRT__HISTOGRAM_BITS_MIN 4u
#define RPCRT__HISTOGRAM_BITS_MAX 31u
#define RPCRT__HISTOGRAM_BUCKETS                                               \
    (RPCRT__HISTOGRAM_EXACT +                                                  \
     (RPCRT__HISTOGRAM_BITS_MAX - RPCRT__HISTOGRAM_BITS_MIN + 1) *             \
         RPCRT__HISTOGRAM_PARTS)

struct rpcrt__histogram {
    atomic_ullong buckets[RPCRT__HISTOGRAM_BUCKETS];
    atomic_ullong sum_us;
};

/* Record one duration of `us` microseconds. */
void rpcrt__histogram_add(struct rpcrt__histogram *histogram, uint64_t us);

/* Return the number of recorded durations below 2^`bits` microseconds. */
uint64_t rpcrt__histogram_below(struct rpcrt__histogram *histogram,
                                unsigned bits);
uint64_t rpcrt__histogram_total(struct rpcrt__histogram *histogram);

/* Return the smallest bucket bound, in microseconds, that at least `count`
 * recorded durations don't exceed, or else the largest bound. */
uint64_t rpcrt__histogram_bound_us(struct rpcrt__histogram *histogram,
                                   uint64_t count);

/* -- series ---------------------------------------------------------------- */

#define RPCRT__METRICS_CODES (RPCRT_UNAUTHENTICATED + 1)

/* The number of transports that are counted separately, including the last one,
 * "other". */
#define RPCRT__METRICS_TRANSPORTS 8u
extern const char *const rpcrt__metrics_transports[RPCRT__METRICS_TRANSPORTS];

/* The counters for one method's calls over one transport. Each counter adds to
 * the cost of every call, so values that follow from others are computed when
 * they are printed. */
struct rpcrt__call_counts {
    atomic_ullong n_started;
    /* ended calls, by status code */
    atomic_ullong n_codes[RPCRT__METRICS_CODES];
    /* Messages of streams. A single request counts with its call's end, and so does
     * the single reply of a call that ends with OK. */
    atomic_ullong n_streamed_in;
    atomic_ullong n_streamed_out;
};

struct rpcrt__series {
    char method[RPCRT_METHOD_PATH_MAX + 1];
    _Atomic(const char *) kind;
    atomic_llong
        n_outliving; /* handlers whose call has ended; may dip below 0 */
    struct rpcrt__histogram times;
    struct rpcrt__histogram waits; /* for a worker */
    /* A client's calls are all counted in the last element. */
    struct rpcrt__call_counts by_transport[RPCRT__METRICS_TRANSPORTS];
};

/* Return true if a method is of `kind`, or streams in both directions. */
static inline bool
rpcrt__series_streams(struct rpcrt__series *series, const char *kind)
{
    const char *own = atomic_load(&series->kind);

    return own != NULL &&
           (strcmp(own, kind) == 0 || strcmp(own, "bidi_stream") == 0);
}

/* The size of the cache of series. It is indexed by the address of a method's
 * name, which is normally the same for all of the method's calls. */
#define RPCRT__METRICS_CACHE_SIZE 64u

/* The series of either the server or the client side. */
struct rpcrt__metrics_side {
    const char *name;
    _Atomic(struct rpcrt__series *) cache[RPCRT__METRICS_CACHE_SIZE];
    _Atomic(struct rpcrt__series *) series[RPCRT_METRICS_METHODS_MAX];
    struct rpcrt__series other;
};

struct rpcrt_metrics {
    struct rpcrt__metrics_side server;
    struct rpcrt__metrics_side client;
};

#endif
