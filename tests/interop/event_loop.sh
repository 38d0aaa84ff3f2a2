#!/bin/sh
# Follow event-loop.md with a real etcd, and then run its daemons between etcd and grpcio.
#   sh tests/interop/event_loop.sh PREFIX
set -eu
top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=tests/runner/evidence.sh
. "$top/tests/runner/evidence.sh"
# shellcheck source=services/run/show.sh
. "$top/services/run/show.sh"
# shellcheck source=services/run/etcd.sh
. "$top/services/run/etcd.sh"

prefix=$(cd "$1" && pwd)
dir=$(mktemp -d)
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    daemon_stop "$dir/etcd-1" KILL
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM

cd "$dir"
etcd_cluster 1
ETCD=$etcd sh "$top/tests/pages/readme.sh" "$prefix" rpcrt/docs/event-loop.md
daemon_stop etcd-1 KILL

unset MAKEFLAGS MFLAGS MAKELEVEL
cp -R "$prefix"/share/doc/rpcrt/examples/etcd_daemon/. .
PKG_CONFIG_PATH=$prefix/lib/pkgconfig make -s CC='cc -g -fsanitize=address,undefined -fno-sanitize-recover=all'
protoc -Iidl -I"$top/idl" --python_out=. motd.proto rpcrt/v1/options.proto
PYTHONPATH=. /usr/bin/python3 -B "$top/tests/interop/event_loop.py" "$etcd"
