/*
 * Prints one trace, as a waterfall or as JSON.
 */
#ifndef CLIENTS_RPCCTL_WATERFALL_H
#define CLIENTS_RPCCTL_WATERFALL_H

#include "rpcctl/spans.h"

/* A line with a bar for each span, as wide as the terminal. */
void waterfall_draw(const struct spans_tree *tree);

/* A line of JSON for each span, in the same order. */
void waterfall_print_json(const struct spans_tree *tree);

#endif
