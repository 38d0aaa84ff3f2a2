# shellcheck shell=sh disable=SC2154
# For all.sh: wrong groups get partial marks, and no group harms another.

marks_of_actors() {
    mkdir cast
    cp -R groups/red groups/blue cast
    cp -R groups/red cast/broken
    echo 'def (' >cast/broken/actors.py
    # This account sends Declined before it saves.
    cp -R groups/red cast/hasty
    sed 's/^    turn.send(turn.sender, kind.*/&; kind == "Declined" and turn.actions.reverse()/
s/^RETRY_MS = .*/RETRY_MS = 2000/' "$top/tests/examples/actors.py" >cast/hasty/actors.py
    printf 'actors %s 10 3\n' deliver crash >acts
    mark 2 acts cast
    has cast-marks/marks.csv '^red,10,[0-8],' '^blue,0,0,' '^broken,\?,\?,' '^hasty,10,5,.*safety was violated'
    has cast-marks/groups/red.txt '^FAULT an order never finishes' "^again: .* RUN='./run actors'"
    # The group types that command in the archive's folder.
    mkdir archive
    cp "$top/tests/course/handout/Makefile" archive
    ln -s "$built/bin" archive
    (cd archive && sh -c "$(sed -n '/^again: /{s///; s|YOUR-FOLDER|../cast/red|p; q}' ../cast-marks/groups/red.txt)") >out 2>&1 || true
    has out '^FAULT an order never finishes'
    has cast-marks/groups/broken.txt SyntaxError
}

# A wrong Raft gets the share of the step's own days that pass: up to 80%, or 50% if it is unsafe.
marks_of_rafts() {
    mkdir rafts
    for group in idle hasty unlucky; do cp -R groups/red "rafts/$group"; done
    cp "$top/tests/lessons/17-own-raft/raft.py" rafts/idle
    sed -i 's/ and message\["voteGranted"\]//' rafts/hasty/raft.py
    sed -i 's/ + self.random.randrange(self.election_ms)//' rafts/unlucky/raft.py
    echo 'raft election 100 40' >votes
    mark 0 votes rafts
    has rafts-marks/marks.csv '^idle,0,' '^hasty,50,.*5 of 9 scripted' '^unlucky,80,.*a random day went wrong'

    # One loses committed entries, as in figure 8. The other passes the days of the earlier steps,
    # but confirms entries that aren't written, and forgets its vote.
    mkdir logs
    for group in loses volatile; do cp -R groups/red "logs/$group"; done
    sed -i 's/ and self.term_at(index) == self.term:/:/' logs/loses/raft.py
    sed -i 's/min(self.on_disk, self.agreed)/self.agreed/; s/self.on_disk if voter/self.last() if voter/
s/= event\["vote"\]/= None/' logs/volatile/raft.py
    printf 'raft %s 100 1\n' restart snapshot >entries
    mark 0 entries logs
    has logs-marks/marks.csv '^loses,50,50,.*6 of 6 scripted.*31 of 32 scripted' '^volatile,33,50,'
}

# Servers that tolerate faults get their points, and none sees the files of another.
marks_of_faults() {
    mkdir ring
    cp -R groups/red ring
    cat >ring/red/run <<'END'
#!/bin/sh
touch "seen$2" "/tmp/seen$2"
[ "$(echo seen* /tmp/seen*)" = "seen$2 /tmp/seen$2" ] && shift && exec python3 member.py "$@"
END
    printf '%s\n' 'kv faults 10' 'limit runs 1' >kills
    mark 0 kills ring
    has ring-marks/marks.csv '^red,10,'
}

marks_of_the_unruly() {
    python3 groups/red/kv.py 0 >host.log &
    started="$started $!"
    await host.log listening $!
    for way in eats fills forks hangs hoards looks maps shares spins; do
        mkdir -p "class/$way"
        cp "$here/unruly.py" "class/$way/run"
        echo "$way $dir/plan $(sed 's/.*://' host.log)" >"class/$way/way"
    done
    mkdir class/07 class/=empty class/language class/windows
    printf '#!/bin/sh\nexec no-such-language main\n' >class/language/run
    printf '#!/bin/sh\r\n' >class/windows/run
    mkdir class/deep
    cp -R groups/red "class/deep/$(printf 'my\nwork')"
    mkdir -p class/=empty/notes/run
    cp -R groups/red 'class/zoë, last'
    chmod -x 'class/zoë, last/run'
    printf '%s\n' 'payment 1 20' 'limit seconds 3' 'limit processes 30' 'limit memory 150' \
        'limit disk 8' 'limit runs 2' >tight
    mark 2 tight class
    has out '^  language, payment 1: this machine has no no-such-language'
    has class-marks/marks.csv "^'=empty,0,0,.*no file named run" '^eats,0,0,.*150 MiB of memory' \
        '^fills,\?,\?,.*8 MiB was full' '^forks,\?,\?,' '^hangs,0,0,.*more than 3 s' '^language,\?,\?,' \
        '^looks,\?,\?,' '^spins,0,0,.*more than 3 s' '^windows,\?,\?,.*CRLF' '^"zoë, last",20,20,'
    has class-marks/marks.csv '^hoards,0,0,.*150 MiB of memory' '^shares,0,0,.*150 MiB of memory' \
        '^maps,0,0,.*more than 3 s'
    has class-marks/marks-semicolons.csv "^'=empty;0;0;" '^zoë, last;20;20;' '^"=""07""";0;0;'
    has out "^Not marked, because the hand-in can't start" '^  windows, payment 1: .*CRLF'
    has class-marks/marks.csv '^deep,\?,\?,'
    has out '^  deep, payment 1: .*one folder too deep: it has my\?work/run'
    has class-marks/groups/forks.txt 'stopped at 2[0-9]: Resource temporarily'
    has class-marks/groups/looks.txt '^sees: False False \[\] False \[\]$'
    has class-marks/groups/language.txt 'no fault of yours'

    # Only what is missing or has changed is marked again.
    cp groups/red/run groups/red/payment.py class/language
    rm -r class/deep class/fills class/forks class/looks class/windows
    find class-marks/.kept -type f -exec sed -i 's/more than 3 s/as before/' {} +
    mark 0 tight class
    has class-marks/marks.csv '^language,20,20,' '^hangs,0,0,.*as before'
}

