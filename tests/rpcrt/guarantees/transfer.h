/*
 * The client's side of the notary's downloads and uploads.
 */
#ifndef TESTS_GUARANTEES_TRANSFER_H
#define TESTS_GUARANTEES_TRANSFER_H

#include "support/notary.client.h"

/* Read and check all pieces of a download. */
void transfer_read(struct rpcrt_call *call, const Notary__Task *task);

/* Check that a download has no further piece, and return its status. */
enum rpcrt_code transfer_end(struct rpcrt_call *call);

/* Open an upload, and send its task. */
void transfer_begin_upload(struct rpcrt_call *call, const Notary__Task *task);

/* Send piece number `i`. Return false if the call has ended. */
bool transfer_send(struct rpcrt_call *call, const Notary__Task *task,
                   uint32_t i);

/* Send the pieces from number `first` on, and check that the server has got all. */
void transfer_finish_upload(struct rpcrt_call *call, const Notary__Task *task,
                            uint32_t first);

#endif
