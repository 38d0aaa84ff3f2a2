"""An exhaustive model of `once` calls: client/retries/retry.c, native/client/backlog.c and server/calls/idempotency.c.

    model.py [-v] [--deep]

It visits every state of one call with three attempts, or of two calls that share the program's
own key, with two attempts each. In every state:

  - the handler has run at most once for each call;
  - it has not run for a call that ended with may_have_run false.

Requests and replies may always be lost, connections broken, attempts refused and keys evicted.
`Fault` adds the rest. `CASES` then counts the retries that succeed. The exit code is 1 if a result
differs from `EXPECTED`. -v prints the shortest way to each violation, and --deep also checks
today's rule with all faults at once. tests/released/once.py plays such ways with real programs.

A handler is one step, because a running key is never evicted. A tick is a time longer than
AGE_SLACK_MS. Hashes don't collide, and a proxy resends nothing.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Iterator
from enum import IntEnum, auto
from itertools import product
from typing import NamedTuple

TICK = 100
SLACK = 50
NONE = -1


class Rule(IntEnum):
    """What one end does. Each rule includes those before it. The controls are named for what they lack."""

    UNMARKED = 0  # the age of the key, and the instance
    UNSTAMPED = 1  # over HTTP, idempotency-replay-only
    TODAY = 2  # stamps; CLOCK_BOOTTIME; no age after a refusal; an instance for each process


class Fault(IntEnum):
    HTTP = auto()
    TWO = auto()  # two servers behind one address
    RESTART = auto()
    FORK = auto()  # all servers are children of one rpcrt_server_new()
    SLEEP = auto()  # the client's CLOCK_MONOTONIC stops
    FREEZE = auto()  # all its clocks stop, as in a paused virtual machine
    REORDER = auto()  # the queue is served in any order
    WAIT = auto()  # a tick passes while an attempt is queued
    LATE = auto()  # the network reorders requests, or holds them for a tick
    OWN_KEY = auto()  # after a failure, the program calls again with its key


class Answer(IntEnum):
    OK = auto()
    REFUSED = auto()  # not executed, and the policy retries
    RESEND = auto()  # not executed: a transparent retry follows
    DENIED = auto()  # not executed, and final
    UNKNOWN = auto()  # may have been executed, and final


class Attempt(NamedTuple):
    call: int
    server: int
    is_awaited: bool  # the client still waits for this one
    age: int  # first-attempt-ms
    stamp: int
    is_retry: bool  # the flag RETRY
    is_replay_only: bool
    arrived: int = NONE  # NONE: still in the network


class Added(NamedTuple):
    """When a key was added."""

    stamp: int = 0
    time: int = NONE


class Server(NamedTuple):
    instance: int
    stamp: int = 0  # the number of keys that were ever added
    key: Added | None = None
    is_by_retry: bool = False
    forgotten: Added = Added()  # the newest evicted key
    forgotten_retry: Added = Added()  # the newest that a retry added


class Link(NamedTuple):
    server: int
    instance: int
    heard: int  # the server's last stamp
    is_silent: bool = False  # for a tick, as far as the client knows
    is_dead: bool = False  # and the client doesn't know yet


class Call(NamedTuple):
    number: int = 0
    n_attempts: int = 0
    is_waiting: bool = False
    answer: Answer | None = None  # on its way to the client
    may_have_run: bool = False
    bound: int = NONE
    age: int = 0
    stamp: int = NONE
    result: Answer | None = None


class State(NamedTuple):
    servers: tuple[Server, ...]
    now: int = TICK  # adding a key takes 1
    attempts: tuple[Attempt, ...] = ()
    link: Link | None = None
    call: Call = Call()
    runs: tuple[int, ...] = (0, 0)
    denied: frozenset[int] = frozenset()  # ended with may_have_run false
    n_ticks: int = 0
    n_restarts: int = 0


Step = tuple[str, State]


class Model(NamedTuple):
    client: Rule
    server: Rule
    faults: frozenset[Fault]
    ticks_max: int = 1

    def start(self) -> State:
        n = 2 if Fault.TWO in self.faults else 1
        return State(tuple(Server(self.instance(i)) for i in range(n)))

    def instance(self, process: int) -> int:
        is_copied = Fault.FORK in self.faults and self.server < Rule.TODAY
        return 0 if is_copied else process

    def has_stamps(self) -> bool:
        return self.client == self.server == Rule.TODAY and Fault.HTTP not in self.faults

    def stamp(self, server: Server) -> int:
        return server.stamp if self.has_stamps() else NONE

    # -- the rule ---------------------------------------------------------------

    def compose(self, call: Call, server: int) -> Attempt:
        """Return the next attempt, as rpcrt__extra_renew() and rpcrt__attempts_stamp() do."""
        has_age = call.may_have_run if self.client == Rule.TODAY else call.n_attempts > 0
        is_marked = self.client >= Rule.UNSTAMPED and Fault.HTTP in self.faults
        return Attempt(call.number, server, True, call.age if has_age else NONE, call.stamp,
                       has_age, is_marked and call.may_have_run)

    def may_be_among(self, forgotten: Added, attempt: Attempt, now: int) -> bool:
        if attempt.stamp != NONE:
            return forgotten.stamp > attempt.stamp
        arrived = attempt.arrived if self.server == Rule.TODAY else now
        return forgotten.time != NONE and forgotten.time >= arrived - attempt.is_retry * (attempt.age + SLACK)

    def judge(self, attempt: Attempt, server: Server, now: int) -> Answer:
        """Decide on an unknown key, as check_unknown() does. OK means: run the handler."""
        if attempt.is_retry and self.may_be_among(server.forgotten, attempt, now):
            return Answer.DENIED
        if self.server == Rule.TODAY and self.may_be_among(server.forgotten_retry, attempt, now):
            return Answer.RESEND
        if attempt.is_replay_only and self.server >= Rule.UNSTAMPED:
            return Answer.UNKNOWN
        return Answer.OK

    # -- the client -------------------------------------------------------------

    def end(self, state: State, result: Answer) -> State:
        call = state.call
        denied = state.denied
        if result is not Answer.OK and not call.may_have_run:
            denied |= {call.number}
        link = state.link if Fault.OWN_KEY in self.faults else None
        call = Call(call.number, result=result)
        return state._replace(call=call, link=link, denied=denied)

    def lose_attempt(self, state: State, link: Link) -> State:
        """Stop waiting for an attempt that may have run."""
        call = state.call._replace(
            is_waiting=False, answer=None, may_have_run=True, bound=link.instance
        )
        attempts = tuple(a._replace(is_awaited=False) for a in state.attempts)
        return state._replace(call=call, attempts=attempts)

    def send(self, state: State, link: Link) -> Iterator[Step]:
        call = state.call
        if link.is_silent and not call.may_have_run:
            link = link._replace(heard=state.servers[link.server].stamp, is_silent=False)
            yield "ping", state._replace(link=None if link.is_dead else link)
            return
        if not call.may_have_run:
            call = call._replace(stamp=link.heard)
        sent = call._replace(n_attempts=call.n_attempts + 1, is_waiting=True)
        is_http = Fault.HTTP in self.faults
        for i in range(len(state.servers)) if is_http else [link.server]:
            added = () if link.is_dead else (self.compose(call, i),)
            attempts = state.attempts + added
            yield f"send to {i}", state._replace(call=sent, attempts=attempts)

    def receive(self, state: State, link: Link, answer: Answer) -> State:
        call = state.call._replace(is_waiting=False, answer=None)
        if answer is Answer.UNKNOWN:
            call = call._replace(may_have_run=True)
        elif answer is Answer.RESEND:
            call = call._replace(n_attempts=call.n_attempts - 1)
        state = state._replace(call=call, link=link._replace(is_silent=False))
        goes_on = answer in (Answer.REFUSED, Answer.RESEND)
        return state if goes_on else self.end(state, answer)

    def client_steps(self, state: State) -> Iterator[Step]:
        call, link = state.call, state.link
        has_own_key = Fault.OWN_KEY in self.faults
        if call.result is not None:
            if has_own_key and call.number == 0 and call.result is not Answer.OK:
                yield "call again", state._replace(call=Call(number=1))
        elif link is not None and call.is_waiting:
            if call.answer is not None:
                yield "receive", self.receive(state, link, call.answer)
            lost = self.lose_attempt(state, link)
            yield "break", lost._replace(link=None)
            if Fault.HTTP in self.faults:
                yield "proxy fails", lost
            if has_own_key:
                yield "deadline", self.end(lost, Answer.UNKNOWN)
        elif call.n_attempts == (2 if has_own_key else 3):
            yield "give up", self.end(state, Answer.DENIED)
        elif link is None:
            yield from self.connect(state)
        elif call.bound in (NONE, link.instance):
            yield from self.send(state, link)
            yield "close", state._replace(link=None)
        else:
            yield "give up", self.end(state, Answer.DENIED)

    def connect(self, state: State) -> Iterator[Step]:
        if Fault.HTTP in self.faults:  # each connection counts as an instance
            link = Link(0, state.call.bound + 1, NONE)
            yield "connect to 0", state._replace(link=link)
            return
        for i, server in enumerate(state.servers):
            link = Link(i, server.instance, self.stamp(server))
            yield f"connect to {i}", state._replace(link=link)

    # -- the servers ------------------------------------------------------------

    def put(self, state: State, i: int, server: Server) -> State:
        servers = state.servers[:i] + (server,) + state.servers[i + 1 :]
        return state._replace(servers=servers)

    def answer(self, state: State, attempt: Attempt, answer: Answer) -> State:
        if not attempt.is_awaited or state.link is None:
            return state
        link = state.link._replace(heard=self.stamp(state.servers[attempt.server]))
        return state._replace(call=state.call._replace(answer=answer), link=link)

    def serve(self, state: State, attempt: Attempt) -> Step:
        server = state.servers[attempt.server]
        if server.key is not None:
            return "replay", self.answer(state, attempt, Answer.OK)
        answer = self.judge(attempt, server, state.now)
        if answer is not Answer.OK:
            return "reject", self.answer(state, attempt, answer)
        server = self.add(server, state.now, attempt.is_retry)
        runs = tuple(n + (i == attempt.call) for i, n in enumerate(state.runs))
        state = state._replace(runs=runs, now=state.now + 1)
        state = self.put(state, attempt.server, server)
        return "run", self.answer(state, attempt, answer)

    def add(self, server: Server, now: int, is_by_retry: bool) -> Server:
        stamp = server.stamp + 1
        return server._replace(stamp=stamp, key=Added(stamp, now), is_by_retry=is_by_retry)

    def evict(self, server: Server) -> Server:
        key = server.key
        assert key is not None
        if server.is_by_retry and self.server == Rule.TODAY:
            server = server._replace(forgotten_retry=max(server.forgotten_retry, key))
        return server._replace(forgotten=max(server.forgotten, key), key=None, is_by_retry=False)

    def restart(self, state: State, i: int) -> State:
        link = state.link
        if link is not None and link.server == i and Fault.HTTP not in self.faults:
            link = link._replace(is_dead=True)
        attempts = tuple(a for a in state.attempts if a.server != i)
        state = state._replace(attempts=attempts, link=link, n_restarts=1)
        return self.put(state, i, Server(self.instance(len(state.servers))))

    def server_steps(self, state: State) -> Iterator[Step]:
        for i, server in enumerate(state.servers):
            if server.key is not None:
                yield "evict", self.put(state, i, self.evict(server))
            if Fault.RESTART in self.faults and state.n_restarts == 0:
                yield f"restart {i}", self.restart(state, i)

    def attempt_steps(self, state: State) -> Iterator[Step]:
        for i, attempt in enumerate(state.attempts):
            before = state.attempts[:i]
            others = before + state.attempts[i + 1 :]
            rest = state._replace(attempts=others)
            is_queued = attempt.arrived != NONE
            is_first = not any(
                a.server == attempt.server and (a.arrived != NONE) == is_queued
                for a in before
            )
            which = "" if attempt.is_awaited else " orphan"
            if is_queued:
                yield "refuse" + which, self.answer(rest, attempt, Answer.REFUSED)
                if is_first or Fault.REORDER in self.faults:
                    label, after = self.serve(rest, attempt)
                    yield label + which, after
                continue
            yield "lose" + which, rest
            if is_first or Fault.LATE in self.faults:
                # With a stamp, nothing reads the time. That saves states.
                now = state.now if attempt.stamp == NONE else 0
                arrived = attempt._replace(arrived=now)
                yield "arrive" + which, state._replace(attempts=others + (arrived,))

    # -- time -------------------------------------------------------------------

    def tick(self, state: State, is_counted: bool, is_noticed: bool) -> State:
        call, link = state.call, state.link
        if is_counted and call.n_attempts > 0 and not self.has_stamps():
            call = call._replace(age=call.age + TICK)
        if is_noticed and link is not None and self.has_stamps():
            link = link._replace(is_silent=True)
        now, n_ticks = state.now + TICK, state.n_ticks + 1
        return state._replace(call=call, link=link, now=now, n_ticks=n_ticks)

    def time_steps(self, state: State) -> Iterator[Step]:
        if state.n_ticks == self.ticks_max:
            return
        for attempt in state.attempts:
            needed = Fault.LATE if attempt.arrived == NONE else Fault.WAIT
            if needed not in self.faults:
                return
        yield "tick", self.tick(state, True, True)
        if Fault.SLEEP in self.faults:
            yield "sleep", self.tick(state, self.client == Rule.TODAY, True)
        if Fault.FREEZE in self.faults:
            yield "freeze", self.tick(state, False, False)

    def is_over(self, state: State) -> bool:
        """Return true if nothing can run any more."""
        is_last = Fault.OWN_KEY not in self.faults or state.call.number == 1
        return is_last and state.call.result is not None and not state.attempts

    def steps(self, state: State) -> Iterator[Step]:
        if self.is_over(state):
            return
        yield from self.client_steps(state)
        yield from self.attempt_steps(state)
        yield from self.server_steps(state)
        yield from self.time_steps(state)


# -- safety ---------------------------------------------------------------------


class Search(NamedTuple):
    verdict: str  # "ok", "twice" or "denied"
    trace: list[str]
    n_states: int


def verdict_of(state: State) -> str:
    if max(state.runs) > 1:
        return "twice"
    return "denied" if any(state.runs[i] for i in state.denied) else "ok"


def search(model: Model) -> Search:
    """Visit all states, breadth first, until one breaks a promise."""
    parents: dict[State, Step | None] = {model.start(): None}
    todo = deque(parents)
    while todo:
        state = todo.popleft()
        verdict = verdict_of(state)
        if verdict != "ok":
            trace: list[str] = []
            while (parent := parents[state]) is not None:
                trace.insert(0, parent[0])
                state = parent[1]
            return Search(verdict, trace, len(parents))
        for label, after in model.steps(state):
            if after not in parents:
                parents[after] = (label, state)
                todo.append(after)
    return Search("ok", [], len(parents))


F = Fault
TIMING = {F.SLEEP, F.FREEZE, F.REORDER, F.WAIT, F.LATE}
PROCESSES = {F.TWO, F.RESTART, F.FORK}
WORLDS: dict[str, set[Fault]] = {
    "plain": {F.TWO, F.RESTART},
    "HTTP proxy": {F.HTTP, F.TWO},
    "HTTP restart": {F.HTTP, F.RESTART},
    "fork": PROCESSES,
    "suspension": {F.SLEEP},
    "queue order": {F.REORDER},
    "long queue": {F.WAIT},
    "late request": {F.LATE},
    "all clocks stop": {F.FREEZE},
    "own key": {F.OWN_KEY, F.REORDER},
    "HTTP, no order": {F.HTTP, F.TWO, F.REORDER, F.LATE},
    "all, native": TIMING | PROCESSES,
}
PAIRS = {  # the client's rule, and the server's
    "unmarked": (Rule.UNMARKED, Rule.UNMARKED),
    "unstamped": (Rule.UNSTAMPED, Rule.UNSTAMPED),
    "weak server": (Rule.TODAY, Rule.UNSTAMPED),
    "weak client": (Rule.UNSTAMPED, Rule.TODAY),
    "today": (Rule.TODAY, Rule.TODAY),
}


class RenewsStamp(Model):
    """A wrong client: its retry has the newest stamp."""

    def send(self, state: State, link: Link) -> Iterator[Step]:
        call = state.call._replace(stamp=link.heard)
        return super().send(state._replace(call=call), link)


class TrustsFirst(Model):
    """A wrong server: it checks only retries."""

    def judge(self, attempt: Attempt, server: Server, now: int) -> Answer:
        return super().judge(attempt, server._replace(forgotten_retry=Added()), now)


class TrustsRefusal(Model):
    """A wrong client: a refusal makes it forget its earlier attempts."""

    def receive(self, state: State, link: Link, answer: Answer) -> State:
        if answer is Answer.REFUSED and state.call.n_attempts == 3:
            state = state._replace(call=state.call._replace(may_have_run=False))
        return super().receive(state, link, answer)


MUTANTS = (RenewsStamp, TrustsFirst, TrustsRefusal)

# -- success --------------------------------------------------------------------

FATES: dict[str, list[str]] = {
    "no loss": ["arrive"],
    "request lost": ["lose", "break"],
    "refused": ["arrive", "refuse", "receive"],
    "still queued": ["arrive", "break"],
    "reply lost": ["arrive", "run", "break"],
    "dead link": [],
}
SILENCES = ["", "tick", "sleep", "freeze"]
# When an evicted key was added. "retry": by a retry, after the fate's first step.
EVICTIONS = ["", "old", "recent", "during", "retry"]
PROGRESS = "receive,run,replay,reject,arrive,ping,send,give up,connect,break"


class Case(NamedTuple):
    fate: str  # of the first attempt
    silence: str  # on the connection, before the call
    eviction: str  # of another call's key


CASES = [Case(*case) for case in product(FATES, SILENCES, EVICTIONS)]


def take(model: Model, state: State, *wanted: str) -> State:
    """Take the first of these steps that is possible, if any."""
    steps = list(model.steps(state))
    found = (s for w in wanted for label, s in steps if label.startswith(w))
    return next(found, state)


def evict_other(model: Model, state: State, case: Case, when: str) -> State:
    if case.eviction != when:
        return state
    own = state.servers[0]
    server = model.evict(model.add(own, state.now, when == "retry"))
    server = server._replace(key=own.key, is_by_retry=own.is_by_retry)
    return model.put(state, 0, server)._replace(now=state.now + 1)


def succeeds(client: Rule, server: Rule, case: Case) -> bool:
    """Play one native case, without any further fault."""
    model = Model(client, server, frozenset(TIMING), ticks_max=3)
    state = model.start()
    if not case.silence:
        state = evict_other(model, state, case, "old")
        state = take(model, state, "tick")
        state = evict_other(model, state, case, "recent")
    state = take(model, state, "connect")
    if case.silence:
        state = evict_other(model, state, case, "old")
        state = take(model, state, case.silence)
        state = evict_other(model, state, case, "recent")
    if case.fate == "dead link" and state.link is not None:
        state = state._replace(link=state.link._replace(is_dead=True))
    while not state.call.is_waiting:
        state = take(model, state, "ping", "send", "connect")
    state = evict_other(model, state, case, "during")
    state = take(model, state, *FATES[case.fate][:1])
    state = evict_other(model, state, case, "retry")
    for step in FATES[case.fate][1:]:
        state = take(model, state, step)
    while state.call.result is None:
        state = take(model, state, *PROGRESS.split(","))
    return state.call.result is Answer.OK and state.runs[0] == 1


# -- the test -------------------------------------------------------------------

EXPECTED = {  # in the order of PAIRS
    "plain": "ok ok ok ok ok",
    "HTTP proxy": "twice ok ok ok ok",
    "HTTP restart": "twice ok ok ok ok",
    "fork": "twice twice twice ok ok",
    "suspension": "twice twice ok twice ok",
    "queue order": "twice twice twice ok ok",
    "long queue": "twice twice twice ok ok",
    "late request": "twice twice twice twice ok",
    "all clocks stop": "twice twice twice twice ok",
    "own key": "twice twice twice ok ok",
    "HTTP, no order": "twice ok ok ok ok",
    "all, native": "twice twice twice twice ok",
    "three mutants": "twice twice denied",
    "no loss": "20 20 20 20 20",
    "request lost": "8 8 8 8 10",
    "refused": "8 8 20 8 20",
    "still queued": "20 20 20 16 16",
    "reply lost": "20 20 20 16 16",
    "dead link": "8 8 8 8 14",
    "only unstamped": "0 0 0 8 10",
}


def row(name: str, cells: list[str]) -> bool:
    """Print a row of the table. Return true if it is as expected."""
    is_right = cells == EXPECTED.get(name, "").split()
    line = f"{name:16}" + "".join(f"{cell:12}" for cell in cells)
    print(line.rstrip() if is_right else line + "UNEXPECTED", flush=True)
    return is_right


def search_deeply() -> int:
    """Check today's rule with all faults at once."""
    n_wrong = 0
    for name, faults, ticks_max in (
        ("native", TIMING | PROCESSES, 2),
        ("HTTP", TIMING | PROCESSES | {F.HTTP}, 1),
        ("own key", TIMING | {F.OWN_KEY, F.RESTART, F.FORK}, 1),
    ):
        found = search(Model(Rule.TODAY, Rule.TODAY, frozenset(faults), ticks_max))
        print(f"{name}: {found.verdict}, {found.n_states} states", *found.trace)
        n_wrong += found.verdict != "ok"
    return int(n_wrong > 0)


