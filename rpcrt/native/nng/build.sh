#!/bin/sh
# Build nng, unmodified, as a static library for the transport in own/.
#   sh rpcrt/native/nng/build.sh TREE OUT VARIANT CC
# TREE is nng's source (source.sh), and VARIANT is release, asan, tsan, fuzz or coverage. OUT gets
# lib/libnng.a and include/, where <nng/private.h> has nng's internal headers.
# CC may have arguments. The environment has further CFLAGS and LDFLAGS, and may name AR, NM and
# OBJCOPY. Needs cmake, make, binutils and a C compiler.
set -eu
# shellcheck source=rpcrt/native/nng/common.sh
. "$(dirname "$0")/common.sh"

[ $# -eq 4 ] || fail 'usage: build.sh TREE OUT VARIANT CC'
tree=$(cd "$1" && pwd)
mkdir -p "$2"
out=$(cd "$2" && pwd)
variant=$3
cc=$4

# No variant defines NDEBUG: nng's assertions catch the use of freed memory.
case $variant in
release | coverage) flags='-O2 -ffunction-sections -fdata-sections' ;;
asan | fuzz) flags='-O1 -fsanitize=address,undefined -fno-sanitize-recover=all' ;;
tsan) flags='-O1 -fsanitize=thread -DNNG_RACE_DETECTOR' ;;
*) fail "unknown variant: $variant" ;;
esac
flags="$flags -g -fPIC -fvisibility=hidden -fno-common"
[ "$variant" = release ] || flags="$flags -fno-omit-frame-pointer"
# objcopy can't rename the symbols of an LTO object, and nng's warnings are not ours to fix.
flags="$flags ${CFLAGS:-} -fno-lto -Wno-error"

# -- the library --------------------------------------------------------------

# Build only the REQ and REP protocols, and none of nng's transports.
log=$out/log
rm -rf "$out"
mkdir -p "$out/obj" "$out/lib"
: >"$log"
unset MAKEFLAGS MFLAGS MAKELEVEL
version=$(version_of "$tree")
say "building $version ($variant)"
set --
for part in TESTS TOOLS ENABLE_NNGCAT ENABLE_STATS ENABLE_HTTP ENABLE_TLS ENABLE_COMPAT \
    TRANSPORT_INPROC TRANSPORT_IPC TRANSPORT_TCP TRANSPORT_TLS TRANSPORT_FDC TRANSPORT_WS \
    PROTO_BUS0 PROTO_PAIR0 PROTO_PAIR1 PROTO_PUB0 PROTO_SUB0 PROTO_PUSH0 PROTO_PULL0 \
    PROTO_SURVEYOR0 PROTO_RESPONDENT0; do
    set -- "$@" "-DNNG_$part=OFF"
done
CC=$cc CFLAGS='' logged cmake -S "$tree" -B "$out/obj" -G 'Unix Makefiles' \
    -DCMAKE_BUILD_TYPE=None -DCMAKE_C_FLAGS="$flags" -DBUILD_SHARED_LIBS=OFF "$@"
logged cmake --build "$out/obj" --target nng -- "-j$(nproc)"

# -- the parts of nng that own/ replaces --------------------------------------

made=$out/obj/CMakeFiles/nng.dir
ar=${AR:-$($cc -print-prog-name=ar)}
nm=${NM:-$($cc -print-prog-name=nm)}
objcopy=${OBJCOPY:-$($cc -print-prog-name=objcopy)}

# redirect FILE OURS NAME...: make the object of nng's FILE call our function OURS instead of each
# function NAME. Fail if the object doesn't call one of them.
redirect() {
    file=$1
    ours=$2
    shift 2
    for theirs; do
        $nm -u "$made/src/$file.o" | grep -q " $theirs\$" ||
            fail "src/$file of nng $version does not call $theirs(), which rpcrt replaces"
        # shellcheck disable=SC2086 # it may have arguments
        logged $objcopy --redefine-sym "$theirs=$ours" "$made/src/$file.o"
    done
}
# Disable nng's poller, resolver and timer threads, because own/ waits for sockets and timeouts.
redirect platform/posix/posix_thread.c rpcrt__nng_skip nni_posix_pollq_sysinit \
    nni_posix_pollq_sysfini nni_posix_resolv_sysinit nni_posix_resolv_sysfini
redirect core/aio.c rpcrt__nng_skip nni_thr_init nni_thr_run
# nng 1.7 dropped its timer thread.
if [ "$version" = 1.5.2 ] || [ "$version" = 1.6.0 ]; then
    redirect core/init.c rpcrt__nng_skip nni_timer_sys_init nni_timer_sys_fini
    redirect sp/protocol/reqrep0/req.c rpcrt__nng_skip nni_timer_schedule nni_timer_cancel
fi
# The request ids of nng 1.5.2 wrap around to 0, which servers drop.
if [ "$version" = 1.5.2 ]; then
    redirect sp/protocol/reqrep0/req.c rpcrt__nng_request_ids nni_id_map_init
fi
# own/init.c performs the steps of nng's initialisation that can fail, so nng must skip them.
redirect core/init.c rpcrt__nng_skip nni_taskq_sys_init nni_taskq_sys_fini \
    nni_reap_sys_init nni_reap_sys_fini nni_aio_sys_init
# nng would abort in any child of fork(), but own/ stops its threads first.
redirect platform/posix/posix_thread.c rpcrt__nng_skip pthread_atfork
redirect core/message.c rpcrt__nng_alloc nni_zalloc
redirect core/message.c rpcrt__nng_free nni_free
# own/reserve.c keeps memory ready for the allocations whose failure would crash nng.
for part in aio idhash msgqueue pipe; do
    redirect "core/$part.c" rpcrt__nng_zalloc nni_zalloc
done
redirect core/socket.c rpcrt__nng_dialer_pipe nni_pipe_create_dialer
redirect core/socket.c rpcrt__nng_listener_pipe nni_pipe_create_listener
# own/reaper.c keeps pipes apart from other objects, because their callbacks can hold it up.
redirect core/pipe.c rpcrt__nng_reap_pipe nni_reap
redirect core/pipe.c rpcrt__nng_pipe_remove nni_pipe_remove
# own/tasks.c replaces nng's task queue, and own/reaper.c its reaper. nn.c is left out too: it
# emulates nanomsg, which Criterion links as well.
rm "$made/src/core/taskq.c.o" "$made/src/core/reap.c.o"
# own/init.c replaces nni_random(), which would block early in a boot.
rm "$made"/src/platform/posix/posix_rand_*.c.o
# shellcheck disable=SC2086 # it may have arguments
find "$made" -name '*.o' ! -name nn.c.o | LC_ALL=C sort | tr '\n' '\0' | xargs -0 $ar qcsD "$out/lib/libnng.a"

# Copy nng's headers, including the internal ones, and put the macros that nng was compiled with
# into private.h. The runtime has a core/ too, so the internal #includes get their full path.
cp -R "$tree/include" "$out/include"
(cd "$tree/src" && find core platform/posix sp/transport.h -name '*.h') | while read -r header; do
    mkdir -p "$out/include/nng/private/${header%/*}"
    sed 's,^#include "\(core\|platform\|sp\)/,#include "nng/private/\1/,' \
        "$tree/src/$header" >"$out/include/nng/private/$header"
done
{
    sed -n 's/^C_DEFINES = //p' "$made/flags.make" | tr ' ' '\n' |
        sed -n 's/^-D\(NNG_[A-Z0-9_]*\)=\{0,1\}/#define \1 /p'
    echo '#include "nng/private/core/nng_impl.h"'
} >"$out/include/nng/private.h"
