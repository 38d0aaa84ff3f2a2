/*
 * The handler of ListPets: scans an index, filters the pets, and fills a page.
 *
 * A page of results needs one scan of a list and one read of the records it
 * points to. With the session lookup, that makes three round trips, however
 * large the catalogue is.
 *
 * The scan filters by species and availability, and by price range if the list
 * is sorted by price. The other filters are text, and price in a list by name
 * or age. They are checked against the records, up to 1,000 for each page. The
 * records are read after the index, so a pet that changed in between is
 * filtered by its current state.
 */
#include "petstore/handlers.h"
#include "common/ids.h"
#include "petstore/pet_index.h"
#include "petstore/job.h"
#include "petstore/money.h"
#include "petstore/pet_fields.h"
#include "petstore/pet_record.h"
#include "petstore/reject.h"
#include "petstore/search.h"
#include "petstore/text.h"

#include <inttypes.h>
#include <string.h>

/* The maximum number of pets that are examined for one page. */
#define SHOP_LIST_SCAN_MAX 1000u
#define PAGE_DEFAULT 20u
#define PAGE_MAX 100u
#define TEXT_MAX 100u

/* The state of one ListPets call. */
struct listing {
    const struct shop_service *service;
    struct rpcrt_ctx *ctx;
    struct common_work *work;
    const Petstore__V1__ListPetsRequest *request;
    Petstore__V1__ListPetsReply *reply;

    char *species; /* the filter, in stored form; "": all species */
    char *words;   /* the search text, in SHOP_FORM_WORDS */
    uint32_t page_size;
    int64_t price_min;
    int64_t price_max;
    const char *scope;       /* the filters and sort order that page tokens are
                                bound to */
    struct common_span span; /* the range of index keys to scan */
    bool by_name;            /* the scanned list is sorted by name */
    /* the span holds only pets that should match the filters, so `page_size`
     * keys should fill a page */
    bool complete;
    char prefix[SHOP_INDEX_KEY_SIZE];
    char first[SHOP_INDEX_KEY_SIZE];
    char end[SHOP_INDEX_KEY_SIZE];
    char after[SHOP_INDEX_KEY_SIZE];
};

static enum rpcrt_code
invalid(struct rpcrt_ctx *ctx, const char *text)
{
    return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "%s", text);
}

/* -- request validation ---------------------------------------------------- */

static enum rpcrt_code
request_check(const struct listing *list)
{
    const Petstore__V1__ListPetsRequest *request = list->request;

    if (request->species[0] != '\0' &&
        !shop_text_ok(request->species, 1, SHOP_SPECIES_MAX)) {
        return invalid(list->ctx, "species: expected up to 40 characters, "
                                  "controls excluded");
    }
    if (!shop_text_ok(request->text, 0, TEXT_MAX)) {
        return invalid(list->ctx, "text: expected up to 100 characters, "
                                  "controls excluded");
    }
    if (request->price_min < 0 || request->price_max < 0) {
        return invalid(list->ctx, "price_min, price_max: below zero");
    }
    if (protobuf_c_enum_descriptor_get_value(
            &petstore__v1__list_pets_request__sort__descriptor,
            (int)request->sort) == NULL) {
        return invalid(list->ctx, "sort: unknown");
    }
    return RPCRT_OK;
}

static enum rpcrt_code
listing_begin(struct listing *list)
{
    const Petstore__V1__ListPetsRequest *request = list->request;
    enum rpcrt_code code = request_check(list);
    const char *text;

    if (code != RPCRT_OK) {
        return code;
    }
    list->species =
        shop_text_form_copy(list->ctx, request->species, SHOP_FORM_SPECIES);
    list->words =
        shop_text_form_copy(list->ctx, request->text, SHOP_FORM_WORDS);
    text = shop_text_form_copy(list->ctx, request->text, SHOP_FORM_SEARCH);
    if (list->species == NULL || list->words == NULL || text == NULL) {
        return rpcrt_ctx_no_memory(list->ctx);
    }
    list->page_size = request->page_size == 0          ? PAGE_DEFAULT
                      : request->page_size <= PAGE_MAX ? request->page_size
                                                       : PAGE_MAX;
    list->price_min = request->price_min;
    list->price_max =
        request->price_max == 0 || request->price_max > SHOP_PRICE_MAX
            ? SHOP_PRICE_MAX
            : request->price_max;
    /* The texts contain no newline, so different queries can't have the same
     * scope. */
    list->scope = common_work_format(
        list->work, "pets\n%s\n%" PRId64 "\n%" PRId64 "\n%s\n%d\n%d",
        list->species, list->price_min, list->price_max, text,
        request->with_unavailable, (int)request->sort);
    return list->scope == NULL ? common_work_fail(list->work, list->ctx)
                               : RPCRT_OK;
}

