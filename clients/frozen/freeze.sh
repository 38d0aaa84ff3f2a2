#!/bin/sh
# Keep the released ABI of client libraries whose messages or services change; see idl/README.md.
#   [SINCE=COMMIT] sh clients/frozen/freeze.sh [NAME]
# A freeze copies the released files of idl/NAME to clients/frozen/NAME/N, where N is their
# (rpcrt.v1.abi_version), and raises that option in idl/NAME. librpcrt-NAME then has both versions.
# Without NAME, which is `make freeze`, it freezes the libraries whose structs or tables have changed.
#
# The released files come from git, and a library is frozen once for each release. The lines that
# tests/released/shapes had in that release stay, and those of today's new symbols follow them.
# Without git, NAME freezes the working files, so run that before the edit.
set -eu

fail() {
    echo "freeze: $*" >&2
    exit 2
}

cd "$(dirname "$0")/../.."
option='option (rpcrt.v1.abi_version) = '
import='import "rpcrt/v1/options.proto";'
shapes=tests/released/shapes
build=${BUILD:-build}
make="${MAKE:-make} -j$(nproc) --no-print-directory VARIANT=release"
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

# version_in ROOT: print the ABI version of ROOT/$name. A file that is newer than the last freeze may
# lack the option.
version_in() {
    { echo 0 && sed -n "s/^$option\([0-9]*\);.*/\1/p" "$1/$name"/*/*.proto; } | sort -n | tail -n 1
}

# shapes_in ROOT: compile the files in ROOT/$name, and print their lines for `shapes`.
shapes_in() {
    gen=$(mktemp -d "$dir/gen.XXXXXX")
    "${PROTOC:-protoc}" -I"$1" -Iidl -Irpcrt/googleapis -I"${PROTO_PATH:-/usr/include}" \
        --plugin="$build/host/protoc-gen-rpcrt" --rpcrt_out="$gen" "$1/$name"/*/*.proto &&
        ${CC:-gcc} -w -shared -fPIC -I"$gen" -I"$build/gen" -Irpcrt/include -o "$gen/library.so" \
            "$gen"/*/*/*.pb-c.c "$gen"/*/*/*.rpc.c -L"$build/release/lib" -lrpcrt -lrpcrt-wkt -lprotobuf-c &&
        sh $shapes.sh "$build/release" --list "$gen/library.so"
}

# reproduces FILE: succeed if it has each of the library's released lines.
reproduces() {
    ! grep -qvxFf "$1" "$dir/wanted"
}

# Put the newest files of idl/$name that reproduce its released lines into $dir/idl. The edit may
# have been committed already.
find_released() {
    [ -n "$release" ] ||
        fail "without git, the released files of idl/$name are unknown. Undo the edit, run" \
            "'sh clients/frozen/freeze.sh $name', and edit again"
    for commit in $(git rev-list "$release" -- "idl/$name"); do
        rm -rf "$dir/idl"
        git archive "$commit" "idl/$name" | tar -xC "$dir"
        [ "$(version_in "$dir/idl")" -ge "$(version_in idl)" ] || break
        echo "freeze: trying idl/$name of $(git rev-parse --short "$commit")"
        ! { shapes_in "$dir/idl" >"$dir/found" && reproduces "$dir/found"; } || return 0
    done
    fail "no commit has files in idl/$name that reproduce the released lines of $shapes." \
        "In a shallow clone, run 'git fetch --unshallow'"
}

# freeze ROOT: freeze the files in ROOT/$name.
freeze() {
    version=$(version_in idl)
    frozen=clients/frozen/$name/$version
    [ ! -e "$frozen" ] || fail "$frozen exists: idl/$name must have a higher abi_version"
    for file in "idl/$name"/*/*.proto; do
        grep -qF "$import" "$file" || fail "$file: add the line $import"
    done
    mkdir -p "$frozen"
    cp -R "$1/$name" "$frozen"

    line="$option$((version + 1));"
    for file in "idl/$name"/*/*.proto; do
        if grep -q "^$option" "$file"; then
            sed -i "s/^${option}[0-9]*;/$line/" "$file"
        else
            # Put the option after the file's other options. Buf sorts options by number and protoc
            # doesn't, and both should generate equal descriptors.
            sed -i "$(grep -nE '^(import |option .*;\s*$)' "$file" | sed -n '$s/:.*//p')a $line" "$file"
        fi
    done
    echo "freeze: $frozen has the released files, and idl/$name has abi_version $((version + 1))"
}

names=$(sh $shapes.sh . --names)
name=${1:-}
[ $# -eq 0 ] || { [ $# -eq 1 ] && echo "$names" | grep -qxF "$name"; } ||
    fail "name one of these folders of idl/: $(echo "$names" | xargs)"
release=$(sh tests/released/last.sh)
if [ -n "$release" ]; then
    echo "freeze: the last release is $(git log -1 --format='%h, "%s"' "$release")"
    git show "$release:$shapes" >"$dir/released"
elif [ $# -eq 0 ]; then
    cp $shapes "$dir/released"
else
    freeze idl
    echo "freeze: edit idl/$name, and then run 'make freeze'"
    exit
fi

/usr/bin/python3 -B tests/released/idl.py
$make "$build/release/lib/librpcrt.so" "$build/release/lib/librpcrt-wkt.a"
for name in ${1:-$names}; do
    shapes_in idl >"$dir/today"
    # A freeze renames all symbols, so after one none of them has a released line.
    awk 'FILENAME == ARGV[1] { today[$1]; next } $1 in today' "$dir/today" "$dir/released" >"$dir/wanted"
    if [ ! -s "$dir/wanted" ]; then
        echo "freeze: idl/$name needs no freeze, because its abi_version $(version_in idl) isn't released"
    elif [ $# -eq 1 ] || ! reproduces "$dir/today"; then
        find_released
        freeze "$dir/idl"
    fi
done

# shellcheck disable=SC2046,SC2086 # several words
$make $(printf "$build/release/lib/librpcrt-%s.so\n" $names)
cp $shapes "$dir/before"
cp "$dir/released" $shapes
sh $shapes.sh "$build/release" --add >"$dir/faults" || {
    cp "$dir/before" $shapes
    fail "$(sed '$d' "$dir/faults")
Released programs need these symbols. Undo what has renamed them, such as a new c_prefix"
}
grep -vxFf $shapes "$dir/before" | sed 's/ .*//; s/^/freeze: not released, so replaced: /'
echo "freeze: $shapes has $(($(wc -l <$shapes) - $(wc -l <"$dir/released"))) lines more than the release"
