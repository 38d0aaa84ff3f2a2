#!/bin/sh
# Configure a proxy in FOLDER, and become it. nginx gets the block of rpcrt/docs/http.md.
#   sh proxy.sh nginx|haproxy|caddy FOLDER SCHEME PORT TIMEOUT_MS REQUESTS SERVER...
# SCHEME is the client's. TIMEOUT_MS limits the wait for a reply. nginx ends a connection after
# REQUESTS. Each SERVER is HOST:PORT. gRPC is forwarded over HTTP/2, and the rest over HTTP/1.1.
set -eu
PATH=$PATH:/usr/sbin
kind=$1 folder=$2 scheme=$3 port=$4 timeout=${5}ms requests=$6
shift 6
page=$PWD/rpcrt/docs/http.md
certs=$(realpath -m "${BUILD:-build}/certs")
cd "$folder"
case $scheme in grpcs* | connects*) tls=yes ;; *) tls= ;; esac
case $scheme in grpc*) grpc=yes h2=yes ;; *+h2*) grpc='' h2=yes ;; *) grpc='' h2= ;; esac
[ -z "$tls" ] || cat "$certs/server.pem" "$certs/server.key" >both.pem

# Print the page's block, with the test's addresses, certificate and service.
nginx_block() {
    if [ -n "$tls" ]; then
        listen='s/listen 443/listen PORT/; s|/etc/ssl/[a-z.]*|both.pem|'
    else
        listen="s/listen 443.*/listen PORT ${h2:+http2};/; /ssl_certificate/d"
    fi
    # shellcheck disable=SC2016 # the backticks are Markdown's
    sed -n '/^```nginx/,/^```/{/^```/!p}' "$page" |
        sed "$listen; s/127.0.0.1:8080/servers/; s/PORT/127.0.0.1:$port/; s/petstore.v1.Petstore/notary.Notary/"
}

run_nginx() {
    cat >nginx.conf <<END
daemon off;
user $(id -un) $(id -gn);
pid nginx.pid;
error_log stderr info;
events { worker_connections 1000; }
http {
    access_log off;
    $(for name in client_body proxy fastcgi uwsgi scgi; do echo "${name}_temp_path $name;"; done)
    keepalive_requests $requests;
    proxy_read_timeout $timeout;
    grpc_read_timeout $timeout;
    upstream servers { $(printf 'server %s; ' "$@") }
    $(nginx_block)
}
END
    if ! grep -q "listen 127.0.0.1:$port" nginx.conf || grep '_pass ' nginx.conf | grep -v //servers; then
        echo "proxy.sh: $page has an address that this script doesn't replace" >&2
        exit 2
    fi
    # Ask for SIGTERM when the test ends, because SIGKILL would leave the worker running.
    exec setpriv --pdeathsig TERM nginx -e stderr -p "$folder" -c nginx.conf
}

run_haproxy() {
    bind=${h2:+proto h2}
    [ -z "$tls" ] || bind='ssl crt both.pem alpn h2,http/1.1'
    cat >haproxy.cfg <<END
global
    nbthread 1
    maxconn 400
    tune.h2.max-concurrent-streams 128
listen rpc
    mode http
    bind 127.0.0.1:$port $bind
    balance roundrobin
    option redispatch 1
    timeout connect 60s
    timeout client 60s
    timeout server $timeout
    $(for server; do echo "server s${server#*:} $server ${grpc:+proto h2}"; done)
END
    exec haproxy -db -f haproxy.cfg
}

# Forward everything over HTTP/2: with HTTP/1.1 on both sides, Caddy cuts some streams that answer
# at once. Caddy 2.6 then has no timeout for a reply.
run_caddy() {
    cat >Caddyfile <<END
{
    admin off
    auto_https off
    ocsp_stapling off
    servers {
        protocols h1 h2 h2c
    }
}
http${tls:+s}://:$port {
    bind 127.0.0.1
    ${tls:+tls both.pem both.pem}
    reverse_proxy $(printf 'h2c://%s ' "$@") {
        lb_policy round_robin
    }
}
END
    # Clear the environment, so that Caddy follows no HTTP_PROXY and writes only to the folder.
    exec env -i PATH="$PATH" HOME="$folder" caddy run --config Caddyfile --adapter caddyfile
}

"run_$kind" "$@"
