/*
 * The weights in the lists of "accept" and "accept-encoding" (RFC 9110, 12.4.2).
 */
#ifndef RPCRT_HTTP_WEIGHT_H
#define RPCRT_HTTP_WEIGHT_H

/* Weights are in thousandths. A choice that the header doesn't cover weighs 0, so
 * it ranks above one with q=0. */
enum { WEIGHT_REFUSED = -1, WEIGHT_FULL = 1000 };

/* Move `*rest` past the parameters of a list's element, and return its weight. */
int http_weight_take(const char **rest);

#endif
