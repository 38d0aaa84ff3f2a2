#!/bin/sh
# Run languages.py with the newest bindgen that Debian has, from a tree of its suite "testing".
#   sh tests/bindings/newest_bindgen.sh BUILD PREFIX
# Needs root and mmdebstrap. BUILD/trees keeps the tree for the next time.
set -eu

mkdir -p "$1/trees"
tree=$(cd "$1/trees" && pwd)/bindgen-testing
prefix=$(cd "$2" && pwd)
cd "$(dirname "$0")/../.."
if [ "$(id -u)" -ne 0 ] || ! unshare --mount true 2>/dev/null; then
    echo 'bindgen: skipped: a tree needs root and namespaces'
    exit 77
fi
sh tests/runner/tree.sh "$tree" bindgen,libc6-dev,libprotobuf-c-dev,rustfmt testing

# Let the tree see the installation and the current folder, under their own names.
cat >"$tree.sh" <<'END'
for folder in "$BINDGEN_PREFIX" "$PWD"; do
    mkdir -p "$BINDGEN_TREE$folder" && mount --bind "$folder" "$BINDGEN_TREE$folder" || exit
done
mount --bind /proc "$BINDGEN_TREE/proc" || exit
exec chroot "$BINDGEN_TREE" env -C "$PWD" bindgen "$@"
END
# Ask for code that this machine's rustc can compile.
target=$(/usr/bin/rustc --version | cut -d ' ' -f 2 | cut -d . -f 1,2)
BINDGEN_TREE=$tree BINDGEN_PREFIX=$prefix BINDGEN="unshare --mount sh '$tree.sh' --rust-target $target" \
    python3 -B tests/bindings/languages.py "$prefix"
