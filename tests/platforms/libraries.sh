#!/bin/sh
# Unpack Debian's packages for another architecture into a folder.
#   sh tests/platforms/libraries.sh ARCHITECTURE FOLDER PACKAGE...
# apt gets them with a state of its own, so this machine gets no other architecture.
set -eu

arch=$1
mkdir -p "$2"
root=$(cd "$2" && pwd)
state=$root/apt
shift 2

foreign_apt() {
    apt-get -q -o APT::Architecture="$arch" -o APT::Architectures::="$arch" \
        -o Dir::State="$state" -o Dir::State::lists="$state/lists" \
        -o Dir::State::status=/dev/null -o Dir::Cache="$state/cache" \
        -o Acquire::Languages=none -o APT::Sandbox::User=root "$@"
}

mkdir -p "$state/debs" "$state/lists/partial" "$state/cache/archives/partial"
foreign_apt update
(cd "$state/debs" && foreign_apt download "$@")
for deb in "$state"/debs/*.deb; do
    dpkg-deb -x "$deb" "$root"
done
rm -rf "$state"
