#!/bin/sh
# Build mirror.c with the rpcrt that is installed for MIPS, as users do: with pkg-config and with
# CMake, shared and static. Each program must exchange messages with this machine's.
#   sh tests/platforms/consumers.sh PREFIX ROOT PLUGIN MIRROR QEMU LOADER...
# ROOT has the other libraries. PLUGIN and MIRROR are this machine's. QEMU runs a static program,
# and QEMU LOADER... any other. CC, CFLAGS and LDFLAGS come from the environment.
# shellcheck disable=SC2046,SC2086 # flags are lists of words
set -eu
cd "$(dirname "$0")/../.."
prefix=$1 root=$2 plugin=$3 peer=$4
shift 4
work=$prefix-consumers
rm -rf "$work"
mkdir -p "$work/gen"
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig"

fail() {
    echo "consumers.sh: $*" >&2
    exit 1
}

# A program may have its own nng or llhttp, so the archives define no name that C can spell but
# rpcrt's. The shared libraries don't export the renamed ones.
for library in librpcrt librpcrt-admin librpcrt-actor librpcrt-http; do
    defined=$(nm -gj --defined-only "$prefix/lib/$library.a")
    exported=$(nm -Dj --defined-only "$prefix/lib/$library.so")
    ! echo "$defined" | grep -vE "^(rpcrt_[a-z]|$library\\.|\$)" || fail "$library.a defines these"
    ! echo "$exported" | grep "^$library\\." || fail "$library.so exports these"
done

# try NAME shared|static PROGRAM RUNNER...
try() {
    name=$1 kind=$2 program=$3
    shift 3
    found=static
    ! readelf -d "$program" | grep -q 'NEEDED.*librpcrt\.so' || found=shared
    [ "$found" = "$kind" ] || fail "the $kind program of $name is $found"
    echo "consumers: $name, $kind"
    sh tests/platforms/exchange.sh "$peer" 2 'tcp grpc' "$@" "$program"
}

protoc -Itests/idl -Itests -I"$prefix/include" --plugin=protoc-gen-rpcrt="$plugin" --rpcrt_out="$work/gen" \
    platforms/mirror.proto support/json.proto support/sample.proto support/sample2.proto
packages='rpcrt-http rpcrt-admin'
flags="-Itests -I$work/gen $(pkg-config --cflags $packages) $CFLAGS"
for file in tests/platforms/mirror.c tests/platforms/with_addons.c tests/support/random_message.c \
    "$work"/gen/*/*.c; do
    ${CC_LAUNCHER:-} $CC $flags -c -o "$work/${file##*/}.o" "$file"
done
$CC $LDFLAGS -o "$work/shared" "$work"/*.o $(pkg-config --libs $packages) -Wl,-rpath,"$prefix/lib"
try pkg-config shared "$work/shared" "$@"
# glibc warns of each function that would load a library.
$CC $LDFLAGS -static -o "$work/static" "$work"/*.o $(pkg-config --static --libs $packages) 2>"$work/log" ||
    fail "$(cat "$work/log")"
try pkg-config static "$work/static" "$1"
$CC $CFLAGS $LDFLAGS -o "$work/addons" tests/packaging/addons.c $(pkg-config --cflags --libs rpcrt-actor) \
    -Wl,-rpath,"$prefix/lib"
timeout -k 5 300 "$@" "$work/addons"

for kind in shared static; do
    cmake -S tests/platforms -B "$work/cmake" -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_PREFIX_PATH="$prefix;$root/usr" \
        -Drpcrt_HOST_PLUGIN="$plugin" -Drpcrt_USE_STATIC_LIBS=$([ $kind = static ] && echo ON || echo OFF)
    cmake --build "$work/cmake"
    try CMake $kind "$work/cmake/mirror" "$@"
done
