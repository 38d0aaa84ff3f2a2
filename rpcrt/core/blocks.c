/*
 * Shelves of blocks of one size each, four to a doubling. The block that was freed
 * last is taken first, as it may still be in a cache. No thread waits for the lock: one
 * that does not get it uses malloc(), and so does a child of fork().
 */
#include "core/blocks.h"

#include "core/asan.h"
#include "core/clock.h"
#include "core/lock.h"
#include "core/timer.h"
#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Smaller blocks come from malloc() quickly, and larger ones are too rare. */
#define SIZE_MIN_BITS 12
#define SIZE_MAX_BITS 24
#define N_SHELVES ((SIZE_MAX_BITS - SIZE_MIN_BITS) * 4)
#define LOOK_NS (500 * RPCRT__MS)

/* glibc gives the end of its heap back to the system as soon as 128 KiB of it are
 * free. With messages that come and go in batches that is all the time, and the
 * pages are cleared again each time. It leaves twice as much alone as the largest
 * block had that was freed, but of those here it sees none: so it gets one. */
#define LESSON_SIZE ((size_t)512 << 10)

struct block {
    struct block *next;
};

struct shelf {
    struct block *first;
    unsigned n;
    unsigned n_idle;  /* the fewest since the timer has looked */
    uint64_t kept_at; /* blocks.n_kept when it last got a block */
};

static uint64_t give_back(void *unused, uint64_t now_ns);

static struct {
    pthread_mutex_t lock;
    bool taught; /* malloc() has seen one of LESSON_SIZE */
    struct rpcrt__timer timer;
    bool watched;    /* the timer is set */
    uint64_t n_kept; /* counts the blocks that were kept, as a clock */
    size_t kept;
    struct shelf shelves[N_SHELVES];
} blocks = {.lock = PTHREAD_MUTEX_INITIALIZER,
            .timer = RPCRT__TIMER_OF_ALL(give_back)};

/* The shelf for a size, whose blocks have *ret_room bytes; NULL: none is. */
static struct shelf *
shelf_for(size_t size, size_t *ret_room)
{
    unsigned bits = SIZE_MIN_BITS;
    size_t step;

    *ret_room = size;
    if (size <= (size_t)1 << SIZE_MIN_BITS || size > (size_t)1
                                                         << SIZE_MAX_BITS) {
        return NULL;
    }
    while (size > (size_t)2 << bits) {
        bits++;
    }
    step = ((size_t)1 << bits) / 4;
    *ret_room = (size + step - 1) / step * step;
    return &blocks.shelves[(bits - SIZE_MIN_BITS) * 4 + *ret_room / step - 5];
}

/* Return the size of a shelf's blocks. */
static size_t
room_of(unsigned shelf)
{
    return ((size_t)1 << (SIZE_MIN_BITS + shelf / 4)) / 4 * (shelf % 4 + 5);
}

/* [locked] */
static struct block *
take(struct shelf *shelf, size_t room)
{
    struct block *block = shelf->first;

    RPCRT__HOLDS(&blocks.lock);
    if (block != NULL) {
        shelf->first = block->next;
        shelf->n--;
        shelf->n_idle = shelf->n < shelf->n_idle ? shelf->n : shelf->n_idle;
        blocks.kept -= room;
    }
    return block;
}

/* [locked] */
static void
teach_malloc(void)
{
    void *volatile lesson = malloc(LESSON_SIZE); /* not to be optimized out */

    RPCRT__HOLDS(&blocks.lock);
    free(lesson);
    blocks.taught = true;
}

void *
rpcrt__block_alloc(size_t size)
{
    size_t room;
    struct shelf *shelf = shelf_for(size, &room);
    struct block *block = NULL;

    if (shelf != NULL && pthread_mutex_trylock(&blocks.lock) == 0) {
        if (!blocks.taught) {
            teach_malloc();
        }
        block = take(shelf, room);
        pthread_mutex_unlock(&blocks.lock);
    }
    return block != NULL ? block : malloc(room);
}

