#include "core/decimal.h"

#include <string.h>

#define GROUP UINT64_C(100000000) /* a group has eight digits */

/* Return the digits of a number below GROUP, one per byte, with the first digit in
 * the lowest byte. Each step halves all lanes; the multiplications divide by 100 and
 * by 10. */
static inline uint64_t
digits_of(uint32_t number)
{
    uint64_t fours = number / 10000 | (uint64_t)(number % 10000) << 32;
    uint64_t hundreds = fours * 10486 >> 20 & UINT64_C(0x0000007f0000007f);
    uint64_t twos = hundreds | (fours - 100 * hundreds) << 16;
    uint64_t tens = twos * 103 >> 10 & UINT64_C(0x000f000f000f000f);

    return tens | (twos - 10 * tens) << 8;
}

static inline void
store_digits(char *text, uint64_t digits)
{
    digits |= UINT64_C(0x3030303030303030);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    digits = __builtin_bswap64(digits);
#endif
    memcpy(text, &digits, sizeof digits);
}

static inline char *
write_first_group(char *text, uint64_t number)
{
    uint64_t digits = digits_of((uint32_t)number);
    /* The last digit stays even if it is 0. */
    int n_zeros = __builtin_ctzll(digits | UINT64_C(1) << 56) / 8;

    store_digits(text, digits >> 8 * n_zeros);
    return text + 8 - n_zeros;
}

static inline char *
write_group(char *text, uint64_t number)
{
    store_digits(text, digits_of((uint32_t)number));
    return text + 8;
}

char *
rpcrt__decimal_write(char *text, uint64_t number)
{
    uint64_t high;

    if (number < GROUP) {
        return write_first_group(text, number);
    }
    high = number / GROUP;
    if (high < GROUP) {
        text = write_first_group(text, high);
    } else {
        text = write_first_group(text, high / GROUP);
        text = write_group(text, high % GROUP);
    }
    return write_group(text, number % GROUP);
}
