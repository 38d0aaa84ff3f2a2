/*
 * Character classes here are ASCII, whatever the locale, because protoc accepts
 * no other letters in names.
 */
#include "names.h"

#include <string.h>

char *
name_join(struct pool *pool, const char *scope, const char *name)
{
    size_t scope_size = scope == NULL ? 0 : strlen(scope);
    size_t size = name == NULL ? 0 : strlen(name);
    char *joined = pool_alloc(pool, scope_size + 1 + size + 1), *at = joined;

    if (scope_size > 0) {
        memcpy(at, scope, scope_size);
        at += scope_size;
        *at++ = '.';
    }
    if (size > 0) {
        memcpy(at, name, size);
    }
    return joined;
}

bool
name_is_within(const char *name, const char *scope)
{
    size_t size = strlen(scope);

    return strncmp(name, scope, size) == 0 &&
           (name[size] == '\0' || name[size] == '.');
}

static bool
is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

static bool
is_lower(char c)
{
    return c >= 'a' && c <= 'z';
}

static bool
is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool
is_alnum(char c)
{
    return is_upper(c) || is_lower(c) || is_digit(c);
}

static char
to_upper(char c)
{
    return is_lower(c) ? (char)(c - 'a' + 'A') : c;
}

static char
to_lower(char c)
{
    return is_upper(c) ? (char)(c - 'A' + 'a') : c;
}

char *
name_snake(struct pool *pool, const char *name)
{
    char *snake = pool_alloc(pool, 2 * strlen(name) + 1);
    char before = '\0';
    size_t i, n = 0;

    for (i = 0; name[i] != '\0'; before = name[i], i++) {
        bool word =
            is_upper(name[i]) && (is_lower(before) || is_digit(before) ||
                                  (is_upper(before) && is_lower(name[i + 1])));

        if ((word || !is_alnum(name[i])) && n > 0 && snake[n - 1] != '_') {
            snake[n++] = '_';
        }
        if (is_alnum(name[i])) {
            snake[n++] = to_lower(name[i]);
        }
    }
    if (n > 0 && snake[n - 1] == '_') {
        snake[n - 1] = '\0';
    }
    return snake;
}

char *
name_upper(struct pool *pool, const char *name)
{
    char *upper = pool_copy(pool, name, strlen(name));
    size_t i;

    for (i = 0; upper[i] != '\0'; i++) {
        upper[i] = to_upper(upper[i]);
    }
    return upper;
}

char *
name_of_path(struct pool *pool, const char *path)
{
    char *name =
        pool_format(pool, "%s%s", is_digit(path[0]) ? "file_" : "", path);
    size_t i;

    for (i = 0; name[i] != '\0'; i++) {
        if (!is_alnum(name[i])) {
            name[i] = '_';
        }
    }
    return name;
}

char *
name_of_guard(struct pool *pool, const char *path, const char *kind)
{
    static const char digits[] = "0123456789abcdef";
    char *name = pool_alloc(pool, 3 * strlen(path) + 1);
    size_t n = 0;

    for (; *path != '\0'; path++) {
        if (is_alnum(*path)) {
            name[n++] = *path;
        } else {
            name[n++] = '_';
            name[n++] = digits[(unsigned char)*path >> 4];
            name[n++] = digits[(unsigned char)*path & 15];
        }
    }
    return pool_format(pool, "RPCRT_GEN_%s_%s_H", name, name_upper(pool, kind));
}

enum c_case { C_TYPE, C_LOWER, C_UPPER };

/* Append one component of a type's name, in CamelCase, to `out` at offset `n`.
 * Returns the new length. */
static size_t
add_type_part(char *out, size_t n, const char *part, size_t size)
{
    bool word = true;
    size_t i;

    for (i = 0; i < size; i++) {
        if (part[i] != '_') {
            out[n++] = word ? to_upper(part[i]) : part[i];
        }
        word = part[i] == '_';
    }
    return n;
}

/* Append one component of a name, in lower or upper case, to `out` at offset
 * `n`. An underscore goes before each capital that follows a character which
 * isn't a capital. Returns the new length. */
static size_t
add_part(char *out, size_t n, const char *part, size_t size, bool upper)
{
    bool was_upper = true;
    size_t i;

    for (i = 0; i < size; i++) {
        if (is_upper(part[i]) && !was_upper) {
            out[n++] = '_';
        }
        out[n++] = upper ? to_upper(part[i]) : to_lower(part[i]);
        was_upper = is_upper(part[i]);
    }
    return n;
}