/* False if there is no room, or no thread to give it back. [locked] */
static bool
keep(struct shelf *shelf, size_t room, struct block *block)
{
    RPCRT__HOLDS(&blocks.lock);
    if (blocks.kept + room > RPCRT__BLOCKS_KEPT_MAX || rpcrt__asan_watches()) {
        return false;
    }
    blocks.watched = blocks.watched ||
                     rpcrt__timer_set(&blocks.timer, rpcrt__now_ns() + LOOK_NS);
    if (!blocks.watched) {
        return false;
    }
    block->next = shelf->first;
    shelf->first = block;
    shelf->n++;
    shelf->kept_at = ++blocks.n_kept;
    blocks.kept += room;
    return true;
}

/* Make room for a block on `shelf`, at the cost of the least recently used other shelves. Otherwise
 * blocks of an earlier size would fill the cache. Returns a list of blocks to free. [locked] */
static struct block *
evict(const struct shelf *shelf, size_t room)
{
    struct block *evicted = NULL;

    RPCRT__HOLDS(&blocks.lock);
    while (blocks.kept + room > RPCRT__BLOCKS_KEPT_MAX) {
        struct shelf *oldest = NULL;
        struct block *block;

        for (unsigned i = 0; i < N_SHELVES; i++) {
            struct shelf *other = &blocks.shelves[i];

            if (other != shelf && other->first != NULL &&
                (oldest == NULL || other->kept_at < oldest->kept_at)) {
                oldest = other;
            }
        }
        if (oldest == NULL) {
            break;
        }
        block = take(oldest, room_of((unsigned)(oldest - blocks.shelves)));
        block->next = evicted;
        evicted = block;
    }
    return evicted;
}

void
rpcrt__block_free(void *block, size_t size)
{
    size_t room;
    struct shelf *shelf = shelf_for(size, &room);
    struct block *evicted = NULL;
    bool kept = false;

    if (block != NULL && shelf != NULL &&
        pthread_mutex_trylock(&blocks.lock) == 0) {
        evicted = evict(shelf, room);
        kept = keep(shelf, room, block);
        pthread_mutex_unlock(&blocks.lock);
    }
    if (!kept) {
        free(block);
    }
    while (evicted != NULL) {
        struct block *next = evicted->next;

        free(evicted);
        evicted = next;
    }
}

size_t
rpcrt__blocks_kept(void)
{
    size_t kept;

    pthread_mutex_lock(&blocks.lock);
    kept = blocks.kept;
    pthread_mutex_unlock(&blocks.lock);
    return kept;
}

/* Cut off the last blocks of a shelf, which nobody has needed since the last
 * look; `all`: the others too. [locked] */
static struct block *
cut(struct shelf *shelf, size_t room, bool all)
{
    struct block **end = &shelf->first;
    struct block *rest;
    unsigned n_stay = all ? 0 : shelf->n - shelf->n_idle;

    RPCRT__HOLDS(&blocks.lock);
    for (unsigned i = 0; i < n_stay; i++) {
        end = &(*end)->next;
    }
    rest = *end;
    *end = NULL;
    blocks.kept -= (shelf->n - n_stay) * room;
    shelf->n = n_stay;
    shelf->n_idle = n_stay;
    return rest;
}

/* Free idle blocks of `room` bytes, and return their pages to the system. malloc() would
 * keep the pages, and an idle process would stay larger because of this cache. */
static void
free_all(struct block *block, size_t room)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);

    while (block != NULL) {
        struct block *next = block->next;
        size_t before = page - (uintptr_t)block % page;

        if (before + page <= room) {
            (void)madvise((char *)block + before, (room - before) / page * page,
                          MADV_DONTNEED);
        }
        free(block);
        block = next;
    }
}

/* Runs twice a second while there are blocks, and at the end of the thread. */
static uint64_t
give_back(void *unused, uint64_t now_ns)
{
    struct block *idle[N_SHELVES];
    bool watched;

    (void)unused;
    if (pthread_mutex_trylock(&blocks.lock) != 0) {
        return rpcrt__now_ns() + LOOK_NS;
    }
    for (unsigned i = 0; i < N_SHELVES; i++) {
        idle[i] = cut(&blocks.shelves[i], room_of(i), now_ns == RPCRT__NEVER);
    }
    watched = blocks.kept > 0;
    blocks.watched = watched;
    pthread_mutex_unlock(&blocks.lock);
    for (unsigned i = 0; i < N_SHELVES; i++) {
        free_all(idle[i], room_of(i));
    }
    return watched ? now_ns + LOOK_NS : RPCRT__NEVER;
}
