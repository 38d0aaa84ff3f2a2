#!/bin/sh
# Name a shipped library after its schema, for library.mk and for rpcrtSoname.cmake.
#   sh soname.sh checksum LIBRARY... <HEADERS
#   sh soname.sh sources PROTOS WORDS
#   sh soname.sh versions CHECKSUM MAJOR
# `checksum` reads the paths of the generated headers, one on each line. Each LIBRARY is the file name
# of another shipped library that this one uses. `sources` needs no generated code: the file PROTOS lists the
# paths of .proto files, and WORDS has whatever else counts. `versions` prints a version script.
set -eu

# Run a command with the lines of the standard input as further arguments.
with_lines() {
    grep . | tr '\n' '\0' | xargs -0 "$@"
}

# Print the generated symbols. Plain names say nothing of a schema, so then the whole headers count.
print_schema() {
    headers=$(LC_ALL=C sort -u)
    suffixed='^.pragma redefine_extname'
    if printf '%s\n' "$headers" | grep '\.rpc\.h$' | with_lines grep -L "$suffixed" | grep . >/dev/null; then
        printf '%s\n' "$headers" | with_lines cat
    else
        printf '%s\n' "$headers" | with_lines grep -h "$suffixed" | LC_ALL=C sort -u
    fi
}

print_checksum() {
    printf '%08x\n' "$(cksum | cut -d' ' -f1)"
}

case $1 in
checksum)
    shift
    { print_schema && for library; do echo "${library%%.so.*}"; done; } | print_checksum
    ;;
sources)
    export LC_ALL=C
    statements=$(grep . "$2" | awk -f "${0%/*}/imports.awk" -v search=1 -v statements=1)
    printf '%s\n' "$statements" | sort -u - "$3" | print_checksum
    ;;
versions)
    # Version the symbols that have no checksum, or code that was compiled for one soname would bind to those of
    # another in the same process. The others share one version, so that two libraries can share an import.
    echo "RPCRT_SCHEMA { global: *__abi*; }; ABI_$2.$(printf %s "$3" | tr -c 'A-Za-z0-9.' _) { global: *; };"
    ;;
esac