def main(is_verbose: bool) -> int:
    notes: list[str] = []
    n_states = n_wrong = 0
    print(" " * 16 + "".join(f"{pair:12}" for pair in PAIRS).rstrip())
    for world, faults in WORLDS.items():
        found = [search(Model(*rules, frozenset(faults))) for rules in PAIRS.values()]
        n_states += sum(one.n_states for one in found)
        n_wrong += not row(world, [one.verdict for one in found])
        for pair, one in zip(PAIRS, found):
            if one.trace and not world.startswith("all,"):
                notes.append(f"{world}, {pair}: {', '.join(one.trace)}")
    wrong = [m(Rule.TODAY, Rule.TODAY, frozenset({F.REORDER})) for m in MUTANTS]
    n_wrong += not row("three mutants", [search(m).verdict for m in wrong])
    won = {p: {c for c in CASES if succeeds(*PAIRS[p], c)} for p in PAIRS}
    print(f"\nCalls that succeed, of {len(CASES) // len(FATES)} cases each:")
    for fate in FATES:
        counts = [sum(c.fate == fate for c in won[pair]) for pair in PAIRS]
        n_wrong += not row(fate, [str(n) for n in counts])
    lost = {pair: sorted(won["unstamped"] - won[pair]) for pair in PAIRS}
    n_wrong += not row("only unstamped", [str(len(lost[pair])) for pair in PAIRS])
    notes += [f"{pair} loses {case}" for pair in PAIRS for case in lost[pair]]
    if is_verbose:
        print("", *notes, sep="\n")
    print(f"\n{n_states} states, {n_wrong} unexpected rows")
    return int(n_wrong > 0)


if __name__ == "__main__":
    sys.exit(main("-v" in sys.argv) or ("--deep" in sys.argv and search_deeply()))
