# shellcheck shell=sh disable=SC2154,SC2016 # a script for another shell
# For all.sh: the sample groups get the marks on the page, twice the same, and a copy is found.

marks_of_samples() {
    # The plan of the page, but shorter.
    sed '/^actors/d; / \(listing\|stored\|replica\|cache\|elections\) /d; /^raft *\(log\|snapshot\)/d; s/ 50 / 1 /' "$top/tests/course/plan" >plan
    echo 'limit runs 1' >>plan
    mark 0 plan groups
    sed '/^$/,$d' out >table
    as_on marking.md table
    has groups-marks/groups/blue.txt '^payment 3: 10 of 20 points' '^BROKEN +capturing'
    has groups-marks/groups/green.txt 'a vote is lost in a crash'
    has groups-marks/groups/red.txt '^BROKEN +what_is_deleted' 'its whole log is red-logs/kv-together/server-1.log$'
    [ -s groups-marks/groups/red-logs/kv-together/server-1.log ] || fail "red's log is missing"
    grep -v '(rpcrt)' groups-marks/copies.txt >copies
    as_on README.md copies
    has groups-marks/copies.txt 'green/raft.py +.rpcrt. tests/examples/raft.py'

    # From scratch, and not from the results that are kept.
    mv groups-marks first
    sed -i '/^raft *restart/d' plan # it takes longest, and so do blue's JVMs
    mkdir again
    cp -R groups/green groups/red again
    mark 0 plan again
    [ "$(grep -Ev '^(blue|white)' first/marks.csv | cut -d , -f -6)" = "$(cut -d , -f -6 again-marks/marks.csv)" ] ||
        fail 'the second marks differ'

    # One group is enough for the parts in which all have the same code.
    rm -r again/red
    { grep -E ' (listing|stored) ' "$top/tests/course/plan" && echo 'limit runs 1'; } >plan
    mark 0 plan again
    has again-marks/marks.csv '^green,5,5,10,'
}

# A group builds with the machine's own tools, also if they are below /opt. It sees nothing else there.
tools_are_the_machines() {
    versions='for tool in cc c++ cmake; do $tool --version 2>&1 | head -n 1; done'
    PYTHONPATH=$top/tests/course python3 -B - "$versions" <<'END' >out 2>&1 || fail 'the sandbox has other tools'
import glob, subprocess, sys, sandbox
def output(*words):
    return subprocess.run(words, env={"PATH": sandbox.PATH}, check=True, stdout=subprocess.PIPE, text=True).stdout
def inside(script):
    return output("bwrap", "--unshare-all", *sandbox.system(), *sandbox.settings(), "sh", "-c", script)
assert inside(sys.argv[1]) == output("sh", "-c", sys.argv[1]), inside(sys.argv[1])
for folder in inside("find /opt -mindepth 1 -maxdepth 1 2>/dev/null || true").split():
    assert any(glob.glob(f"{folder}/**/bin/{name}", recursive=True) for name in ("*gcc", "cmake")), folder
END
}

# A teacher who runs our solutions leaves files beside them. They must not stop the search for copies.
mkdir used
cp -R "$top/tests/course" used
ln -s "$top/tests/contract" "$top/tests/examples" "$top/tests/lessons" used
python3 -m py_compile used/course/solutions/web.py
touch used/course/solutions/notes.md used/course/solutions/kv.py.orig used/course/solutions/php/kv.sqlite
python3 -B used/course/alike.py groups/* >out 2>&1 || fail 'other files beside the solutions are a fault'

if has_sandbox; then
    tools_are_the_machines
    marks_of_samples
    echo 'course: the sample groups have their marks'
else
    echo "course: skipped marking: $(cat out)"
    python3 -B "$top/tests/course/alike.py" groups/* | grep -v '(rpcrt)' >copies
    as_on README.md copies
fi
