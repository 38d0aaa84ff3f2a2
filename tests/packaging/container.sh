#!/bin/sh
# Follow the Dockerfile of rpcrt/docs/running.md with chroot in place of Docker. Then start
# the image's program as process 1, probe it, call it and stop it. Needs root.
#   sh tests/packaging/container.sh TREE DEB WORK
# TREE is a bare Debian 12, and DEB has rpcrt's packages. Each stage stays in WORK under its
# name, the last one as "image". An instruction that this script doesn't know is an error.
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
bare=$(cd "$1" && pwd)
deb=$(cd "$2" && pwd)
work=$(cd "$3" && pwd)
page=$top/rpcrt/docs/running.md
log=$work/log
runner=
trap '[ -z "$runner" ] || kill -KILL "$runner" 2>/dev/null || true' EXIT

fail() {
    [ ! -e "$log" ] || tail -n 20 "$log" >&2
    echo "container: $*" >&2
    exit 1
}

mkdir "$work/context"
cd "$work/context"
ln -s "$deb" deb
awk -f "$top/rpcrt/docs/files.awk" "$top/rpcrt/docs/tutorial.md"
cp "$top/rpcrt/examples/container.c" .
# One instruction a line.
awk '/^```/ { inside = /dockerfile/; next }
     inside && sub(/\\$/, "") { printf "%s", $0; next }
     inside && NF' "$page" >Dockerfile

path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# copy [--from=STAGE] SOURCE... FOLDER/
copy() {
    from=.
    case $1 in --from=*)
        from=$work/${1#*=}
        shift
        ;;
    esac
    for into; do :; done
    case $into in /*) ;; *) into=$workdir/$into ;; esac
    mkdir -p "$stage$into"
    while [ $# -gt 1 ]; do
        # shellcheck disable=SC2086 # a pattern
        (set +f && cp "$from"/$1 "$stage$into") || return
        shift
    done
}

set -f
while read -r instruction rest <&3; do
    # shellcheck disable=SC2086 # several words
    set -- $rest
    case $instruction in
    FROM)
        [ "$1" = debian:12-slim ] || fail "there is no tree for $1"
        stage=$work/${3:-image}
        workdir=/
        user=0:0
        cp -a "$bare" "$stage"
        ;;
    WORKDIR)
        workdir=$1
        mkdir -p "$stage$workdir"
        ;;
    COPY) copy "$@" || fail "COPY $rest" ;;
    RUN)
        chroot --userspec="$user" "$stage" /usr/bin/env -i -C "$workdir" PATH=$path \
            sh -c "$rest" </dev/null >"$log" 2>&1 || fail "RUN $rest"
        ;;
    USER) user=$1 ;;
    EXPOSE) port=$1 ;;
    ENTRYPOINT) program=$(echo "$rest" | sed -n 's/^\["\([a-z]*\)"\]$/\1/p') ;;
    CMD) address=$(echo "$rest" | sed -n 's/^\["\([^"]*\)"\]$/\1/p') ;;
    *) fail "unknown instruction: $instruction" ;;
    esac
done 3<Dockerfile

[ "${address#*://}" = "0.0.0.0:$port" ] || fail "the server would not listen on the exposed port"
[ ! -e "$stage/usr/bin/cc" ] || fail 'the image has a compiler'

# The test has no network of its own, so it takes a free port of loopback instead.
unshare --pid --fork --kill-child chroot --userspec="$user" "$stage" /usr/bin/env -i PATH=$path \
    "$program" "${address%%://*}://127.0.0.1:0" >address 2>"$log" &
runner=$!
until [ -s address ]; do
    kill -0 "$runner" 2>/dev/null || fail "$program does not start"
    sleep 0.05
done
url=$(cat address)
# unshare can't kill a child that has changed its user, so end the server itself on failure.
unshare=$runner
runner=$(tr -d ' ' <"/proc/$unshare/task/$unshare/children")

# The page's pod has another port for probes, but the paths are the same.
probes=$(sed -n 's/.*httpGet: {path: \(.*\), port: [0-9]*}.*/\1/p' "$page")
[ "$(echo "$probes" | wc -l)" -eq 2 ] || fail 'the page has no two probes'
for probe in $probes; do
    curl -fsS -o /dev/null "$url$probe" || fail "the probe $probe fails"
done
reply=$(curl -sS -d '{"name": "Ada"}' -H 'content-type: application/json' "$url/hello.Hello/Greet")
[ "$reply" = '{"text":"Hello, Ada!"}' ] || fail "the server replies $reply"

kill "$runner"
wait "$unshare" || fail "after SIGTERM, $program exits with $?"
runner=
echo 'container: the image builds, serves and stops'
