#!/bin/sh
# Check that the examples' handlers survive RPCRT_ASSERT_SURVIVES(). readme.sh runs this in a page's
# folder, with the addresses of the example servers that the page has started.
#   sh tests/pages/awkward.sh PREFIX CACHE [ADDRESS...]
# CACHE is a folder for what all pages share. $SESSION has the page's cookie, if it has one.
set -eu

examples=$1/share/doc/rpcrt/examples
cache=$2
shift 2

# build NAME ARGUMENT...: compile a test program.
build() {
    name=$1
    shift
    # shellcheck disable=SC2046 # flags are words
    cc -Wall -Wextra -Werror -o "$cache/$name" "$@" $(pkg-config --cflags --libs rpcrt-http criterion) \
        "-Wl,-rpath,$(pkg-config --variable=libdir rpcrt)"
}

# Run a test program, and show its output only if it fails.
quietly() {
    "$@" >"$cache/awkward.log" 2>&1 || {
        cat "$cache/awkward.log" >&2
        exit 1
    }
}

if [ $# -gt 0 ] && [ ! -e "$cache/awkward" ]; then
    protoc -I"$examples" -I"$examples/actors/idl" -I"$examples/etcd_daemon/idl" \
        -I"$(pkg-config --variable=protodir rpcrt)" -I"$(pkg-config --variable=googleapisdir rpcrt)" \
        --include_imports -o "$cache/awkward.binpb" \
        chat.proto hello.proto invite.proto jobs.proto documents.proto theatre.proto motd.proto telemetry.proto
    build awkward "$(dirname "$0")/awkward.c"
fi
# Each page's servers need at most one token: the tutorial's, or one of these.
token=secret
[ ! -x interceptors ] || token=sesame
[ ! -e ada.token ] || token=$(cat ada.token)
for address; do
    quietly env TYPES="$cache/awkward.binpb" AUTHORIZATION="Bearer $token" COOKIE="session=${SESSION-}" \
        RPCRT_TEST_ADDRESS="$address" "$cache/awkward"
done

# parcel.c serves only itself, so take its handler into a test.
if [ -x parcel ]; then
    cat >"$cache/awkward_parcel.c" <<'END'
#define main parcel_main
#include "parcel.c"
#include <rpcrt/test.h>

Test(parcel, survives_awkward_requests)
{
    static const struct post_post_service service = {.send = take};

    RPCRT_ASSERT_SURVIVES(RPCRT_TEST_SERVE(post_post_serve, &service, NULL), &post_post_rpc);
}
END
    build awkward_parcel -I. -Igen "$cache/awkward_parcel.c" libshared.a
    quietly "$cache/awkward_parcel"
fi
