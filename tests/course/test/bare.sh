#!/bin/sh
# Follow the archive's Containerfile in a bare Debian, and use the archive there as a user who is
# not root and can't write to it. Needs root and mmdebstrap.
#   sh tests/course/test/bare.sh UNPACKED-ARCHIVE bookworm|trixie
set -eu

tests=$(cd "$(dirname "$0")/../.." && pwd)
recipe=$1/Containerfile
tree=$(mktemp -d)
trap 'rm -rf --one-file-system "$tree" "$tree.begun" "$tree.log"' EXIT
trap 'exit 130' HUP INT TERM
line() {
    sed -n "s/^$1 //p" "$recipe"
}

sh "$tests/runner/tree.sh" "$tree" ca-certificates "$2"
chroot "$tree" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive \
    sh -c "$(line RUN)"
chmod 755 "$tree"
place=$(line 'COPY \.')
mkdir -p "$tree$place"
cp -a "$1/." "$tree$place"
cp "$tests/examples/payment.py" "$tests/examples/raft.py" "$tests/examples/actors.py" "$tree/tmp"

cat >"$tree/tmp/student.sh" <<'END'
! command -v cc || exit 1
for program in bin/*; do "$program" --help >/dev/null; done
export PYTHONPYCACHEPREFIX=/tmp/compiled
for n in 1 17; do make lesson N=$n </dev/null; done
course=$PWD
cd /tmp
make -f "$course/Makefile" sim STEP=election CORE=exec:./raft.py SEEDS=1 | grep 'nothing was wrong'
make -f "$course/Makefile" actors STEP=deliver RUN=./actors.py SEEDS=1 | grep 'nothing was wrong'
await() {
    until grep -qs "$2" "$1"; do kill -0 $! && sleep 0.1 || { cat "$1"; exit 1; }; done
}
python3 payment.py 0 >payment.log &
await payment.log listening
for name in shop other operator; do echo $name >$name.token; done
rpcrt-contract payment "$(sed 's/.* //' payment.log)" --level 3 --token-file shop.token \
    --other-token-file other.token --operator-token-file operator.token | grep '^60 of 60'
make -f "$course/Makefile" run CORE=exec:./raft.py >run.log 2>&1 &
await run.log 'The pet shop is open'
END
timeout 900 unshare --mount --pid --fork --kill-child --mount-proc="$tree/proc" \
    chroot --userspec=65534:65534 "$tree" /usr/bin/env -i -C "$(line WORKDIR)" "$(line ENV)" \
    sh -eux /tmp/student.sh
