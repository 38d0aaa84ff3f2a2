"""Check what a shop's users see while its store has one trouble, or two.

    illnesses.py PROGRAMS [all | wide | singles | pairs | CELL[-MODEL]]...

A cell is ROLE-ILLNESS, or a pair such as leader-hangs+second-restart. Names may have wildcards, as
in 'leader-*-actors'. `pairs` draws PAIRS of them from TEST_SEED. Without a name, run the cells
that are marked for CI, in one model each. `wide` runs them in both, and more pairs.
JOBS cells run at once. The sick server is the first in every address list.
"""

import contextlib
import fnmatch
import os
import random
import subprocess
import sys
import time
import traceback
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ground import PATIENCE_S, fail_if_late, open_ground, own_mounts, say, wait_for
from shop import STEADY_S, Shop
from sick_store import LINES, NAMES, SECOND, SICK, THIRD, Store

# role      "all" is every member of a cluster. A primary is semi-sync and has two replicas. A cache
#           is the first of two in front of one server, and "etcd" of two in front of etcd.
# illness   The disk is full, is slow (1.5 s for a write) or hangs, or the process is frozen. A deaf
#           server gets nothing from the other servers, and they get nothing from a mute one.
#           A thin line to it carries less than another client writes. Clients reach all three.
# sales     unharmed   no purchase fails
#           resume     purchases succeed again without an operator, and keep succeeding
#           promote    purchases fail until `kvctl promote`, which waits 10 s for a silent server
#           stop       purchases fail until the illness ends
#           no-disk    the server has no disk, so the illness can't happen
#           any        no majority may be left, so only safety and recovery are checked
# fitness   the sick server's health status of that name, after any promotion; "silent" is no
#           reply, and "-" is any. A replica is never fit.
# healthz   its HTTP status; 0 is no reply
# ci        whether CI runs the cell
# also      further checks: see CHECKS
#
# While sales go on, `kvctl put` works with all addresses. After each illness the server recovers,
# purchases succeed, and the books balance.
TABLE = """
role      illness  sales     fitness      healthz  ci   also
leader    full     resume    NOT_SERVING  200      no   hands-over lock cache reads deletes
leader    slow     resume    NOT_SERVING  200      yes  hands-over lock cache
leader    hangs    resume    NOT_SERVING  200      yes  hands-over lock cache
leader    frozen   resume    silent       0        no   hands-over lock cache
leader    deaf     resume    NOT_SERVING  200      no   hands-over lock cache
leader    mute     resume    NOT_SERVING  200      no   hands-over lock cache
leader    thin     resume    -            200      no
leader    down     resume    silent       0        no   hands-over lock cache
follower  full     resume    NOT_SERVING  200      yes  lock cache reads deletes
follower  slow     resume    NOT_SERVING  200      no   lock cache
follower  hangs    resume    NOT_SERVING  200      no   lock cache
follower  frozen   resume    silent       0        no   lock cache
follower  deaf     resume    NOT_SERVING  200      no   lock cache
follower  mute     resume    NOT_SERVING  200      no   lock cache
follower  thin     resume    NOT_SERVING  200      yes
follower  down     resume    silent       0        no   lock cache
all       full     stop      SERVING      200      no   calm says-full reads deletes
all       slow     stop      SERVING      200      no   calm writes
primary   full     promote   NOT_SERVING  200      no
primary   slow     promote   NOT_SERVING  200      no
primary   hangs    promote   NOT_SERVING  200      no
primary   frozen   promote   silent       0        no
primary   deaf     promote   NOT_SERVING  200      yes
primary   mute     promote   NOT_SERVING  200      no
primary   down     promote   silent       0        no
replica   full     unharmed  NOT_SERVING  200      no
replica   slow     unharmed  NOT_SERVING  200      no
replica   hangs    unharmed  NOT_SERVING  200      no
replica   frozen   unharmed  silent       0        no
replica   deaf     unharmed  NOT_SERVING  200      no
replica   mute     unharmed  NOT_SERVING  200      no
replica   thin     unharmed  NOT_SERVING  200      no
replica   down     unharmed  silent       0        no
cache     full     no-disk   SERVING      200      no
cache     slow     no-disk   SERVING      200      no
cache     hangs    no-disk   SERVING      200      no
cache     frozen   resume    silent       0        no
cache     deaf     resume    NOT_SERVING  200      no
cache     mute     resume    NOT_SERVING  200      yes
cache     thin     resume    -            200      no
cache     down     resume    silent       0        no
etcd      frozen   resume    silent       0        no
etcd      deaf     resume    NOT_SERVING  200      yes
etcd      mute     resume    NOT_SERVING  200      no
etcd      thin     resume    -            200      no
etcd      down     resume    silent       0        no
single    full     stop      SERVING      200      no
single    hangs    stop      -            200      no
single    frozen   stop      silent       0        no
single    down     stop      silent       0        no
"""

