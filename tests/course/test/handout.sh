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
        "$top"/tests/course/solutions/*.* "$top"/services/*/*.c "$top"/services/*/*/*.c \
        "$top"/services/kv/raft/core/*.c; do
        echo "$solution"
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
plain=$(grep -L 'needs a C compiler' rpcrt-course/tests/lessons/*/README.md |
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
