#!/bin/sh
# Configure a proxy in FOLDER, and become it. Each gets its block of rpcrt/docs/proxies.md.
#   sh proxy.sh nginx|haproxy|caddy FOLDER SCHEME PORT TIMEOUT_MS REQUESTS CHECK_MS DEFAULT_MS SERVER...
# SCHEME is the client's. TIMEOUT_MS limits the wait for a reply. nginx ends a connection after
# REQUESTS. The others check /readyz every CHECK_MS, or never if it is 0. DEFAULT_MS is for those
# of nginx's timeouts that the page doesn't name. Each SERVER is HOST:PORT. SERVICE in the
# environment names the gRPC service for nginx.
set -eu
PATH=$PATH:/usr/sbin
kind=$1 folder=$2 scheme=$3 port=$4 timeout=${5}ms requests=$6 check=${7}ms default=${8}ms
shift 8
page=$PWD/rpcrt/docs/proxies.md
certs=$(realpath -m "${BUILD:-build}/certs")
cd "$folder"
case $scheme in grpcs* | connects*) tls=yes ;; *) tls= ;; esac
case $scheme in grpc* | *+h2*) h2=yes ;; *) h2= ;; esac
[ -z "$tls" ] || cat "$certs/server.pem" "$certs/server.key" >both.pem

# Print the page's block in the language $1.
block() {
    sed -n "/^\`\`\`$1/,/^\`\`\`/{/^\`\`\`/!p}" "$page"
}

# Fail unless the file $1 has the test's port, and none of the page's addresses.
check_addresses() {
    if ! grep -q ":$port" "$1" || grep -E 'shop\.example|:(443|80..)\b' "$1"; then
        echo "proxy.sh: $page has an address that this script doesn't replace" >&2
        exit 2
    fi
}

# Print nginx's block, with the test's addresses, certificate and service.
nginx_block() {
    if [ -n "$tls" ]; then
        listen='s/listen 443/listen PORT/; s|/etc/ssl/[a-z.]*|both.pem|'
    else
        listen="s/listen 443.*/listen PORT ${h2:+http2};/; /ssl_certificate/d"
    fi
    block nginx |
        sed "$listen; s/127.0.0.1:8080/servers/; s/PORT/127.0.0.1:$port/; s/petstore.v1.Petstore/${SERVICE:-notary.Notary}/"
}

nginx_timeouts() {
    for name in proxy_read grpc_read proxy_send grpc_send client_body send; do
        grep -qw "${name}_timeout" "$page" && value=$timeout || value=$default
        echo "${name}_timeout $value;"
    done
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
    $(nginx_timeouts)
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
    edits="s|bind .*|bind 127.0.0.1:$port $bind|; s/timeout server .*/timeout server $timeout/"
    [ "$check" != 0ms ] || edits="$edits; /default-server/d; s/ track .*//"
    # Allow for a very busy machine.
    edits="$edits; s/inter 1s/inter $check/; s/timeout connect .*/timeout connect 60s\n    timeout check 60s/"
    i=0
    for server; do
        i=$((i + 1))
        edits="$edits; s/127.0.0.1:808$i\b/$server/"
    done
    cat >haproxy.cfg <<END
global
    nbthread 1
    maxconn 400
    tune.h2.max-concurrent-streams 128
$(block haproxy | sed "$edits; /:808.\b/d")
END
    check_addresses haproxy.cfg
    exec haproxy -db -f haproxy.cfg
}

# Over HTTP/2, Caddy 2.6 has no timeout for a reply.
run_caddy() {
    edits="s|^shop.example {|http${tls:+s}://:$port {\n    bind 127.0.0.1|; s/tls .*/${tls:+tls both.pem both.pem}/"
    # Without checks, only round robin is sure to send a retry to another server.
    [ "$check" != 0ms ] || edits="$edits; /health_/d; s/lb_policy .*/lb_policy round_robin/"
    edits="$edits; s/health_interval .*/health_interval $check\n        health_timeout 60s/"
    edits="$edits; s|h2c://.* |$(printf 'h2c://%s ' "$@")|"
    cat >Caddyfile <<END
{
    admin off
    auto_https off
    ocsp_stapling off
    servers {
        protocols h1 h2 h2c
    }
}
$(block caddyfile | sed "$edits")
END
    check_addresses Caddyfile
    # Clear the environment, so that Caddy follows no HTTP_PROXY and writes only to the folder.
    exec env -i PATH="$PATH" HOME="$folder" caddy run --config Caddyfile --adapter caddyfile
}

"run_$kind" "$@"
