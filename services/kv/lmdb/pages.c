/*
 * Checks the pages of an LMDB file before LMDB reads it; of a large file, only
 * the meta pages. LMDB has no checksums and trusts its file: a damaged page can
 * crash the process, hide keys, or cause live pages to be overwritten. This
 * file trusts nothing. Each page must have the right kind and number, keys must
 * be in order, and no page may be used twice, or be both used and free.
 *
 * Pages 0 and 1 are the meta pages, which transactions write alternately. The
 * newer one points to two trees: the free list, and the names of the databases.
 * Each database is another tree.
 */
#include "kv/lmdb/lmdb.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#if MDB_VERSION_MAJOR != 0
#error                                                                         \
    "kvd needs LMDB 0.9: it checks that version's pages, and 1.0 has other ones"
#endif

#define MAGIC 0xbeefc0deu
#define VERSION 1u
#define PAGE_SIZE_MIN 4096u
#define PAGE_SIZE_MAX 32768u
#define NO_PAGE SIZE_MAX
/* The maximum total depth of nested trees. */
#define LEVELS_MAX 64u

/* Flags of a tree. */
#define MANY_VALUES 0x04u
#define NUMBERS 0x08u
#define FLAGS 0xffu

/* -- page format ----------------------------------------------------------- */

/* These structs follow the format of LMDB 0.9, with the machine's byte order
 * and word size. A page is a branch or a leaf of a tree, or a sub-page inside a
 * leaf that holds the values of one key. */

/* A page header. `flags` gives the kind of page. */
struct head {
    size_t number;
    uint16_t pad;
    uint16_t flags;
    uint16_t lower; /* end of the node offsets, which follow the header */
    uint16_t upper; /* start of the nodes, which fill the rest of the page */
};

#define LMDB_BRANCH 0x01u
#define LMDB_LEAF 0x02u
/* overflow page; `lower` and `upper` hold the page count */
#define LMDB_VALUE 0x04u
#define LMDB_META 0x08u
#define LMDB_DIRTY 0x10u
#define LMDB_INSIDE 0x40u /* sub-page inside a leaf */

/* A key, with its child page or its value. */
struct node {
    uint32_t low; /* low bits of the child's page number, or the value's size */
    uint16_t flags; /* in a branch: high bits of the child's page number */
    struct kvs_slice key;
    struct kvs_slice value; /* the bytes stored in the leaf itself */
};

/* the node holds the number of the value's first overflow page */
#define LMDB_IN_PAGES 0x01u
#define LMDB_IS_TREE 0x02u
#define LMDB_HAS_MANY 0x04u /* the node holds a sub-page or a tree of values */

struct page {
    const uint8_t *bytes;
    size_t size;
    bool is_branch;
    bool has_numbers; /* keys are integers, not byte strings */
    unsigned n_nodes;
    size_t upper;
};

/* The keys that a page may contain: from `first`, inclusive, to `end`,
 * exclusive. */
struct bounds {
    struct kvs_slice first;
    struct kvs_slice end; /* no upper bound if `data` is NULL */
};

/* The size of a node's header, which precedes its key. */
#define NODE_HEAD_SIZE 8u

/* Decode node `i` of a page. Returns false if it extends outside the page. */
static bool
node_read(const struct page *page, unsigned i, struct node *ret_node)
{
    struct node node;
    const uint8_t *bytes;
    uint16_t offset;
    uint16_t key_size;
    size_t left;

    memcpy(&offset, page->bytes + sizeof(struct head) + i * sizeof(offset),
           sizeof(offset));
    if (offset < page->upper || offset + NODE_HEAD_SIZE > page->size) {
        return false;
    }
    bytes = page->bytes + offset;
    left = page->size - offset - NODE_HEAD_SIZE;
    memcpy(&node.low, bytes, 4);
    memcpy(&node.flags, bytes + 4, 2);
    memcpy(&key_size, bytes + 6, 2);
    node.key = (struct kvs_slice){bytes + NODE_HEAD_SIZE, key_size};
    node.value = (struct kvs_slice){node.key.data + node.key.size, node.low};
    if (page->is_branch) {
        node.value.size = 0;
    } else if ((node.flags & LMDB_IN_PAGES) != 0) {
        node.value.size = sizeof(size_t);
    }
    if (node.key.size > left || node.value.size > left - node.key.size) {
        return false;
    }
    *ret_node = node;
    return true;
}

