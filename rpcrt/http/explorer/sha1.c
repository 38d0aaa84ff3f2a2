#include "http/explorer/sha1.h"

#include <string.h>

#define BLOCK_SIZE 64u
#define LENGTH_SIZE 8u
#define STATE_WORDS 5u
#define ROUNDS 80u

static uint32_t
rotate(uint32_t word, unsigned bits)
{
    return word << bits | word >> (32 - bits);
}

/* Return a round's function of three words, plus its constant. */
static uint32_t
mix(unsigned round, uint32_t b, uint32_t c, uint32_t d)
{
    switch (round / 20) {
    case 0:
        return ((b & c) | (~b & d)) + 0x5a827999u;
    case 1:
        return (b ^ c ^ d) + 0x6ed9eba1u;
    case 2:
        return ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdcu;
    default:
        return (b ^ c ^ d) + 0xca62c1d6u;
    }
}

static void
add_block(uint32_t state[STATE_WORDS], const uint8_t block[BLOCK_SIZE])
{
    uint32_t w[ROUNDS] = {0};
    uint32_t v[STATE_WORDS];

    for (unsigned i = 0; i < BLOCK_SIZE; i++) {
        w[i / 4] = w[i / 4] << 8 | block[i];
    }
    for (unsigned i = BLOCK_SIZE / 4; i < ROUNDS; i++) {
        w[i] = rotate(w[i - 3] ^ w[i - 8] ^ w[i - 14] ^ w[i - 16], 1);
    }
    memcpy(v, state, sizeof v);
    for (unsigned i = 0; i < ROUNDS; i++) {
        uint32_t next =
            rotate(v[0], 5) + mix(i, v[1], v[2], v[3]) + v[4] + w[i];

        v[4] = v[3];
        v[3] = v[2];
        v[2] = rotate(v[1], 30);
        v[1] = v[0];
        v[0] = next;
    }
    for (unsigned i = 0; i < STATE_WORDS; i++) {
        state[i] += v[i];
    }
}

void
http_sha1(const uint8_t *bytes, size_t size, uint8_t ret_sum[HTTP_SHA1_SIZE])
{
    uint32_t state[STATE_WORDS] = {0x67452301u, 0xefcdab89u, 0x98badcfeu,
                                   0x10325476u, 0xc3d2e1f0u};
    uint64_t bits = (uint64_t)size * 8;
    uint8_t last[BLOCK_SIZE] = {0};

    for (; size >= BLOCK_SIZE; bytes += BLOCK_SIZE, size -= BLOCK_SIZE) {
        add_block(state, bytes);
    }
    /* Append a one bit, zeros and the length, which may need another block. */
    memcpy(last, bytes, size);
    last[size] = 0x80;
    if (size >= BLOCK_SIZE - LENGTH_SIZE) {
        add_block(state, last);
        memset(last, 0, sizeof last);
    }
    for (unsigned i = 0; i < LENGTH_SIZE; i++) {
        last[BLOCK_SIZE - 1 - i] = (uint8_t)(bits >> (8 * i));
    }
    add_block(state, last);
    for (unsigned i = 0; i < HTTP_SHA1_SIZE; i++) {
        ret_sum[i] = (uint8_t)(state[i / 4] >> (24 - 8 * (i % 4)));
    }
}
