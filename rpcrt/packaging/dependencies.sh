#!/bin/sh
# List everything that the build needs and that is missing or too old, and exit with status 1 if
# the list is not empty. Download nothing.
#   sh rpcrt/packaging/dependencies.sh
# make passes its settings and findings in the environment; see CHECK_ENV in dependencies.mk.
# Commands and flags are lists of words, and each_library calls functions by name.
# shellcheck disable=SC2086,SC2317
set -u
here=$(dirname "$0")
# shellcheck source=rpcrt/transport/nng/common.sh
. "$here/../transport/nng/common.sh"

work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
flags="$USER_CPPFLAGS $USER_CFLAGS"
problems='' debian='' fedora='' alpine=''

# report PROBLEM [DEBIAN FEDORA ALPINE [ADVICE...]]: add a problem to the list, with the names of
# the packages that solve it in each distribution.
report() {
    problems="$problems
  * $1"
    [ $# -gt 1 ] || return 0
    debian="$debian $2" fedora="$fedora $3" alpine="$alpine $4"
    shift 4
    for advice; do
        problems="$problems
      $advice"
    done
}

have() {
    command -v "${1:-}" >/dev/null
}

first_error() {
    { grep -E 'error|undefined|cannot find|not found' "$work/log" || cat "$work/log"; } |
        sed -n "1{s|$work/||g; s|^/[^ ]*/ld[^ /]*: ||; p;}"
}

# -- programs -----------------------------------------------------------------------

# older VERSION MINIMUM: succeed if VERSION is below MINIMUM. Only the first two numbers count.
older() {
    old_major=${1%%.*} old_minor=${1#*.}
    [ "$old_major" -lt "${2%.*}" ] ||
        { [ "$old_major" -eq "${2%.*}" ] && [ "${old_minor%%.*}" -lt "${2#*.}" ]; }
}

# program NAME MINIMUM COMMAND DEBIAN FEDORA ALPINE [ADVICE]: report a program that is missing or
# older than MINIMUM. Return 1 if COMMAND prints no version.
program() {
    name=$1 minimum=$2 command=$3
    shift 3
    found=$($command --version 2>/dev/null | grep -oE '[0-9]+\.[0-9]+(\.[0-9]+)?' | head -n 1)
    if [ -z "$found" ]; then
        report "$name $minimum or later: can't run '$command'" "$@"
        return 1
    elif older "$found" "$minimum"; then
        report "$name $minimum or later: '$command' is $found" "$@"
    fi
}

check_protobuf() {
    if program protoc 3.12 "$PROTOC" protobuf-compiler protobuf-compiler protobuf-dev; then
        [ -f "$PROTO/google/protobuf/compiler/plugin.proto" ] ||
            report "protobuf's .proto files: google/protobuf/compiler/plugin.proto is not in $PROTO" \
                libprotoc-dev protobuf-devel protobuf-dev 'If they are elsewhere: PROTO=DIRECTORY'
    else
        debian="$debian libprotoc-dev" fedora="$fedora protobuf-devel"
    fi
    have protoc-gen-c ||
        report 'protoc-gen-c: not on the PATH' protobuf-c-compiler protobuf-c-compiler protobuf-c-compiler
}

# -- the compiler ---------------------------------------------------------------------

# compile ARGUMENT...: build the C program on standard input for the target.
compile() {
    cat >"$work/test.c"
    # The flags may contain quotes, since make passes them to a shell, so they need eval.
    eval "$CC $flags -w -o \"\$work/test\" \"\$work/test.c\" $*" >"$work/log" 2>&1
}

# Print a program that needs all that we ask of the compiler and of the C library.
print_basics() {
    cat <<'END'
#include <limits.h>
#include <stdatomic.h>
#if !defined __linux__ || !defined __has_include
#error "not Linux, or no __has_include"
#endif
#if defined __GLIBC__ && __GLIBC_MINOR__ < 26
#error "old glibc"
#endif
#include <linux/futex.h>
int main(void) { return 0; }
END
}

# Report what is wrong with the compiler. Return 1 if it can't be used to check the libraries.
check_compiler() {
    if ! have $CC; then
        report "a C compiler: can't run '$CC'" 'gcc libc6-dev' gcc build-base 'For another one: CC=COMMAND'
        return 1
    fi
    if ! printf '#include <stdio.h>\nint main(void) { return 0; }\n' | compile "$LDFLAGS"; then
        report "a C compiler that works: '$CC' can't build a program with these flags" \
            'gcc libc6-dev' 'gcc glibc-devel' build-base "$(first_error)"
        return 1
    fi
    print_basics | compile -std=c11 "$LDFLAGS" && return
    if grep -q 'old glibc' "$work/log"; then
        report "glibc 2.26 or later, or musl: '$CC' builds for glibc 2.$(macro limits.h __GLIBC_MINOR__)"
    elif grep -q 'linux/futex.h' "$work/log"; then
        report "the kernel's headers: no linux/futex.h" linux-libc-dev kernel-headers linux-headers
    else
        report "a C11 compiler for Linux, such as gcc or clang: '$CC' is none" gcc gcc build-base \
            "$(first_error)"
    fi
}

check_binutils() {
    for tool in "$AR" "$NM" "$OBJCOPY"; do
        have $tool || report "binutils: can't run '$tool'" binutils binutils binutils \
            'For other ones: AR=COMMAND, NM=COMMAND, OBJCOPY=COMMAND'
    done
}

# compile_for_host INCLUDE EXIT_CODE LIBS: build $work/host with HOSTCC. It is a program with the
# line INCLUDE, whose main() returns the expression EXIT_CODE.
compile_for_host() {
    printf '%s\nint main(void) { return %s; }\n' "$1" "$2" >"$work/host.c"
    eval "$HOSTCC $HOST_FLAGS -w -o \"\$work/host\" \"\$work/host.c\" $3" >"$work/log" 2>&1
}

# Check that there is a plugin, or a compiler for one, for this machine: the build runs the plugin.
check_plugin() {
    if [ -n "$HOSTPLUGIN" ]; then
        found=$("$HOSTPLUGIN" --version 2>/dev/null </dev/null)
        if [ ! -f "$HOSTPLUGIN" ] || [ "$found" != "protoc-gen-rpcrt $VERSION" ]; then
            report "HOSTPLUGIN=$HOSTPLUGIN: not the path of a protoc-gen-rpcrt $VERSION for this machine"
        fi
        return
    fi
    # Without CROSS, the other checks report why a program can't be built.
    if ! compile_for_host '#include <protobuf-c/protobuf-c.h>' '!protobuf_c_version()' "$HOST_LIBS"; then
        [ -z "$CROSS" ] || report "a compiler and protobuf-c for this machine: HOSTCC='$HOSTCC' fails" \
            'gcc libprotobuf-c-dev' 'gcc protobuf-c-devel' 'build-base protobuf-c-dev' "$(first_error)"
        compile_for_host '' 0 '' || return 0
    fi
    "$work/host" >"$work/log" 2>&1 ||
        report "a compiler for this machine: the programs of '$HOSTCC' don't run here" '' '' '' \
            'To cross-compile: HOSTCC=COMPILER, or HOSTPLUGIN=FILE for a ready plugin'
}

# -- libraries ------------------------------------------------------------------------

# each_library ACTION: run, for each library that these settings need,
#   ACTION NAME HEADER FUNCTION VERSION_TEST VERSION_MACRO LIBS DEBIAN FEDORA ALPINE [ADVICE]
each_library() {
    $1 'protobuf-c 1.3 or later' protobuf-c/protobuf-c.h protobuf_c_version \
        'PROTOBUF_C_VERSION_NUMBER >= 1003000' PROTOBUF_C_VERSION "$PROTOBUF_LIBS" \
        libprotobuf-c-dev protobuf-c-devel protobuf-c-dev
    [ -z "$ATOMIC_LIBS" ] ||
        $1 'libatomic, for this processor' stdlib.h abort 1 '' "$ATOMIC_LIBS" libatomic1 libatomic libatomic
    [ "$NNG" != system ] ||
        $1 'nng 1, for NNG=system' nng/nng.h nng_version 'NNG_MAJOR_VERSION == 1' NNG_MAJOR_VERSION \
            "$CORE_LIBS" libnng-dev nng-devel nng-dev
    [ -z "$WITH_TLS" ] ||
        $1 'mbedTLS 2.28 or later' 'mbedtls/ssl.h mbedtls/version.h' mbedtls_ssl_init \
            'MBEDTLS_VERSION_NUMBER >= 0x021c0000' MBEDTLS_VERSION_STRING "$TLS_LIBS" \
            libmbedtls-dev mbedtls-devel mbedtls-dev 'To build without it: TLS=no'
    [ -n "$WITH_HTTP" ] || return 0
    no_http='To build without it: HTTP=no'
    $1 'nghttp2 1.50 or later' nghttp2/nghttp2.h nghttp2_version 'NGHTTP2_VERSION_NUM >= 0x013200' \
        NGHTTP2_VERSION "$NGHTTP2_LIBS" libnghttp2-dev libnghttp2-devel nghttp2-dev "$no_http"
    [ -z "$WITH_HTTPS" ] ||
        $1 'OpenSSL 3 or later' openssl/ssl.h SSL_new 'OPENSSL_VERSION_MAJOR >= 3' OPENSSL_VERSION_TEXT \
            "$OPENSSL_LIBS" libssl-dev openssl-devel openssl-dev 'To build without it: HTTPS=no'
    $1 zlib zlib.h deflate 1 '' "$ZLIB_LIBS" zlib1g-dev zlib-devel zlib-dev "$no_http"
    [ -z "$LLHTTP_LIBS" ] ||
        $1 llhttp llhttp.h llhttp_init 1 '' "$LLHTTP_LIBS" libllhttp-dev llhttp-devel llhttp-dev "$no_http"
    [ "$SCOPE" = all ] || return 0
    only_lib='Only the services need it. To build without them: make install-lib'
    $1 Jansson jansson.h json_object 1 '' "$JANSSON_LIBS" libjansson-dev jansson-devel jansson-dev "$only_lib"
    $1 LMDB lmdb.h mdb_env_open 1 '' "$LMDB_LIBS" liblmdb-dev lmdb-devel lmdb-dev "$only_lib"
    $1 libsodium sodium/core.h sodium_init 1 '' "$SODIUM_LIBS" libsodium-dev libsodium-devel libsodium-dev "$only_lib"
    $1 utf8proc utf8proc.h utf8proc_map 1 '' "$UTF8PROC_LIBS" libutf8proc-dev utf8proc-devel utf8proc-dev "$only_lib"
}

# Print C code that compiles and links only if a library is usable.
print_use() {
    printf '#include <%s>\n' $2
    printf '#if !(%s)\n#error "wrong version"\n#endif\n' "$4"
    printf 'void (*volatile use_%s)(void) = (void (*)(void))%s;\n' "$3" "$3"
}

print_libs() {
    printf '%s ' "$6"
}

# macro HEADERS NAME: print the value of a macro.
macro() {
    { printf '#include <%s>\n' $1 && echo "value $2"; } | compile -E -P &&
        sed -n '/^value /{s/^value //; s/"//g; p;}' "$work/test"
}

check_library() {
    { print_use "$@" && echo 'int main(void) { return 0; }'; } | compile "$LDFLAGS" "$6" -pthread && return
    if grep -q 'wrong version' "$work/log"; then
        problem="$1: found $(macro "$2" "$5")"
    elif grep -qE "${2%% *}.*(No such file|not found)" "$work/log"; then
        problem="$1: no ${2%% *}"
    else
        problem="$1: $(first_error)"
    fi
    shift 6
    report "$problem" "$@"
}

# Without a compiler, look for the library's header in the usual folders and in those of the flags.
find_header() {
    for folder in /usr/include /usr/local/include $flags; do
        [ ! -f "$folder/${2%% *}" ] || return 0
    done
    problem="$1: no ${2%% *}"
    shift 6
    report "$problem" "$@"
}

# One program tests everything at once. Only if it fails do we look for the causes.
check_compiler_and_libraries() {
    if { print_basics && each_library print_use; } |
        compile "$LDFLAGS" "$(each_library print_libs)" "$ATOMIC_LIBS" -pthread; then
        check_binutils
    elif check_compiler; then
        check_binutils
        each_library check_library
    else
        each_library find_header
    fi
}

# -- the sources of nng and llhttp ------------------------------------------------------

# Print why the build can't download anything, or nothing if it can.
why_no_download() {
    if [ "$PACKAGES" = no ]; then
        echo 'PACKAGES=no forbids downloading it'
    elif ! have apt-get; then
        echo 'there is no apt to download it'
    fi
}

# Print the version of the nng in NNG_SOURCE, or nothing if it has none.
nng_source_version() {
    if [ -f "$NNG_SOURCE" ]; then
        header=$(tar -tf "$NNG_SOURCE" | grep -E '^(\./)?([^/]*/)?include/nng/nng\.h$' | head -n 1)
        mkdir -p "$work/include/nng"
        [ -n "$header" ] && tar -xOf "$NNG_SOURCE" "$header" >"$work/include/nng/nng.h" && version_of "$work"
    else
        version_of "$NNG_SOURCE"
    fi 2>/dev/null
}

check_nng_source() {
    why=
    if [ -n "$NNG_SOURCE" ]; then
        found=$(nng_source_version)
        is_accepted "$found" || why="NNG_SOURCE=$NNG_SOURCE is ${found:+nng }${found:-no source of nng}"
    elif [ ! -f "$BUILD/nng-src/tree/.origin" ]; then
        [ -d "$BUILD/nng-src/download" ] || why=$(why_no_download)
        [ -n "$why" ] || have dpkg-source || why='there is no dpkg-source (package dpkg-dev) to unpack it'
    fi
    [ -z "$why" ] || report "the source of nng $versions: $why" '' '' '' \
        'Get a release from https://github.com/nanomsg/nng/releases: NNG_SOURCE=FOLDER_OR_ARCHIVE' \
        "Or link the distribution's library, which is slower and can do less: NNG=system" \
        '(Debian: libnng-dev, Fedora: nng-devel, Alpine: nng-dev)'
}

check_llhttp_source() {
    why=
    if [ -n "$LLHTTP_SOURCE" ]; then
        sh "$here/../http/llhttp.sh" "$work/llhttp" 2>/dev/null ||
            why="LLHTTP_SOURCE=$LLHTTP_SOURCE has no llhttp.c, api.c, http.c and llhttp.h"
    elif [ -n "$LLHTTP_FILE" ] && [ ! -f "$LLHTTP_FILE" ]; then
        why=$(why_no_download)
        why=${why:+no llhttp.h, and $why}
    fi
    package=libllhttp-dev
    ! grep -qs '^VERSION_CODENAME=bookworm' /etc/os-release || package=node-llhttp
    [ -z "$why" ] || report "llhttp: $why" $package llhttp-devel llhttp-dev \
        'To compile it from a release: LLHTTP_SOURCE=FOLDER_OR_ARCHIVE' \
        'To build without it: HTTP=no'
}

# -- the checks and their report --------------------------------------------------------

! older "$MAKE_VERSION" 4.3 || report "GNU make 4.3 or later: this is $MAKE_VERSION" make make make
check_compiler_and_libraries
check_protobuf
check_plugin
if [ "$NNG" != system ]; then
    program CMake 3.13 cmake cmake cmake cmake 'It builds nng. To build without it: NNG=system'
    check_nng_source
fi
[ -z "$WITH_HTTP" ] || check_llhttp_source
[ -z "$WITH_DOCS" ] || program Python 3.9 "$PYTHON" python3 python3 python3 \
    'It writes the manual pages. To build without it: DOCS=no'
[ -n "$problems" ] || exit 0

print_packages() {
    printf '  %s%s\n' "$1" "$(printf '%s\n' $2 | sort -u | sed 's/^/ /' | tr -d '\n')"
}

exec >&2
printf 'rpcrt needs these, but they are missing or too old:\n%s\n\n' "$problems"
case $debian in *[a-z]*)
    echo 'To install them, as root:'
    print_packages 'Debian:  apt-get install' "$debian"
    print_packages 'Fedora:  dnf install' "$fedora"
    print_packages 'Alpine:  apk add' "$alpine"
    echo 'For libraries in other folders, set PKG_CONFIG_PATH, or CPPFLAGS and LDFLAGS.'
    have $PKG_CONFIG || echo "'$PKG_CONFIG' is not installed, so only the compiler's folders were searched."
    ;;
esac
echo 'rpcrt/docs/packaging.md explains the settings.'
exit 1
