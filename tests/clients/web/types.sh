#!/bin/sh
# Check the types of the shop's pages, the explorer, their tests and the examples, and look for
# mistakes that types don't show.
#   sh tests/clients/web/types.sh
set -eu
out=$(sh "$(dirname "$0")/setup.sh")
[ -n "$out" ] || exit 0
"$out/node_modules/.bin/tsc" -p "$out/pages/tsconfig.json"
"$out/node_modules/.bin/tsc" -p "$out/tests/tsconfig.json"
cd "$(dirname "$0")/../../.."
"$out/node_modules/.bin/tsc" -p rpcrt/http/explorer/page/tsconfig.json
"$out/node_modules/.bin/oxlint" -c tests/clients/web/oxlint.json --deny-warnings clients/web tests/clients/web \
    rpcrt/http/explorer/page tests/examples/*.mjs tests/interop/clients/node/operation.js
