/*
 * A pet's id gives a seed, and the seed determines every random choice. So
 * changing the order of the choices, or the number of options, changes the look
 * of all pets.
 *
 * The templates are in clients/web/pets/. A drawing is all.svg followed by the
 * species' file. The placeholder colours in `inks` are replaced with the pet's
 * own. A line with class="w12-3" is included only if the pet's number w, modulo
 * 12, is 3.
 */
#include "petstore/drawing.h"

#include "common/web.h"

#include <rpcrt/fnv.inc>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define N_OF(array) ((unsigned)(sizeof(array) / sizeof((array)[0])))
#define LINE_SIZE 1024u
#define COLOUR_SIZE 7u /* "#rrggbb" */

extern const struct common_web_file pets_pages[];

/* -- random choices -------------------------------------------------------- */

/* Hand-picked seeds for sample pets, so that their drawings match their
 * descriptions. */
static const struct {
    const char *id;
    uint32_t number;
} chosen[] = {
    {"cat-pixel", 1005},       {"cat-biscuit", 150},
    {"cat-captain", 861},      {"cat-nimbus", 1877},
    {"cat-professor", 1699},   {"cat-zorro", 3817},
    {"cat-miso", 626},         {"dog-sergeant", 1276},
    {"dog-figaro", 176},       {"parrot-kiwi", 173},
    {"parrot-admiral", 74},    {"rabbit-marble", 265},
    {"goldfish-neptune", 189}, {"goldfish-saffron", 250},
    {"tortoise-duchess", 24},  {"gecko-jade", 216},
    {"hedgehog-needles", 262},
};

/* Return the seed for a pet: its entry in `chosen`, or else the FNV-1a hash of
 * `id`, mixed once more so that similar ids get very different seeds. */
static uint32_t
seed_of(const char *id)
{
    uint32_t hash;
    unsigned i;

    for (i = 0; i < N_OF(chosen); i++) {
        if (strcmp(chosen[i].id, id) == 0) {
            return chosen[i].number;
        }
    }
    hash = rpcrt__fnv32(RPCRT__FNV32_START, id, strlen(id));
    hash = (hash ^ hash >> 16) * 2246822507u;
    return hash ^ hash >> 13;
}

/* Advance the xorshift32 generator `rng`, and return 24 random bits. */
static unsigned
next_random(uint32_t *rng)
{
    *rng ^= *rng << 13;
    *rng ^= *rng >> 17;
    *rng ^= *rng << 5;
    return *rng >> 8;
}

/* -- a pet's appearance ---------------------------------------------------- */

enum ink {
    INK_MAIN, /* the first of the coat's three colours */
    INK_SECOND,
    INK_PALE,
    INK_LINE, /* lines that must contrast with the coat */
    INK_EAR,
    INK_CLOTH, /* the main colour of accessories */
    INK_TRIM,
    INK_TAIL, /* the tail of a pet that sits in a box */
    INK_RIM,  /* closed eyes and frames around the eyes */
    INK_RING, /* a ring that sets open eyes off from a dark coat */
    INK_PLATE,
    N_INKS
};
static const char *const inks[N_INKS] = {
    "#f0a050", "#b06030", "#fff0d8", "#302030", "#b06831", "#f0b030",
    "#c04030", "#407050", "#302031", "#302032", "#f0d8d0"};
static const char *const plates[] = {"#f2d9cf", "#dbe5cf", "#cfe0ea",
                                     "#f3e3b5", "#e2d8ec", "#cde4dc"};
static const char *const cloths[] = {"#f5b62e", "#c4412f", "#2c6c92",
                                     "#3f7350", "#7b4a92", "#fffaf3"};

struct sheet {
    const char *colours[N_INKS];
    unsigned numbers['z' - 'a' + 1]; /* the pet's number for each class
                                        letter */
    char *svg;
    size_t size;
};

/* Return the template for `species`, or the box if the species has none. */
static const struct common_web_file *
file_of(const char *species)
{
    const struct common_web_file *file = pets_pages + 1;
    const struct common_web_file *box = file;
    char name[64];

    (void)snprintf(name, sizeof(name), "pets/%s.svg", species);
    for (; file->name != NULL && strcmp(file->name, name) != 0; file++) {
        box = strcmp(file->name, "pets/box.svg") == 0 ? file : box;
    }
    return file->name != NULL ? file : box;
}

/* Set the pet's coat colours to entry `n`, modulo the count, of the list
 * `coats`: "#main #second #pale, ...". Returns true if the coat is marked as
 * dark. */
static bool
coat_choose(struct sheet *sheet, const char *coats, unsigned n)
{
    const char *end = strchr(coats, '\n');
    const char *coat = strchr(coats, '#');
    unsigned n_coats = 1;
    const char *c;

    for (c = coat; c < end; c++) {
        n_coats += *c == ',';
    }
    for (n %= n_coats; n > 0; n--) {
        coat = strchr(coat, ',') + 2;
    }
    sheet->colours[INK_MAIN] = coat;
    sheet->colours[INK_SECOND] = coat + COLOUR_SIZE + 1;
    sheet->colours[INK_PALE] = coat + 2 * (COLOUR_SIZE + 1);
    return strncmp(coat + 3 * (COLOUR_SIZE + 1), "dark", 4) == 0;
}

