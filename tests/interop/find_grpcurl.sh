# shellcheck shell=sh
# For scripts that need grpcurl, and have set BUILD to an absolute path.

# Put grpcurl on the PATH. If the machine has none, install conda-forge's below $BUILD.
find_grpcurl() {
    ! command -v grpcurl >/dev/null || return 0
    own=$BUILD/interop/grpcurl
    mkdir -p "$BUILD/interop"
    # Two suites may get here at once.
    (
        flock 9
        [ -x "$own/bin/grpcurl" ] || { command -v micromamba >/dev/null &&
            micromamba create -y -q -p "$own" -c conda-forge grpcurl >&2 9>&-; } || {
            rm -rf "$own"
            echo 'interop: skipped: there is no grpcurl, and no micromamba to install it' >&2
            exit 1
        }
    ) 9>"$own.lock" || return 1
    PATH=$own/bin:$PATH
}
