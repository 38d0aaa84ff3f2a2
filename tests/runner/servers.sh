#!/bin/sh
# What .ci/without-servers installs serves nobody, and what was here before goes on: tried with
# two made-up packages on a copy of this machine that goes with the script. Needs root.
#   sh tests/runner/servers.sh
set -eu

if [ "${SERVERS_INSIDE:-}" != 1 ]; then
    if [ "$(id -u)" -ne 0 ] || ! command -v dpkg-deb >/dev/null ||
        ! unshare --mount true 2>/dev/null; then
        echo 'servers: skipped, as it needs root, mounts and Debian'
        exit 0
    fi
    SERVERS_INSIDE=1 exec unshare --mount --pid --fork --kill-child sh "$0"
fi

here=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d)
trap 'umount -R "$dir" 2>/dev/null || true; rmdir "$dir"' EXIT
mount -t tmpfs tmpfs "$dir"
mkdir "$dir/upper" "$dir/work" "$dir/root"
mount -t overlay overlay \
    -o "lowerdir=/,upperdir=$dir/upper,workdir=$dir/work" "$dir/root"
mount -t proc proc "$dir/root/proc"
mount --rbind /dev "$dir/root/dev"
mkdir -p "$dir/root/try"
cp "$here/.ci/without-servers" "$dir/root/try/"
# In a chroot systemd's own tells none, and nothing would start.
rm -f "$dir/root/usr/sbin/runlevel" "$dir/root/sbin/runlevel"
printf '#!/bin/sh\necho N 2\n' >"$dir/root/sbin/runlevel"
chmod 755 "$dir/root/sbin/runlevel"

# package NAME VERSION: has a server, as debhelper packs it. It notes when it is started.
package() {
    tree=$dir/$1-$2
    mkdir -p "$tree/DEBIAN" "$tree/etc/init.d" "$tree/lib/systemd/system"
    cat >"$tree/DEBIAN/control" <<TEXT
Package: $1
Version: $2
Architecture: all
Maintainer: nobody <nobody@localhost>
Description: a server for a test
TEXT
    cat >"$tree/DEBIAN/postinst" <<TEXT
#!/bin/sh
set -e
deb-systemd-helper unmask $1.service >/dev/null
if deb-systemd-helper --quiet was-enabled $1.service; then
    deb-systemd-helper enable $1.service >/dev/null
else
    deb-systemd-helper update-state $1.service >/dev/null
fi
update-rc.d $1 defaults >/dev/null
invoke-rc.d $1 start
TEXT
    cat >"$tree/etc/init.d/$1" <<TEXT
#!/bin/sh
### BEGIN INIT INFO
# Provides: $1
# Required-Start:
# Required-Stop:
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
echo "$1 $2 \$1" >>/try/started
TEXT
    cat >"$tree/lib/systemd/system/$1.service" <<TEXT
[Service]
ExecStart=/etc/init.d/$1 start
[Install]
WantedBy=multi-user.target
TEXT
    chmod 755 "$tree/DEBIAN/postinst" "$tree/etc/init.d/$1"
    dpkg-deb --build --root-owner-group "$tree" "$dir/root/try/$1-$2.deb" >/dev/null
}
package rpcrt-owned 1
package rpcrt-owned 2
package rpcrt-new 1

inside() {
    chroot "$dir/root" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin \
        DEBIAN_FRONTEND=noninteractive "$@"
}
# expect WHAT WANTED GOT
expect() {
    if [ "$2" != "$3" ]; then
        echo "servers: $1: expected '$2', got '$3'" >&2
        exit 1
    fi
}
started() {
    cat "$dir/root/try/started" 2>/dev/null || true
    : >"$dir/root/try/started"
}
# starts_at_boot NAME: by systemd, and without it.
starts_at_boot() {
    for link in "$dir/root/etc/systemd/system/multi-user.target.wants/$1.service" \
        "$dir/root/etc/rc2.d"/S*"$1"; do
        [ ! -L "$link" ] || printf 'yes '
    done
}
policy=$dir/root/usr/sbin/policy-rc.d

rm -f "$policy"
inside dpkg -i /try/rpcrt-owned-1.deb >/dev/null
expect "the owner's server starts" 'rpcrt-owned 1 start' "$(started)"
inside sh /try/without-servers dpkg -i /try/rpcrt-owned-2.deb /try/rpcrt-new-1.deb >/dev/null
expect 'of both, the one that was here' 'rpcrt-owned 2 start' "$(started)"
expect 'the old one at the next boot' 'yes yes ' "$(starts_at_boot rpcrt-owned)"
expect 'the new one at the next boot' '' "$(starts_at_boot rpcrt-new)"
[ ! -e "$policy" ] || expect 'a policy' 'none' 'one'

# The owner has a policy: it is asked, and is there afterwards, even if the command fails
# or the script was killed.
inside dpkg --purge rpcrt-new >/dev/null 2>&1
# shellcheck disable=SC2016 # it is for that script
printf '#!/bin/sh\necho "asked for $1" >>/try/started\nexit 101\n' >"$policy"
chmod 755 "$policy"
cp "$policy" "$dir/policy"
# shellcheck disable=SC2016
inside sh /try/without-servers sh -c 'kill -KILL $PPID' 2>/dev/null || true
inside sh /try/without-servers sh -c \
    'dpkg -i /try/rpcrt-owned-1.deb /try/rpcrt-new-1.deb; exit 3' >/dev/null 2>&1 ||
    expect 'the exit code' 3 $?
expect "the owner's policy" 'asked for rpcrt-owned' "$(started)"
cmp "$policy" "$dir/policy"
echo 'servers: all well'
