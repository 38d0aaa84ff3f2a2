#!/bin/sh
# Install what the shop's pages are tried and checked with, where it is missing, to
# $BUILD/web, and tell that folder; nothing if there is no Node.js to do it.
#   sh tests/clients/web/setup.sh
set -eu
here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "${BUILD:-$here/../../../build}/web"
out=$(cd "${BUILD:-$here/../../../build}/web" && pwd)

fail() {
    echo "web: $*" >&2
    exit 2
}
if ! command -v npm >/dev/null || ! command -v node >/dev/null ||
    [ "$(node -p 'parseInt(process.versions.node)')" -lt 26 ]; then
    # It is none of Debian 12's packages: a machine without it goes on, CI does not.
    [ "${CI-}" != true ] || fail 'no Node.js 26 on the PATH'
    echo 'web: left out: no Node.js 26 on the PATH' >&2
    exit 0
fi
exec 9>"$out/.lock"
flock 9
# Node looks for packages beside a program and above it: the links make that true
# for sources that stay where they are.
ln -sfn "$here" "$out/tests"
ln -sfn "$here/../../../clients/web" "$out/pages"
ln -sfn "$here/../../examples" "$out/examples"
ln -sfn "$here/../../../rpcrt/docs" "$out/docs"
if ! cmp -s "$here/package-lock.json" "$out/node_modules/.installed"; then
    cp "$here/package.json" "$here/package-lock.json" "$out"
    (cd "$out" && npm ci --ignore-scripts --no-audit --no-fund >&2 9>&-)
    cp "$here/package-lock.json" "$out/node_modules/.installed"
fi
echo "$out"
