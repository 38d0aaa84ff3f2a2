#!/bin/sh
# Run rpcrt inside programs that fork, unload it, handle signals and close descriptors.
#   sh tests/packaging/guest.sh PREFIX
# A case that hangs is ended after HANG_S seconds.
set -eu
top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=tests/runner/evidence.sh
. "$top/tests/runner/evidence.sh"

prefix=$(cd "$1" && pwd)
sources=$top/tests/packaging/guest
dir=$(mktemp -d)
kvd=
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    [ -z "$kvd" ] || kill -KILL "$kvd" 2>/dev/null || true
    rm -rf "$dir"
    exit "$last"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig" LD_LIBRARY_PATH="$prefix/lib"

# shellcheck disable=SC2046 # several words
build() {
    cc -pthread -fPIC $(pkg-config --cflags rpcrt-kv) "$@"
}
# shellcheck disable=SC2046 # several words
build_shared() {
    build "$@" $(pkg-config --libs rpcrt-kv)
}
# shellcheck disable=SC2046 # several words
build_static() {
    build -shared -Wl,--exclude-libs,ALL "$@" \
        $(pkg-config --static --libs rpcrt-kv | sed 's/-l\(rpcrt[a-z-]*\)/-l:lib\1.a/g')
}
build_shared -o forks "$sources/forks.c"
build_shared -o interrupts -rdynamic "$sources/interrupts.c" -ldl
build_shared -o plain.so -shared "$sources/module.c"
cp plain.so other.so
build_shared -o http.so -shared -DWITH_HTTP "$sources/module.c" -L"$prefix/lib" -lrpcrt-http
build_static -o static.so "$sources/module.c"
build_shared -o last.so -shared -DASKS_LAST "$sources/module.c"
build_shared -o last-http.so -shared -DASKS_LAST -DWITH_HTTP "$sources/module.c" -L"$prefix/lib" -lrpcrt-http
build_static -o last-static.so -Wl,-z,nodelete -DASKS_LAST "$sources/module.c"
build_shared -o exits -rdynamic "$sources/exits.c"
build_shared -o exits.so -shared "$sources/exits.c"
build_static -o exits-static.so "$sources/exits.c"
cc -o host -rdynamic "$sources/host.c" -ldl
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=guest \
    -keyout ca.key -out ca.pem 2>openssl.log
export SSL_CERT_FILE="$dir/ca.pem"

native=ipc://native.socket
grpc=unix:grpc.socket
"$prefix/bin/kvd" --engine memory --no-auth --listen $native --listen $grpc >kvd.log 2>&1 &
kvd=$!
until grep -qs '^kvd: listening.*grpc' kvd.log; do
    kill -0 "$kvd"
    sleep 0.05
done

n_failed=0
# try TEXT COMMAND...: the command must succeed, and print the text. With '', rpcrt must not complain.
try() {
    text=$1
    shift
    # fork() waits only 2 s for rpcrt's threads, which a busy machine can exceed. A bug fails each time.
    for _ in 1 2 3 4 5; do
        code=0
        rm -f host.file
        timeout -s KILL "${HANG_S:-120}" "$@" >said 2>&1 || code=$?
        grep -q 'fork again later' said || break
    done
    if [ "$code" -eq 0 ] && if [ -n "$text" ]; then grep -qF "$text" said; else ! grep -q '^rpcrt:' said; fi; then
        echo "ok: $*"
    else
        echo "FAILED with $code: $*"
        cat said
        n_failed=$((n_failed + 1))
    fi
}

# Any fork handler may free. Handlers that lock what rpcrt's threads need delay no fork.
jemalloc=$(cc -print-file-name=libjemalloc.so.2)
[ -e "$jemalloc" ] || { echo 'guest: libjemalloc2 is missing' >&2 && exit 1; }
for preload in '' "$jemalloc"; do
    try '' env LD_PRELOAD="$preload" ./forks allocator -
    for address in $native $grpc; do
        try '' env LD_PRELOAD="$preload" ./forks prepare "$address"
        try '' env LD_PRELOAD="$preload" ./forks late "$address"
        try 'prepare handler' env LD_PRELOAD="$preload" ./forks after "$address"
        try '' env LD_PRELOAD="$preload" ./forks callback "$address"
    done
done
try '' ./forks two-threads $native

# A free that would wait for its own thread says so, and happens later. Any other happens at once.
for address in $native $grpc; do
    for case in signal-in-poll exit-signal-in-poll coroutine-in-poll; do
        try 'rpcrt_channel_free() has interrupted a call' ./interrupts $case "$address"
    done
    for case in call-in-poll call-before-launch exit-signal-in-poll exit-signal-in-stream; do
        try 'rpcrt_call_free() has interrupted a call' ./interrupts $case "$address"
    done
    for case in signal-in-stream interceptor coroutine-in-interceptor overlap \
        migration-in-poll migration-in-interceptor other-call-in-poll; do
        try '' ./interrupts $case "$address"
    done
done
try 'has interrupted a call' ./interrupts signal-in-send $native
try 'has interrupted a call' ./interrupts exit-signal-in-send $native

# Unloading one module leaves the libraries to the others, whichever has brought them.
try '' ./host ask ./http.so $native ask ./plain.so $native unload ./http.so - ask ./other.so $grpc
try '' ./host ask ./http.so $grpc ask ./plain.so $grpc unload ./http.so - ask ./plain.so $grpc
try '' ./host ask ./http.so $grpc unload ./http.so - ask ./plain.so $grpc unload ./plain.so - ask ./http.so $grpc
# A static copy that has attached librpcrt-http stays too, even if it has never started a thread.
try '' ./host ask ./plain.so $grpc refused ./static.so grpc://127.0.0.1:port unload ./static.so - ask ./other.so $grpc

# A module's destructor may make the first call.
for module in ./last.so ./last-http.so; do
    for address in $native $grpc; do
        try 'asked last' env ADDRESS="$address" ./host unload $module - ask ./plain.so "$address"
    done
done
try 'asked last' env ADDRESS=$native ./host unload ./last-static.so - ask ./plain.so $native

# exit() waits for a log's backlog, but not for long, and the log isn't called once it is closed.
for case in short long blocked late-handler signal child callback; do
    try 'log closed' ./exits $case
done
for module in ./exits.so ./exits-static.so; do
    try 'log closed' ./host ask $module short
    try 'log closed' ./host ask $module short unload $module -
done

# A new channel fails after the host has closed our descriptors, and leaves the host's alone.
closed="closed rpcrt's file descriptors"
for kind in files timers; do
    for address in $native $grpc; do
        try "$closed" ./host ask ./plain.so "$address" close $kind - refused ./other.so "$address" unload ./other.so -
    done
    try "$closed" ./host ask ./plain.so $native unload ./plain.so - close $kind - \
        refused ./plain.so $native unload ./plain.so - ask ./plain.so $grpc
    try "$closed" ./host ask ./plain.so $native unload ./plain.so - close $kind - fork - - refused ./plain.so $native
    try '' ./host ask ./plain.so $grpc unload ./plain.so - close $kind - ask ./plain.so $grpc unload ./plain.so -
done
# Descriptors that are still ours don't count as closed.
for step in flags restore; do
    for address in $native $grpc; do
        try '' ./host ask ./plain.so "$address" $step - - ask ./other.so "$address"
    done
done
[ "$n_failed" -eq 0 ]
