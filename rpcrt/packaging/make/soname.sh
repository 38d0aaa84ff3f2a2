#!/bin/sh
# Name a shipped library after its schema, for library.mk and for CMake's link.sh.
#   sh soname.sh checksum LIBRARY... <HEADERS
#   sh soname.sh versions CHECKSUM MAJOR
# `checksum` reads the paths of the generated headers, one on each line. Each LIBRARY is the file name
# or soname of another shipped library that this one uses. `versions` prints a version script.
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

case $1 in
checksum)
    shift
    printf '%08x\n' "$({ print_schema && for library; do echo "${library%%.so.*}"; done; } | cksum | cut -d' ' -f1)"
    ;;
versions)
    # Version the symbols that have no checksum, or code that was compiled for one soname would bind to those of
    # another in the same process. The others share one version, so that two libraries can share an import.
    echo "RPCRT_SCHEMA { global: *__abi*; }; ABI_$2.$(printf %s "$3" | tr -c 'A-Za-z0-9.' _) { global: *; };"
    ;;
esac
