/*
 * Reads the type and dimensions of a PNG or JPEG file from its header, and
 * strips its metadata. The pixels are never decoded.
 *
 * The metadata is Exif, XMP and text. Only the orientation is kept.
 */
#ifndef PETSTORE_IMAGE_H
#define PETSTORE_IMAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct shop_image {
    const char *type; /* "image/png" or "image/jpeg" */
    uint32_t width;   /* in pixels, like `height`; never 0 */
    uint32_t height;
};

/* Parse the header of a PNG or JPEG file. Returns false if there is no valid
 * header. */
bool shop_image_read(const uint8_t *bytes, size_t size,
                     struct shop_image *ret_image);

/* Remove, in place, the metadata about location, time and camera, and any bytes
 * after the end of the image, except a single byte after a JPEG. The
 * orientation is kept. From the first malformed part onwards, the file is left
 * unchanged. Returns the new size. */
size_t shop_image_strip(uint8_t *bytes, size_t size);

#endif