/* Derive the pet's colours and features from the seed `number`. `file` points
 * to the template's list of coats. */
static void
sheet_begin(struct sheet *sheet, const char *file, uint32_t number)
{
    uint32_t rng = number == 0 ? 1 : number;
    const char **colours = sheet->colours;
    unsigned *numbers = sheet->numbers - 'a';
    unsigned cloth;
    unsigned mood;
    bool dark;
    int i;

    for (i = 0; i < 4; i++) {
        (void)next_random(&rng);
    }
    colours[INK_PLATE] = plates[next_random(&rng) % N_OF(plates)];
    dark = coat_choose(sheet, file, next_random(&rng));
    numbers['p'] = next_random(&rng); /* the coat's pattern */
    mood = next_random(&rng) % 7;
    numbers['l'] = mood == 1; /* 'l' and 'r' close the left and the right eye */
    numbers['r'] = mood == 1 || mood == 2;
    numbers['w'] = next_random(&rng); /* the accessory that the pet wears */
    cloth = next_random(&rng) % N_OF(cloths);
    numbers['a'] = next_random(&rng) % 16; /* 'a', 'b' and 'c' select small
                                              variations */
    numbers['b'] = numbers['a'] >> 1;
    numbers['c'] = numbers['a'] >> 2;
    colours[INK_LINE] = dark ? colours[INK_PALE] : "#2a1a2b";
    colours[INK_EAR] = colours[dark ? INK_MAIN : INK_SECOND];
    colours[INK_CLOTH] = cloths[cloth];
    colours[INK_TRIM] =
        cloths[(cloth + 1 + next_random(&rng) % (N_OF(cloths) - 1)) %
               N_OF(cloths)];
    colours[INK_TAIL] = cloths[numbers['c'] % 5];
    colours[INK_RIM] = dark ? "#fffaf3" : "#2a1a2b";
    colours[INK_RING] = dark ? "#f7d98a" : colours[INK_MAIN];
    numbers['q'] = next_random(&rng); /* the side for one-sided features */
}

/* -- SVG output ------------------------------------------------------------ */

/* Return true if a template line belongs in this pet's drawing: it has no
 * class, or one of its classes matches the pet's numbers. */
static bool
is_line_shown(const struct sheet *sheet, const char *line)
{
    const char *class = strstr(line, " class=\"");
    char *end = NULL;

    if (class == NULL) {
        return true;
    }
    for (class += 8; *class >= 'a' && *class <= 'z'; class = end + 1) {
        unsigned number = sheet->numbers[*class - 'a'];
        unsigned n = (unsigned)strtoul(class + 1, &end, 10);

        if (number % n == strtoul(end + 1, &end, 10)) {
            return true;
        }
    }
    return false;
}

static void
add(struct sheet *sheet, const char *text, size_t size)
{
    if (size < SHOP_DRAWING_SIZE - sheet->size) {
        memcpy(sheet->svg + sheet->size, text, size);
        sheet->size += size;
        sheet->svg[sheet->size] = '\0';
    }
}

/* Append the template lines that apply to this pet, in the pet's colours.
 * Starts at `at`, and stops before the first line that begins with `end`. */
static void
draw(struct sheet *sheet, const struct common_web_file *file, const char *at,
     const char *end)
{
    const char *limit = (const char *)file->plain + file->plain_size;
    char line[LINE_SIZE];
    const char *next;
    unsigned i;
    char *c;

    for (; at < limit; at = next) {
        next = memchr(at, '\n', (size_t)(limit - at));
        next = next == NULL ? limit : next + 1;
        (void)snprintf(line, sizeof(line), "%.*s", (int)(next - at), at);
        if (strncmp(line, end, strlen(end)) == 0) {
            return;
        }
        if (!is_line_shown(sheet, line)) {
            continue;
        }
        for (c = strchr(line, '#'); c != NULL; c = strchr(c + 1, '#')) {
            for (i = 0; i < N_INKS; i++) {
                if (strncmp(c, inks[i], COLOUR_SIZE) == 0) {
                    memcpy(c, sheet->colours[i], COLOUR_SIZE);
                    break;
                }
            }
        }
        add(sheet, line, strlen(line));
    }
}

size_t
shop_draw(const char *species, const char *id, bool gone,
          char ret_svg[SHOP_DRAWING_SIZE])
{
    static const char outline[] = "<use xlink:href=\"#gone\"/>\n";
    static const char end[] = "</svg>\n";
    const struct common_web_file *file = file_of(species);
    const char *coats = strchr((const char *)file->plain, '\n') + 1;
    struct sheet sheet = {.size = 0};

    sheet.svg = ret_svg;
    sheet.numbers['g' - 'a'] = gone;
    sheet_begin(&sheet, coats, seed_of(id));
    draw(&sheet, &pets_pages[0], (const char *)pets_pages[0].plain, end);
    draw(&sheet, file, strchr(coats, '\n') + 1, gone ? "<g id=\"pet\">" : end);
    if (gone) {
        add(&sheet, outline, sizeof(outline) - 1);
    }
    add(&sheet, end, sizeof(end) - 1);
    return sheet.size;
}
