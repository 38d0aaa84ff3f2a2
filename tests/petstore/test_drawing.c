/*
 * Drawings of pets: whoever knows a pet knows it again.
 */
#include "petstore/drawing.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define N_PETS 500

static void
hash_add(uint64_t *hash, const char *bytes, size_t size)
{
    size_t i;

    for (i = 0; i < size; i++) {
        *hash = (*hash ^ (uint8_t)bytes[i]) * UINT64_C(1099511628211);
    }
}

/* Each element that is opened is closed, in its turn. */
static bool
is_whole(const char *svg)
{
    const char *open[16];
    size_t depth = 0;

    while ((svg = strchr(svg, '<')) != NULL) {
        size_t size = strcspn(++svg, " />");
        const char *end = strchr(svg, '>');

        if (end == NULL || depth == 16) {
            return false;
        }
        if (*svg == '/') {
            size = strcspn(++svg, ">");
            if (depth == 0 || strncmp(open[--depth], svg, size) != 0) {
                return false;
            }
        } else if (end[-1] != '/') {
            open[depth++] = svg;
        }
    }
    return depth == 0;
}

static uint64_t
hash_of(const char *species)
{
    uint64_t hash = UINT64_C(14695981039346656037);
    char svg[SHOP_DRAWING_SIZE];
    char id[16];
    int i;

    for (i = 0; i < 2 * N_PETS; i++) {
        size_t size;

        (void)snprintf(id, sizeof(id), "pet-%d", i / 2);
        size = shop_draw(species, id, i % 2 == 1, svg);
        cr_assert_eq(size, strlen(svg));
        cr_assert_lt(size, SHOP_DRAWING_SIZE * 2 / 3);
        cr_assert(is_whole(svg), "%s %s: %s", species, id, svg);
        hash_add(&hash, svg, size);
    }
    return hash;
}

/* Who changes a drawing on purpose writes down what this test then tells. */
Test(drawing, pets_look_as_they_always_did)
{
    static const struct {
        const char *species;
        uint64_t hash;
    } known[] = {
        {"cat", 0xb294da8e9cc29059},      {"dog", 0xee879762d0060077},
        {"rabbit", 0xac76a9cb0a1b98b4},   {"hamster", 0xc180871f71b59b08},
        {"parrot", 0xea44f8a3547fdf72},   {"goldfish", 0x216c880840474fda},
        {"tortoise", 0x9a9774f48f07c670}, {"gecko", 0x099447ab16c583e6},
        {"hedgehog", 0xcde096d8e1cd0b02}, {"yak", 0x84ae3819b8a9ef57},
        {"axolotl", 0x86c5c9bb4ff63944},
    };
    size_t i;

    for (i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        uint64_t hash = hash_of(known[i].species);

        cr_expect_eq(hash, known[i].hash, "{\"%s\", 0x%016" PRIx64 "},",
                     known[i].species, hash);
    }
}

/* The seed reads an id as unsigned bytes, whatever the sign of `char`. */
Test(drawing, an_id_with_high_bytes_looks_as_it_always_did)
{
    uint64_t hash = UINT64_C(14695981039346656037);
    char svg[SHOP_DRAWING_SIZE];

    hash_add(&hash, svg, shop_draw("cat", "Zo\xc3\xab", false, svg));
    cr_expect_eq(hash, UINT64_C(0x05fe2c03ffa653af), "0x%016" PRIx64, hash);
}

Test(drawing, a_species_that_nobody_drew_comes_in_a_box)
{
    char box[SHOP_DRAWING_SIZE];
    char other[SHOP_DRAWING_SIZE];

    (void)shop_draw("axolotl", "a", false, box);
    (void)shop_draw("constructor", "a", false, other);
    cr_assert_str_eq(box, other);
    (void)shop_draw("cat", "a", false, other);
    cr_assert_str_neq(box, other);
}
