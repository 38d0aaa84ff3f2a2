/*
 * The part of the builder that is compiled into programs, so that setting or appending a
 * number needs no call. Don't use these names in a program. Changing a number or a struct
 * here needs a new RPCRT_ABI.
 */

#ifdef __cplusplus
#define RPCRT__CAST(type, pointer) static_cast<type>(pointer)
#define RPCRT__REINTERPRET(type, value) reinterpret_cast<type>(value)
#else
#define RPCRT__CAST(type, pointer) ((type)(pointer))
#define RPCRT__REINTERPRET(type, value) ((type)(value))
#endif

/* Most arguments are constants, which leave little of a function, but only if the compiler
 * optimizes. */
#if defined(__OPTIMIZE__) && !defined(__OPTIMIZE_SIZE__)
#define RPCRT__EXPANDED RPCRT_INLINE __attribute__((always_inline))
#else
#define RPCRT__EXPANDED RPCRT_INLINE
#endif

/* The low bits of `how`. The others hold the member's offset, or 0 if the path has several
 * steps. */
#define RPCRT__LIST_ITEM 1u /* append to the field */
#define RPCRT__BORROW 2u    /* don't copy the value */
#define RPCRT__MESSAGE 4u   /* the value is a message, which may be NULL */
#define RPCRT__NEW 8u       /* there is no value: get or create a message */
#define RPCRT__FLAG_BITS 4

/* The words of a cache. They depend only on the C types at its use, so threads that race to
 * fill it store the same values. */
enum {
    RPCRT__CHECKED,     /* rpcrt__stamp() of a message; stored last */
    RPCRT__MARK_OFFSET, /* of the case or the has_ flag; without one, of the member */
    RPCRT__MARK,
    RPCRT__IS_BOOL,
    RPCRT__FIRST_STEP
};

/* The unused end of a list's array. */
struct rpcrt__list_room {
    const void *member; /* the list's pointer to the array */
    char *at;
    char *end;
};

#define RPCRT__N_ROOMS 8u

struct __attribute__((may_alias)) rpcrt__builder_head {
    enum rpcrt_code code;
    struct rpcrt__list_room *rooms; /* those of recent lists; may be NULL */
};

/* -- values ---------------------------------------------------------------- */

#ifdef __SIZEOF_INT128__
typedef __uint128_t rpcrt__widest;
#else
typedef uint64_t rpcrt__widest;
#endif

RPCRT__EXPANDED bool
rpcrt__true(void)
{
    return true;
}

RPCRT__EXPANDED union rpcrt_builder_value
rpcrt__no_value(void)
{
    union rpcrt_builder_value value = {0};

    return value;
}

/* Keep what an int32 or a bool needs of an integer: the low half, and whether it is 0. */
RPCRT__EXPANDED union rpcrt_builder_value
rpcrt__fold(rpcrt__widest number)
{
    union rpcrt_builder_value value = {RPCRT__CAST(uint32_t, number)};

    value.number |= RPCRT__CAST(uint64_t, number != 0) << 32;
    return value;
}

/* Read a value. `size` is that of a number, and 0 for any other value. */
RPCRT__EXPANDED union rpcrt_builder_value
rpcrt__load(const void *address, size_t size, bool is_bytes)
{
    union rpcrt_builder_value value = {0};
    uint32_t half;

    if (is_bytes) {
        value.pointer = address;
    } else if (size == 0) {
        __builtin_memcpy(&value.pointer, address, sizeof value.pointer);
    } else if (size == sizeof half) {
        __builtin_memcpy(&half, address, sizeof half);
        value.number = half;
    } else {
        __builtin_memcpy(&value.number, address, sizeof value.number);
    }
    return value;
}

RPCRT__EXPANDED void
rpcrt__write_number(void *to, uint64_t number, size_t size, bool is_bool)
{
    uint32_t half = is_bool ? number != 0 : RPCRT__CAST(uint32_t, number);

    if (size == sizeof half) {
        __builtin_memcpy(to, &half, sizeof half);
    } else {
        __builtin_memcpy(to, &number, sizeof number);
    }
}

/* -- lists ----------------------------------------------------------------- */

/* Return the only place for a list's room. Neighbouring lists get different ones. */
RPCRT__EXPANDED struct rpcrt__list_room *
rpcrt__list_room_for(struct rpcrt__list_room *rooms, const void *member)
{
    return &rooms[RPCRT__REINTERPRET(uintptr_t, member) / (2 * sizeof(void *)) %
                  RPCRT__N_ROOMS];
}

/* Return true if a room follows a list's last item. It doesn't if the program has
 * changed the list. */
RPCRT__EXPANDED bool
rpcrt__list_room_follows(const struct rpcrt__list_room *room, const void *member, size_t n,
                    size_t size)
{
    uintptr_t array;

    __builtin_memcpy(&array, member, sizeof array);
    return room->member == member &&
           RPCRT__REINTERPRET(uintptr_t, room->at) == array + n * size;
}

