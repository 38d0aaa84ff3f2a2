#!/bin/sh
# The steps of lesson 17, as students meet them: solutions pass, a mistake is named in its step, and
# a program that misbehaves reads why. mutate.py tries the mistakes that break safety.
#   sh tests/lessons/steps.sh PROGRAMS
# shellcheck disable=SC2016 # scripts for other shells
set -eu
PATH=$(cd "$1" && pwd):$(cd "$(dirname "$0")/../runner/python" && pwd):$PATH
top=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"
failed=0

# says CODE TEXT ARGUMENT...: raftsim ends with this code, and has printed this (a regexp).
says() {
    wanted=$1 text=$2
    shift 2
    code=0
    echo "raftsim $*"
    raftsim "$@" >out 2>&1 || code=$?
    if [ "$code" -ne "$wanted" ] || ! grep -qE -e "$text" out; then
        echo "steps.sh: raftsim $* ends with $code, and should say '$text':"
        tail -n 20 out
        failed=1
    fi
}

# mistake NAME SED-SCRIPT: NAME.py is the solution with this change.
mistake() {
    sed "$2" "$top/tests/examples/raft.py" >"$1.py"
    chmod +x "$1.py"
    if cmp -s "$1.py" "$top/tests/examples/raft.py"; then
        echo "steps.sh: tests/examples/raft.py has nothing like '$2'"
        exit 1
    fi
}

# found STEP TEXT NAME SED-SCRIPT: a random day names the mistake.
found() {
    mistake "$3" "$4"
    says 1 "$2" --days --step "$1" --core "exec:$3.py" 40
}

python=exec:$top/tests/examples/raft.py
others=$python
! node -e '[].toSorted()' 2>/dev/null || others=exec:$top/tests/examples/raft.mjs
# The page's way to run a member in another folder.
says 0 'nothing was wrong' --days --step election --core "exec:env -C $top/tests/examples ./raft.py" 1
for step in election log restart snapshot; do
    says 0 'nothing was wrong' --step "$step" 50
    says 0 'nothing was wrong' --step "$step" --core "$python,$others" 1
done
says 0 'changes of members' --core "$python,$others,raft" 6

# The first step needs none of the later ones.
mistake first '/def on_submit/{n;s/self.append.*/pass/}; s/^ *self.append({"index.*//
s/self.next.get(other, self.last())/self.next.get(other, self.last() + 1)/'
says 0 'nothing was wrong' --step election --core exec:first.py 2

# A mistake passes the steps before its own. In its own step it fails only some known bad days.
mistake answers 's/min(self.on_disk, self.agreed)/self.agreed/'
says 0 '^right' --step log --core exec:answers.py 1 bad-4
says 1 '^30 of 32 known bad days passed$' --step restart --core exec:answers.py 1
grep -qx "4 of this step's own 6 days passed" out || { echo 'steps.sh: other days count' && failed=1; }
# A Raft that doesn't do what the step adds fails even the first day, so it earns no points.
says 1 '^0 of 9 known' --step election --core "exec:python3 $top/tests/lessons/17-own-raft/raft.py" 1
mistake unsaved 's/"save": self.save/"save": False/'
says 1 'has not saved' --step restart --core exec:unsaved.py 1 bad-1
mistake whole 's/del self.log\[:event.*/pass/'
says 1 'send InstallSnapshot' --step snapshot --core exec:whole.py 1 bad-1

found election 'leaders keep changing' silent \
    's/self.due = self.now + self.heartbeat_ms/self.due = self.now + 3 * self.election_ms/'
