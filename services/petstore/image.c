#include "petstore/image.h"

#include <string.h>
#include <zlib.h>

/* -- PNG header: a signature, then the IHDR chunk -------------------------- */

static uint32_t
get_u32(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 |
           (uint32_t)at[2] << 8 | at[3];
}

static bool
png_read(const uint8_t *bytes, size_t size, struct shop_image *ret_image)
{
    static const uint8_t signature[] = {0x89, 'P',  'N', 'G', '\r', '\n',
                                        0x1a, '\n', 0,   0,   0,    13,
                                        'I',  'H',  'D', 'R'};

    if (size < sizeof(signature) + 13 ||
        memcmp(bytes, signature, sizeof(signature)) != 0) {
        return false;
    }
    *ret_image =
        (struct shop_image){"image/png", get_u32(bytes + sizeof(signature)),
                            get_u32(bytes + sizeof(signature) + 4)};
    return true;
}

/* -- JPEG header: segments up to the frame header -------------------------- */

/* Return true if `marker` starts a frame header. Each encoding has its own
 * marker from C0 to CF, but C4, C8 and CC mean something else. */
static bool
is_frame(uint8_t marker)
{
    return marker >= 0xc0 && marker <= 0xcf && marker != 0xc4 &&
           marker != 0xc8 && marker != 0xcc;
}

static unsigned
get_u16(const uint8_t *at)
{
    return (unsigned)at[0] << 8 | at[1];
}

static bool
jpeg_read(const uint8_t *bytes, size_t size, struct shop_image *ret_image)
{
    size_t at = 2;

    if (size < 4 || get_u16(bytes) != 0xffd8) {
        return false;
    }
    while (size - at >= 9 && bytes[at] == 0xff) {
        uint8_t marker = bytes[at + 1];
        size_t length = get_u16(bytes + at + 2);

        if (marker == 0xff) { /* skip a fill byte */
            at++;
            continue;
        }
        if (is_frame(marker) && length >= 8) {
            *ret_image = (struct shop_image){
                "image/jpeg", get_u16(bytes + at + 7), get_u16(bytes + at + 5)};
            return true;
        }
        /* The file is invalid if its scan or its end precedes the frame header,
         * or if a segment's length is impossible. */
        if (marker == 0xda || marker == 0xd9 || length < 2 ||
            length > size - at - 2) {
            return false;
        }
        at += 2 + length;
    }
    return false;
}

/* -- metadata removal ------------------------------------------------------ */

/* A file that is compacted in place: `from` is the read offset, and `to` is the
 * write offset. */
struct strip {
    uint8_t *bytes;
    size_t size;
    size_t from;
    size_t to;
};

static void
keep(struct strip *strip, size_t n)
{
    memmove(strip->bytes + strip->to, strip->bytes + strip->from, n);
    strip->from += n;
    strip->to += n;
}

/* The size in bytes of `exif_template`, an Exif block that has only an
 * orientation. */
#define EXIF_SIZE 26u
static const uint8_t exif_template[EXIF_SIZE] = {
    'M', 'M', 0, 42, 0, 0, 0, 8, 0, 1, 1, 0x12, 0, 3, 0, 0, 0, 1};
#define ORIENTATION_AT 19u

/* Return the orientation in an Exif block, or 1 (upright) if it has none. */
static uint8_t
orientation_find(const uint8_t *exif, size_t size)
{
    bool is_little = size > 0 && exif[0] == 'I';
    size_t at = 4;
    size_t n = 0;

#define EXIF_U16(i)                                                            \
    (is_little ? get_u16((const uint8_t[]){exif[(i) + 1], exif[i]})            \
               : get_u16(exif + (i)))
    if (size < 14) {
        return 1;
    }
    at = is_little ? (size_t)EXIF_U16(6) << 16 | EXIF_U16(4)
                   : (size_t)EXIF_U16(4) << 16 | EXIF_U16(6);
    if (at > size - 2) {
        return 1;
    }
    n = EXIF_U16(at);
    for (at += 2; n > 0 && size - at >= 12; n--, at += 12) {
        if (EXIF_U16(at) == 0x112 && EXIF_U16(at + 8) <= 8) {
            return (uint8_t)EXIF_U16(at + 8);
        }
    }
#undef EXIF_U16
    return 1;
}

/* Drop the current JPEG segment: APP1 (Exif or XMP), APP13 (texts) or a
 * comment. If it is an Exif block that rotates or mirrors the image, write a
 * minimal block with only the orientation in its place. */
static void
jpeg_drop(struct strip *strip, size_t length)
{
    static const uint8_t head[] = {0xff, 0xe1, 0, 8 + EXIF_SIZE, 'E', 'x', 'i',
                                   'f',  0,    0};
    const uint8_t *segment = strip->bytes + strip->from;
    uint8_t orientation = 1;

    if (length >= 8 + EXIF_SIZE && segment[1] == 0xe1 &&
        memcmp(segment + 4, head + 4, 6) == 0) {
        orientation = orientation_find(segment + 10, length - 8);
    }
    strip->from += 2 + length;
    if (orientation > 1) {
        memcpy(strip->bytes + strip->to, head, sizeof(head));
        memcpy(strip->bytes + strip->to + sizeof(head), exif_template,
               EXIF_SIZE);
        strip->bytes[strip->to + sizeof(head) + ORIENTATION_AT] = orientation;
        strip->to += sizeof(head) + EXIF_SIZE;
    }
}

