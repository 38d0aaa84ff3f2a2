#!/bin/sh
# Follow the Dockerfile of rpcrt/docs/running.md in a bare Debian 12. In its first stage,
# which has a compiler and little else, install the other Debian packages, make the first
# service of README.md, and let the daemons serve. Needs root.
#   sh tests/packaging/packages.sh BUILD
# BUILD/deb/ has the packages; BUILD/tree-bare keeps a tree for the next time.
set -eu

if [ "$(id -u)" -ne 0 ]; then
    echo 'packages: left out: installing them needs root'
    exit 77
fi
top=$(cd "$(dirname "$0")/../.." && pwd)
build=$(cd "$1" && pwd)
lintian --allow-root --fail-on error "$build"/deb/*.changes

# A package that links the libraries depends on their ABI, which librpcrt0 provides.
abi=librpcrt-abi-$(sed -n 's/^#define RPCRT_ABI //p' "$top/rpcrt/include/rpcrt/api.h")
dpkg-deb -f "$build"/deb/librpcrt0_*.deb Provides | grep -x "$abi"
for package in librpcrt0 librpcrt-http0; do
    dpkg-deb -I "$build/deb/$package"_*.deb shlibs | grep ", $abi\$"
done

sh "$top/tests/runner/tree.sh" "$build/tree-bare" ca-certificates
work=$(mktemp -d "$build/tree.XXXXXX")
tree=$work/build
finish() {
    last=$?
    [ "$last" -eq 0 ] || [ ! -e "$tree.log" ] || tail -n 40 "$tree.log" >&2
    rm -rf --one-file-system "$work"
}
trap finish EXIT
sh "$top/tests/packaging/container.sh" "$build/tree-bare" "$build/deb" "$work"

mkdir -p "$tree/srv"
cp "$build"/deb/*.deb "$tree/srv"
tar -C "$top" -cf - README.md rpcrt/docs/files.awk tests/pages/readme.sh tests/runner/near.sh \
    tests/runner/evidence.sh | tar -C "$tree/srv" -xf -

inside() {
    chroot "$tree" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 \
        DEBIAN_FRONTEND=noninteractive sh -euc "$1" >>"$tree.log" 2>&1
}
inside 'apt-get -q -y install --no-install-recommends /srv/*.deb clang-22 curl'
# The README's service is C23, which the image's gcc lacks.
inside 'update-alternatives --install /usr/bin/cc cc /usr/bin/clang-22 100'
inside 'sh /srv/tests/pages/readme.sh /usr README.md'
inside 'paymentd --version; petstored --version
    kvd --engine memory --no-auth --listen ipc:///srv/kv.socket &
    until kvctl --address ipc:///srv/kv.socket put key value; do
        kill -0 $!
        sleep 0.1
    done
    kill $!
    wait $!'
echo 'packages: they install, build a service, and serve'
