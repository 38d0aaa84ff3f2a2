#!/bin/sh
# Follow modules.md, and then run its nginx module through reloads and a restart of its service.
#   sh tests/interop/nginx_module.sh PREFIX
set -eu
top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=tests/runner/evidence.sh
. "$top/tests/runner/evidence.sh"

prefix=$(cd "$1" && pwd)
dir=$(mktemp -d)
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    rm -rf "$dir"
    exit "$last"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM

sh "$top/tests/pages/readme.sh" "$prefix" rpcrt/docs/modules.md

cd "$dir"
unset MAKEFLAGS MFLAGS MAKELEVEL
cp -R "$prefix"/share/doc/rpcrt/examples/nginx_module/. .
# Let requests wait for a frozen service, however busy the machine is.
sed -i 's/^#define TIMEOUT_MS .*/#define TIMEOUT_MS 600000/' ngx_http_admit_module.c
PKG_CONFIG_PATH=$prefix/lib/pkgconfig make -s
cc -shared -fPIC -o stuck_lookup.so "$top/tests/support/preload/stuck_lookup.c" -ldl
python3 -B "$top/tests/interop/nginx_module.py"
