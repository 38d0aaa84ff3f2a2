"""Mistakes in a store that tolerates faults, for `kv faults`, `outage` and `elections`."""

from mutant import Edit, Mutant, Subject, right

BASE = ["course/solutions/kv.py", "course/solutions/web.py"]
RAFT = Subject("kv", "faults", [*BASE, "course/solutions/raft_member.py"], 'exec python3 raft_member.py "$@"')
PAXOS = Subject("kv", "faults", [*BASE, "course/solutions/member.py"], 'exec python3 member.py "$@"')
LESSON = Subject("kv", "elections", [*BASE, "course/solutions/raft_server.py", "examples/raft.py"],
                 'exec python3 raft_server.py "exec python3 raft.py" "$@"')
RAFT_OUTAGE, PAXOS_OUTAGE = RAFT._replace(level="outage"), PAXOS._replace(level="outage")
RAFT_ELECTIONS, PAXOS_ELECTIONS = RAFT._replace(level="elections"), PAXOS._replace(level="elections")


def only(subject: Subject, *rules: str) -> Subject:
    """Save minutes: one unsafe reply limits the mark of the whole level."""
    return subject._replace(level=" ".join([subject.level, *rules]))


def raft(old: str, new: str) -> list[Edit]:
    return [("raft_member.py", old, new)]


def paxos(old: str, new: str) -> list[Edit]:
    return [("member.py", old, new)]


def election(seconds: int) -> list[Edit]:
    return raft("ELECTION = 0.5 ", f"ELECTION = {seconds} ")


SAVE = '        self.journal.write("\\n" + json.dumps(record))\n'
END = '[self.log[-1]["term"], len(self.log)]'
PROPOSED = "        try:\n            return result.get(timeout=5)"
NEVER_SAVES = raft(SAVE, "")
SAVES_EACH_SECOND = raft("        self.journal.flush()\n", "") + raft("spawn(member.watch)\n", """\
def flush():
    while True:
        time.sleep(1)
        with member.changed:
            member.journal.flush()
spawn(flush)
spawn(member.watch)
""")
KEEPS_CONFLICTS = (raft(' or self.log[index]["term"] != entry["term"]', "")
                   + raft(' or self.log[first - 1]["term"] != request["before"]', ""))
VOTE_FOR_ANY_LOG = raft('and request["end"] >= self.end()', "")
OK_BEFORE_MAJORITY = raft(PROPOSED, '        if call["method"] == "Put":\n            return {}\n' + PROPOSED)
LEADER_READS_ALONE = raft("            self.waiting[len(self.log)] = result\n", """\
            if call["method"] == "Range" and self.log[self.commit]["term"] == self.term:
                return execute(call)
            self.waiting[len(self.log)] = result
""")
FORWARDS_AGAIN = (raft('"Propose", call, 2)', '"Propose", call, 0.2)')
                  + raft("""unavailable("the leader doesn't answer") if""", "self.route(call) if"))
REPLY_BY_INDEX = raft("while self.waiting:", "while False:")
NO_EMPTY_ENTRY = (raft('self.write(len(self.log), {"term": self.term})', "pass")
                  + raft("other, self.term, len(self.log) - 1)", "other, self.term, len(self.log))"))
DISK = "on the disks of a majority"
EARLY_OK = "before a majority had|OK without a majority"
OWN_ENTRY = "keep an entry of its own"
WRONG_LEADER = "without it become leader"
TWO_DECIDE = "two servers decide without hearing"
LESSON_VOTES = only(LESSON, "a_term*")