static int
key_compare(const struct page *page, struct kvs_slice a, struct kvs_slice b)
{
    size_t numbers[2];

    if (!page->has_numbers) {
        return kvs_slice_compare(a, b);
    }
    memcpy(&numbers[0], a.data, sizeof(numbers[0]));
    memcpy(&numbers[1], b.data, sizeof(numbers[1]));
    return numbers[0] < numbers[1] ? -1 : numbers[0] > numbers[1];
}

/* Return true if `key` sorts after `last` and before the end of `bounds`. A
 * page's first key may equal the lower bound. */
static bool
key_fits(const struct page *page, const struct bounds *bounds,
         struct kvs_slice last, struct kvs_slice key)
{
    int order;

    if (page->has_numbers && key.size != sizeof(size_t)) {
        return false;
    }
    order = last.data == NULL ? -1 : key_compare(page, last, key);
    return (order < 0 || (order == 0 && last.data == bounds->first.data)) &&
           (bounds->end.data == NULL ||
            key_compare(page, key, bounds->end) < 0);
}

static const char *
nodes_check(const struct page *page, const struct bounds *bounds)
{
    struct kvs_slice last = bounds->first;
    size_t end = page->upper;
    struct node node;
    unsigned i;

    for (i = 0; i < page->n_nodes; i++) {
        if (!node_read(page, i, &node)) {
            return "has lost a part";
        }
        end += (NODE_HEAD_SIZE + node.key.size + node.value.size + 1) / 2 * 2;
        if (page->is_branch && i == 0) {
            continue; /* a branch's first key is implicit */
        }
        if (!key_fits(page, bounds, last, node.key)) {
            return "has keys out of order";
        }
        last = node.key;
    }
    return end == page->size ? NULL : "has gaps between its keys";
}

/* Parse and check a branch or leaf: all nodes must lie within the page, with
 * their keys in order and within `bounds`. Returns NULL, or the fault as the
 * end of a sentence about the page. */
static const char *
page_open(const uint8_t *bytes, size_t size, bool has_numbers,
          const struct bounds *bounds, struct page *ret_page)
{
    struct head head;

    memcpy(&head, bytes, sizeof(head));
    if (head.lower < sizeof(head) || head.lower % 2 != 0 ||
        head.upper < head.lower || head.upper > size) {
        return "has a head of no sense";
    }
    *ret_page = (struct page){
        .bytes = bytes,
        .size = size,
        .is_branch = (head.flags & LMDB_BRANCH) != 0,
        .has_numbers = has_numbers,
        .n_nodes = (unsigned)(head.lower - sizeof(head)) / 2,
        .upper = head.upper,
    };
    /* LMDB leaves pages with fewer nodes in the free list's tree, so that tree
     * is exempt. */
    if (!has_numbers && ret_page->n_nodes < (ret_page->is_branch ? 2 : 1)) {
        return "has too few keys";
    }
    return nodes_check(ret_page, bounds);
}

/* Return node `i` of a page that page_open() has accepted. */
static struct node
page_node(const struct page *page, unsigned i)
{
    struct node node = {0};

    (void)node_read(page, i, &node);
    return node;
}

/* Return the number of the page that a branch node points to. */
static size_t
node_child(const struct node *node)
{
    return (size_t)((uint64_t)node->flags << 32 | node->low);
}

/* -- LMDB's file structures ------------------------------------------------ */

struct tree {
    uint32_t pad; /* in the free list's tree: the page size */
    uint16_t flags;
    uint16_t depth;
    size_t n_branches;
    size_t n_leaves;
    size_t n_value_pages;
    size_t n_entries;
    size_t root;
};

struct meta {
    struct head head;
    uint32_t magic;
    uint32_t version;
    size_t address;
    size_t map_size;
    struct tree free;
    struct tree names;
    size_t last_page;
    size_t transaction;
};

struct walk {
    lmdb_entry_fn *visit; /* may be NULL */
    void *arg;
    int fd;
    size_t page_size;
    size_t n_pages;
    uint8_t *seen;    /* one bit for each page */
    uint8_t *buffers; /* one page buffer for each level */
    unsigned level;
    uint8_t *value; /* buffer for a value in overflow pages */
    size_t value_size_max;
    struct common_error *error;
};

/* The state of checking one tree. */
struct job {
    struct walk *walk;
    /* The function that checks each leaf node. */
    bool (*check)(struct job *job, size_t page_no, const struct node *node);
    struct tree tree;
    struct kvs_slice database;
    struct kvs_slice key; /* in a tree of one key's values: that key */
    size_t n_entries;     /* entries seen so far */
};

static bool
damaged(struct walk *walk, size_t page_no, const char *what)
{
    (void)common_error_set(walk->error, RPCRT_DATA_LOSS,
                           "page %zu of data.mdb %s", page_no, what);
    return false;
}