# A pair adds a second trouble to a row of TABLE, at the same server or at the second one. The second
# is the leader of a sick follower, the primary of a sick replica, and the heir of a sick primary.
SECOND_TROUBLES = ("restart", "full", "slow", "hangs", "frozen", "down")
# The gate runs the first of these, and the wide tier all.
CI_PAIRS = (
    "follower-full+second-down-calls",
    "leader-full+same-restart-actors",
    "primary-full+same-restart-calls",
)
WIDE_DRAWN = 5  # one for each level
LEVELS = (("leader", "follower"), ("primary", "replica"), ("cache",), ("etcd",), ("single",))

MODELS = ("calls", "actors")
OUTAGE_S = 30  # The aim is 10 s, and the rest is for a busy machine.
ILLNESS_S = 22  # The least duration, which outlasts the lock's lease and the servers' timeouts.
APART_S = 3  # between the two troubles of a pair
EXHAUSTED = 64 + 8  # the exit code for RESOURCE_EXHAUSTED

# `then` is the server and the kind of a second trouble, or None.
Cell = namedtuple("Cell", "role illness sales fitness healthz ci also then")


def read_table():
    rows = [line.split() for line in TABLE.strip().splitlines()[1:]]
    return [Cell(*row[:4], int(row[4]), row[5] == "yes", row[6:], None) for row in rows]


def name_of(cell):
    stem = f"{cell.role}-{cell.illness}"
    if cell.then is None:
        return stem
    return f"{stem}+{'same' if cell.then[0] == SICK else 'second'}-{cell.then[1]}"


# -- pairs -------------------------------------------------------------------------


def can_follow(cell, name, trouble):
    if cell.role == "all" or cell.sales == "no-disk" or (cell.role, name) == ("single", SECOND):
        return False
    if cell.role in ("cache", "etcd") and trouble in ("full", "slow", "hangs"):
        return False
    if name == SECOND:
        return True
    # The same server must still run, and a start needs a disk, and etcd.
    if cell.role == "etcd":
        return trouble == "frozen" and cell.illness in LINES
    if trouble == "restart":
        return cell.illness in ("full", "slow", *LINES)
    return trouble != cell.illness and cell.illness in ("slow", *LINES)


def pair_of(cell, name, trouble):
    """Sales go on as with the first trouble, unless a second server stays sick."""
    sales = "resume" if cell.sales == "unharmed" else cell.sales
    also = []
    if name == SECOND and trouble != "restart":
        sales = "any"
        if cell.role in LEVELS[0] and {cell.illness, trouble} == {"full", "down"}:
            also = ["lacks-room"]
    return cell._replace(sales=sales, fitness="-", ci=False, also=also, then=(name, trouble))


def all_pairs(cells):
    return [
        pair_of(cell, name, trouble)
        for cell in cells
        for name in (SICK, SECOND)
        for trouble in SECOND_TROUBLES
        if can_follow(cell, name, trouble)
    ]


def draw(pairs, n, seed):
    """Return the names of `n` runs, which take the levels in turn."""
    chance = random.Random(seed)
    names = []
    for i in range(n):
        pair = chance.choice([one for one in pairs if one.role in LEVELS[i % len(LEVELS)]])
        names.append(f"{name_of(pair)}-{chance.choice(MODELS)}")
    return names


# -- the column "also" -------------------------------------------------------------
# Each check prepares before the illness, yields, and checks towards the end of the illness.