/* Add an item to a list that has room, and return its address. */
RPCRT__EXPANDED void *
rpcrt__list_room_take(struct rpcrt__list_room *room, size_t *n, size_t size)
{
    char *item = room->at;

    room->at = item + size;
    ++*n;
    return item;
}

/* -- fields ---------------------------------------------------------------- */

RPCRT__EXPANDED const struct rpcrt__builder_head *
rpcrt__head(const struct rpcrt_builder *builder)
{
    return RPCRT__CAST(const struct rpcrt__builder_head *,
                       RPCRT__CAST(const void *, builder));
}

/* Find a list's room. Returns false if the list is full, or isn't among the recent ones. */
RPCRT__EXPANDED bool
rpcrt__find_room(const struct rpcrt_builder *builder, const void *member, size_t n,
                 size_t size, struct rpcrt__list_room **ret_room)
{
    if (!rpcrt__head(builder)->rooms) {
        return false;
    }
    *ret_room = rpcrt__list_room_for(rpcrt__head(builder)->rooms, member);
    return rpcrt__list_room_follows(*ret_room, member, n, size) &&
           (*ret_room)->at != (*ret_room)->end;
}

/* Identify a message's descriptor. Even without one, the result differs from an empty cache. */
RPCRT__EXPANDED uintptr_t
rpcrt__stamp(const void *message)
{
    return RPCRT__REINTERPRET(
               uintptr_t,
               RPCRT__CAST(const ProtobufCMessage *, message)->descriptor) +
           1;
}

RPCRT__EXPANDED bool
rpcrt__is_cached(const uintptr_t *cache, const void *message)
{
    return __atomic_load_n(&cache[RPCRT__CHECKED], __ATOMIC_ACQUIRE) ==
           rpcrt__stamp(message);
}

RPCRT__EXPANDED uintptr_t
rpcrt__word(const uintptr_t *cache, size_t index)
{
    return __atomic_load_n(&cache[index], __ATOMIC_RELAXED);
}

/* Return true if a use may store a number without the library. */
RPCRT__EXPANDED bool
rpcrt__is_quick(const struct rpcrt_builder *builder, const void *message,
                size_t how, const uintptr_t *cache)
{
    return how >> RPCRT__FLAG_BITS != 0 && builder && message &&
           rpcrt__head(builder)->code == RPCRT_OK &&
           rpcrt__is_cached(cache, message);
}

RPCRT__EXPANDED bool
rpcrt__is_bool(const uintptr_t *cache, size_t size)
{
    return size == sizeof(protobuf_c_boolean) &&
           rpcrt__word(cache, RPCRT__IS_BOOL) != 0;
}

/* The next three functions work like rpcrt_builder_edit(). A macro picks one by the member's type,
 * so that the compiler expands only that one. `size` is that of a number. */
RPCRT__EXPANDED void
rpcrt__store_any(struct rpcrt_builder *builder, void *message, const char *path,
                 size_t how, uintptr_t *cache, union rpcrt_builder_value value,
                 size_t size)
{
    (void)size;
    (void)rpcrt_builder_edit(builder, message, path, how, cache, value);
}

RPCRT__EXPANDED void
rpcrt__set_number(struct rpcrt_builder *builder, void *message, const char *path,
                  size_t how, uintptr_t *cache, union rpcrt_builder_value value,
                  size_t size)
{
    char *start = RPCRT__CAST(char *, message);

    if (__builtin_expect(rpcrt__is_quick(builder, message, how, cache), 1)) {
        rpcrt__write_number(start + rpcrt__word(cache, RPCRT__MARK_OFFSET),
                            rpcrt__word(cache, RPCRT__MARK), sizeof(uint32_t),
                            false);
        rpcrt__write_number(start + (how >> RPCRT__FLAG_BITS), value.number, size,
                            rpcrt__is_bool(cache, size));
    } else {
        (void)rpcrt_builder_edit(builder, message, path, how, cache, value);
    }
}

RPCRT__EXPANDED void
rpcrt__append_number(struct rpcrt_builder *builder, void *message,
                     const char *path, size_t how, uintptr_t *cache,
                     union rpcrt_builder_value value, size_t size)
{
    if (__builtin_expect(rpcrt__is_quick(builder, message, how, cache), 1)) {
        void *member = RPCRT__CAST(char *, message) + (how >> RPCRT__FLAG_BITS);
        size_t *n = RPCRT__CAST(size_t *, member) - 1; /* n_x precedes x */
        struct rpcrt__list_room *room;

        if (__builtin_expect(rpcrt__find_room(builder, member, *n, size, &room), 1)) {
            rpcrt__write_number(rpcrt__list_room_take(room, n, size), value.number,
                                size, rpcrt__is_bool(cache, size));
            return;
        }
    }
    (void)rpcrt_builder_edit(builder, message, path, how, cache, value);
}