/* -- index range ----------------------------------------------------------- */

static enum shop_order
order_of(Petstore__V1__ListPetsRequest__Sort sort)
{
    switch (sort) {
    case PETSTORE__V1__LIST_PETS_REQUEST__SORT__NAME:
        return SHOP_ORDER_NAME;
    case PETSTORE__V1__LIST_PETS_REQUEST__SORT__NEWEST:
        return SHOP_ORDER_NEWEST;
    default:
        return SHOP_ORDER_PRICE;
    }
}

/* Narrow the span to the requested price range if the list is sorted by price.
 * In other lists, the range must be checked against each pet's record. */
static void
span_set_prices(struct listing *list, enum shop_order order)
{
    bool all = list->price_min <= 1 && list->price_max == SHOP_PRICE_MAX;

    if (order != SHOP_ORDER_PRICE || all) {
        list->complete = list->complete && all;
        return;
    }
    shop_index_price(list->prefix, list->price_min, list->first);
    shop_index_price(list->prefix, list->price_max + 1, list->end);
    list->span.first = list->first;
    list->span.end = list->end;
}

static enum rpcrt_code
span_set_token(struct listing *list)
{
    const char *token = list->request->page_token;

    if (token[0] == '\0') {
        return RPCRT_OK;
    }
    if (!common_page_token_read(list->scope, token, list->after,
                                sizeof(list->after)) ||
        strncmp(list->after, list->prefix, strlen(list->prefix)) != 0) {
        return shop_reject(
            list->ctx, RPCRT_INVALID_ARGUMENT, PAGE_TOKEN_INVALID,
            "the page token is invalid, or belongs to another list or query");
    }
    list->span.after = list->after;
    return RPCRT_OK;
}

static enum rpcrt_code
span_make(struct listing *list)
{
    Petstore__V1__ListPetsRequest__Sort sort = list->request->sort;
    enum shop_order order = order_of(sort);

    shop_index_prefix(
        list->request->with_unavailable ? SHOP_SCOPE_ALL : SHOP_SCOPE_FREE,
        order, list->species[0] == '\0' ? NULL : list->species, list->prefix);
    list->by_name = order == SHOP_ORDER_NAME;
    list->complete = list->words[0] == '\0';
    list->span.first = list->prefix;
    list->span.keys_only = true;
    list->span.reverse =
        sort == PETSTORE__V1__LIST_PETS_REQUEST__SORT__NEWEST ||
        sort == PETSTORE__V1__LIST_PETS_REQUEST__SORT__PRICE_DESCENDING;
    span_set_prices(list, order);
    list->span.limit = list->complete ? list->page_size : SHOP_LIST_SCAN_MAX;
    return span_set_token(list);
}

/* -- filling the page ------------------------------------------------------ */

/* An index entry, and the pet that it refers to. */
struct found {
    const char *key; /* the index key, in the current format; see
                        pet_repair.h */
    struct common_record pet;
    struct common_record other; /* the entry at `key`, read only if the scanned
                                   key has the old format */
};

/* The maximum number of store operations that found_read() queues. */
#define FOUND_OPERATIONS 2u
/* Queue the reads for the index entry `key` for the next common_read_now().
 * Returns the number of operations that were queued. */
static size_t
found_read(struct listing *list, const char *key, struct found *ret_found)
{
    char now[SHOP_INDEX_KEY_SIZE];

    *ret_found = (struct found){.key = key};
    shop_pet_read(list->work, shop_index_id(key), &ret_found->pet);
    if (!list->by_name || !shop_index_is_old_format(key, now)) {
        return 1;
    }
    common_read(list->work, now, &petstore__record__pet__descriptor,
                &ret_found->other);
    ret_found->key = ret_found->other.key;
    return 2;
}

/* Return true if the pet should be listed at this index entry. A pet with a
 * non-ASCII name may also have stale or duplicate entries, which are
 * skipped. */
static bool
belongs(const struct listing *list, const struct found *found)
{
    return !list->by_name || !shop_index_beyond_ascii(found->key) ||
           (found->other.revision == 0 &&
            shop_pet_has_key(shop_pet_of(&found->pet), found->key));
}

