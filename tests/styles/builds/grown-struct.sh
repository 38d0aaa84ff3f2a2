# A struct grows, and only its shared library is built again: with make, with CMake or with plain protoc.
# With default settings, an old program stops. abi_checksum=false gives plain names instead.
# shellcheck disable=SC2046,SC2086 # these are lists of flags
flags=$(pkg-config --cflags --libs rpcrt)
export LD_LIBRARY_PATH="$LD_LIBRARY_PATH:."
with_make() {
    makefile Makefile 'CLIENT_LIBRARY := money' 'PROTOS := money.proto' "${1:+RPCRT_OPTIONS := $1}"
    make
}
with_cmake() {
    cmakelists . 'add_library(money SHARED)' "rpcrt_generate(TARGET money PROTOS money.proto ${1:+OPTIONS $1})"
    cmake -GNinja .
    ninja
}
with_protoc() {
    mkdir -p gen
    protoc --rpcrt_out=gen ${1:+--rpcrt_opt=$1} money.proto
    cc -shared -fPIC -o libmoney.so gen/*.c $flags
}

for way in make cmake protoc; do
    mkdir $way
    cd $way || exit
    proto money.proto 'message Money { fixed64 cents = 1; }'
    write old.c '#include "money.pb-c.h"' 'int main(void) {' \
        '    struct { Money money; char secret[8]; } mine = {MONEY__INIT, "SECRET!"};' \
        '    return money__get_packed_size(&mine.money) != 0; }'
    quietly with_$way ''
    cc -Igen -Irpcrt/money -o old old.c -L. -lmoney $flags
    ./old
    proto money.proto 'message Money { fixed64 cents = 1; fixed64 tip = 2; }'
    quietly with_$way ''
    fails 'undefined symbol: .*money_.*_abi' ./old
    quietly with_$way abi_checksum=false
    says ' money__pack$' nm -D libmoney.so
    cp said symbols
    fails '^0$' grep -c __abi symbols
    cd ..
done
