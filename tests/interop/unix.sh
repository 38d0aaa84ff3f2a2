#!/bin/sh
# Test Unix sockets with third-party peers: python3-grpcio as client and as server, and nginx as a
# proxy that routes by host.
#   sh tests/interop/unix.sh SERVER PROGRAM RPCCTL
# SERVER is interop-server, PROGRAM the suite interop.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
here=$(cd "$(dirname "$0")" && pwd)
clients=$here/clients
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
ours=$(realpath "$1")
suite=$(realpath "$2")
rpcctl=$(realpath "$3")
nginx=$(PATH=$PATH:/usr/sbin command -v nginx)
sh "$clients/setup.sh"
# shellcheck source=tests/interop/start.sh
. "$here/start.sh"
work=$(mktemp -d)
proxy=
trap 'keep_evidence $? "$work"; [ -z "$proxy" ] || kill "$proxy"; stop; rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
cd "$work"
unset http_proxy https_proxy grpc_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
export MATRIX=all CRITERION_JOBS=1 # as in client.sh

# says PATTERN COMMAND...: run a command, and find the pattern in its output.
says() {
    pattern=$1
    shift
    "$@" >said 2>&1 || true
    grep -q -e "$pattern" said || {
        echo "unix: no '$pattern' from $*: $(cat said)" >&2
        exit 1
    }
}

for socket in "unix://$work/s" "unix-abstract:${work##*/}"; do
    echo "unix: python3-grpcio at $socket"
    start /usr/bin/python3 -B "$clients/python/reference_server.py" \
        "$BUILD/interop/schema.binpb" "$socket"
    INTEROP_TARGET=$socket "$suite" \
        --filter 'interop/@(empty_unary|large_unary|*_streaming|ping_pong|cancel*)_tcp'
    stop
    start "$ours" "$BUILD/certs" "$socket"
    /usr/bin/python3 -B "$clients/python/main.py" "$BUILD/interop/schema.binpb" "$socket"
    stop
done

echo 'unix: nginx in front of a socket'
start "$ours" "$BUILD/certs" unix:s
cat >nginx.conf <<CONF
daemon off;
master_process off;
pid nginx.run;
error_log stderr error;
events {}
http {
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    server {
        listen unix:$work/h2 http2 default_server;
        return 404;
    }
    server {
        listen unix:$work/h2 http2;
        server_name shop.example;
        location / { grpc_pass grpc://unix:$work/s; }
    }
    server {
        listen unix:$work/h1;
        location / {
            proxy_pass http://unix:$work/s:;
            proxy_http_version 1.1;
            proxy_set_header x-forwarded-for \$remote_addr;
        }
    }
}
CONF
"$nginx" -e stderr -p "$work" -c nginx.conf &
proxy=$!
until [ -s nginx.run ]; do
    kill -0 "$proxy"
    sleep 0.1
done
says 'give --authority HOST' "$rpcctl" unix:h2 ls
says grpc.testing.TestService "$rpcctl" unix:h2 --authority shop.example ls
says grpc.testing.TestService "$rpcctl" ls connect+h2+unix:s
says 'curl --unix-socket s ' curl -s --unix-socket s http://localhost/rpc
says '^HTTP/1.1 200' curl -si --unix-socket h1 http://localhost/healthz
says '^HTTP/1.1 404' curl -si --unix-socket h1 http://localhost/rpc
says '^HTTP/2 404' curl -si --http2-prior-knowledge --unix-socket h2 http://shop.example/rpc
echo 'unix: all passed'
