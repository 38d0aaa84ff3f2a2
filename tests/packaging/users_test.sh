# shellcheck shell=sh
# Build a test program as testing.md says, against the installation $1, in a temporary folder. Source
# this file, and then call: build_test SOURCE SCHEMA CFLAGS
# SOURCE is below tests/packaging/, and SCHEMA in tests/idl/support/. $top names the checkout.

prefix=$(cd "$1" && pwd)
dir=$(mktemp -d)
trap 'wait; rm -rf "$dir"' EXIT
cd "$dir" || exit
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig" PATH="$prefix/bin:$PATH" LC_ALL=C
# shellcheck disable=SC2046 # several words
unset MAKEFLAGS MAKELEVEL $(env | grep -oE '^((CRITERION|RPCRT_TEST)_[A-Z_]*|[A-Z]*SAN_OPTIONS)')

build_test() {
    install -D -m 644 "${top:?}/tests/idl/support/$2" "support/$2"
    cp "$top/tests/packaging/$1" .
    cat >Makefile <<END
TESTS  := $(basename "$1" .c)
PROTOS := support/$2
include \$(shell pkg-config --variable=makefile rpcrt)
END
    make -s "$(basename "$1" .c)" CFLAGS="$3"
}
