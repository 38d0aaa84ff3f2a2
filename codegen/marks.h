/*
 * The parameters that stand for an option in a .proto which the user can't edit:
 * idempotent=, no_side_effects=, nonblocking= and sensitive=.
 */
#ifndef CODEGEN_MARKS_H
#define CODEGEN_MARKS_H

#include "model.h"

/* Set these options in the request's descriptors, so that every later step, and
 * reflection, sees them as if the file had them. Report names that match nothing. */
void marks_apply(Google__Protobuf__Compiler__CodeGeneratorRequest *request,
                 const struct parameters *parameters,
                 struct problems *problems);

#endif
