#!/bin/sh
# Put nng's source into FOLDER/tree, and print which one it is.
#   sh rpcrt/native/nng/source.sh FOLDER
# It takes the first of these:
#   1. the folder or tar archive that NNG_SOURCE names;
#   2. the tested version from one of apt's mirrors; on Debian, that is Debian 12's source package,
#      which has a patch for closing endpoints; on Ubuntu, it is the plain archive;
#   3. the tested version from its publisher;
#   4. with a warning, the source package of the distribution's own release, or the earlier tree.
# rpcrt/packaging/pins.txt has the sums of 2 and 3. Downloads go to FOLDER/download, need no root and
# leave apt's state alone; PACKAGES=no forbids them. If the script fails and there is no earlier tree,
# it creates the file FOLDER/none.
set -eu
here=$(dirname "$0")
# shellcheck source=rpcrt/native/nng/common.sh
. "$here/common.sh"

mkdir -p "$1"
src=$(cd "$1" && pwd)
log=$src/log
new=$src/tree.part
release=nng_$tested.orig.tar.gz
package=nng_$tested-2

have() {
    command -v "$1" >/dev/null
}

# unpack ARCHIVE: make it the new tree. Return 1 if it has no nng.
unpack() {
    rm -rf "$src/archive"
    mkdir "$src/archive"
    logged untar "$1" -xo -C "$src/archive"
    # A release has one folder at its top; `git archive` makes none.
    for top in "$src"/archive "$src"/archive/*; do
        [ ! -f "$top/include/nng/nng.h" ] || mv "$top" "$new"
    done
    rm -rf "$src/archive"
    [ -d "$new" ]
}

take_named() {
    origin="NNG_SOURCE=$NNG_SOURCE"
    if [ -f "$NNG_SOURCE/include/nng/nng.h" ]; then
        cp -R "$NNG_SOURCE/." "$new"
    elif [ ! -f "$NNG_SOURCE" ] || ! unpack "$NNG_SOURCE"; then
        fail "$origin is no source of nng"
    fi
}

# -- the tested version -------------------------------------------------------

# get FILE FROM: see download.sh.
get() {
    sh "$here/../../packaging/download.sh" "$src/download" "$@"
}

# Print the pool folders in which apt's mirrors of Debian or Ubuntu keep nng. All releases share a
# pool, so the machine's own release doesn't matter. Without its lists, apt knows only the addresses.
pools() {
    # shellcheck disable=SC2016 # apt expands it
    set -- apt-get indextargets --format '$(REPO_URI)pool/$(COMPONENT)/n/nng' 'Identifier: Packages'
    {
        "$@" 'Label: Debian' 'Component: main'
        "$@" --no-release-info | grep -E '/(debian(\.list)?/pool/main|pool/universe)/n/nng$'
    } 2>>"$log" | awk '!seen[$0]++'
}

get_patches() {
    have dpkg-source && get "$package.debian.tar.xz" "$1" && get "$package.dsc" "$1"
}

download_tested() {
    for pool in $([ "${PACKAGES:-}" = no ] || ! have apt-get || pools); do
        get "$release" "$pool" || continue
        case $pool in */pool/main/*) get_patches "$pool" || continue ;; esac
        return 0
    done
    get "$release" publisher
}

take_tested() {
    download_tested || return 1
    if get_patches cached; then
        origin="Debian 12's source package"
        logged dpkg-source --no-copy -x "$src/download/$package.dsc" "$new"
    else
        origin='the pinned archive'
        unpack "$src/download/$release" || fail "$src/download/$release is no source of nng"
    fi
}

# -- the distribution's own version ---------------------------------------------

# own_apt PROGRAM ARGUMENT...: run apt with its sources, lists and cache in $src/apt.
own_apt() {
    # Root's apt would download as another user, who may have no access to our folder.
    limited "$@" -q -o APT::Sandbox::User="$(id -un)" -o Dir::Etc::sourcelist=/dev/null \
        -o Dir::Etc::sourceparts="$src/apt/sources" -o Dir::State::lists="$src/apt/lists" \
        -o Dir::Cache="$src/apt/cache" -o Acquire::Languages=none -o Acquire::Retries=1 2>>"$log"
}

# Copy apt's entries to $src/apt/sources, as entries for source packages.
write_sources() {
    main='' parts='' n=0
    eval "$(apt-config shell main Dir::Etc::sourcelist/f parts Dir::Etc::sourceparts/d)"
    for list in "$main" "$parts"*.list "$parts"*.sources; do
        n=$((n + 1))
        [ ! -f "$list" ] || sed 's/^[[:blank:]]*deb[[:blank:]]/deb-src /; s/^[Tt]ypes:.*/Types: deb-src/' \
            "$list" >"$src/apt/sources/$n.${list##*.}"
    done
}

# Download the oldest source package of nng that apt has, and that rpcrt accepts. apt checks its
# SHA-256 against the distribution's signed list.
download_own() {
    [ "${PACKAGES:-}" != no ] && have apt-get || return 1
    say "can't get $tested; asking apt for another version"
    rm -rf "$src/apt"
    mkdir -p "$src/apt/sources" "$src/apt/lists/partial" "$src/apt/cache/archives/partial" \
        "$src/apt/files" "$src/download"
    write_sources
    own_apt apt-get update >>"$log" || true # other people's repositories may have no sources
    for offered in $(own_apt apt-cache showsrc --only-source nng | sed -n 's/^Version: //p' | sort -V); do
        is_accepted "${offered%%[-+~]*}" || continue
        (cd "$src/apt/files" && own_apt apt-get source --download-only --only-source "nng=$offered") >>"$log" ||
            continue
        mv "$src"/apt/files/* "$src/download"
        break
    done
    rm -rf "$src/apt"
    get "$release" cached || true # removes the tested version's archive if it isn't the pinned one
}

# Unpack a source package of an earlier download, if there is one.
unpack_own() {
    for dsc in "$src"/download/nng_*.dsc; do
        [ ! -f "$dsc" ] || ! dpkg-source --no-copy -x "$dsc" "$new" >>"$log" 2>&1 || return 0
        rm -rf "$new"
    done
    return 1
}

take_own() {
    origin="the distribution's source package"
    have dpkg-source && { unpack_own || { download_own && unpack_own; }; }
}

take_earlier() {
    origin='an earlier build'
    [ -d "$src/tree/src" ] && cp -R "$src/tree" "$new"
}

# -- the choice -----------------------------------------------------------------

suggest_alternatives() {
    [ $? -eq 0 ] && return
    [ -d "$src/tree/src" ] || : >"$src/none"
    say "without this source: NNG_SOURCE=FOLDER_OR_ARCHIVE names another nng, $versions;" \
        'make NNG=system links the library of the distribution, which is slower and can do less'
}
trap suggest_alternatives EXIT

# The old tree stays until the new one has been accepted.
: >"$log"
rm -rf "$new" "$src/none"
if [ -n "${NNG_SOURCE:-}" ]; then
    take_named
elif take_tested; then
    :
elif take_own || take_earlier; then
    say "warning: the pinned source can't be had. To try again, remove $src"
else
    [ "${PACKAGES:-}" != no ] || fail 'PACKAGES=no forbids downloading its source'
    fail "can't download its source. Behind a proxy, set https_proxy"
fi
chmod -R u+w "$new"
version=$(version_of "$new")
is_accepted "$version" || fail "$origin is nng $version; rpcrt needs $versions"
rm -rf "$src/tree"
mv "$new" "$src/tree"
say "took $version from $origin"
[ "$version" = "$tested" ] || say "warning: rpcrt uses nng's internals, and only $tested is tested"
