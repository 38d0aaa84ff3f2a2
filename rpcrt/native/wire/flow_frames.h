/*
 * The DATA and WINDOW frames of a stream, for both sides.
 */
#ifndef RPCRT_NATIVE_WIRE_FLOW_FRAMES_H
#define RPCRT_NATIVE_WIRE_FLOW_FRAMES_H

#include "wire/flow.h"
#include "native/wire/gaps.h"

/* Write the next DATA frame of a flow that is ready. With `with_end`, the
 * stream's last frame gets the END flag. Returns the end of the frame, or NULL
 * if too little space is left before `end`. `gaps` may be NULL. */
uint8_t *rpcrt__outflow_put(struct rpcrt__outflow *flow, uint64_t call,
                            bool with_end, uint8_t *at, const uint8_t *end,
                            struct rpcrt__gaps *gaps);

/* Write a WINDOW frame that grants all owed bytes. Returns the end of the
 * frame, or NULL if it doesn't fit. */
uint8_t *rpcrt__inflow_put_grant(struct rpcrt__inflow *flow, uint64_t call,
                                 uint8_t *at, const uint8_t *end);

#endif
