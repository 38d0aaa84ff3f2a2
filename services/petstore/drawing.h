/*
 * Draws a picture of a pet from its species and id. The same pet always looks
 * the same.
 *
 * The id seeds the choice of coat, pattern, expression and accessories. The
 * templates in clients/web/pets/ are SVG files that you can open in any editor.
 * cat.svg is a cat in sample colours with every feature a cat can have, and
 * all.svg has the accessories for all species. drawing.c fills in the pet's
 * colours and removes the features it doesn't have.
 */
#ifndef PETSTORE_DRAWING_H
#define PETSTORE_DRAWING_H

#include <stdbool.h>
#include <stddef.h>

/* The buffer size for a drawing, in bytes. No drawing needs more than two
 * thirds of it. */
#define SHOP_DRAWING_SIZE 8192u

/*
 * Draw a pet as SVG, and return the size of the drawing in bytes.
 *
 * `species` is in its stored form. A species without a template is drawn
 * sitting in a box. If `gone` is set, the drawing shows only the dotted outline
 * that a sold pet has left.
 */
size_t shop_draw(const char *species, const char *id, bool gone,
                 char ret_svg[SHOP_DRAWING_SIZE]);

#endif
