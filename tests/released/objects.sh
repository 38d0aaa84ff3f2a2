#!/bin/sh
# C and C++ objects define and need the same symbols as with a release's headers, however they use
# an inline function or a wrapper. So stubs, --wrap and preloaded libraries go on working.
#   sh tests/released/objects.sh [COMMIT]
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
tar xJf "$top/tests/released/${1:-d03f1030}/programs.tar.xz" include
wrapped=$(sed -n 's/^#define \(rpcrt_[a-z_]*\) \1_inline$/\1/p' include/rpcrt/*.h)
inline=$(cd include/rpcrt && sed -n '/^RPCRT_INLINE/ { n; s/(.*//p; }' call.h ctx.h http.h server.h stream.h)
[ -n "$wrapped" ] && [ -n "$inline" ]

headers() {
    printf '#include <rpcrt/%s.h>\n' rpcrt actor details http json otlp
}
undefine() {
    for name in $wrapped; do echo "#undef $name"; done
}
# Take each function's address, and ask for its type.
addresses() {
    for name in $wrapped $inline; do
        echo "__typeof__($name) *typed_$name = $name; void (*cast_$name)(void) = (void (*)(void))&$name;"
    done
}
listen='enum rpcrt_code rpcrt_server_listen(struct rpcrt_server *s, const char *a, const struct rpcrt_tls *t)'
call='int call(void) { return rpcrt_server_listen(0, "", 0) + (rpcrt_server_listen)(0, "", 0); }'
own="#include <rpcrt/status.h>
RPCRT_BEGIN_DECLS struct rpcrt_server; struct rpcrt_tls; $listen; RPCRT_END_DECLS"
stub="$listen { return RPCRT_DATA_LOSS; }"

{ headers && addresses && echo "$call"; } >plain.c
{ headers && undefine && addresses && echo "$call"; } >undefined.c
{ echo '#define RPCRT_NO_INLINE' && headers && addresses && echo "$call $stub"; } >no_inline.c
{ echo "$own" && echo 'int early(void) { return rpcrt_server_listen(0, "", 0); }' && headers && echo "$call"; } >declared_before.c
{ headers && echo "$listen;" && undefine && echo "$listen; size_t rpcrt_call_writable(struct rpcrt_call *);" &&
    addresses; } >declared_after.c
{ headers && undefine && echo "$stub"; } >stub.c
# An overload would reject these uses, and clang reserves names with __ in C++.
{ headers && cat; } >strict.c <<'C'
#ifdef __cplusplus
template <class Result, class... Parameters> void bind(Result (*)(Parameters...));
void use(void) { bind(rpcrt_call_writable); bind(rpcrt_server_listen); }
#else
void use(void *callback)
{
    rpcrt_ctx_on_writable(0, callback, 0);
    rpcrt_http_call(0, 0, 0, callback, 0);
    (void)!rpcrt_server_set_prefetch(0, "", callback, 0);
}
#endif
C
cat >wrap.c <<'C'
#include <rpcrt/server.h>

RPCRT_BEGIN_DECLS
enum rpcrt_code
__wrap_rpcrt_server_listen_sized(struct rpcrt_server *s, const char *a, const struct rpcrt_tls *t, size_t size)
{
    return size == sizeof *t ? RPCRT_DATA_LOSS : RPCRT_UNKNOWN;
}
RPCRT_END_DECLS

int
main(void)
{
    __typeof__(rpcrt_server_listen) *volatile pointer = rpcrt_server_listen;

    return rpcrt_server_listen(0, "", 0) != RPCRT_DATA_LOSS || pointer(0, "", 0) != RPCRT_DATA_LOSS;
}
C

# symbols INCLUDE SOURCE: the object's global symbols, with their kinds and visibilities.
symbols() {
    # shellcheck disable=SC2086 # several words
    $compiler $level -fvisibility=hidden -Werror -I"$1" -c -o object.o "$2"
    readelf -sW object.o | awk '$5 == "GLOBAL" || $5 == "WEAK" { print $5, $6, $7 == "UND", $8 }' | sort
}

failed=0
for compiler in gcc clang 'g++ -x c++' 'clang++ -x c++'; do
    for level in -O0 -O2; do
        for source in plain.c undefined.c no_inline.c declared_before.c declared_after.c stub.c; do
            [ "$compiler $source" != 'clang++ -x c++ stub.c' ] || continue # it needs RPCRT_NO_INLINE
            symbols include "$source" >released
            symbols "$top/rpcrt/include" "$source" >today
            grep -q rpcrt_server_listen released
            diff released today || { echo "objects: $compiler $level $source has other symbols" && failed=1; }
        done
        # shellcheck disable=SC2086 # several words
        $compiler $level -I"$top/rpcrt/include" -o wrap wrap.c -Wl,--wrap=rpcrt_server_listen_sized
        ./wrap || { echo "objects: $compiler $level: --wrap misses a call" && failed=1; }
    done
    case $compiler in clang*) reserved=-Wreserved-identifier ;; *) reserved= ;; esac
    for include in include "$top/rpcrt/include"; do
        # shellcheck disable=SC2086 # several words
        $compiler -Wall -Wextra $reserved -Werror -I"$include" -fsyntax-only strict.c ||
            { echo "objects: $compiler rejects strict.c with $include" && failed=1; }
    done
    echo "objects: $compiler is done"
done
exit "$failed"
