# Shell functions for source.sh and build.sh, which set $log.
# shellcheck disable=SC2154

say() {
    printf 'nng: %s\n' "$*" >&2
}

fail() {
    say "$@"
    exit 1
}

# Run a command into the log; show the end of the log if it fails.
logged() {
    if ! "$@" >>"$log" 2>&1; then
        tail -n 20 "$log" >&2
        fail "failed: $* (all of it: $log)"
    fi
}

# Print the version of a source tree, such as 1.5.2.
version_of() {
    sed -n 's/^#define NNG_\(MAJOR\|MINOR\|PATCH\)_VERSION *\([0-9]*\).*/\2/p' "$1/include/nng/nng.h" |
        paste -s -d .
}