MUTANTS = [
    right("raft", RAFT_ELECTIONS),
    right("raft-slow-election", RAFT_ELECTIONS, election(3)),
    right("raft-without-empty-entry", only(RAFT_ELECTIONS, "a_term*", "copies*"), NO_EMPTY_ENTRY),
    right("paxos", PAXOS_ELECTIONS),
    right("lesson-17", LESSON),
    right("lesson-17-votes", LESSON_VOTES),
    right("lesson-17-briefly", only(LESSON, "a_restarted*", "*all_servers*", "copies*"), ci=True),

    # With one server down at a time, a disk is missed only if a restart is faster than an election.
    Mutant("never-saves", RAFT, NEVER_SAVES + election(2), says=DISK),
    Mutant("saves-each-second", RAFT, SAVES_EACH_SECOND + election(2), says=DISK),
    Mutant("keeps-conflicts", RAFT, KEEPS_CONFLICTS, says=OWN_ENTRY),
    Mutant("vote-for-any-log", RAFT, VOTE_FOR_ANY_LOG, says=WRONG_LEADER),
    Mutant("ok-before-majority", RAFT, OK_BEFORE_MAJORITY, says=EARLY_OK),
    Mutant("leader-reads-alone", RAFT, LEADER_READS_ALONE, says="can't tell that it was paused"),
    Mutant("forwards-again", RAFT, FORWARDS_AGAIN, says="executed a second time"),
    Mutant("reply-by-index", RAFT, REPLY_BY_INDEX, says="another call"),

    # With a majority down, nothing depends on a race.
    Mutant("outage-never-saves", only(RAFT_OUTAGE, "*all_servers*"), NEVER_SAVES, says=DISK, ci=True),
    Mutant("outage-saves-each-second", only(RAFT_OUTAGE, "*all_servers*"), SAVES_EACH_SECOND, says=DISK),
    Mutant("outage-keeps-conflicts", only(RAFT_OUTAGE, "a_minority*"), KEEPS_CONFLICTS, says=OWN_ENTRY, ci=True),
    Mutant("outage-ok-before-majority", only(RAFT_OUTAGE, "a_minority*"), OK_BEFORE_MAJORITY, says=EARLY_OK, ci=True),
    Mutant("outage-vote-for-any-log", only(RAFT_OUTAGE, "any_majority*"), VOTE_FOR_ANY_LOG, says=WRONG_LEADER),

    Mutant("vote-for-longer-log", only(RAFT_OUTAGE, "any_majority*"), raft(END, "[len(self.log)]"), says=WRONG_LEADER),
    Mutant("vote-by-last-term", only(RAFT_OUTAGE, "any_majority*"), raft(END, '[self.log[-1]["term"]]'),
           says=WRONG_LEADER),
    Mutant("obeys-old-leader", only(RAFT, "writes_at*"), raft('if request["term"] < self.term:', "if False:"),
           says=OWN_ENTRY),
    Mutant("follower-reads-alone", only(RAFT, "*servers_fail"), raft("            leader = self.leader\n", """\
            leader = self.leader
            if call["method"] == "Range" and leader not in (0, ME):
                return execute(call)
"""), says="each read hear from a majority"),
    Mutant("commits-without-majority", only(RAFT, "*servers_fail", "writes_at*"), raft("[-MAJORITY]", "[-1]"),
           says="(before|without) a majority"),
    Mutant("ok-after-timeout", only(RAFT_OUTAGE, "a_minority*"), raft("timeout=5)", "timeout=1)")
           + raft('unavailable("no majority answers")', '{} if call["method"] == "Put" else unavailable("")'),
           says=EARLY_OK),
    Mutant("only-leader-saves", only(RAFT_OUTAGE, "any_majority*"),
           raft('self.save({"index"', 'self.leader == ME and self.save({"index"'), says=DISK),
    Mutant("only-followers-save", only(RAFT_OUTAGE, "any_majority*"),
           raft('self.save({"index"', 'self.leader == ME or self.save({"index"'), says=DISK),
    Mutant("forgets-term", only(RAFT_OUTAGE, "any_majority*", "a_minority*"),
           raft('self.term, self.vote = record["term"], record["vote"]', "pass"), says="keep its term"),
    Mutant("empties-journal", only(RAFT_OUTAGE, "*all_servers*"), raft('FILE.open("a"', 'FILE.open("w"'),
           says="read again at the start"),

    Mutant("term-from-log", only(RAFT_ELECTIONS, "a_term*"),
           raft("        self.load()\n", '        self.load()\n        self.term, self.vote = self.log[-1]["term"], 0\n'),
           says=r"(?s)time for an election.*Puts of \d/first.* Put .*/during.*came .*term and the vote saved", ci=True),
    # The turns of an election are short, so a busy machine may hide these two.
    Mutant("forgets-vote", LESSON_VOTES, [("raft_server.py", "**self.saved,", '**self.saved, "vote": None,')],
           says="came .*term and the vote saved"),
    Mutant("votes-twice", LESSON_VOTES, [("raft.py", " and free and ", " and ")], says="came .*only once in a term"),
    Mutant("figure-8", only(RAFT_ELECTIONS, "copies*"),
           NO_EMPTY_ENTRY + raft('if self.log[agreed]["term"] == term:', "if True:"),
           says="(?s)Puts of 1/first.*1 is killed.*Puts of 1/second.*2 is killed.*came .*figure 8", ci=True),

    Mutant("paxos-first-promise", only(PAXOS, "a_restarted*", "*servers_fail"),
           paxos('max(promises, key=lambda promise: list(promise["accepted"]))', "promises[0]"), says=TWO_DECIDE),
    Mutant("paxos-accepts-any-ballot", only(PAXOS, "*servers_fail"),
           paxos('if request["ballot"] < saved["promised"]:', "if False:"), says=TWO_DECIDE),
    Mutant("paxos-runs-again", only(PAXOS, "*servers_fail"), paxos("if last != call:", "if True:"),
           says="executed a second time"),
    Mutant("paxos-shares-ballots", only(PAXOS, "*servers_fail"), paxos("[seen, NUMBER]", "[seen, 0]")
           + paxos('request["ballot"] <= saved', 'request["ballot"] < saved'), says=TWO_DECIDE),
    Mutant("paxos-reads-in-one-phase", only(PAXOS_OUTAGE, "any_majority*"), paxos(
        '    ask_majority("Accept"', '    method is kv.METHODS["Range"] or ask_majority("Accept"'),
           says="a read show a change before"),
    Mutant("paxos-counts-silence", only(PAXOS_OUTAGE, "a_minority*"),
           paxos('    raise Outvoted(request["ballot"][0])', "    return agreed"), says=EARLY_OK),
    Mutant("paxos-saves-late", only(PAXOS_OUTAGE, "*all_servers*"), paxos(
        'save(promised=request["ballot"], accepted', 'saved.update(promised=request["ballot"], accepted'), says=DISK),
    Mutant("paxos-forgets-stored", only(PAXOS_OUTAGE, "*all_servers*"), paxos(
        "json.dump(saved, file)", 'json.dump({**saved, "state": {**saved["state"], "stored": {}}}, file)'),
           says="a stored value on the disks"),
]