/* Return the size of the entropy-coded data at `at`, which ends at the next
 * marker, or after `size` bytes. */
static size_t
jpeg_scan_size(const uint8_t *at, size_t size)
{
    size_t i = 0;

    while (i + 1 < size && (at[i] != 0xff || at[i + 1] == 0 ||
                            (at[i + 1] >= 0xd0 && at[i + 1] <= 0xd7))) {
        i++;
    }
    return i + 1 < size ? i : size;
}

static void
jpeg_strip(struct strip *strip)
{
    bool is_coded = false;

    keep(strip, 2);
    for (;;) {
        const uint8_t *at = strip->bytes + strip->from;
        size_t left = strip->size - strip->from;
        uint8_t marker;
        size_t length;

        if (is_coded) { /* Coded data may also follow a segment that was
                           dropped. */
            keep(strip, jpeg_scan_size(at, left));
            at = strip->bytes + strip->from;
            left = strip->size - strip->from;
        }
        if (left < 2 || at[0] != 0xff) {
            return;
        }
        marker = at[1];
        length = left < 4 ? 0 : get_u16(at + 2);
        if (marker == 0xd9) {
            keep(strip, 2);
            strip->from = strip->size;
            return;
        }
        if (marker == 0xff) { /* drop a fill byte */
            strip->from++;
            continue;
        }
        if (length < 2 || length > left - 2) {
            return;
        }
        if (marker == 0xe1 || marker == 0xed || marker == 0xfe) {
            jpeg_drop(strip, length);
            continue;
        }
        keep(strip, 2 + length);
        is_coded = is_coded || marker == 0xda;
    }
}

/* Return true if a PNG chunk of this `type` holds text, a timestamp or Exif
 * data. png_drop() removes such chunks, except for the Exif orientation. */
static bool
png_is_metadata(const uint8_t *type)
{
    static const char types[][5] = {"tEXt", "zTXt", "iTXt", "tIME", "eXIf"};
    bool found = false;
    size_t i;

    for (i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        found = found || memcmp(type, types[i], 4) == 0;
    }
    return found;
}

static void
put_u32(uint8_t *at, uint32_t value)
{
    at[0] = (uint8_t)(value >> 24);
    at[1] = (uint8_t)(value >> 16);
    at[2] = (uint8_t)(value >> 8);
    at[3] = (uint8_t)value;
}

static void
png_drop(struct strip *strip, size_t length)
{
    uint8_t *chunk = strip->bytes + strip->from;
    uint8_t orientation =
        length >= EXIF_SIZE && memcmp(chunk + 4, "eXIf", 4) == 0
            ? orientation_find(chunk + 8, length)
            : 1;

    strip->from += 12 + length;
    if (orientation > 1) {
        chunk = strip->bytes + strip->to;
        put_u32(chunk, EXIF_SIZE);
        memcpy(chunk + 4, "eXIf", 4);
        memcpy(chunk + 8, exif_template, EXIF_SIZE);
        chunk[8 + ORIENTATION_AT] = orientation;
        put_u32(chunk + 8 + EXIF_SIZE,
                (uint32_t)crc32(0, chunk + 4, 4 + EXIF_SIZE));
        strip->to += 12 + EXIF_SIZE;
    }
}

static void
png_strip(struct strip *strip)
{
    keep(strip, 8);
    while (strip->size - strip->from >= 12) {
        const uint8_t *at = strip->bytes + strip->from;
        size_t length = get_u32(at);

        if (length > strip->size - strip->from - 12) {
            return;
        }
        if (png_is_metadata(at + 4)) {
            png_drop(strip, length);
            continue;
        }
        if (memcmp(at + 4, "IEND", 4) == 0) {
            keep(strip, 12 + length);
            strip->from = strip->size;
            return;
        }
        keep(strip, 12 + length);
    }
}

size_t
shop_image_strip(uint8_t *bytes, size_t size)
{
    struct strip strip = {.bytes = bytes, .size = size};
    struct shop_image image;

    if (!shop_image_read(bytes, size, &image)) {
        return size;
    }
    if (strcmp(image.type, "image/png") == 0) {
        png_strip(&strip);
    } else {
        jpeg_strip(&strip);
    }
    keep(&strip, size - strip.from);
    return strip.to;
}

bool
shop_image_read(const uint8_t *bytes, size_t size, struct shop_image *ret_image)
{
    struct shop_image image;

    if ((!png_read(bytes, size, &image) && !jpeg_read(bytes, size, &image)) ||
        image.width == 0 || image.height == 0) {
        return false;
    }
    *ret_image = image;
    return true;
}
