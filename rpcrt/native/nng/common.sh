# Shell functions for source.sh and build.sh, which set $log. rpcrt/packaging/dependencies.sh and
# rpcrt/http/llhttp.sh use some too.
# shellcheck shell=sh disable=SC2154,SC2034

# The release that the gate tests, and that rpcrt/packaging/pins.txt lists.
tested=1.5.2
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

# Run apt's programs with a time limit. They get five times that of one archive, because they may have
# to download lists of packages.
limited() {
    case ${DOWNLOAD_TIMEOUT:=60} in 0* | *[!0-9]*) return 1 ;; esac # download.sh reports that
    timeout --foreground "$((5 * DOWNLOAD_TIMEOUT))" "$@"
}

# untar ARCHIVE FLAG...: run tar on an archive. Not every BusyBox notices gzip by itself.
untar() {
    archive=$1
    shift
    ! gzip -t <"$archive" 2>/dev/null || set -- -z "$@"
    tar -f "$archive" "$@"
}

# Print the version of a source tree, such as 1.5.2.
version_of() {
    sed -nE 's/^#define NNG_(MAJOR|MINOR|PATCH)_VERSION *([0-9]*).*/\2/p' "$1/include/nng/nng.h" |
        paste -s -d .
}
