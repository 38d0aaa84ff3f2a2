/*
 * Describes what the services keep in the store, and their messages, as text
 * that is the same in each run: ids, times and hashes are masked.
 */
#ifndef TESTS_OUTAGE_CENSUS_H
#define TESTS_OUTAGE_CENSUS_H

#include "kv/store/engine.h"

#include <protobuf-c/protobuf-c.h>

#define CENSUS_LINE_SIZE 2048u
#define CENSUS_SIZE 32768u

/* The passwords that a census can tell apart, besides the staff's. */
#define CENSUS_PASSWORD "correct horse"
#define CENSUS_NEW_PASSWORD "battery staple"

/* Write one sorted line for each record of the shop and the payment service.
 * Fails the test unless all accounts add up to zero. */
void census_take(struct kvs_engine *engine, char ret_text[CENSUS_SIZE]);

/* Write a message as JSON, and then mask it. */
void census_print(const ProtobufCMessage *message,
                  char ret_text[CENSUS_LINE_SIZE]);
void census_mask(char *text);

/* Return the lines that only one of two texts has, each behind "-" or "+". The
 * result is valid until the next call. */
const char *census_difference(const char *expected, const char *found);

#endif
