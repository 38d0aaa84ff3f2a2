#!/bin/sh
# Type the README's commands on other systems, each in a bare tree, as a user who may use sudo.
#   sh tests/packaging/systems/run.sh BUILD SYSTEM...
# SYSTEM is debian-13 or debian-testing. A tree has only git, make, sudo, ccache and the tools of
# tests/runner/toolchain.sh. `make demo` and the whole `make test` run there.
# Needs root, mmdebstrap and micromamba. BUILD/trees keeps the bare trees, and a log for each system.
# Each run changes only an overlay, and compiles through one ccache. The pins name a server on loopback.
set -eu
cd "$(dirname "$0")/../../.."

mkdir -p "$1/trees"
build=$(cd "$1" && pwd)
trees=$build/trees
shift
if [ "$(id -u)" -ne 0 ] || ! unshare --mount --pid --fork true 2>/dev/null; then
    echo 'systems: skipped: a tree needs root and namespaces'
    exit 77
fi
# Give each system its own namespaces, so that its mounts and processes end with it.
if [ -z "${SYSTEM_INSIDE:-}" ]; then
    failed=0
    for system; do
        SYSTEM_INSIDE=1 unshare --mount --pid --fork --kill-child --mount-proc sh "$0" "$build" "$system" || failed=$?
        rm -rf --one-file-system "$trees/$system.work"
    done
    exit "$failed"
fi

system=$1
work=$trees/$system.work root=$trees/$system.work/root log=$trees/$system.log
case $system in
debian-13) suite=trixie ;;
debian-testing) suite=testing ;;
*) echo "systems: there is no system '$system'" >&2 && exit 2 ;;
esac

# Print the log as a terminal would leave it, without the compiler's progress.
screen() {
    sed 's/\r*$//; s/.*\r//; s/\x1b\[[0-9;]*[A-Za-z]//g; \,^\[[0-9]*/[0-9]*\],d' "$log"
}
fail() {
    screen | tail -n 60
    echo "FAIL  $system: $*; see $log"
    exit 1
}
says() {
    screen | grep -aE -e "$1" >/dev/null || fail "no line is like '$1'"
}

mount_tree() {
    flock "$trees/$suite.lock" sh tests/runner/tree.sh "$trees/$suite" ca-certificates,ccache,git,make,sudo "$suite"
    compiler=$(flock "$trees/$suite.lock" sh tests/runner/toolchain.sh "$trees/$suite")
    cache=${XDG_CACHE_HOME:-$HOME/.cache}/rpcrt/trees-$suite
    rm -rf --one-file-system "$work"
    mkdir -p "$work/upper" "$work/overlay" "$root" "$cache"
    mkdir -m 1777 "$work/tmp"
    chown 1000:1000 "$cache"
    mount -t overlay overlay -o "lowerdir=$trees/$suite,upperdir=$work/upper,workdir=$work/overlay" "$root"
    mkdir "$root/var/cache/ccache"
    mount --bind "$cache" "$root/var/cache/ccache"
    mount --bind "$work/tmp" "$root/tmp"
    mount -t proc proc "$root/proc"
    mount --rbind /dev "$root/dev"
    mount --rbind /sys "$root/sys"
    chroot "$root" useradd -m -u 1000 user
    echo 'user ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/user"
    echo "127.0.0.1 $(uname -n)" >>"$root/etc/hosts" # sudo looks the name up
}

copy_project() {
    project=$root/home/user/rpcrt
    mkdir "$work/served"
    git clone -q --no-checkout --depth 1 "file://$PWD" "$project"
    tar -c --exclude=./build --exclude=./.git . | tar -x -C "$project"
    git -C "$project" reset -q
    cp "$build"/nng-src/download/nng_*.orig.tar.gz "$work/served/nng.tar.gz"
    mkfifo "$work/url"
    /usr/bin/python3 -B tests/packaging/mirror.py "$work/served" "$work/requests" >"$work/url" &
    read -r url <"$work/url"
    sed -i -E "s#https://.*/(nng|llhttp)/.*#$url/\\1.tar.gz#" "$project/rpcrt/packaging/pins.txt"
    ! grep https: "$project/rpcrt/packaging/pins.txt" >"$log" || fail 'the build would download this'
    chown -R 1000:1000 "$project"
}

# Run a command in the project, on a terminal, with its output in the log. Print a line whenever the
# log has grown, so that a long command doesn't look stuck.
typed() {
    echo "$system: $1"
    (
        size=0
        while sleep 60; do
            [ "$size" -eq "$((size = $(wc -c <"$log")))" ] || echo "$system: $size bytes of output"
        done
    ) &
    ticker=$! code=0
    # shellcheck disable=SC2016 # script's shell expands it
    COMMAND=$1 ROOT=$root COMPILER=$compiler SHELL=/bin/sh script -qefc 'chroot --userspec=1000:1000 "$ROOT" \
        /usr/bin/env -i PATH=/usr/local/bin:/usr/bin:/bin HOME=/home/user USER=user TERM=xterm LANG=C.UTF-8 GCC_COLORS= PACE=0.1 \
        WERROR=1 CC="$COMPILER" CC_LAUNCHER=ccache CCACHE_DIR=/var/cache/ccache \
        /bin/sh -euc "cd; cd rpcrt; $COMMAND"' "$log" </dev/null >/dev/null || code=$?
    kill "$ticker"
    return "$code"
}
works() {
    typed "$1" || fail "'$1' ends with $?"
}

mount_tree
copy_project
works 'make demo'
says "^nng: took 1\\.5\\.2 from Debian 12's source package"
says 'All went as it should'
works 'make test'
says '^[0-9]{4,} passed, 0 failed$'
screen | grep -aE '^(test: )?skipped|^[0-9]+ passed, ' | sed "s/^/$system: /"
# Single tests may skip themselves, such as those that need root.
! screen | grep -aE '^test: skipped|^skipped: .*(skipped|left out): ' || fail 'a suite is skipped'
echo "$system: all of it works"
