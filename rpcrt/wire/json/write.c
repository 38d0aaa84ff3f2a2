/*
 * Strings get the escapes that RFC 8259 requires. DEL, the C1 controls, U+2028 and
 * U+2029 are escaped too, because they can control a terminal or end a line.
 */
#include "wire/json/write.h"

#include "core/decimal.h"
#include "core/float_text.h"
#include "core/utf8.h"

#include <math.h>
#include <string.h>

/* -- structure ------------------------------------------------------------- */

void
rpcrt__json_put(struct rpcrt__json_writer *writer, const char *data,
                size_t size)
{
    rpcrt__json_buffer_add(&writer->out, data, size);
}

void
rpcrt__json_put_text(struct rpcrt__json_writer *writer, const char *text)
{
    rpcrt__json_put(writer, text, strlen(text));
}

static void
put_new_line(struct rpcrt__json_writer *writer)
{
    size_t indent = 2 * (size_t)writer->level;
    uint8_t *at = rpcrt__json_buffer_extend(&writer->out, 1 + indent);

    if (at != NULL) {
        *at = '\n';
        memset(at + 1, ' ', indent);
    }
}

void
rpcrt__json_put_open(struct rpcrt__json_writer *writer, const char *bracket)
{
    writer->level++;
    writer->first = true;
    rpcrt__json_put_char(writer, *bracket);
}

void
rpcrt__json_put_close(struct rpcrt__json_writer *writer, const char *bracket)
{
    writer->level--;
    if (writer->pretty && !writer->first) {
        put_new_line(writer);
    }
    writer->first = false;
    rpcrt__json_put_char(writer, *bracket);
}

void
rpcrt__json_put_next(struct rpcrt__json_writer *writer)
{
    if (!writer->first) {
        rpcrt__json_put_char(writer, ',');
    }
    writer->first = false;
    if (writer->pretty) {
        put_new_line(writer);
    }
}

void
rpcrt__json_put_colon(struct rpcrt__json_writer *writer)
{
    rpcrt__json_put_char(writer, ':');
    if (writer->pretty) {
        rpcrt__json_put_char(writer, ' ');
    }
}

/* -- strings --------------------------------------------------------------- */

/* The size of a vector of bytes. The compiler maps these vectors to baseline
 * instructions such as SSE2 or NEON, or to scalar code. Functions take them by
 * pointer, because i386 has no ABI for vector values. */
#define BLOCK_SIZE 16u
typedef int8_t block __attribute__((vector_size(BLOCK_SIZE)));
typedef uint64_t block_words __attribute__((vector_size(BLOCK_SIZE)));

/* Return the offset in memory of a word's first byte that is not 0. */
static inline size_t
first_marked(uint64_t word)
{
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    return (unsigned)__builtin_clzll(word) / 8;
#else
    return (unsigned)__builtin_ctzll(word) / 8;
#endif
}

/* Return the offset of the first byte that may need an escape or validation, or
 * BLOCK_SIZE. In text that is not yet validated, that includes every non-ASCII
 * byte. In valid text, only the non-ASCII characters that begin with 0xc2 or
 * 0xe2 can need an escape. */
static inline size_t
find_special(const block *bytes, bool is_valid)
{
    block marks = (*bytes == '"') | (*bytes == '\\') | (*bytes == 0x7f);
    block_words words;

    if (is_valid) {
        marks |= ((*bytes & ~0x1f) == 0) | ((*bytes | 0x20) == 0xe2 - 256);
    } else {
        marks |= *bytes < ' ';
    }
    words = (block_words)marks;
    if ((words[0] | words[1]) == 0) {
        return BLOCK_SIZE;
    }
    return words[0] != 0 ? first_marked(words[0]) : 8 + first_marked(words[1]);
}

