/*
 * Random messages of any type, serialized: what holds for each message is tried
 * on them. The same seed gives the same ones.
 */
#ifndef TESTS_SUPPORT_RANDOM_MESSAGE_H
#define TESTS_SUPPORT_RANDOM_MESSAGE_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RANDOM_MESSAGE_SIZE ((size_t)1 << 16)

struct random_message {
    uint64_t state; /* the seed at first; not 0 */
    bool is_rich;
    size_t size;
    uint8_t bytes[RANDOM_MESSAGE_SIZE];
};

/* A random number; the messages that follow depend on it. */
uint64_t random_number(struct random_message *message);

/* Write the next message. Now and then one lacks a required field, or has one
 * twice that may come once. */
void random_message_next(struct random_message *message,
                         const ProtobufCMessageDescriptor *type);

/* Like random_message_next(), but with numbers of every width, any bits in
 * floats, and long lists and texts. The codec reads those a word at a time. */
void random_message_next_rich(struct random_message *message,
                              const ProtobufCMessageDescriptor *type);

#endif