def hands_over(store):
    yield
    wait_for(
        "another member leads",
        lambda: any(store.metric(name, "kvd_cluster_is_leader") for name in (SECOND, THIRD)),
        10,
    )


def lock(store):
    """A lock with a lease of 15 s keeps its holder."""
    command = [store.ground.program("kvctl"), "--address", store.addresses, "--token-file=token"]
    command += ["lock", "lock", "--ttl", "15s", "--", "cat"]
    pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, cwd=store.ground.folder, text=True, **pipes) as holder:
        try:
            wait_for("the lock is held", lambda: store.kvctl("get", "lock").returncode == 0)
            yield
            is_held = store.ground.kvctl(THIRD, "get", "lock").returncode == 0
            _, errors = holder.communicate(timeout=PATIENCE_S)
            assert is_held and holder.returncode == 0, f"the lock is lost: {errors}"
        finally:
            holder.terminate()


def cache(store):
    """A cache in front of the cluster passes on writes, and follows changes."""
    flags = ["--cache-of", store.addresses, "--cache-token-file", "peer.token"]
    front = store.ground.kvd("front", *flags, "--cache-stale", "refuse")

    def has(value):
        return store.ground.kvctl("front", "get", "cached", "--max-age", "1s").stdout == value

    wait_for("the cache has a key", lambda: store.put("cached", "old") and has("old"))
    yield
    wait_for("the cache passes on a write", front.put, 10)
    assert store.ground.kvctl(THIRD, "put", "cached", "new").returncode == 0
    wait_for("the cache follows", lambda: has("new"), 10)


def reads(store):
    assert store.put("kept")
    yield
    wait_for("it serves a read", lambda: store.ground.kvctl(SICK, "get", "kept").stdout == "1", 10)


def deletes(store):
    assert store.put("doomed")
    yield
    result = store.ground.kvctl(SICK, "del", "doomed")
    assert result.returncode == 0, result.stderr
    assert store.ground.kvctl(THIRD, "range", "--prefix", "doomed").stdout == ""


def writes(store):
    yield
    result = store.kvctl("--timeout", "60s", "put", "patient", "1")
    assert result.returncode == 0, result.stderr


def says_full(store):
    yield
    result = store.kvctl("put", "more", "1")
    assert result.returncode == EXHAUSTED and "the cluster is full" in result.stderr, result


def lacks_room(store):
    """One member is down and one is full, so only writes that need room fail."""
    assert store.put("doomed")
    yield
    wait_for("it is full", lambda: store.kvctl("put", "more", "1").returncode == EXHAUSTED, 10)
    for words in (("get", "doomed"), ("del", "doomed")):
        result = store.kvctl(*words)
        assert result.returncode == 0, result.stderr


def calm(store):
    """Leadership doesn't go round. It may move once, since no two disks fall ill at one moment."""
    before = store.metric(SICK, "kvd_cluster_term")
    yield
    elections = store.metric(SICK, "kvd_cluster_term") - before
    handovers = sum(one.log().count("hands over its lead: ") for one in store.servers.values())
    assert handovers <= 1 and elections <= 2, f"{handovers} handovers, {elections} elections"


CHECKS = {
    check.__name__.replace("_", "-"): check
    for check in (hands_over, lock, cache, reads, deletes, writes, says_full, lacks_room, calm)
}


# -- running -----------------------------------------------------------------------


def check_sales(cell, store, shop, cure):
    """Add any second trouble, check the column "sales", and return the outage in words."""
    began, note = time.monotonic(), ""
    if cell.sales in ("promote", "stop"):
        wait_for("a purchase fails", lambda: shop.failures(began), OUTAGE_S)
    if cell.sales == "promote":
        note = f" (promote at {time.monotonic() - began:.1f} s)"
        # The server at --address wins a tie, so the operator names a healthy one.
        result = store.ground.kvctl(SECOND, "promote")
        assert result.returncode == 0, result.stdout + result.stderr
        assert f"{SICK}.link is the primary" not in result.stdout, result.stdout
    if cell.then is not None:
        time.sleep(APART_S)
        store.infect(*cell.then, cure)
    if cell.sales in ("stop", "any"):
        stopped = time.monotonic()
        time.sleep(ILLNESS_S)
        assert cell.sales == "any" or not shop.sales(stopped + STEADY_S), "sales go on"
        return "until healed" if cell.sales == "stop" else "not measured"
    limit = time.monotonic() + OUTAGE_S + STEADY_S
    time.sleep(max(0, began + ILLNESS_S - time.monotonic()))
    wait_for("sales are steady", lambda: shop.is_steady(began), limit - time.monotonic())
    if cell.sales in ("unharmed", "no-disk") and shop.failures(0):
        store.ground.late.append(f"a purchase failed: {shop.failures(0)[0].error}")
    outage = f"{shop.outage(began):.1f} s{note}"
    wait_for("kvctl put works", store.put, 10)
    return outage


