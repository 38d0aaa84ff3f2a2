#!/bin/sh
# Boot systemd in a bare Debian 12 with a network of its own. There, install, set up, reload,
# upgrade and remove the daemons' packages, as services/operating.md describes. Needs root.
#   sh tests/packaging/booted.sh BUILD
# BUILD/deb/ has the packages; BUILD/tree-systemd keeps a tree for the next time.
set -eu

if [ "$(id -u)" -ne 0 ]; then
    echo 'booted: left out: a container needs root'
    exit 77
fi
top=$(cd "$(dirname "$0")/../.." && pwd)
build=$(cd "$1" && pwd)
work=$(mktemp -d "$build/tree.XXXXXX")
tree=$work/tree
groups=
finish() {
    last=$?
    [ "$last" -ne 1 ] || tail -n 40 "$work/log" "$tree/srv/journal" "$tree/srv/log" >&2 || true
    for group in $groups; do
        find "$group" -depth -type d -exec rmdir {} + || true
    done
    rm -rf --one-file-system "$work"
}
trap finish EXIT

# The container takes over the control group that it starts in, so give it a new one.
name=${work##*/}
unified=$(findmnt -nft cgroup2 -o TARGET || true)
if [ -z "$unified" ] || ! mkdir "$unified$(sed -n 's/^0:://p' /proc/self/cgroup)/$name"; then
    echo 'booted: left out: a container needs a control group of its own'
    exit 77
fi
groups=$unified$(sed -n 's/^0:://p' /proc/self/cgroup)/$name
legacy=$(sed -n 's|^[0-9]*:name=systemd:|/sys/fs/cgroup/systemd|p' /proc/self/cgroup)
if [ -n "$legacy" ]; then
    mkdir "$legacy/$name"
    groups="$groups $legacy/$name"
fi

sh "$top/tests/runner/tree.sh" "$build/tree-systemd" systemd-sysv,openssl
cp -a "$build/tree-systemd" "$tree"
for package in kvd paymentd petstored rpcrt-tools; do
    cp "$build/deb/$package"_*.deb "$tree/srv"
done
cp "$top/tests/packaging/booted_inside.sh" "$tree/srv"
chroot "$tree" sh -c 'apt-get -q update &&
    apt-get -q -y install --no-install-recommends --download-only /srv/*.deb' >"$work/log" 2>&1 || exit 1

cat >"$tree/etc/systemd/system/test.service" <<'END'
[Unit]
SuccessAction=poweroff
FailureAction=poweroff

[Service]
Type=oneshot
ExecStart=sh -x /srv/booted_inside.sh
ExecStopPost=journalctl --sync
ExecStopPost=sh -c 'journalctl -o cat >/srv/journal'
StandardOutput=file:/srv/log
TimeoutStartSec=20min
END
(
    for group in $groups; do
        echo 0 >"$group/cgroup.procs"
    done
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --directory="$tree" --private-network \
        --register=no --keep-unit --link-journal=no --console=passive --boot systemd.unit=test.service
) >"$work/log" 2>&1 || exit 1
[ -e "$tree/srv/passed" ] || exit 1
echo 'booted: the packages install, reload, upgrade and go, under systemd'