/* -- pages ----------------------------------------------------------------- */

/* Mark `n` pages as accounted for, whether used or free. Returns false, with
 * DATA_LOSS, if one doesn't exist or was already marked. */
static bool
pages_mark(struct walk *walk, size_t first, size_t n)
{
    size_t i;

    if (first < 2 || first > walk->n_pages || n > walk->n_pages - first) {
        return damaged(walk, first, "does not exist, but is needed");
    }
    for (i = first; i < first + n; i++) {
        if ((walk->seen[i / 8] >> i % 8 & 1) != 0) {
            return damaged(walk, i, "is used twice");
        }
        walk->seen[i / 8] |= (uint8_t)(1u << i % 8);
    }
    return true;
}

static bool
bytes_read(struct walk *walk, size_t page_no, uint8_t *bytes, size_t size)
{
    int rc =
        lmdb_in_place_read(walk->fd, bytes, size, page_no * walk->page_size);

    return rc == 0 || damaged(walk, page_no,
                              rc == ENODATA ? "is missing" : "can't be read");
}

/* Read `size` bytes starting at a page, whose header must have `page_no` and
 * `flags`. Returns false, with DATA_LOSS, on failure. */
static bool
page_read(struct walk *walk, size_t page_no, unsigned flags, uint8_t *bytes,
          size_t size)
{
    struct head head;

    if (!bytes_read(walk, page_no, bytes, size)) {
        return false;
    }
    memcpy(&head, bytes, sizeof(head));
    return (head.number == page_no && head.flags == flags) ||
           damaged(walk, page_no, "is not what it should be");
}

/* -- values ---------------------------------------------------------------- */

static bool
value_reserve(struct walk *walk, size_t size)
{
    if (size > walk->value_size_max) {
        free(walk->value);
        walk->value = malloc(size);
        walk->value_size_max = walk->value == NULL ? 0 : size;
    }
    return walk->value != NULL ||
           common_error_no_memory(walk->error) == RPCRT_OK;
}

/* Get a node's value. If it is in overflow pages, mark them and read at most
 * `size` bytes. Returns false on failure. */
static bool
value_read(struct walk *walk, const struct node *node, size_t size,
           struct kvs_slice *ret_value)
{
    struct head head;
    size_t first;
    uint32_t n;

    if ((node->flags & LMDB_IN_PAGES) == 0) {
        *ret_value = node->value;
        return true;
    }
    size = size < node->low ? size : node->low;
    memcpy(&first, node->value.data, sizeof(first));
    if (!pages_mark(walk, first, 1) ||
        !value_reserve(walk, sizeof(head) + size) ||
        !page_read(walk, first, LMDB_VALUE, walk->value, sizeof(head) + size)) {
        return false;
    }
    memcpy(&n, walk->value + offsetof(struct head, lower), sizeof(n));
    *ret_value = (struct kvs_slice){walk->value + sizeof(head), size};
    return n > (sizeof(head) + node->low - 1) / walk->page_size
               ? pages_mark(walk, first + 1, n - 1)
               : damaged(walk, first, "has too few behind it");
}

/* -- trees ----------------------------------------------------------------- */

static bool
leaf_check(struct job *job, size_t page_no, const struct page *page)
{
    unsigned i;

    for (i = 0; i < page->n_nodes; i++) {
        struct node node = page_node(page, i);

        if (!job->check(job, page_no, &node)) {
            return false;
        }
    }
    return true;
}

static bool page_check(struct job *job, size_t page_no, unsigned depth,
                       const struct bounds *bounds);

static bool
branch_check(struct job *job, const struct page *page, unsigned depth,
             const struct bounds *bounds)
{
    struct node node = page_node(page, 0);
    struct bounds inner = *bounds;
    unsigned i;

    for (i = 0; i < page->n_nodes; i++) {
        size_t child = node_child(&node);

        if (i + 1 < page->n_nodes) {
            node = page_node(page, i + 1);
        }
        inner.end = i + 1 < page->n_nodes ? node.key : bounds->end;
        if (!page_check(job, child, depth - 1, &inner)) {
            return false;
        }
        inner.first = inner.end;
    }
    return true;
}

