#!/bin/sh
# Make famous mistakes in the Raft of lesson 16, and expect that the simulator names
# each, in its step. Without one that Raft passes, and keeps the rules of tests/kv/raftcore.
set -eu
cd "$(dirname "$0")/../.."
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
trap 'exit 130' HUP INT TERM
unset MAKEFLAGS MFLAGS MAKELEVEL

# mistake NAME REGEXP RIGHT WRONG: the program has RIGHT in the place of what matches, or
# WRONG where MISTAKE=NAME is set.
sh tests/lessons/16-raft/forget.sh services/kv/raft/core/raft.c >"$copy/raft.c"
mistake() {
    sed "s/$2/(is_wrong(\"$1\") ? ($4) : ($3))/" "$copy/raft.c" >"$copy/next.c"
    if cmp -s "$copy/raft.c" "$copy/next.c"; then
        echo "mistakes.sh: raft.c has nothing like '$2'" >&2
        exit 1
    fi
    mv "$copy/next.c" "$copy/raft.c"
}
mistake twice 'message->term >= self->state.term && has_all' \
    '& \&\& (message->pre_vote || self->state.vote == 0 || self->state.vote == message->peer)' '&'
mistake lacks 'message->index_term > last_term' '&' 1
mistake forgets 'saved->vote' 'saved->vote' 0
mistake mismatch '!has_entry(self, message->index, message->index_term)' '&' 0
mistake old 'message->term < self->state.term' '&' 0
mistake answers 'self->written < self->agreed' '&' 0
mistake answers 'self->actions.n_entries == 0' '&' 1
mistake counts 'majority_of(self, self->written, match_of)' '&' \
    'majority_of(self, self->state.last, match_of)'
mistake cuts 'has_entry(self, entries\[i\]->index, entries\[i\]->term)' '&' \
    'entries[i]->index <= self->state.commit'
mistake older 'term_at(self, index) == self->state.term' '&' 1
mistake due 'self->now_ms + 1' '&' 'self->now_ms'
mistake due 'self->now_ms + self->options.heartbeat_ms' '&' 'self->now_ms'
sed -i '/^#include <stdlib.h>/a\
static int is_wrong(const char *what)\
{\
    const char *mistake = getenv("MISTAKE");\
    return mistake != NULL \&\& strcmp(mistake, what) == 0;\
}' "$copy/raft.c"

# core SOURCE PROGRAM: a simulator with it, and PROGRAM-core, its rules.
core() {
    make -s changed-core SOURCE="$1" PROGRAM_TO="$2" >"$copy/log" 2>&1 || { cat "$copy/log" && exit 1; }
}
core "$copy/raft.c" "$copy/raftsim"

failed=0
# keeps_rules PROGRAM
keeps_rules() {
    "$1" --core lesson 100 || failed=1
    CORE=lesson "$1-core" >"$copy/log" 2>&1 || { cat "$copy/log" && failed=1; }
}
# named STEP NAME WHAT: the simulator says so of this mistake.
named() {
    MISTAKE=$2 timeout 60 "$copy/raftsim" --step "$1" --core lesson 1 >"$copy/log" || true
    if ! grep -qF "$3" "$copy/log"; then
        echo "mistakes.sh: nothing is said of '$3'" >&2
        cat "$copy/log" >&2
        failed=1
    fi
}
named election due 'has to be later than'
named election twice 'two ask for one vote'
named restart forgets 'a vote is lost in a crash'
named log lacks 'who lacks an entry wants to lead'
named log mismatch 'figure 7'
named log older 'figure 8'
named restart answers 'a follower answers before its disk has the entry'
named restart counts 'a leader counts itself before its disk has the entry'
named log old 'a message of an earlier leader comes late'
named log cuts 'a message comes again after a later one'
keeps_rules "$copy/raftsim"

# Whoever has repaired it reads that, and is not sent to look at a trace.
mkdir "$copy/bin"
cp "$copy/raftsim" "$copy/bin"
sh tests/lessons/lesson.sh "$copy" 16 >"$copy/log" 2>&1 </dev/null || true
if ! grep -q 'this Raft remembers' "$copy/log" || grep -q 'Look at the trace' "$copy/log"; then
    echo 'mistakes.sh: lesson 16 does not know that it was solved' >&2
    cat "$copy/log" >&2
    failed=1
fi
exit "$failed"
