#!/bin/sh
# Run a command with the newest etcd that Debian has in any suite, which is unpacked below $BUILD.
#   sh tests/kv/etcd/newest.sh COMMAND...
set -eu
home=$(realpath "${BUILD:-build}")/newest-etcd

own_apt() {
    apt-get -qq -o Dir::Etc::SourceList="$home.new/sources.list" -o Dir::Etc::SourceParts=/dev/null \
        -o Dir::Etc::PreferencesParts=/dev/null -o Dir::Etc::Preferences="$home.new/preferences" \
        -o Dir::State::Lists="$home.new/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$home.new" \
        -o APT::Sandbox::User="$(id -un)" "$@"
}

if [ ! -d "$home" ]; then
    echo 'newest-etcd: downloading'
    rm -rf "$home.new"
    mkdir -p "$home.new/lists/partial"
    for suite in testing unstable experimental; do
        sh "$(dirname "$0")/../../runner/sources.sh" "$suite" | head -n 1
    done >"$home.new/sources.list"
    printf 'Package: *\nPin: release a=experimental\nPin-Priority: 500\n' >"$home.new/preferences"
    (cd "$home.new" && own_apt update && own_apt download etcd-server etcd-client) || {
        echo "newest-etcd: skipped: this machine's mirror lacks Debian's later suites" >&2
        exit 77
    }
    for package in "$home.new"/*.deb; do
        dpkg-deb -x "$package" "$home.new/root"
    done
    mv "$home.new/root/usr/bin" "$home"
    rm -rf "$home.new"
fi
PATH=$home:$PATH
etcd --version | head -n 1
exec "$@"
