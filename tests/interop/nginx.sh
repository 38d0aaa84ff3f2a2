#!/bin/sh
# Put an nginx between our server and its clients, our own and those of others: by grpc_pass
# for gRPC, by proxy_pass for the rest. It ends connections after a few calls.
#   sh tests/interop/nginx.sh SERVER PROGRAM
# SERVER is interop-server, PROGRAM the suite interop.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
here=$(cd "$(dirname "$0")" && pwd)
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
server=$(realpath "$1")
suite=$(realpath "$2")
nginx=$(PATH=$PATH:/usr/sbin command -v nginx) || {
    echo 'nginx: no nginx: install nginx-light, see .ci/packages' >&2
    exit 2
}
# shellcheck source=services/run/show.sh
. "$here/../../services/run/show.sh"
dir=$(mktemp -d)
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    cd "$dir"
    daemon_stop nginx QUIT
    daemon_stop interop-server TERM
    [ "$last" -eq 0 ] || cat ./*.log >&2
    cd /
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"
daemon_name=interop-server
daemon_start 1 "$server" "$BUILD/certs" http://127.0.0.1:0
upstream=${addresses#*://}
# Take the manual's settings, so that other clients test them too.
directives=$(grep '^ *proxy_' "$here/../../rpcrt/docs/proxies.md" | grep -v proxy_pass)

# If our server answers before a request has ended, nginx promises to keep the client's connection,
# and then closes it. That can cost the next request. The foreign clients provoke such answers, so
# their port has no keep-alive.
# Three ports that were free a moment ago; nginx takes no port 0.
configure() {
    # shellcheck disable=SC2046 # three words
    set -- $(/usr/bin/python3 -c '
import socket
sockets = [socket.create_server(("127.0.0.1", 0)) for _ in "123"]
print(*(one.getsockname()[1] for one in sockets))')
    h2=127.0.0.1:$1
    h1=127.0.0.1:$2
    h1_closing=127.0.0.1:$3
    location="location / {
        proxy_pass http://$upstream;
        $directives
    }"
    cat >nginx.conf <<CONF
daemon off;
master_process off;
pid nginx.run;
error_log stderr error;
events { worker_connections 4096; }
http {
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    client_max_body_size 0;
    keepalive_requests 500;
    server {
        listen $h2 http2;
        location / { grpc_pass grpc://$upstream; }
    }
    server {
        listen $h1;
        $location
    }
    server {
        listen $h1_closing;
        keepalive_timeout 0;
        $location
    }
}
CONF
}
until [ -s nginx.run ]; do
    configure
    "$nginx" -e stderr -p "$dir" -c nginx.conf 2>>nginx.log &
    echo $! >nginx.pid
    while [ ! -s nginx.run ] && kill -0 "$(cat nginx.pid)" 2>/dev/null; do
        sleep 0.1
    done
    [ -s nginx.run ] || grep -q 'Address already in use' nginx.log
done

sh "$here/clients/run.sh" "http://$h2" grpc
sh "$here/clients/run.sh" "http://$h1_closing" 1.1 -five
sh "$here/clients/run.sh" --no-node "http://$h1" 1.1 five calls on one connection
export MATRIX=all CRITERION_JOBS=1 # as in client.sh
INTEROP_TARGET=grpc://$h2 "$suite" --filter 'interop/*_tcp'
INTEROP_TARGET=connect://$h1 "$suite" \
    --filter 'interop/@(empty_unary|large_unary|*_streaming|*_soak|concurrent*)_tcp'
