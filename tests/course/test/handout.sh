# shellcheck shell=sh disable=SC2154
# For all.sh: the archive has no solution, and works on a bare Debian.

{ sed 's/777000/918273/' "$top/tests/course/plan" && echo 'limit runs 1 # last year: 918274'; } >secret
typed 0 handout TO="$dir" PLAN="$dir/secret"
tar -xzf rpcrt-course.tar.gz

# Print the solutions of which a folder has more than half of the long lines, in any file.
solutions_in() {
    grep -rIh '' "$1" | sed 's/^ *//' >theirs
    # shellcheck disable=SC2016 # for awk
    for solution in "$top"/tests/examples/*.py "$top"/tests/examples/*.mjs "$top"/tests/contract/stores.py \
        "$top"/tests/course/solutions/*.* "$top"/tests/course/solutions/php/* \
        "$top"/services/*/*.c "$top"/services/*/*/*.c \
        "$top"/services/kv/raft/core/*.c; do
        case $solution in */web.py | */Web.java) ;; *) echo "$solution" ;; esac # these solve no task
    done | xargs awk 'FILENAME == "theirs" { had[$0]; next }
        { sub(/^ */, "") }
        length($0) > 35 { long[FILENAME]++; same[FILENAME] += $0 in had }
        END { for (file in long) if (2 * same[file] > long[file]) print file }' theirs
}
[ -z "$(solutions_in rpcrt-course)" ] || fail "the archive has $(solutions_in rpcrt-course)"
mkdir planted
cp groups/red/payment.py "$top/tests/lessons/16-raft/raft.c" planted
solutions_in planted >out
has out 'examples/payment\.py' 'core/raft\.c'

! grep -rIE '91827[34]' rpcrt-course || fail 'the archive gives the first day away'
has rpcrt-course/plan '^raft +election +8 +50$' '^limit runs 1$'
[ -s rpcrt-course/tests/support/cluster/schedules.c ] || fail 'the archive lacks schedules.c'
find rpcrt-course -name '*.md' -exec grep -Ho '](\([^):#]\+\)[)#]' {} + | sed 's|[^/]*:](||; s/.$//' |
    while read -r target; do [ -e "$target" ] || echo "$target"; done >out
[ ! -s out ] || fail 'the archive has dead links'
# pages.py turns a dead link into text, which must not hide a page that students need.
! grep -r 'not in this archive' rpcrt-course/*.md rpcrt-course/tests/lessons \
    rpcrt-course/clients/rpcrt-contract.md >out || fail 'the archive lacks a page that students need'
# The students' page lists exactly the lessons whose exercise has no note.
plain=$(for page in rpcrt-course/tests/lessons/*/README.md; do
    grep -A 2 '^## Change it' "$page" | grep -q 'needs a C compiler' || echo "$page"
done |
    sed 's|.*/lessons/0*||; s/-.*//' | xargs | sed 's/ /, /g; s/\(.*\),/\1 and/')
has rpcrt-course/README.md "exercises of lessons $plain need no"

# checked CODE WORD...: the students' `make check` ends with that code, wherever the archive is.
checked() {
    wanted=$1 code=0
    shift
    make -f "$dir/l'été 1/Makefile" check "$@" >out 2>&1 </dev/null || code=$?
    [ "$code" -eq "$wanted" ] || fail "make check $* ends with $code"
}
cp -al rpcrt-course "l'été 1"
checked 2 GROUP=groups/red PART=shop
has out "no part 'shop'. It has: payment 3, "
if has_sandbox; then
    cp -R groups/green "Zoé & Léa"
    checked 0 GROUP='Zoé & Léa' PART=petstore
    has out '^petstore lossy: 10 of 10 points \(18 of 18 rules'
    checked 2 GROUP='Zoé & Léa' PART='kv 3'
    has out '^kv 3: 7 of 15 points .*safety was violated' '^BROKEN'
fi

# Without a sandbox it refuses, unless it is told otherwise. A traceback is in the report and in a file.
mkdir -m 755 refusing-too
printf '#!/bin/sh\nexit 1\n' >refusing-too/bwrap
chmod 755 refusing-too/bwrap "$dir"
cp -R groups/green typo
sed -i 's/^def holds.*/&\n    compare["a_typo"]/' typo/kv.py
printf '#!/bin/sh\nsleep 11\n' >typo/build
(
    export PATH="$dir/refusing-too:$PATH" TMPDIR="$dir"
    checked 2 GROUP=typo PART='kv 3'
    has out 'no sandbox can be made here' 'own code only, add SANDBOX=no'
    checked 2 GROUP=typo PART='kv 3' SANDBOX=no
    has out "^ +KeyError: 'a_typo'" '^  \./build: 1[0-9] s$'
    has "$(sed -n 's/.*its whole log is //p' out | head -n 1)" 'listening on' a_typo
    checked 0 GROUP=groups/green PART=petstore SANDBOX=no
    checked 0 GROUP=groups/green PART='kv replica' SANDBOX=no
)

# The control panel works at a container's own address, with its secret and its check of the origin.
port=0
until sh rpcrt-course/services/run/ports.sh "$port" 5 2>/dev/null; do
    port=$((10000 + $(od -An -N2 -tu2 /dev/urandom) % 20000))
done
make -C rpcrt-course run PORT=$port PUBLISH=127.0.0.2 >run.log 2>&1 &
shop=$! started="$started $!"
await run.log /tips $shop
published() {
    curl -s -o out -w '%{http_code}' --noproxy '*' --connect-to ::127.0.0.2: "$@"
}
state="http://127.0.0.1:$((port + 1))/run.v1.Run/Control"
secret="authorization: Bearer $(sed -n 's|.*/#||p' run.log)"
codes="$(published "http://127.0.0.1:$port/shop/") $(published "http://127.0.0.1:$((port + 4))/healthz")"
codes="$codes $(published "$state" --json '{}') $(published "${state%/*}/Mend" --json '{}' -H "$secret")"
codes="$codes $(published "$state" --json '{}' -H "$secret" -H 'origin: http://other.example')"
[ "$codes" = '200 200 401 200 403' ] || fail "the published pages answer $codes"
kill $shop
wait $shop || true
grep -lsaF "PATH=$dir/check." /proc/[0-9]*/environ >out || true
[ ! -s out ] || fail 'SANDBOX=no leaves processes behind'

rpcrt-course/bin/rpcrt-contract petstore --list --level basic >out
[ "$(grep -c '	basic	' out)" -eq 18 ] || fail 'the list lacks a rule that is marked'

if [ "$(id -u)" -ne 0 ] || ! command -v mmdebstrap >/dev/null || ! unshare --mount --pid --fork true; then
    echo 'course: skipped the bare trees: they need root, mmdebstrap and namespaces'
else
    for release in bookworm trixie; do
        [ "$release" = bookworm ] || sh "$top/tests/packaging/debian13.sh" || continue
        sh "$here/bare.sh" rpcrt-course "$release" >out 2>&1 || fail "the archive fails on $release"
        echo "course: the archive works on $release"
    done
fi
