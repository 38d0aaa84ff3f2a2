#!/bin/sh
# Put llhttp's source into FOLDER/usr/share, laid out as in Debian's package node-llhttp.
#   sh rpcrt/http/llhttp.sh FOLDER
# The source is the folder or archive that LLHTTP_SOURCE names. Otherwise apt downloads that
# package, without root and without installing it. Without apt, or if the package has no C files, the
# source is the archive of rpcrt/packaging/pins.txt. PACKAGES=no forbids both downloads.
set -eu
# shellcheck source=rpcrt/native/nng/common.sh
. "$(dirname "$0")/../native/nng/common.sh"

mkdir -p "$1"
folder=$(cd "$1" && pwd)
log=$folder/log
new=$folder/new
source=${LLHTTP_SOURCE:-}

fail() {
    tail -n 5 "$log" >&2
    echo "llhttp: can't get its source: $*" >&2
    echo "llhttp: install your system's package for it, and run make again;" \
        'or set LLHTTP_SOURCE to a release of llhttp; or build with HTTP=no' >&2
    exit 1
}

own_apt() {
    (cd "$new" && limited apt-get -q -o APT::Sandbox::User="$(id -un)" "$@") >>"$log" 2>&1
}

download_package() {
    command -v apt-get >/dev/null || return 1
    own_apt download node-llhttp && return
    # The machine's package lists are missing or old, so get our own.
    mkdir -p "$new/lists/partial" "$new/cache/archives/partial"
    set -- -o Dir::State::lists="$new/lists" -o Dir::Cache="$new/cache" -o Acquire::Languages=none
    own_apt "$@" update || true
    own_apt "$@" download node-llhttp
}

# Set $source to a download, and $origin to its description.
download() {
    [ "${PACKAGES:-}" != no ] || fail 'PACKAGES=no forbids downloading it'
    # Where there is a libllhttp-dev, this package has only JavaScript.
    if download_package && source=$(echo "$new"/node-llhttp_*.deb) &&
        dpkg-deb -c "$source" | grep '/llhttp\.c$' >>"$log"; then
        origin='the package node-llhttp'
    else
        : >"$log"
        sh "$(dirname "$0")/../packaging/download.sh" "$new" llhttp.tar.gz publisher ||
            fail 'the download failed. Behind a proxy, set https_proxy'
        source=$new/llhttp.tar.gz origin='the pinned archive'
    fi
}

# unpack ARCHIVE: extract a .deb or a tar archive into $new/archive.
unpack() {
    case $1 in
    *.deb) dpkg-deb -x "$1" "$new/archive" ;;
    *) untar "$1" -xo -C "$new/archive" ;;
    esac >>"$log" 2>&1 || fail "can't unpack $1"
}

# copy FILE CANDIDATE...: copy the first candidate that exists to FILE in the new tree.
copy() {
    file=$new/usr/share/$1
    shift
    for candidate; do
        [ -f "$candidate" ] || continue
        mkdir -p "${file%/*}"
        cat "$candidate" >"$file"
        return
    done
    fail "$source has no ${1##*/}; llhttp's releases have it, but its git repository doesn't"
}

# copy_from TOP: copy llhttp's sources, header and licence to the new tree. TOP is a release, an
# unpacked node-llhttp, or that package's folder llhttp/.
copy_from() {
    for sources in "$1/src" "$1/usr/share/llhttp" "$1/llhttp" "$1"; do
        [ ! -f "$sources/llhttp.c" ] || break
    done
    for name in llhttp api http; do
        copy "llhttp/$name.c" "$sources/$name.c"
    done
    copy include/llhttp/llhttp.h "$sources/llhttp.h" "$sources/../include/llhttp.h" \
        "$sources/../include/llhttp/llhttp.h"
    # Slim container images have no /usr/share/doc.
    echo 'llhttp is under the MIT licence. Its source came without the text.' >"$new/licence"
    copy doc/node-llhttp/copyright "$1"/LICENSE* "$sources/../doc/node-llhttp/copyright" "$new/licence"
}

rm -rf "$new"
mkdir -p "$new/archive"
: >"$log"
origin=LLHTTP_SOURCE=$source
[ -n "$source" ] || download
if [ -d "$source" ]; then
    copy_from "$source"
else
    unpack "$source"
    # A release has one folder at its top.
    set -- "$new"/archive/*
    if [ $# -gt 1 ] || [ "$1" = "$new/archive/usr" ]; then
        set -- "$new/archive"
    fi
    copy_from "$1"
fi
rm -rf "${folder:?}/usr"
mv "$new/usr" "$folder"
rm -rf "$new"
echo "llhttp: took $origin" >&2
