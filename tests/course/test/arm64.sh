# shellcheck shell=sh disable=SC2154
# For all.sh: the archive for arm64 works under qemu-user.

make -s -C "$top" handout ARCH=arm64 FOREIGN_CFLAGS=-O0 TO="$dir" >out 2>&1 || fail 'there is no archive for arm64'
tar -xzf rpcrt-course-arm64.tar.gz
[ -s rpcrt-course/lib/liblmdb-dev.copyright ] || fail 'the archive lacks a licence'

# Put a script in the place of each program, since this machine may have no binfmt_misc.
libraries=/usr/aarch64-linux-gnu/lib
shared=$(find "$built/../course-arm64/root" \( -name libssl.so.3 -o -name libz.so.1 \) -printf ':%h')
mkdir emulated
for program in rpcrt-course/bin/* rpcrt-course/lessons/*; do
    readelf -h "$program" | grep -q AArch64 || fail "$program is not for arm64"
    mv "$program" emulated
    printf '#!/bin/sh\nexec qemu-aarch64 %s --library-path %s %s "$@"\n' $libraries/ld-linux-aarch64.so.1 \
        "$libraries$shared" "$dir/emulated/${program##*/}" >"$program"
    chmod +x "$program"
done

# Debian 12's qemu-user can't map a store's default 64 GiB.
sed -i 's/^exec /KVD_MAP_SIZE=1G exec /' rpcrt-course/bin/kvd

for n in 1 14; do
    make -C rpcrt-course lesson N=$n >out 2>&1 </dev/null || fail "lesson $n fails on arm64"
done
printf '%s\n' 'kv 3 15' 'petstore basic 10' 'raft election 8 1' 'limit runs 1' >few
cp "$top/tests/course/solutions/shop.py" groups/red
make -C rpcrt-course check GROUP="$dir/groups/red" PLAN="$dir/few" SANDBOX=no >out 2>&1 </dev/null ||
    fail 'make check fails on arm64'
has out '^33 of 33 points'
echo 'course: the archive works on arm64'
