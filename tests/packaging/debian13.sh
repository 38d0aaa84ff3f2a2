#!/bin/sh
# In a Debian 13 that has nothing but git, make, clang 22 and CMake 4.4, type what README.md tells: install the
# library and make the first service. Then test links and TLS. With WIDE=1, also run the demo, make
# packages, judge calls, streams and the table of certificates, and compile generated code as C23 and C++26.
# Needs root, mmdebstrap and micromamba.
#   sh tests/packaging/debian13.sh BUILD
# BUILD/tree-13 keeps the tree, with its packages and what was built, for the next time.
#   sh tests/packaging/debian13.sh
# Whether this machine's mirror has that release: if not, says so, and ends with 77.
set -eu
cd "$(dirname "$0")/../.."

if [ $# -eq 0 ]; then
    mirror=$(sh tests/runner/sources.sh trixie | awk '{ print $2; exit }')
    file=$(mktemp -d)
    trap 'rm -rf "$file"' EXIT
    chmod 755 "$file"
    /usr/lib/apt/apt-helper download-file "${mirror}dists/trixie/Release" "$file/it" \
        >/dev/null 2>&1 || {
        echo "debian-13: left out: nothing of it at ${mirror:-the mirror of this machine}" >&2
        exit 77
    }
    exit
fi

mkdir -p "$1"
tree=$(cd "$1" && pwd)/tree-13
log=$tree.log
sh tests/runner/tree.sh "$tree" ca-certificates,git,make trixie
compiler=$(sh tests/runner/toolchain.sh "$tree")
trap '[ $? -eq 0 ] || tail -n 40 "$log" >&2' EXIT
project=$tree/srv/rpcrt
mkdir -p "$project"
find "$project" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} +
tar -c --exclude=./build --exclude=./.git . | tar -x -C "$project"
# A test never asks the publishers.
sed -i 's| https://.*||' "$project/rpcrt/packaging/pins.txt"
# Packages are named after the commit.
git clone -q --bare --depth 1 "file://$PWD" "$project/.git"

# At a terminal of its own, as people type it. Compiling is most of what this takes: less so
# without optimizing, and all of it has the same flags, so that nothing is compiled twice. Packages
# are not compressed.
typed() {
    echo "debian-13: $1"
    # Its /proc goes with the command, and so does what that has started.
    script -qec "unshare --mount --pid --fork --kill-child --mount-proc='$tree/proc' \
        chroot '$tree' /usr/bin/env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root TERM=xterm \
        CC=$compiler LANG=C.UTF-8 GCC_COLORS= WERROR=1 MATRIX=once PACE=0 CFLAGS='-O0 -g0' DPKG_DEB_COMPRESSOR_TYPE=none \
        sh -euc 'cd /srv/rpcrt; $1'" "$log" >/dev/null
}
typed 'make install-lib'
# Debian 13's own nng is newer than the tested one.
# shellcheck disable=SC2016 # the tree's shell expands it
typed '. rpcrt/native/nng/common.sh; test $(version_of build/nng-src/tree) = $tested'
typed 'sh .ci/install curl'
# The README says `cc`, which only the package gcc brings.
mkdir -p "$tree/opt/cc"
ln -sf "/usr/bin/$compiler" "$tree/opt/cc/cc"
# shellcheck disable=SC2016 # the tree's shell expands it
typed 'PATH=/opt/cc:$PATH sh tests/pages/readme.sh /usr/local README.md'
# In one go, which saves time: the rest of what `make demo` and `make deb` would install.
typed "sh .ci/install build unit ${WIDE:+c++ deb}"
small=build/release/tests/small
# Test links here too, because Debian 12's mbedTLS has no TLS 1.3.
typed "make -j$(nproc) $small/links && $small/links"
if [ -n "${WIDE-}" ]; then
    # Users' programs may be built with Debian 13's own GCC, which has come with g++.
    typed 'unset CC; sh tests/codegen/standards.sh /usr/local/bin/protoc-gen-rpcrt c23 c++26'
    typed 'unset CC; sh tests/packaging/verdicts.sh /usr/local'
    # Debian 13 has GNU make 4.4.
    typed 'unset CC; sh tests/styles/builds.sh /usr/local make-twice'
    typed 'make demo'
    typed 'make deb'
    typed "make -j$(nproc) $small/contract-rpc $small/certificates"
    typed "$small/contract-rpc"
    typed "MATRIX=all $small/certificates"
fi
echo 'debian-13: all of it works'