/* Copy 1 to 15 bytes as two parts that may overlap, and fill a block with them. */
static inline void
copy_short(uint8_t *to, const uint8_t *from, size_t size, block *ret_bytes)
{
    uint64_t head, tail;

    if (size >= 8) {
        memcpy(&head, from, 8);
        memcpy(&tail, from + size - 8, 8);
        memcpy(to, &head, 8);
        memcpy(to + size - 8, &tail, 8);
    } else if (size >= 4) {
        uint32_t first, last;

        memcpy(&first, from, 4);
        memcpy(&last, from + size - 4, 4);
        memcpy(to, &first, 4);
        memcpy(to + size - 4, &last, 4);
        head = tail = (uint64_t)first << 32 | last;
    } else {
        uint8_t first = from[0], middle = from[size / 2], last = from[size - 1];

        to[0] = first;
        to[size / 2] = middle;
        to[size - 1] = last;
        head = tail = UINT64_C(0x2020202020000000) | (uint64_t)first << 16 |
                      (uint64_t)middle << 8 | last;
    }
    *ret_bytes = (block)(block_words){head, tail};
}

/* Copy leading bytes that need no escape, and return their count. Input shorter
 * than a block gives 0 if any of its bytes is special. All `size` bytes at `to`
 * may be overwritten. */
__attribute__((always_inline)) static inline size_t
copy_plain(uint8_t *to, const uint8_t *from, size_t size, bool is_valid)
{
    block bytes;

    if (size == 0) {
        return 0;
    }
    if (size < BLOCK_SIZE) {
        copy_short(to, from, size, &bytes);
        return find_special(&bytes, is_valid) == BLOCK_SIZE ? size : 0;
    }
    for (size_t at = 0; at < size; at += BLOCK_SIZE) {
        /* The last block overlaps the one before it. */
        size_t offset = at < size - BLOCK_SIZE ? at : size - BLOCK_SIZE;
        size_t n;

        memcpy(&bytes, from + offset, BLOCK_SIZE);
        memcpy(to + offset, &bytes, BLOCK_SIZE);
        n = find_special(&bytes, is_valid);
        if (n < BLOCK_SIZE) {
            return offset + n;
        }
    }
    return size;
}

/* The second byte of each two-byte escape. */
static const char letters['\\' + 1] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n',
                                       ['\f'] = 'f', ['\r'] = 'r', ['"'] = '"',
                                       ['\\'] = '\\'};

static inline bool
has_letter(unsigned code)
{
    return code < sizeof letters && letters[code] != '\0';
}

static void
put_escape(struct rpcrt__json_writer *writer, unsigned code)
{
    static const char hex[] = "0123456789abcdef";

    rpcrt__json_put_char(writer, '\\');
    if (has_letter(code)) {
        rpcrt__json_put_char(writer, letters[code]);
    } else {
        const char text[] = {'u', hex[code >> 12], hex[code >> 8 & 15],
                             hex[code >> 4 & 15], hex[code & 15]};

        rpcrt__json_put(writer, text, sizeof text);
    }
}

/* Write the start of valid text: an escape for its first character, or else its first
 * byte. Returns the number of bytes consumed. */
static size_t
put_special(struct rpcrt__json_writer *writer, const uint8_t *text)
{
    if (text[0] < ' ' || text[0] == '"' || text[0] == '\\' || text[0] == 0x7f) {
        put_escape(writer, text[0]);
        return 1;
    }
    if (text[0] == 0xc2 && text[1] < 0xa0) {
        put_escape(writer, text[1]);
        return 2;
    }
    if (text[0] == 0xe2 && text[1] == 0x80 && (text[2] | 1) == 0xa9) {
        put_escape(writer, text[2] == 0xa8 ? 0x2028 : 0x2029);
        return 3;
    }
    rpcrt__json_put_char(writer, (char)text[0]);
    return 1;
}

/* Write valid UTF-8 while it needs only two-byte escapes, and the buffer needn't
 * grow for them. `size` bytes must be free. Returns the number of bytes consumed. */
static size_t
put_common(struct rpcrt__json_buffer *out, const uint8_t *text, size_t size)
{
    size_t spare = out->capacity - out->size - size;
    uint8_t *to = out->data + out->size;
    size_t at = 0, escapes_at;

    do {
        size_t n = copy_plain(to, text + at, size - at, true);

        to += n;
        at += n;
        escapes_at = at;
        for (; at < size && has_letter(text[at]) && spare > 0; spare--) {
            *to++ = '\\';
            *to++ = (uint8_t)letters[text[at++]];
        }
    } while (at > escapes_at);
    out->size = (size_t)(to - out->data);
    return at;
}