static char *
name_c(struct pool *pool, const char *full_name, enum c_case c_case)
{
    char *out = pool_alloc(pool, 2 * strlen(full_name) + 1);
    const char *part = full_name;
    size_t n = 0;

    while (*part != '\0') {
        size_t size = strcspn(part, ".");

        if (size > 0 && n > 0) {
            out[n++] = '_';
            out[n++] = '_';
        }
        if (c_case == C_TYPE) {
            n = add_type_part(out, n, part, size);
        } else {
            n = add_part(out, n, part, size, c_case == C_UPPER);
        }
        part += size + (part[size] == '.');
    }
    return out;
}

char *
name_c_type(struct pool *pool, const char *full_name)
{
    return name_c(pool, full_name, C_TYPE);
}

char *
name_c_lower(struct pool *pool, const char *full_name)
{
    return name_c(pool, full_name, C_LOWER);
}

char *
name_c_upper(struct pool *pool, const char *full_name)
{
    return name_c(pool, full_name, C_UPPER);
}

/* No word in the next two lists is longer. Most generated names are. */
#define WORD_SIZE_MAX 24

/* Words to which protoc-gen-c adds an underscore. */
static const char avoided_words[] =
    " and and_eq asm auto bitand bitor bool break case catch char class "
    "compl const const_cast continue default delete do double dynamic_cast "
    "else enum explicit extern false float for friend goto if inline int "
    "long mutable namespace new not not_eq operator or or_eq private "
    "protected public register reinterpret_cast return short signed sizeof "
    "static static_cast struct switch template this throw true try typedef "
    "typeid typename union unsigned using virtual void volatile wchar_t "
    "while xor xor_eq ";

/* Other words that can't be used as names: C11 and C++17 keywords, types that
 * protoc-gen-c's structs use, and macros of compilers and common headers. */
static const char other_words[] =
    " EOF FILE NULL _Alignas _Alignof _Atomic _Bool _Complex _Decimal128 "
    "_Decimal32 _Decimal64 _Float128 _Float16 _Float32 _Float32x _Float64 "
    "_Float64x _Generic _Imaginary _Noreturn _Pragma alignas alignof "
    "char16_t char32_t constexpr decltype errno export i386 int32_t int64_t "
    "linux noexcept nullptr protobuf_c_boolean restrict size_t "
    "static_assert thread_local typeof uint32_t uint64_t unix "
    "__alignof __alignof__ __asm __asm__ __attribute __attribute__ __const "
    "__extension__ __func__ __inline __inline__ __int128 __label__ "
    "__linux __linux__ __null __restrict __restrict__ __signed __thread "
    "__typeof __typeof__ __unix __unix__ __volatile __volatile__ ";

bool
name_is_among(const char *name, const char *words)
{
    size_t length = strcspn(name, " ");
    const char *at = words;

    while (length > 0 && name[length] == '\0' &&
           (at = strstr(at + 1, name)) != NULL) {
        if (at[-1] == ' ' && at[length] == ' ') {
            return true;
        }
    }
    return false;
}

char *
name_c_field(struct pool *pool, const char *name)
{
    char *lower = pool_copy(pool, name, strlen(name));
    size_t i;

    for (i = 0; lower[i] != '\0'; i++) {
        lower[i] = to_lower(lower[i]);
    }
    return name_is_among(lower, avoided_words) ? pool_format(pool, "%s_", lower)
                                               : lower;
}

bool
name_is_macro(const char *name)
{
    return strcmp(name, "assert") == 0 || strcmp(name, "offsetof") == 0;
}

bool
name_is_taken(const char *name)
{
    return strncmp(name, "ProtobufC", 9) == 0 ||
           (strlen(name) <= WORD_SIZE_MAX &&
            (name_is_among(name, avoided_words) ||
             name_is_among(name, other_words)));
}

bool
name_is_identifier(const char *name)
{
    size_t size = strspn(name, "_abcdefghijklmnopqrstuvwxyz"
                               "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789");

    return size > 0 && name[size] == '\0' && !is_digit(name[0]);
}

bool
name_is_full(const char *name)
{
    bool begins = true; /* at the start of a component, where digits are
                           invalid */
    size_t i;

    for (i = 0; name[i] != '\0'; i++) {
        if (name[i] == '.' && !begins) {
            begins = true;
            continue;
        }
        if ((!is_alnum(name[i]) && name[i] != '_') ||
            (begins && is_digit(name[i]))) {
            return false;
        }
        begins = false;
    }
    return i == 0 || !begins;
}