# A part that can't start gets ? and its output. A shop that keeps its data in a file gets half.
marks_of_the_unstarted() {
    mkdir -p "l'an 2/broken" "l'an 2/chatty" "l'an 2/local"
    printf '#!/bin/sh\necho "Raft.java:1: error"\nexit 1\n' | tee "l'an 2/broken/run" >"l'an 2/broken/build"
    # More debugging output than the sandbox has room for.
    printf '#!/bin/sh -e\nhead -c 20M /dev/zero >&2\necho "no such part" >&2\nexit 1\n' >"l'an 2/chatty/run"
    cp groups/green/*.py "l'an 2/local"
    cat >"l'an 2/local/run" <<'END'
#!/bin/sh
[ "$1" = petstore ] || exec echo starting
python3 kv.py 9100 >/tmp/kv.log &
until [ -s /tmp/kv.log ]; do sleep 0.05; done
exec python3 shop.py "$2" http://127.0.0.1:9100 "$4" "$5"
END
    cat >>"l'an 2/local/web.py" <<'END'

if sys.argv[0] == "kv.py":  # Replay a journal at the start, and append each request to it.
    def serve(port, service, methods, serve=serve, journal=open("journal", "a+", buffering=1)):
        journal.seek(0)
        for line in journal:
            methods["Txn"](json.loads(line), None)
        serve(port, service, {**methods, "Txn": lambda request, headers: (
            journal.write(json.dumps(request) + "\n"), methods["Txn"](request, headers))[1]})
END
    printf '%s\n' 'petstore basic 8' 'raft election 8 1' 'limit runs 1' >short
    mark 2 short "l'an 2"
    has "l'an 2-marks/marks.csv" '^broken,\?,\?,\?,.*build has ended with exit code 1' '^chatty,\?,\?,\?,' \
        '^local,4,\?,\?,.*written nothing to the store.*printed ""starting""'
    has "l'an 2-marks/groups/broken.txt" "because it can't start" '^Raft.java:1: error'
    [ "$(grep -c 'no such part' "l'an 2-marks/groups/chatty.txt")" -eq 2 ] || fail 'output is missing'
    has "l'an 2-marks/groups/local.txt" '^BROKEN +what_was_answered_is_there_after_a_crash'
}

# Three identical files among three groups are listed, under names that can't hide a line.
mkdir -p same/a same/b same/c
cp groups/red/kv.py same/a
cp groups/red/kv.py "same/b/$(printf 'kv\033[2K.txt')"
sed 's/$/\r/' groups/red/kv.py >same/c/kv.py
python3 -B "$top/tests/course/alike.py" same/* >copies
has copies '^same  a/kv.py  b/kv\?\[2K.txt  c/kv.py$'

echo 'payment 6 20' >wrong
mark 2 wrong groups
has out 'wrong:1: expected payment 1\|2\|3\|4\|5\|stored POINTS'

mkdir -m 755 refusing
printf '#!/bin/sh\necho "bwrap: No permissions to create new namespace" >&2\nexit 1\n' >refusing/bwrap
chmod 755 refusing/bwrap "$dir"
(PATH=$dir/refusing:$PATH && typed 2 mark PLAN="$top/tests/course/plan" GROUPS="$dir/groups" SANDBOX=no)
has out 'no sandbox can be made here, so nothing was marked: bwrap: No permissions'
[ ! -e groups-marks ] || fail 'there are marks without a sandbox'

if has_sandbox; then
    marks_of_actors
    marks_of_rafts
    marks_of_faults
    marks_of_the_unruly
    marks_of_the_unstarted
    echo 'course: the groups have their marks'
else
    echo "course: skipped marking: $(cat out)"
fi
