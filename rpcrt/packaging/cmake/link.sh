#!/bin/sh
# Link a shipped library with its schema's checksum in the soname. rpcrtSoname.cmake makes this the
# target's linker launcher.
#   sh link.sh SONAME_SH READELF STATE LIBRARY SOVERSION VERSION RPATH_HASH LINKER ARGUMENT...
# STATE/headers lists the generated headers. For the installation, STATE/names/libNAME.so gets two
# lines: the soname, and the name of the installed file. RPATH_HASH only makes the command change with the rpath.
set -eu

helper=$1 readelf=$2 state=$3 library=$4 soversion=$5 version=$6
shift 7
folder=${library%/*} name=${library##*/}
# The version script's path is relative, because GNU ld escapes no spaces when it lists its inputs.
script=CMakeFiles/rpcrt-versions-$(printf %s "$library" | cksum | cut -d' ' -f1)

# link USED LINKER ARGUMENT...: link, and set `stem`. USED has the sonames of other shipped libraries.
link() {
    # shellcheck disable=SC2086 # words
    checksum=$(sh "$helper" checksum $1 <"$state/headers")
    stem=${name%.*}-$checksum.${name##*.}
    shift
    # A project's own version script wins, because linkers can't combine every two.
    case $* in
    *-version-script* | *-symver*) ;;
    *)
        sh "$helper" versions "$checksum" "$soversion" >"$script"
        # The linker lists the script as an input, so a recent date would cause another link.
        touch -r "$helper" "$script"
        set -- "$@" -Xlinker "--version-script=$script"
        ;;
    esac
    "$@" -Xlinker -soname -Xlinker "$stem.$soversion"
}

# Only the linker knows which files the command's libraries are, so a library that uses others is linked twice.
link '' "$@"
dynamic=$(LC_ALL=C "$readelf" -d "$library")
used=$(printf '%s\n' "$dynamic" | sed -n 's/.*(NEEDED).*\[\(.*-[0-9a-f]\{8\}\.so\..*\)\]$/\1/p' | LC_ALL=C sort)
[ -z "$used" ] || link "$used" "$@"

# Programs in the build tree need the soname too. An earlier one must not lead to the new code.
for earlier in "$folder/${name%.*}"-????????."${name##*.}".*; do
    [ "$(readlink "$earlier")" != "$name" ] || rm "$earlier"
done
ln -sf "$name" "$folder/$stem.$soversion"
mkdir -p "$state/names"
printf '%s\n' "$stem.$soversion" "$stem.$version" >"$state/names/$name"
