#!/bin/sh
# Build the library for another machine, and check calls and mutual TLS there, under qemu-user.
#   sh tests/setup/machine.sh BUILD armhf|i386
# BUILD/armhf keeps the libraries of that machine, which apt gets with a state of its own:
# this machine gets no other architecture. And it keeps what was built.
#   sh tests/setup/machine.sh armhf|i386
# Whether compiler, qemu and libraries can be had: if not, says what, and ends with 77.
set -eu
cd "$(dirname "$0")/../.."

arch=${2:-$1}
case $arch in
armhf) cross=arm-linux-gnueabihf libraries=arm-linux-gnueabihf loader=ld-linux-armhf.so.3 qemu=qemu-arm ;;
i386) cross=i686-linux-gnu libraries=i386-linux-gnu loader=ld-linux.so.2 qemu=qemu-i386 ;;
*)
    echo "machine: no such machine: $arch" >&2
    exit 2
    ;;
esac

leave_out() {
    echo "machine-$arch: left out: $*" >&2
    exit 77
}

# apt-get for that architecture, with a state in FOLDER.
foreign_apt() {
    folder=$1
    shift
    mkdir -p "$folder/lists/partial" "$folder/cache/archives/partial"
    apt-get -q -o APT::Architecture="$arch" -o APT::Architectures::="$arch" \
        -o Dir::State="$folder" -o Dir::State::lists="$folder/lists" \
        -o Dir::State::status=/dev/null -o Dir::Cache="$folder/cache" \
        -o Acquire::Languages=none -o APT::Sandbox::User=root "$@"
}
packages='libprotobuf-c-dev libmbedtls-dev'

if [ $# -eq 1 ]; then
    for program in "$cross-gcc" "$qemu"; do
        command -v "$program" >/dev/null || leave_out "there is no $program"
    done
    state=$(mktemp -d)
    trap 'rm -rf "$state"' EXIT
    # shellcheck disable=SC2086 # several packages
    if ! foreign_apt "$state" update >/dev/null 2>&1 ||
        ! foreign_apt "$state" download --print-uris $packages >/dev/null 2>&1; then
        leave_out "the mirror of this machine has no packages for $arch"
    fi
    exit
fi

mkdir -p "$1/$arch"
build=$(cd "$1/$arch" && pwd)
root=$build/root
if [ ! -e "$root/done" ]; then
    rm -rf "$root" "$build/apt"
    mkdir -p "$root" "$build/apt/debs"
    foreign_apt "$build/apt" update
    # shellcheck disable=SC2086 # several packages
    (cd "$build/apt/debs" && foreign_apt "$build/apt" download $packages)
    for deb in "$build"/apt/debs/*.deb; do
        dpkg-deb -x "$deb" "$root"
    done
    # The archives beside these are what a program of its own machine needs.
    rm -rf "$root/usr/lib/$libraries"/*.so "$build/apt"
    touch "$root/done"
fi
[ -e "$build/nng-src/download" ] || [ ! -e "$1/nng-src/download" ] || {
    mkdir -p "$build/nng-src"
    cp -R "$1/nng-src/download" "$build/nng-src/"
}
programs=$build/release/tests/small
# For one of them as distributions build what they package.
lto=
[ "$arch" != armhf ] || lto=-flto
# The paths are absolute, so tell ccache which part to ignore.
CCACHE_BASEDIR=$PWD make PACKAGES=own WERROR=1 BUILD="$build" VARIANT=release CC="$cross-gcc" HOSTCC=gcc \
    CFLAGS="$lto -g0 -isystem $root/usr/include" LDFLAGS="-L$root/usr/lib/$libraries" \
    "$programs/call" "$programs/mutual"

# The loader is told where its C library is: this machine may have one of another version,
# with which threads turn in a circle.
run() {
    timeout -k 5 300 "$qemu" "/usr/$cross/lib/$loader" --library-path "/usr/$cross/lib" "$@"
}
for address in "ipc://$build/socket" tcp://127.0.0.1:0; do
    answer=$(run "$programs/call" "$address")
    [ "$answer" = hello ]
done
echo "machine-$arch: the library builds, and answers"

# Run openssl, and show its messages only if it fails.
ssl() {
    openssl "$@" 2>openssl.log || { cat openssl.log >&2 && return 1; }
}

# Write NAME.pem and NAME.key: certificate NAME DAYS [FLAG...]
certificate() {
    name=$1 days=$2
    shift 2
    [ "$name" = ca ] || set -- "$@" -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE
    ssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$name" -days "$days" \
        -keyout "$name.key" -out "$name.pem" "$@"
}

rm -rf "$build/mutual"
mkdir "$build/mutual"
cd "$build/mutual"
certificate ca 30
certificate server 30 -addext subjectAltName=IP:127.0.0.1
certificate camera 1
printf '%s\n' '[ca]' default_ca=ca certificate=ca.pem private_key=ca.key database=index default_md=sha256 >ca.conf
: >index
ssl ca -config ca.conf -gencrl -crldays 30 -out crl.pem
ssl ca -config ca.conf -revoke camera.pem
ssl ca -config ca.conf -gencrl -crldays 30 -out revoked.pem
# Check revocation last, because it replaces crl.pem.
for check in expiry name hidden-peer revocation; do
    run "$programs/mutual" "$check"
    echo "machine-$arch: mutual TLS: $check"
done
