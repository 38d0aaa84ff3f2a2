# Shell functions for source.sh and build.sh, which set $log, and for rpcrt/packaging/dependencies.sh.
# shellcheck shell=sh disable=SC2154,SC2034

# The releases of nng that rpcrt accepts. Some have an old number in nng.h: 1.9.0 has 1.8.0.
versions='1.5.2 to 1.12'
is_accepted() {
    case $1 in
    1.5.2 | 1.6.0 | 1.7.[0-3] | 1.[89].0 | 1.1[012].*) ;;
    *) return 1 ;;
    esac
}

say() {
    printf 'nng: %s\n' "$*" >&2
}

fail() {
    say "$@"
    exit 1
}

# Run a command with its output appended to $log. If it fails, print the end of the log and exit.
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
