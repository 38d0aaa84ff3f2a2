#!/bin/sh
# Judge what a pet shop tells of itself by HTTP, with what others wrote: a linter, clients that are
# generated from it, a validator of replies, and clients for AI.
#   sh tests/interop/schemas/run.sh PROGRAMS
# Redocly lints /openapi.json. A misspelled field must not compile in the generated TypeScript
# client. Another client uses all six routes of a shop with --routes. The official MCP clients find
# a pet and put it into a cart. MCP's conformance tests run too.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../../runner/evidence.sh"
PATH=$(cd "$1" && pwd):$PATH
here=$(cd "$(dirname "$0")" && pwd)
BUILD=$(cd "${BUILD:-$here/../../../build}" && pwd)
export BUILD
sh "$here/../clients/setup.sh" schemas
out=$BUILD/interop/schemas
# shellcheck source=services/run/show.sh
. "$here/../../../services/run/show.sh"
dir=$(mktemp -d)
addresses= # of what daemon_start has started last
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    cd "$dir"
    daemon_stop petstored TERM
    daemon_stop routed TERM
    daemon_stop kvd TERM
    [ "$last" -eq 0 ] || cat ./*.log >&2
    cd /
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"
umask 077
# Tools tell their makers nothing, and ask for no news.
export REDOCLY_TELEMETRY=off REDOCLY_SUPPRESS_UPDATE_NOTICE=true
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY

echo 'sam keeper-of-the-keys' >staff
daemon_start 1 kvd --engine memory --no-auth --listen "ipc://$dir/store"
# No card is charged here: nobody serves payments.
set -- --listen http://127.0.0.1:0 --kv "$addresses" --payment "ipc://$dir/nobody" \
    --hash-memory 64K --hash-passes 1
daemon_start 1 petstored "$@" --staff staff --mcp all
shop=$addresses
daemon_name=routed
daemon_start 1 petstored "$@" --staff staff --routes
routed=$addresses

curl -sSf "$shop/openapi.json" >shop.json
curl -sSf "$routed/openapi.json" >routes.json
# Generators that know OpenAPI 3.0 alone can read it, too.
sed 's/"3\.1\.0"/"3.0.3"/' shop.json >older.json
"$out/node_modules/.bin/redocly" lint --format=summary shop.json older.json routes.json >judged 2>&1 || {
    cat judged >&2
    exit 1
}
for api in shop routes; do
    "$out/node_modules/.bin/openapi-typescript" $api.json -o "$out/$api.d.ts" >types 2>&1 || {
        cat types >&2
        exit 1
    }
done
# What the sources say must not compile does not, either.
"$out/node_modules/.bin/tsc" -p "$out/tests/tsconfig.json"
node --preserve-symlinks --preserve-symlinks-main "$out/tests/main.js" "$shop" "$dir/shop.json" "$routed"
