#!/bin/sh
# Provoke each error that rpcrt/docs/troubleshooting.md has as a heading, and check that a
# program prints that text.
#   sh tests/pages/errors.sh
# readme.sh runs this in its copy of the examples.
set -eu

page=$(cd "$(dirname "$0")/../.." && pwd)/rpcrt/docs/troubleshooting.md
mkdir errors
cd errors
cp ../hello.proto ../Makefile .
# shellcheck disable=SC2016 # the backticks are Markdown
sed -n 's/^### `\(.*\)`$/\1/p' "$page" >headings

fail() {
    echo "errors: $*" >&2
    exit 1
}

# next_heading: set $heading to the next one of the page
n=0
next_heading() {
    n=$((n + 1))
    heading=$(sed -n "${n}p" headings)
    [ -n "$heading" ] || fail "troubleshooting.md has no error number $n"
}

# printed COMMAND...: check that the command, which has run, printed the next heading
printed() {
    next_heading
    grep -qF -e "$heading" printed ||
        fail "troubleshooting.md has '$heading', but '$*' prints: $(cat printed)"
}

# fails COMMAND...: it must fail, and print the next heading
fails() {
    ! "$@" >printed 2>&1 || fail "'$*' succeeds, but should fail"
    printed "$@"
}

# explains TEXT COMMAND...: it must fail with TEXT, which is clear enough to need no heading
explains() {
    text=$1
    shift
    ! "$@" >printed 2>&1 || fail "'$*' succeeds, but should fail"
    grep -qF -e "$text" printed || fail "'$*' should print '$text', but prints: $(cat printed)"
}

libdir=$(pkg-config --variable=libdir rpcrt)
protodir=$(pkg-config --variable=protodir rpcrt)
protoc -I. -I"$protodir" --include_imports --descriptor_set_out=hello.pb hello.proto
call() {
    rpcctl --descriptors hello.pb --timeout 1m "$@"
}

fails env PATH=/nowhere "$(command -v protoc)" -I. -I"$protodir" --rpcrt_out=. hello.proto
# protoc also searches the include folder next to its own, where packages put rpcrt's.
cp "$(command -v protoc)" protoc
fails ./protoc --rpcrt_out=. hello.proto
echo 'syntax = "proto3"; import "google/api/annotations.proto";' >routes.proto
fails ./protoc -I. -I"$protodir" --rpcrt_out=. routes.proto
mkdir common
echo 'syntax = "proto3"; message Money {}' >common/money.proto
echo 'syntax = "proto3"; import "money.proto"; message Bill { Money sum = 1; }' >common/bill.proto
fails make PROTOS=common/bill.proto SHARED= libshared.a
fails env PKG_CONFIG_PATH= PKG_CONFIG_LIBDIR=/nowhere make

# A struct grows, and only its library is built again.
echo '#include "money.pb-c.h"
int main(void) { return money__descriptor.n_fields; }' >old.c
money='PROTOS=money.proto IMPORT_DIRS=common SHARED= CLIENT_LIBRARY=money'
# shellcheck disable=SC2046,SC2086 # several words
{
    make $money old.o libmoney.so >printed
    cc -o old old.o -L. -lmoney $(pkg-config --libs rpcrt)
    echo 'syntax = "proto3"; message Money { int64 cents = 1; }' >common/money.proto
    make $money libmoney.so >printed
    fails env LC_ALL=C cc -o new old.o -L. -lmoney $(pkg-config --libs rpcrt)
}
fails env LD_LIBRARY_PATH=".:$libdir" ./old

# The tutorial's server without rpcrt_http_enable(), linked without a search path.
sed '/_enable(/d; /reflection/d; /ipc:/d' ../server.c >plain.c
# shellcheck disable=SC2046 # several words
cc -I../gen -o plain plain.c ../libshared.a $(pkg-config --cflags --libs rpcrt)
if env -u LD_LIBRARY_PATH ldd plain | grep -q 'librpcrt.so.* => /'; then
    next_heading
    echo "errors: left out, as this machine has rpcrt installed: $heading" >&2
else
    fails env -u LD_LIBRARY_PATH ./plain
fi
explains 'HTTP is a library of its own: link with -lrpcrt-http' env LD_LIBRARY_PATH="$libdir" ./plain

for program in client server tls mutual_tls; do
    # shellcheck disable=SC2046 # several words
    cc -I../gen -o $program ../$program.c ../libshared.a -Wl,-rpath,"$libdir" \
        $(pkg-config --cflags --libs rpcrt-admin rpcrt-http)
done
fails ./client Ada

# start PROGRAM: run a server until this script ends, and set $listening to its first line
servers=
start() {
    mkfifo "$1.output"
    "./$1" >"$1.output" &
    servers="$servers $!"
    trap 'kill $servers' EXIT
    read -r listening <"$1.output" || fail "the example $1 does not start"
}

start server
echo "${listening:?}" >address
fails call "$(sed 's/^http/tcp/' address)" call Greet name=Ada

# certify NAME ALT-NAME [COMMON-NAME]: create a self-signed NAME.pem, and NAME.key
certify() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=${3:-$1}" \
        -addext basicConstraints=CA:FALSE -addext "subjectAltName=$2" \
        -keyout "$1.key" -out "$1.pem" 2>openssl.log
}

certify own DNS:other hello
fails ./tls

for name in greeter other ca; do
    certify $name IP:127.0.0.1
done
start mutual_tls
fails call "${listening:?}" --tls-ca other.pem call Greet
fails call "$listening" --tls-ca greeter.pem call Greet
fails call "$listening" --tls-ca greeter.pem --tls-cert other.pem --tls-key other.key call Greet

{
    printf '{"name": "'
    head -c 5000000 /dev/zero | tr '\0' a
    printf '"}'
} >large.json
fails call ipc://hello.socket call Greet @large.json
fails curl -s --fail-with-body -H "authorization: Bearer $(head -c 9000 /dev/zero | tr '\0' a)" \
    --json '{}' "$(cat address)/hello.Hello/Greet"
explains 'HTTP reserves this key' call "$(cat address)" call Greet -H 'date: today' name=Ada
fails call ipc://hello.socket call Cheer name=Ada

# A server that forks after it has listened.
cat >forks.c <<'END'
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>
int main(void) {
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    int status = 0;
    if (rpcrt_server_new(NULL, &server) || rpcrt_server_listen(server, "ipc://forks.socket", NULL))
        return 0;
    if (fork() == 0) {
        status = rpcrt_channel_new("ipc://forks.socket", NULL, &channel);
        fprintf(stderr, "%s\n", rpcrt_last_error());
        _exit(status);
    }
    return wait(&status) > 0 && status != 0;
}
END
# shellcheck disable=SC2046 # several words
cc -o forks forks.c -Wl,-rpath,"$libdir" $(pkg-config --cflags --libs rpcrt)
fails ./forks

[ "$n" -eq "$(grep -c '^### ' "$page")" ] || fail 'nothing provokes the last errors of the page'