/* Return true if `pet` exists and matches the request's filters. The record may
 * have changed since the index was scanned, and only the record has the
 * untruncated texts. */
static bool
matches(const struct listing *list, const Petstore__Record__Pet *pet)
{
    return pet != NULL &&
           (list->request->with_unavailable ||
            pet->status == PETSTORE__V1__PET_STATUS__AVAILABLE) &&
           (list->species[0] == '\0' ||
            shop_text_same(pet->species, list->species, SHOP_FORM_SPECIES)) &&
           pet->price >= list->price_min && pet->price <= list->price_max &&
           shop_search_finds(pet, list->words);
}

/* Add the matching pets among the `n` entries of `found` to the reply, until
 * the page is full. Sets `ret_n` to the number of entries examined. */
static enum rpcrt_code
add_matches(struct listing *list, const struct found *found, size_t n,
            size_t *ret_n)
{
    Petstore__V1__ListPetsReply *reply = list->reply;
    size_t i;

    for (i = 0; i < n && reply->n_pets < list->page_size; i++) {
        const Petstore__Record__Pet *pet = shop_pet_of(&found[i].pet);

        if (!matches(list, pet) || !belongs(list, &found[i])) {
            continue;
        }
        reply->pets[reply->n_pets] =
            shop_pet_message(list->service, list->ctx, pet);
        if (reply->pets[reply->n_pets] == NULL) {
            return rpcrt_ctx_no_memory(list->ctx);
        }
        reply->n_pets++;
    }
    *ret_n = i;
    return RPCRT_OK;
}

/* Read the pets of the index keys in `page` in batches, and add the matching
 * pets to the reply until it is full. Sets `ret_n_scanned` to the number of
 * keys examined. */
static enum rpcrt_code
scan_pets(struct listing *list, const struct common_page *page,
          size_t *ret_n_scanned)
{
    struct found found[COMMON_OPERATIONS_MAX];
    size_t n_scanned = 0;

    while (n_scanned < page->n_records &&
           list->reply->n_pets < list->page_size) {
        size_t operations = 0;
        size_t n = 0;
        enum rpcrt_code code;

        while (n_scanned + n < page->n_records &&
               operations + FOUND_OPERATIONS <= COMMON_OPERATIONS_MAX) {
            operations +=
                found_read(list, page->records[n_scanned + n].key, &found[n]);
            n++;
        }
        if (common_read_now(list->work) != RPCRT_OK) {
            return common_work_fail(list->work, list->ctx);
        }
        code = add_matches(list, found, n, &n);
        if (code != RPCRT_OK) {
            return code;
        }
        n_scanned += n;
    }
    *ret_n_scanned = n_scanned;
    return RPCRT_OK;
}

static enum rpcrt_code
page_make(struct listing *list)
{
    struct common_page page;
    size_t n_scanned = 0;
    enum rpcrt_code code;

    list->reply->pets = rpcrt_ctx_alloc(
        list->ctx, list->page_size * sizeof(list->reply->pets[0]));
    if (list->reply->pets == NULL) {
        return rpcrt_ctx_no_memory(list->ctx);
    }
    if (common_scan(list->work, &list->span, NULL, &page) != RPCRT_OK) {
        return common_work_fail(list->work, list->ctx);
    }
    code = scan_pets(list, &page, &n_scanned);
    if (code == RPCRT_OK && n_scanned > 0 &&
        (n_scanned < page.n_records || page.more)) {
        code = common_page_token_for_reply(list->ctx, list->scope,
                                           page.records[n_scanned - 1].key,
                                           &list->reply->next_page_token);
    }
    return code;
}

static enum rpcrt_code
list_pets(struct shop_job *job)
{
    struct listing list = {.service = job->service,
                           .ctx = job->ctx,
                           .work = job->work,
                           .request = job->request,
                           .reply = job->reply};
    enum rpcrt_code code = listing_begin(&list);

    if (code == RPCRT_OK) {
        code = span_make(&list);
    }
    return code == RPCRT_OK ? page_make(&list) : code;
}

enum rpcrt_code
shop_pets_list(void *self, struct rpcrt_ctx *ctx,
               const Petstore__V1__ListPetsRequest *request,
               Petstore__V1__ListPetsReply *reply)
{
    return shop_job_run(self, ctx, SHOP_VISITOR, list_pets, request, reply);
}
