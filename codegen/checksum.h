/*
 * Implements (rpcrt.v1.abi_checksum): derives a file's ABI version from its schema.
 */
#ifndef CODEGEN_CHECKSUM_H
#define CODEGEN_CHECKSUM_H

#include "model.h"
#include "wire.h"

/* Set the ABI version of each file that has the option. Pass the request as protoc sent it,
 * because the parameters of marks.h change no layout. */
void checksum_apply(struct model *model, struct bytes request);

#endif
