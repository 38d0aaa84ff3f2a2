#include "petstore/pet_repair.h"

#include "petstore/pet_record.h"
#include "petstore/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void
end_pass(struct shop_passes *passes)
{
    *passes = (struct shop_passes){.complete = true, .done = !passes->unclean};
}

/* -- spelling -------------------------------------------------------------- */

/* A pass reads one key per species, unless that is too long for a key. */

/* The maximum number of index keys that one tick reads. */
#define SPECIES_MAX 64u

static bool
is_normalised(const char *species)
{
    char *normalised = shop_text_form(species, SHOP_FORM_SPECIES);
    bool is = normalised != NULL && strcmp(normalised, species) == 0;

    free(normalised);
    return is;
}

/* Move the cursor past all pets of the species in `key`. The slash after the
 * species is replaced with '0', the next byte value, which sorts before any
 * longer species. */
static void
skip_species(struct shop_spelling *spelling, const char *key)
{
    /* The species is the fourth part: see pet_index.h. */
    const char *slash = strchr(key, '/');

    for (unsigned i = 1; i < 4 && slash != NULL; i++) {
        slash = strchr(slash + 1, '/');
    }
    (void)snprintf(spelling->after, sizeof(spelling->after), "%.*s0",
                   (int)(slash != NULL ? (size_t)(slash - key) : strlen(key)),
                   key);
}

/* Rewrite the pet of the index `key` with its species in normal form. Unless it is
 * known to need no change, the pass is unclean. Returns the work's status. */
static enum rpcrt_code
repair_species(struct common_work *work, const char *key,
               struct shop_passes *passes)
{
    const Petstore__Record__Pet *before;
    Petstore__Record__Pet after;
    struct common_record record;
    enum rpcrt_code code;
    char *species;

    shop_pet_read(work, shop_index_id(key), &record);
    code = common_read_now(work);
    passes->unclean |= code != RPCRT_OK;
    if (code != RPCRT_OK || record.message == NULL) {
        return code;
    }
    before = shop_pet_of(&record);
    species = shop_text_form(before->species, SHOP_FORM_SPECIES);
    passes->unclean |= species == NULL;
    if (species != NULL && strcmp(species, before->species) != 0) {
        passes->unclean = true;
        after = *before;
        after.species = species;
        common_expect(work, &record);
        shop_pet_put(work, before, &after);
        code = common_commit(work);
    }
    free(species);
    return code;
}

/* Check the next species in the index, and repair one of its pets if necessary.
 * Returns false at the end of a pass, or if the store failed. */
static bool
check_next_species(struct shop_spelling *spelling, struct common_work *work)
{
    struct common_span span = {.keys_only = true, .limit = 1};
    char prefix[SHOP_INDEX_KEY_SIZE];
    char species[SHOP_INDEX_SPECIES_SIZE];
    struct common_page page;
    const char *key;

    shop_index_prefix(SHOP_SCOPE_ALL, SHOP_ORDER_PRICE, NULL, prefix);
    if (spelling->after[0] == '\0') {
        skip_species(spelling, prefix); /* skip the list of all species */
    }
    *strrchr(prefix, '*') = '\0';
    span.first = prefix;
    span.after = spelling->after;
    if (common_scan(work, &span, NULL, &page) != RPCRT_OK) {
        return false;
    }
    if (page.n_records == 0) {
        spelling->after[0] = '\0';
        end_pass(&spelling->passes);
        return false;
    }
    key = page.records[0].key;
    shop_index_species(key, species);
    /* If the key's species may be truncated, only each pet's record can show
     * whether it is normal. */
    if (strlen(species) < SHOP_INDEX_SPECIES_SIZE - 1 &&
        is_normalised(species)) {
        skip_species(spelling, key);
        return true;
    }
    (void)snprintf(spelling->after, sizeof(spelling->after), "%s", key);
    return repair_species(work, key, &spelling->passes) == RPCRT_OK;
}

bool
shop_spelling_tick(void *arg)
{
    struct shop_spelling *spelling = arg;
    struct common_work *work;
    bool going;
    unsigned n;

    if (spelling->passes.done) {
        return false;
    }
    work = common_work_new(spelling->service->store, NULL, "spelling");
    going = work != NULL;
    for (n = 0; n < SPECIES_MAX && going; n++) {
        going = check_next_species(spelling, work);
    }
    common_work_free(work);
    return going && !spelling->passes.complete;
}

/* -- sorting --------------------------------------------------------------- */

/* The number of keys that one tick checks. Their pets are read in one
 * request. */
#define ROUND_MAX COMMON_OPERATIONS_MAX

/* Check the keys in `page` that have non-ASCII names against their pets, and
 * replace the wrong keys. Returns true if all were right. */
static bool
repair_keys(struct common_work *work, const struct common_page *page)
{
    struct common_record pets[ROUND_MAX];
    const char *keys[ROUND_MAX];
    bool were_right = true;
    size_t n = 0;
    size_t i;

    for (i = 0; i < page->n_records; i++) {
        if (shop_index_beyond_ascii(page->records[i].key)) {
            keys[n] = page->records[i].key;
            shop_pet_read(work, shop_index_id(keys[n]), &pets[n]);
            n++;
        }
    }
    if (n == 0 || common_read_now(work) != RPCRT_OK) {
        return n == 0;
    }
    for (i = 0; i < n; i++) {
        enum rpcrt_code code = RPCRT_OK;

        if (!shop_pet_has_key(shop_pet_of(&pets[i]), keys[i])) {
            were_right = false;
            shop_pet_repair_key(work, &pets[i], keys[i]);
            code = common_commit(work);
        }
        /* ABORTED means that the pet changed meanwhile. The next pass checks
         * its key again. */
        if (code != RPCRT_OK && code != RPCRT_ABORTED) {
            break;
        }
    }
    return were_right;
}

bool
shop_sorting_tick(void *arg)
{
    struct shop_sorting *sorting = arg;
    struct common_work *work;
    struct common_span span = {.keys_only = true, .limit = ROUND_MAX};
    char prefix[SHOP_INDEX_KEY_SIZE];
    struct common_page page;
    bool more = false;

    if (sorting->passes.done) {
        return false;
    }
    work = common_work_new(sorting->service->store, NULL, "sorting");
    shop_index_prefix(sorting->scope, SHOP_ORDER_NAME, NULL, prefix);
    *strrchr(prefix, '*') = '\0'; /* cover the lists of every species */
    span.first = prefix;
    span.after = sorting->after[0] == '\0' ? NULL : sorting->after;
    if (work != NULL && common_scan(work, &span, NULL, &page) == RPCRT_OK) {
        more = page.more || sorting->scope == SHOP_SCOPE_ALL;
        if (page.more) {
            (void)snprintf(sorting->after, sizeof(sorting->after), "%s",
                           page.records[page.n_records - 1].key);
        } else {
            sorting->after[0] = '\0';
            sorting->scope = more ? SHOP_SCOPE_FREE : SHOP_SCOPE_ALL;
        }
        sorting->passes.unclean |= !repair_keys(work, &page);
        if (!more) {
            end_pass(&sorting->passes);
        }
    }
    common_work_free(work);
    return more && !sorting->passes.complete;
}