static bool
page_check(struct job *job, size_t page_no, unsigned depth,
           const struct bounds *bounds)
{
    struct walk *walk = job->walk;
    uint8_t *bytes = walk->buffers + walk->level * walk->page_size;
    struct page page;
    const char *wrong;
    bool ok;

    if (depth == 0 || walk->level == LEVELS_MAX) {
        return damaged(walk, page_no, "is at the wrong depth");
    }
    if (!pages_mark(walk, page_no, 1) ||
        !page_read(walk, page_no, depth > 1 ? LMDB_BRANCH : LMDB_LEAF, bytes,
                   walk->page_size)) {
        return false;
    }
    wrong = page_open(bytes, walk->page_size, (job->tree.flags & NUMBERS) != 0,
                      bounds, &page);
    if (wrong != NULL) {
        return damaged(walk, page_no, wrong);
    }
    walk->level++;
    ok = page.is_branch ? branch_check(job, &page, depth, bounds)
                        : leaf_check(job, page_no, &page);
    walk->level--;
    return ok;
}

static bool
tree_check(struct job *job)
{
    const struct bounds all = {{NULL, 0}, {NULL, 0}};
    const struct tree *tree = &job->tree;

    if (tree->root != NO_PAGE &&
        !page_check(job, tree->root, tree->depth, &all)) {
        return false;
    }
    return job->n_entries == tree->n_entries ||
           common_error_set(job->walk->error, RPCRT_DATA_LOSS,
                            "data.mdb has lost some keys, or gained them") ==
               RPCRT_OK;
}

/* -- leaf nodes ------------------------------------------------------------ */

/* Check a node of the free list, which holds a count and then page numbers in
 * descending order. Returns false on failure. */
static bool
free_check(struct job *job, size_t page_no, const struct node *node)
{
    struct kvs_slice list;
    size_t last = job->walk->n_pages;
    size_t n = SIZE_MAX;
    size_t i;

    job->n_entries++;
    if (!value_read(job->walk, node, SIZE_MAX, &list)) {
        return false;
    }
    if (list.size >= sizeof(n)) {
        memcpy(&n, list.data, sizeof(n));
    }
    if (n >= list.size / sizeof(n)) {
        return damaged(job->walk, page_no, "has a list cut short");
    }
    for (i = 1; i <= n; i++) {
        size_t number;

        memcpy(&number, list.data + i * sizeof(number), sizeof(number));
        if (number >= last) {
            return damaged(job->walk, page_no, "has a list out of order");
        }
        if (!pages_mark(job->walk, number, 1)) {
            return false;
        }
        last = number;
    }
    return true;
}

static bool
entry_visit(struct job *job, struct kvs_slice key, struct kvs_slice value)
{
    const struct walk *walk = job->walk;

    job->n_entries++;
    if (walk->visit != NULL) {
        walk->visit(walk->arg, job->database, key, value);
    }
    return true;
}

/* Check one of a key's multiple values, which LMDB stores as the key of a node.
 * Returns false on failure. */
static bool
one_of_many_check(struct job *job, size_t page_no, const struct node *node)
{
    return node->flags == 0 && node->low == 0
               ? entry_visit(job, job->key, node->key)
               : damaged(job->walk, page_no, "has a value of no sense");
}

static bool
many_check(struct job *job, size_t page_no, const struct node *node)
{
    const struct bounds all = {{NULL, 0}, {NULL, 0}};
    struct job inner = {.walk = job->walk,
                        .check = one_of_many_check,
                        .database = job->database,
                        .key = node->key};
    struct page page;
    struct head head;
    const char *wrong;
    bool ok;

    if ((node->flags & LMDB_IS_TREE) != 0) {
        memcpy(&inner.tree, node->value.data, sizeof(inner.tree));
        ok = (inner.tree.flags == 0 ||
              damaged(job->walk, page_no, "has values of no sense")) &&
             tree_check(&inner);
    } else {
        memcpy(&head, node->value.data, sizeof(head));
        wrong =
            (head.flags | LMDB_DIRTY) != (LMDB_LEAF | LMDB_INSIDE | LMDB_DIRTY)
                ? "has values of no sense"
                : page_open(node->value.data, node->value.size, false, &all,
                            &page);
        ok = wrong == NULL ? leaf_check(&inner, page_no, &page)
                           : damaged(job->walk, page_no, wrong);
    }
    job->n_entries += inner.n_entries;
    return ok;
}

static bool
entry_check(struct job *job, size_t page_no, const struct node *node)
{
    bool many = (job->tree.flags & MANY_VALUES) != 0;
    struct kvs_slice value;

    if (many && ((node->flags == LMDB_HAS_MANY &&
                  node->value.size >= sizeof(struct head)) ||
                 (node->flags == (LMDB_HAS_MANY | LMDB_IS_TREE) &&
                  node->value.size == sizeof(struct tree)))) {
        return many_check(job, page_no, node);
    }
    if (node->flags != 0 && (many || node->flags != LMDB_IN_PAGES)) {
        return damaged(job->walk, page_no, "has a value of no sense");
    }
    if (!value_read(job->walk, node, job->walk->page_size - sizeof(struct head),
                    &value)) {
        return false;
    }
    value.size = node->low;
    return entry_visit(job, node->key, value);
}

