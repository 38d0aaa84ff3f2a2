# shellcheck shell=sh disable=SC2154
# For all.sh: the archive's `make sim` replays a fault, and diagrams show which links are cut.

mkdir simulator
cp "$top/tests/course/handout/Makefile" simulator
ln -s "$built/bin" simulator
"$built/bin/raftsim" --break vote --jobs 2 20000 >found || fail "lesson 16's exercise finds no fault"
(cd simulator && sh -c "$(sed -n 's/^again: //p' ../found)") >out 2>&1 || true
grep -qF "FAULT $(sed -n 's/^seed [^:]*: //p' found)" out || fail "again: doesn't replay the fault"
make -C simulator -n sim SEED=1 SICK=1 >out
has out ' --sick '

# The command in the report of `make check` replays the fault in any folder.
ln -s "$top/tests" simulator
cp -R groups/red "hasty's raft"
sed -i 's/ and message\["voteGranted"\]//' "hasty's raft/raft.py"
echo 'raft election 10 1' >votes
make -s -C simulator check GROUP="../hasty's raft" PLAN="$dir/votes" SANDBOX=no >found 2>&1 </dev/null || true
has found '^again: '
sh -c "$(sed -n '/^again: /{s///p; q}' found)" >out 2>&1 </dev/null || true
has out 'Election Safety: . and . lead in term'

# Draw days until there is each kind of cut: both ways, one way, and from before a diagram's first message.
: >out
first=1
until grep -q 'cut links: .*m.<->m.' out && grep -q 'cut links: .*m.->m.' out &&
    grep -B 1 '^ *\.\.\.$' out | grep -q 'cut links'; do
    [ "$first" -lt 100000 ] || fail 'the diagrams lack a kind of cut'
    "$built/bin/raftsim" --break sync 200 "$first" >>out || true
    first=$((first + 1000))
done
# No arrow crosses a link that is shown as cut. The lanes begin in column 13, and are 6 apart.
awk '/last messages|links work again/ { cut = "" }
    /cut links/ { cut = $0 }
    match($0, /\|<?-+>?\|/) {
        left = "m" (RSTART - 13) / 6
        right = "m" (RSTART + RLENGTH - 14) / 6
        if (index(cut, left "<->" right) || index(cut, />\|/ ? left "->" right : right "->" left)) exit 1
    }' out || fail 'a message arrives over a cut link'
echo 'course: faults replay, and diagrams show the cuts'
