# C sources are C23 with GNU extensions, unless the user chooses a standard in any usual way. A compiler
# that lacks C23 fails, instead of taking `auto` for int.
proto a.proto 'package a; message M { int64 n = 1; }'
write main.c '#include <stdio.h>' 'int main(void) { return printf("%ld\n", __STDC_VERSION__) < 0; }'
write wide.c '#include "a.rpc.h"' '#include <rpcrt/build.h>' '#include <stdio.h>' \
    'int main(void) { A__M m = A__M__INIT; m.n = 1LL << 40; auto n = RPCRT_GET(&m, n); return n == 0 || fileno(stdin); }'
makefile Makefile 'PROTOS := a.proto' 'RPCRT_PACKAGES := rpcrt'
# clang's own default is C17.
export CC=clang-22
quietly make main wide
says 202311 ./main
./wide

# chooses ARGUMENT...: with these arguments, make compiles main.c as C11, and never names another standard.
chooses() {
    rm -f main.o
    quietly make main.o "$@"
    grep -e '-o main.o' said >line
    fails '^0$' grep -c gnu23 line
    cc -o main main.o
    says 201112 ./main
}
chooses CC='clang-22 -std=c11'
chooses CPPFLAGS=--std=gnu11
chooses CFLAGS='--std c11'
chooses --eval 'main.o: CFLAGS += -std=c11'
says '-ansi' make -n main.o CFLAGS=-ansi
cp said line
fails '^0$' grep -c gnu23 line

# This compiler knows C23 only as gnu2x.
# shellcheck disable=SC2016 # the script expands it
write old-cc '#!/bin/sh' 'case $* in *-std=gnu23* | *-std=c23*) echo "unrecognized option"; exit 1 ;; esac' \
    'exec cc -std=gnu17 "$@"'
chmod +x old-cc
fails 'unrecognized option' make wide CC=./old-cc
chooses CC=./old-cc CFLAGS=-std=c11