static bool
name_check(struct job *job, size_t page_no, const struct node *node)
{
    struct job inner = {
        .walk = job->walk, .check = entry_check, .database = node->key};

    job->n_entries++;
    if (node->flags != LMDB_IS_TREE || node->value.size != sizeof(inner.tree)) {
        return damaged(job->walk, page_no, "names no database");
    }
    memcpy(&inner.tree, node->value.data, sizeof(inner.tree));
    return (inner.tree.flags & ~MANY_VALUES) == 0
               ? tree_check(&inner)
               : damaged(job->walk, page_no, "names a database of no sense");
}

/* -- the file -------------------------------------------------------------- */

static bool
meta_read(struct walk *walk, size_t page_no, struct meta *ret_meta)
{
    uint8_t bytes[sizeof(*ret_meta)];

    if (!page_read(walk, page_no, LMDB_META, bytes, sizeof(bytes))) {
        return false;
    }
    memcpy(ret_meta, bytes, sizeof(*ret_meta));
    return (ret_meta->magic == MAGIC && ret_meta->version == VERSION &&
            ret_meta->free.pad >= PAGE_SIZE_MIN &&
            ret_meta->free.pad <= PAGE_SIZE_MAX &&
            (ret_meta->free.pad & (ret_meta->free.pad - 1)) == 0 &&
            (ret_meta->free.flags & FLAGS) == NUMBERS &&
            ret_meta->names.flags == 0) ||
           damaged(walk, page_no, "has a head of no sense");
}

/* Read both meta pages, and put the newer one in `ret_meta`. Returns false on
 * failure. Transaction numbers are consecutive, and even ones write page 0, so
 * a damaged number is detected. */
static bool
metas_read(struct walk *walk, struct meta *ret_meta)
{
    struct meta metas[2];
    struct stat status;
    size_t newer;

    if (!meta_read(walk, 0, &metas[0])) {
        return false;
    }
    walk->page_size = metas[0].free.pad;
    if (!meta_read(walk, 1, &metas[1])) {
        return false;
    }
    newer = metas[1].transaction > metas[0].transaction;
    *ret_meta = metas[newer];
    walk->n_pages = ret_meta->last_page + 1;
    if (fstat(walk->fd, &status) != 0 ||
        ret_meta->last_page >= (uint64_t)status.st_size / walk->page_size) {
        (void)common_error_set(walk->error, RPCRT_DATA_LOSS,
                               "data.mdb has lost its end");
        return false;
    }
    return (metas[1].free.pad == walk->page_size &&
            (ret_meta->transaction == 0 ||
             (ret_meta->transaction % 2 == newer &&
              ret_meta->transaction == metas[!newer].transaction + 1))) ||
           damaged(walk, newer, "does not go with the other one");
}

static bool
file_check(struct walk *walk, uint64_t size_max)
{
    struct meta meta;
    struct job free_pages = {.walk = walk, .check = free_check};
    struct job names = {.walk = walk, .check = name_check};

    if (!metas_read(walk, &meta)) {
        return false;
    }
    if (walk->n_pages > size_max / walk->page_size) {
        return true;
    }
    walk->seen = calloc(walk->n_pages / 8 + 1, 1);
    walk->buffers = malloc(LEVELS_MAX * walk->page_size);
    if (walk->seen == NULL || walk->buffers == NULL) {
        return common_error_no_memory(walk->error) == RPCRT_OK;
    }
    free_pages.tree = meta.free;
    free_pages.tree.flags = NUMBERS;
    names.tree = meta.names;
    return tree_check(&free_pages) && tree_check(&names);
}

enum rpcrt_code
lmdb_pages_check(const char *path, uint64_t size_max, lmdb_entry_fn *visit,
                 void *arg, struct common_error *ret_error)
{
    struct walk walk = {.visit = visit,
                        .arg = arg,
                        .fd = open(path, O_RDONLY | O_CLOEXEC),
                        .page_size = PAGE_SIZE_MIN,
                        .error = ret_error};
    bool ok;

    if (walk.fd < 0) {
        return common_error_errno(ret_error, RPCRT_INTERNAL, errno,
                                  "open data.mdb");
    }
    ok = file_check(&walk, size_max);
    free(walk.seen);
    free(walk.buffers);
    free(walk.value);
    (void)close(walk.fd);
    return ok ? RPCRT_OK : ret_error->code;
}
