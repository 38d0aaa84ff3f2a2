/*
 * Implements abi_checksum, the option and the parameter: derives a file's ABI version from its schema.
 */
#ifndef CODEGEN_CHECKSUM_H
#define CODEGEN_CHECKSUM_H

#include "model.h"
#include "wire.h"

/* Set the ABI version of each file that has the option. With `for_all`, also set that of
 * every other file, unless librpcrt-wkt has its code. Pass the request as protoc sent it,
 * because the parameters of marks.h change no layout. */
void checksum_apply(struct model *model, struct bytes request, bool for_all);

#endif