def sick_names(cell):
    return NAMES if cell.role == "all" else [SICK]


def check_health(cell, store):
    for name in sick_names(cell) if cell.then is None else ():
        server = store.servers[name]
        wait_for(f"{name} is {cell.fitness}", lambda: cell.fitness in ("-", store.fitness(name)), 15)
        wait_for(
            f"/healthz of {name} is {cell.healthz}",
            lambda: server.page("/healthz", 2)[0] == cell.healthz,
            10,
        )


def run_cell(name, cell, model, programs):
    with open_ground(name, programs) as ground, contextlib.ExitStack() as stack:
        troubles = [(one, cell.illness) for one in sick_names(cell)]
        store = Store(ground, cell.role, [*troubles, *filter(None, [cell.then])])
        shop = Shop(store, model)
        checks = [stack.enter_context(contextlib.closing(CHECKS[one](store))) for one in cell.also]
        for check in checks:
            next(check)
        with shop.customer():
            wait_for("sales begin", lambda: len(shop.sales(0)) >= 2)
            with contextlib.ExitStack() as cure:
                for trouble in troubles:
                    store.infect(*trouble, cure)
                outage = check_sales(cell, store, shop, cure)
                checked = time.monotonic()
                check_health(cell, store)
                for check in checks:
                    next(check, None)
                if cell.sales not in ("stop", "any") and shop.failures(checked):
                    ground.late.append(f"sales stopped again: {shop.failures(checked)[0].error}")
            store.await_recovery()
            healed = time.monotonic()
            wait_for("sales after healing", lambda: len(shop.sales(healed)) >= 2, OUTAGE_S)
        shop.check_books()
    return outage


def passes(name, cell, model, programs):
    started = time.monotonic()
    try:
        outage = run_cell(name, cell, model, programs)
    except Exception:
        say(f"FAIL  {name}\n{traceback.format_exc()}")
        return False
    say(f"ok    {name:40} outage {outage:30} in {time.monotonic() - started:.0f} s")
    return True


def main():
    own_mounts()
    programs, patterns = Path(sys.argv[1]), sys.argv[2:]
    cells = read_table()
    pairs = all_pairs(cells)
    marked = [name_of(cell) for cell in cells if cell.ci]
    if not patterns:
        patterns = [*(f"{name}-{MODELS[i % 2]}" for i, name in enumerate(marked)), CI_PAIRS[0]]
    if "wide" in patterns:
        patterns += [*marked, *CI_PAIRS, *draw(pairs, WIDE_DRAWN, "1")]
    if {"all", "singles"} & {*patterns}:
        patterns += map(name_of, cells)
    if {"all", "pairs"} & {*patterns}:
        patterns += draw(pairs, int(os.environ.get("PAIRS", "30")), os.environ.get("TEST_SEED", "1"))
    runs = []
    for cell in cells + pairs:
        stem = name_of(cell)
        # A pattern must ask for pairs, because there are hundreds.
        own = [one for one in patterns if ("+" in one) == ("+" in stem)]
        for model in MODELS:
            if any(one == stem or fnmatch.fnmatch(f"{stem}-{model}", one) for one in own):
                runs.append((f"{stem}-{model}", cell, model, programs))
    assert runs, f"there is no cell {' '.join(patterns)}"
    with ThreadPoolExecutor(int(os.environ.get("JOBS", "5"))) as threads:
        results = list(threads.map(lambda run: passes(*run), runs))
    if not all(results):
        sys.exit(f"FAIL  {results.count(False)} of {len(results)} cells")
    fail_if_late()


main()
