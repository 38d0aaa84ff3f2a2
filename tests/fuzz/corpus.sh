#!/bin/sh
# The inputs that a fuzzer begins with, and that are replayed as a test. They are kept
# as one archive, tests/fuzz/corpus/FUZZER.tar.gz.
#   sh tests/fuzz/corpus.sh open FUZZER FOLDER   unpack them into an empty folder
#   sh tests/fuzz/corpus.sh keep FUZZER FOLDER   keep what the folder has instead
#   sh tests/fuzz/corpus.sh replay FUZZER PROGRAM   run the program on them
set -eu
verb=$1
archive=tests/fuzz/corpus/$2.tar.gz
folder=$3
case $verb in
open)
    rm -rf "$folder"
    mkdir -p "$folder"
    tar -xzf "$archive" -C "$folder"
    ;;
replay)
    folder=$(mktemp -d)
    trap 'rm -rf "$folder"' EXIT
    tar -xzf "$archive" -C "$folder"
    "$3" "$folder"
    ;;
keep)
    # The same files make the same archive.
    (cd "$folder" && tar -c --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner \
        --mode=0644 -- *) | gzip -9n >"$archive"
    ;;
esac