/* Write valid UTF-8 with its escapes. */
static void
put_valid(struct rpcrt__json_writer *writer, const uint8_t *text, size_t size)
{
    for (size_t at = 0; at < size;) {
        if (rpcrt__json_buffer_reserve(&writer->out, size - at) == NULL) {
            return;
        }
        at += put_common(&writer->out, text + at, size - at);
        if (at < size) {
            at += put_special(writer, text + at);
        }
    }
}

/* Write the rest of a string that is not plain ASCII, and its closing quote.
 * Returns false at invalid UTF-8. It starts at a cache line, or its speed would
 * change with the size of unrelated code. */
__attribute__((noinline, aligned(64))) static bool
put_string_rest(struct rpcrt__json_writer *writer, const uint8_t *text,
                size_t size)
{
    for (size_t at = 0;; at++) {
        size_t n = rpcrt__utf8_valid_size(text + at, size - at);

        put_valid(writer, text + at, n);
        at += n;
        if (at == size) {
            rpcrt__json_put_char(writer, '"');
            return true;
        }
        /* The validator also stops at U+0000, which JSON can represent. */
        if (text[at] != 0) {
            return false;
        }
        put_escape(writer, 0);
    }
}

bool
rpcrt__json_put_string(struct rpcrt__json_writer *writer, const char *text,
                       size_t size)
{
    uint8_t *to = rpcrt__json_buffer_reserve(&writer->out, size + 2);
    size_t n;

    if (to == NULL) {
        return true;
    }
    to[0] = '"';
    n = copy_plain(to + 1, (const uint8_t *)text, size, false);
    if (n < size) {
        writer->out.size += 1 + n;
        return put_string_rest(writer, (const uint8_t *)text + n, size - n);
    }
    to[1 + size] = '"';
    writer->out.size += size + 2;
    return true;
}

/* -- numbers --------------------------------------------------------------- */

/* The scratch space for formatting a number, which is more than the result
 * fills. A number is formatted in place if the buffer has this much free, and
 * otherwise in `spare`. */
#define NUMBER_SIZE RPCRT__REAL_SIZE

static inline char *
begin_number(struct rpcrt__json_writer *writer, char spare[NUMBER_SIZE])
{
    return rpcrt__json_buffer_fits(&writer->out, NUMBER_SIZE)
               ? (char *)writer->out.data + writer->out.size
               : spare;
}

static inline void
end_number(struct rpcrt__json_writer *writer, const char *text, size_t size,
           bool is_spare)
{
    if (is_spare) {
        rpcrt__json_put(writer, text, size);
    } else {
        writer->out.size += size;
    }
}

void
rpcrt__json_put_real(struct rpcrt__json_writer *writer, double value,
                     bool is_float)
{
    char spare[NUMBER_SIZE];

    if (isfinite(value)) {
        char *text = begin_number(writer, spare);

        end_number(writer, text, rpcrt__real_print(text, value, is_float),
                   text == spare);
    } else if (isnan(value)) {
        rpcrt__json_put_text(writer, "\"NaN\"");
    } else {
        rpcrt__json_put_text(writer,
                             value < 0 ? "\"-Infinity\"" : "\"Infinity\"");
    }
}

static void
put_integer(struct rpcrt__json_writer *writer, uint64_t magnitude,
            bool negative, bool quoted)
{
    char spare[NUMBER_SIZE];
    char *text = begin_number(writer, spare);
    char *at = text;

    /* The quotes and the minus sign are always stored, and are overwritten or
     * left unused if not needed. */
    *at = '"';
    at += quoted;
    *at = '-';
    at = rpcrt__decimal_write(at + negative, magnitude);
    *at = '"';
    end_number(writer, text, (size_t)(at + quoted - text), text == spare);
}

void
rpcrt__json_put_unsigned(struct rpcrt__json_writer *writer, uint64_t value,
                         bool quoted)
{
    put_integer(writer, value, false, quoted);
}

void
rpcrt__json_put_signed(struct rpcrt__json_writer *writer, int64_t value,
                       bool quoted)
{
    put_integer(writer, value < 0 ? 0 - (uint64_t)value : (uint64_t)value,
                value < 0, quoted);
}