found election 'nobody leads|keep changing' together 's/ + self.random.randrange(self.election_ms)//'
found election 'does not name m. as its leader' nameless 's/"leader": self.leader/"leader": None/'
found election '"due" has to be later' late 's/self.due = self.now + self.heartbeat_ms/pass/'
found log 'has committed up to' untold 's/leaderCommit=self.commit/leaderCommit=0/'
found log 'writes no entry of that term' empty '/self.match: dict/{n;s/.*//}
s/self.next.get(other, self.last())/self.next.get(other, self.last() + 1)/'
found restart 'has not saved that term' term '/^        self.save = True/d
s/self.role, self.vote = "candidate", self.id/&; self.save = True/'
found snapshot 'send InstallSnapshot instead' keeps 's/del self.log\[:event.*/pass/'
found snapshot 'though everything works' never 's/self.send(other, "InstallSnapshot")/pass/'
# Random days report a violation of safety, whether a rule or the check of an answer finds it.
found election 'violates safety' generous 's/self.vote in (None, message."from".)/True/'
# The diagram ends with the vote that makes the second leader.
grep -E '^ +[0-9.]+  [|*]' out | tail -n 3 | grep -qE '[<>].* RequestVoteReply term [0-9]+, granted' ||
    { echo 'steps.sh: the diagram lacks the last vote' && failed=1; }
found log 'violates safety' ahead 's/"commit": self.commit/& + 9/'

# The command that a finding ends with shows the same finding.
says 1 '^again' --days --step election --core exec:silent.py 40
fault=$(sed -n 's/^seed [^:]*: //p' out)
says 1 'm0 hears' --step election --core exec:silent.py --trace 1 "$(sed -n 's/^again.*SEED=\([^ ]*\).*/\1/p' out)"
grep -qF "FAULT $fault" out || { echo "steps.sh: another finding than '$fault'" && failed=1; }

found election 'went differently' dice 's/random.Random(event\["seed"\])/random.Random()/'
found election 'went differently' clock 's/^import sys/&, time/
s/self.random.randrange(self.election_ms)/time.time_ns() \/\/ 1000 % self.election_ms/'
found election 'went differently' remembers 's/^Json = .*/&; DICE = random.Random(1)/
s/random.Random(event\["seed"\])/DICE/'

# fails TEXT SCRIPT: of a program that is this shell script, with $a as a right answer.
fails() {
    printf '%s\n' 'a='\''"role":"follower","term":1,"vote":null,"leader":null,"commit":1,"due":9e9'\' "$2" >it.sh
    says 1 "$1" --step election --core 'exec:sh it.sh' 1
}
answers() {
    fails "$1" "while read -r _; do echo \"{\$a,\"'$2}'; done"
}
says 1 'exit code 127: does it exist' --core exec:./none 1
says 2 "no core 'rafd'" --core raft,rafd 1
fails 'printed "I lead", which is no JSON' 'echo I lead; cat'
fails 'ended with exit code 3' 'read -r _; exit 3'
fails 'ended by signal 11' 'read -r _; kill -SEGV $$'
fails 'longer than 4 MiB' 'cat /dev/zero'
fails 'not answered within 5 s' 'read -r _; echo "{$a,\"due\":2}"; sleep 60'
fails '"term" is missing' 'read -r _; echo "{\"role\":\"Follower\"}"'
answers '"role" is "boss"' '"role":"boss"'
answers '"term" is -1' '"term":-1'
answers '"vote" is "ann"' '"vote":"ann"'
answers '"send" is 1: expected a list' '"send":1'
answers 'RequestVote, "lastLogTerm" is missing' '"send":[{"type":"RequestVote","to":"2","term":1,"lastLogIndex":1}]'
answers 'has written no such log' \
    '"send":[{"type":"AppendEntries","to":"2","term":1,"prevLogIndex":1,"prevLogTerm":1,"leaderCommit":0,"entries":9e15}]'
answers 'commits entry 5, but its log ends with 1' '"commit":5'
answers 'neither in the message nor' '"write":[{"index":2,"term":1}]'
# As Windows writes lines.
fails 'nobody leads' 'while read -r _; do printf "\357\273\277{%s}\r\n" "$a"; done'

[ -e "$top/tests/lessons/17-own-raft/raft.c" ] || says 1 'nobody leads' --step election --core own 1
exit "$failed"
