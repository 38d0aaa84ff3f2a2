#!/bin/sh
# rpcrt/test.h relies on criterion's internals. Run the tests that must fail and those that must pass
# with the criterion and the compilers of other Debian releases. A release is left out if an earlier one
# has the same criterion. rpcrt isn't built again: each tree gets a copy of this machine's installation.
#   sh tests/packaging/criterion.sh BUILD PREFIX SUITE...
# Needs root and mmdebstrap. BUILD/trees keeps the trees and their packages for the next time.
set -eu

mkdir -p "$1/trees"
trees=$(cd "$1/trees" && pwd)
prefix=$(cd "$2" && pwd)
shift 2
cd "$(dirname "$0")/../.."
if [ "$(id -u)" -ne 0 ] || ! unshare --mount --pid --fork true 2>/dev/null; then
    echo 'criterion: skipped: a tree needs root and namespaces'
    exit 77
fi

packages='clang-22 g++ libclang-rt-22-dev libcriterion-dev libprotobuf-c-dev libprotobuf-dev make patchelf
    pkgconf protobuf-c-compiler protobuf-compiler valgrind'

# Run a command in the tree. Its /proc and the processes that it starts end with it.
inside() {
    unshare --mount --pid --fork --kill-child --mount-proc="$tree/proc" chroot "$tree" /usr/bin/env -i \
        PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive \
        WIDE="${WIDE-}" "$@"
}

apt_get() {
    echo "criterion: $suite: apt-get $1"
    inside apt-get -q -y --no-install-recommends "$@" >"$tree.log" 2>&1 || {
        tail -n 20 "$tree.log" >&2
        exit 1
    }
}

# Print the version of a package that the tree's apt would install.
offered() {
    inside apt-cache policy "$1" | sed -n 's/^ *Candidate: //p'
}

# Copy the tests, the installation, and the libraries that it needs and the tree lacks, such as
# Debian 12's mbedTLS. The installation keeps its path, because its .pc files name it.
copy_in() {
    rm -rf "$tree/srv" "$tree$prefix"
    mkdir -p "$tree/srv/lib" "$tree$prefix"
    cp -R tests "$tree/srv"
    cp -a "$prefix/." "$tree$prefix"
    LD_LIBRARY_PATH=$prefix/lib ldd "$prefix/lib/librpcrt-http.so" | while read -r name _ file _; do
        [ ! -f "$file" ] || [ -e "$tree$file" ] || cp "$file" "$tree/srv/lib/$name"
    done
    # Criterion loads libgit2, which may load the tree's mbedTLS. That has the same names and other
    # structures, so rename the symbols of our copy.
    nm -D --defined-only "$tree"/srv/lib/libmbed* | awk 'NF == 3 { print $3, "host_" $3 }' >"$tree/srv/names"
    inside find /srv/lib "$prefix/lib" -type f -name '*.so.*' \
        -exec patchelf --rename-dynamic-symbols /srv/names {} +
    echo /srv/lib >"$tree/etc/ld.so.conf.d/rpcrt.conf"
    inside ldconfig
}

tried='' failed=0
for suite; do
    tree=$trees/criterion-$suite
    sh tests/runner/tree.sh "$tree" ca-certificates "$suite"
    apt_get update
    version=$(offered libcriterion-dev)
    case $tried in *" $version "*)
        echo "criterion: $suite has $version too"
        continue
        ;;
    esac
    tried="$tried $version "
    # shellcheck disable=SC2086 # several words
    apt_get install $packages
    copy_in
    versions="criterion $version, gcc $(inside gcc -dumpfullversion), clang $(inside clang-22 -dumpversion)"
    for script in packaging/verdicts.sh styles/programs.sh; do
        echo "criterion: $suite: $script, with $versions"
        inside sh "/srv/tests/$script" "$prefix" || {
            echo "FAIL  $suite: $script, with $versions"
            failed=1
        }
    done
done
exit "$failed"
