# A function whose frame is larger than its stack crashes, in C and in C++, instead of writing to the memory
# below the guard page. Where clang lacks that protection, a build with -Werror still works.
proto a.proto 'package a; message M {} service S { rpc Get(M) returns (M); }'
cat >jump.c <<'END'
#include <pthread.h>
#include <sys/mman.h>
enum { MB = 1 << 20 };
static void *run(void *arg)
{
    volatile char frame[16 * MB];
    frame[0] = 1;
    return frame[0] ? arg : nullptr;
}
/* The thread's stack is the last MB of a block, with a guard below it. */
int main(void)
{
    char *block = (char *)mmap(nullptr, 32 * MB, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    pthread_attr_t attributes;
    pthread_t thread;
    return block == MAP_FAILED || mprotect(block + 30 * MB, MB, PROT_NONE) || pthread_attr_init(&attributes) ||
           pthread_attr_setstack(&attributes, block + 31 * MB, MB) ||
           pthread_create(&thread, &attributes, run, nullptr) || pthread_join(thread, nullptr);
}
END
cp jump.c jump_cc.cc
cp jump.c jump_cpp.cpp
makefile Makefile 'PROGRAMS := jump jump_cc jump_cpp' 'PROTOS := a.proto' 'RPCRT_PACKAGES := rpcrt'
for compilers in 'CC=cc CXX=c++' 'CC=clang-22 CXX=clang++-22'; do
    # shellcheck disable=SC2086 # several words
    quietly make $compilers
    for program in jump jump_cc jump_cpp; do
        says '^139$' sh -c "ulimit -c 0; ./$program; echo \$?"
    done
done
quietly make jump CFLAGS=-fno-stack-clash-protection
./jump

cat >contract.c <<'END'
#include "a.client.h"
#include "a.server.h"
#include <rpcrt/test.h>
static enum rpcrt_code get(void *, struct rpcrt_ctx *, const A__M *, A__M *)
{
    volatile char frame[16 << 20];
    frame[0] = 1;
    return frame[0] ? RPCRT_OK : RPCRT_INTERNAL;
}
Test(handler, has_a_large_frame)
{
    static const struct a_s_service service = {.get = get};
    auto call = RPCRT_TEST_SERVE(a_s_serve, &service, nullptr);
    RPCRT_ASSERT_OK(call, a_s_get(call, &(A__M)A__M__INIT, nullptr));
}
END
quietly make contract TESTS=contract
for _ in $(seq 10); do
    fails 'Crashing: 1' sh -c 'ulimit -c 0 && ulimit -s 8192 && ./contract'
done

write bare.c 'int bare;'
cp bare.c bare_cc.cc
for target in arm-linux-gnueabihf mipsel-linux-gnu; do
    quietly make bare.o bare_cc.o CFLAGS="-Werror --target=$target" CXX="clang++-22 --target=$target" \
        --eval 'bare.o: CC = clang-22'
done
