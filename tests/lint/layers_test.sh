#!/bin/sh
# Plant includes, calls and statements in an empty tree. layers.sh must report exactly those that
# the table below marks with "no".
#   sh tests/lint/layers_test.sh
set -eu
layers=$(cd "$(dirname "$0")" && pwd)/layers.sh
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
mkdir -p services/kv clients
: >expected

# add FILE LINE
add() {
    mkdir -p "${1%/*}"
    printf '%s\n' "$2" >>"$1"
}

# file_of PLACE: a file below rpcrt/ stands for itself, and a folder for one of its files.
file_of() {
    case $1 in
    *.[ch]) echo "rpcrt/$1" ;;
    *) echo "rpcrt/$1/$2" ;;
    esac
}

n=0
while read -r is_allowed place verb what; do
    n=$((n + 1))
    case $verb in
    includes | has)
        file=$(file_of "$place" planted.h)
        [ "$verb" = has ] || what="#include \"$what\""
        add "$file" "$what"
        report=$file:$(grep -c '' "$file")
        ;;
    calls)
        file=$(file_of "$place" planted.c)
        add "$(file_of "$what" planted.c)" "int symbol$n = 1;"
        add "$file" "extern int symbol$n; int *use$n = &symbol$n;"
        report="$file symbol$n"
        ;;
    *) continue ;;
    esac
    [ "$is_allowed" = yes ] || echo "$report" >>expected
done <<'END'
no  wire                      includes native/wire/native.h
no  wire                      calls    native/wire
no  wire                      calls    net
no  core                      calls    wire
no  tls/x509                  includes net/dial.h
no  tls/x509                  calls    net
no  net                       includes tls/tls.h
no  net                       calls    tls
yes tls                       includes net/dial.h
yes tls                       calls    net
yes tls                       includes nng/nng.h
no  tls                       includes server/link.h
no  tls                       includes native/nng/link.h
no  tls/mbedtls               calls    client/calls
no  tls/openssl               includes http/library.h
no  tls/openssl               calls    http

yes server/calls              includes wire/flow.h
yes server/calls              calls    server/limits
no  server/calls              includes native/wire/native.h
no  server                    includes native/nng/link.h
no  server                    includes native/new/new.h
no  server                    includes http/runtime/session.h
no  server                    includes client/link.h
no  server/sessions           calls    native/server
no  server/sessions           calls    http/runtime
no  server/sessions           calls    client
yes server/listening          calls    protocols.c
no  client/connections        includes native/client/connection.h
no  client/connections        includes http/library.h
no  client                    includes server/link.h
no  client/calls              calls    native/wire
no  client/calls              calls    http/client
no  client/calls              calls    server/calls

yes native/client             includes client/calls/call.h
yes native/client             calls    client/calls
yes native/server             includes native/nng/link.h
yes native/server             calls    native/nng
no  native/server             includes native/nng/link_nng.h
no  native/server             includes native/client/connection.h
no  native/server             includes client/link.h
no  native/server             calls    native/client
no  native/server             calls    client
no  native/client             includes native/server/session.h
no  native/client             includes server/server.h
no  native/client             calls    native/server
no  native/client             calls    server
yes native/nng/own            includes server/link.h
no  native/nng/own            includes server/server.h
no  native/nng                calls    native/server
no  native/nng                calls    server
no  native/wire               includes client/link.h
no  native/wire               calls    client
no  native/wire               calls    native/nng

yes http                      includes server/host.h
yes http/client               includes client/link.h
no  http/client               includes client/channel.h
no  http/server               includes server/server.h
no  http/server               includes native/wire/native.h
no  http/server               includes http/runtime/session.h
no  http/server               calls    native/wire
no  http/server               calls    http/runtime
no  http                      calls    http/server
yes http/runtime/session.h    includes server/sessions/session.h
no  http/runtime/session.h    includes client/link.h
yes http/runtime/connection.h includes client/channel.h
no  http/runtime/connection.h includes server/link.h
no  http/runtime              includes server/link.h
no  http/runtime              includes native/wire/native.h
no  http/runtime              includes http/library.h
no  http/runtime              includes nghttp2/nghttp2.h
no  http/runtime              calls    http
yes http/runtime              calls    server
yes protocols.c               calls    native/server

no  native/wire               includes unistd.h
no  native/wire               includes pthread.h
no  client/balancing          includes netdb.h
no  server/listening          includes sys/socket.h
no  native/client             includes sys/socket.h
no  native/server             includes sys/socket.h
no  http/runtime              includes sys/socket.h
yes server/limits/room.h      has      session->room.held += size;
no  server/limits             has      session->room.held += size;
no  native/server             has      native->session.room.held++;
no  http/runtime              has      clear(&http->session.room.held);
END

find rpcrt -name '*.c' | while read -r source; do
    touch -t 200001010000 "$source"
    mkdir -p "build/release/obj/${source%/*}"
    ${CC:-cc} -c -o "build/release/obj/${source%.c}.o" "$source"
done

if sh "$layers" >reports; then
    echo 'layers.sh passes a tree with trespasses' >&2
    exit 1
fi
sed 's/: calls \([^ ]*\) .*/ \1/; s/: .*//' reports | sort -u >reported
sort expected | diff - reported
