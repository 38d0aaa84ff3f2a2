"""Check what a shop's users see while one server of its store is sick.

    illnesses.py PROGRAMS [all | ROLE-ILLNESS[-MODEL]]...

Without a name, run the cells that TABLE marks for CI. Names may have wildcards, as in
'leader-*-actors'. JOBS cells run at once. The sick server is the first in every address list.
"""

import contextlib
import fnmatch
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ground import PATIENCE_S, Cluster, fail_if_late, fill, open_ground, own_mounts, say, wait_for

# role      "all" is every member of a cluster. A primary is semi-sync and has two replicas. A cache
#           is the first of two in front of one server.
# illness   The disk is full, is slow (1.5 s for a write) or hangs, or the process is frozen. A deaf
#           server gets nothing from the other servers, and they get nothing from a mute one.
#           Clients reach both.
# sales     unharmed   no purchase fails
#           resume     purchases succeed again without an operator, and keep succeeding
#           promote    purchases fail until `kvctl promote`, which waits 10 s for a silent server
#           stop       purchases fail until the illness ends
#           no-disk    the server has no disk, so the illness can't happen
# fitness   the sick server's health status of that name, after any promotion; "silent" is no
#           reply. A replica is never fit.
# healthz   its HTTP status; 0 is no reply
# ci        whether CI runs the cell, in both models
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
follower  full     resume    NOT_SERVING  200      yes  lock cache reads deletes
follower  slow     resume    NOT_SERVING  200      no   lock cache
follower  hangs    resume    NOT_SERVING  200      no   lock cache
follower  frozen   resume    silent       0        no   lock cache
follower  deaf     resume    NOT_SERVING  200      no   lock cache
follower  mute     resume    NOT_SERVING  200      no   lock cache
all       full     stop      SERVING      200      no   calm says-full reads deletes
all       slow     stop      SERVING      200      no   calm writes
primary   full     promote   NOT_SERVING  200      no
primary   slow     promote   NOT_SERVING  200      no
primary   hangs    promote   NOT_SERVING  200      no
primary   frozen   promote   silent       0        no
primary   deaf     promote   NOT_SERVING  200      yes
primary   mute     promote   NOT_SERVING  200      no
replica   full     unharmed  NOT_SERVING  200      no
replica   slow     unharmed  NOT_SERVING  200      no
replica   hangs    unharmed  NOT_SERVING  200      no
replica   frozen   unharmed  silent       0        no
replica   deaf     unharmed  NOT_SERVING  200      no
replica   mute     unharmed  NOT_SERVING  200      no
cache     full     no-disk   SERVING      200      no
cache     slow     no-disk   SERVING      200      no
cache     hangs    no-disk   SERVING      200      no
cache     frozen   resume    silent       0        no
cache     deaf     resume    NOT_SERVING  200      no
cache     mute     resume    NOT_SERVING  200      yes
"""

MODELS = ("calls", "actors")
OUTAGE_S = 30  # The aim is 10 s, and the rest is for a busy machine.
STEADY_S = 6  # Sales are steady after this long without a failure.
ILLNESS_S = 22  # The least duration, which outlasts the lock's lease and the servers' timeouts.
PURCHASE_S = 5  # A purchase that takes longer has failed, even if it is paid.
DELAYED_S = 1.5  # A purchase that takes longer counts towards the printed outage.
PAUSE_S = 0.5  # between purchases
PETS = 300  # enough for a cell that is late
EXHAUSTED = 64 + 8  # the exit code for RESOURCE_EXHAUSTED
DISK_SIZE = "200M"
CARD = "4111111111111111"
SICK, SECOND, THIRD = NAMES = ("kv1", "kv2", "kv3")

Cell = namedtuple("Cell", "role illness sales fitness healthz ci also")
Purchase = namedtuple("Purchase", "began ended pet paid error")


def read_table():
    rows = [line.split() for line in TABLE.strip().splitlines()[1:]]
    return [Cell(*row[:4], int(row[4]), row[5] == "yes", row[6:]) for row in rows]


# -- the store ---------------------------------------------------------------------


class Store:
    """The servers of one cell, and the illness of the first."""

    def __init__(self, ground, cell):
        self.ground = ground
        self.cell = cell
        self.is_cluster = cell.role in ("leader", "follower", "all")
        self.has_proxies = cell.illness in ("deaf", "mute")
        sick_names = NAMES if cell.role == "all" else [SICK]
        self.make_tokens()
        if cell.illness == "full":
            for name in sick_names:
                ground.disk(f"{name}.data", DISK_SIZE)
        self.make_links()
        if self.is_cluster:
            self.servers = self.start_cluster()
        else:
            self.servers = self.start_caches() if cell.role == "cache" else self.start_group()
        self.sick = [self.servers[name] for name in sick_names]
        self.addresses = ",".join(self.address(name) for name in self.servers)
        if cell.illness in ("slow", "hangs"):
            ground.preload(*self.sick)
        wait_for("the store takes writes", self.put)
        if self.is_cluster:
            self.lead(SECOND if cell.role == "follower" else SICK)

    def address(self, name):
        return f"ipc://{self.ground.folder}/{name}"

    def make_tokens(self):
        token, line = self.ground.new_token()
        lines = [line]
        for space in ("shop", "payment"):
            own, line = self.ground.do("kvctl", "token", "new", space).splitlines()
            self.ground.write(f"{space}.token", own)
            lines.append(line)
        self.ground.write("tokens", *lines)
        self.ground.write("peer.token", token)
        self.ground.use_token(token)

    def make_links(self):
        """Let servers reach each other at the relative address ipc://NAME.link.

        A deaf or mute server runs in a folder of its own, where the same addresses lead to proxies.
        That separates its connections from those between the other two.
        """
        folder = self.ground.folder
        targets = {name: f"{name}.inside" if self.is_cluster else name for name in NAMES}
        for name in NAMES[1:] if self.has_proxies else NAMES:
            (folder / f"{name}.link").symlink_to(targets[name])
        if not self.has_proxies:
            return
        home = self.ground.homes[SICK] = folder / "home"
        home.mkdir()
        for file in ("tokens", "peer.token"):
            (home / file).symlink_to(folder / file)
        (home / f"{SICK}.link").symlink_to(folder / targets[SICK])
        for name in NAMES:
            listen = f"ipc://{folder if name == SICK else home}/{name}.link"
            command = ["rpcproxy", "--listen", listen, "--target", self.address(targets[name])]
            command += ["--control", self.address(f"{name}.faults")]
            self.ground.start(f"{name}.proxy", command)

    def start_cluster(self):
        self.cluster = Cluster(
            self.ground, map_size="64M", flags=lambda name: ["--advertise", f"ipc://{name}.link"]
        )
        return self.cluster.members

    def start_group(self):
        primary = SICK if self.cell.role == "primary" else SECOND
        servers = {}
        for name in NAMES:
            others = [f"ipc://{other}.link" for other in NAMES if other != name]
            flags = ["--map-size", "64M", "--peer-token-file", "peer.token"]
            flags += ["--advertise", f"ipc://{name}.link"]
            if name == primary:
                flags += ["--role", "primary", "--ack", "semi-sync"]
                flags += ["--replica", others[0], "--replica", others[1]]
            else:
                flags += ["--role", "replica", "--of", ",".join(others)]
            servers[name] = self.ground.kvd(name, *flags)
            servers[name].max_age_ms = 60_000
        connected = re.compile(r"^kvd_replica_connected\S+ 1$", re.M)
        wait_for(
            "both replicas follow",
            lambda: len(connected.findall(servers[primary].page("/metrics")[1])) == 2,
        )
        return servers

    def start_caches(self):
        self.ground.kvd(THIRD, "--map-size", "64M")
        flags = ["--cache-of", f"ipc://{THIRD}.link", "--cache-token-file", "peer.token"]
        return {name: self.ground.kvd(name, *flags) for name in (SICK, SECOND)}

    def lead(self, name):
        def leads():
            self.kvctl("cluster", "transfer", f"ipc://{name}.link")
            return self.metric(name, "kvd_cluster_is_leader") == 1

        wait_for(f"{name} leads", leads)

    def kvctl(self, *words):
        return self.ground.run("kvctl", "--address", self.addresses, "--token-file=token", *words)

    def put(self, key="a", value="1"):
        return self.kvctl("put", key, value).returncode == 0

    def metric(self, name, metric):
        found = re.search(rf"^{metric} (\d+)", self.servers[name].page("/metrics")[1], re.M)
        return int(found.group(1)) if found else None

    def fitness(self, name):
        result = self.ground.run("rpcctl", "--timeout=2s", self.address(name), "health", "fitness")
        return result.stdout.strip() or ("silent" if "NOT_FOUND" not in result.stderr else "none")

    def drop(self, inbound, outbound):
        """Drop "up" or "down", or nothing, on the connections to and from the sick server."""
        for name in NAMES:
            way = inbound if name == SICK else outbound
            faults = json.dumps({"faults": {way: {"blackhole": True}} if way else {}})
            self.ground.do("rpcctl", self.address(f"{name}.faults"), "call", "SetFaults", faults)

    def resize(self, disk, size):
        self.ground.do("mount", "-o", f"remount,size={size}", str(disk))

    def use_up_room(self):
        """Write until the sick server has used the space that it allocated ahead."""
        if self.cell.role == "primary":
            self.servers[SICK].grow()
        elif self.cell.role == "replica":
            for n in range(40):
                assert self.servers[SECOND].put(f"k{n}", 500_000)
            wait_for("the replica is full", lambda: "is full" in self.servers[SICK].log())

    @contextlib.contextmanager
    def illness(self):
        illness, folder = self.cell.illness, self.ground.folder
        with contextlib.ExitStack() as cure:
            if illness == "full":
                for server in self.sick:
                    # Shrink the disk first, because filling all of it takes seconds.
                    disk = folder / f"{server.name}.data"
                    self.resize(disk, shutil.disk_usage(disk).used + 2**21)
                    cure.callback(self.resize, disk, DISK_SIZE)
                    cure.callback(fill(disk).unlink)
                self.use_up_room()
            elif illness in ("slow", "hangs"):
                file = folder / ("crawling-disk" if illness == "slow" else "still-disk")
                file.touch()
                cure.callback(file.unlink)
            elif illness == "frozen":
                self.sick[0].send(signal.SIGSTOP)
                cure.callback(self.sick[0].send, signal.SIGCONT)
            else:
                inbound, outbound = ("up", "down") if illness == "deaf" else ("down", "up")
                if self.is_cluster:
                    # A member sends on its own connections. Spare the way back, because without
                    # replies to their pings they would close, and it would be cut off both ways.
                    inbound, outbound = ("up", None) if illness == "deaf" else (None, "up")
                self.drop(inbound, outbound)
                cure.callback(self.drop, None, None)
            yield

    def await_recovery(self):
        """Wait until the server is fit. A replica never is, so it must have the latest change."""
        wait_for("the store takes writes", lambda: self.put("healed"))
        if self.cell.role in ("primary", "replica"):
            words = ("get", "healed", "--max-age", "1s")
            wait_for(f"{SICK} follows", lambda: self.ground.kvctl(SICK, *words).stdout == "1")
        else:
            for server in self.sick:
                wait_for(f"{server.name} is fit", lambda: self.fitness(server.name) == "SERVING")
                wait_for(f"{server.name} takes writes", server.put)


# -- the shop ----------------------------------------------------------------------


class Shop:
    """A shop, its payment service, and a customer who buys one pet after another."""

    def __init__(self, store, model):
        self.ground = ground = store.ground
        self.purchases = []
        self.closing = threading.Event()
        lines = []
        for role in ("operator", "merchant"):
            token, line = ground.do("payctl", "token", "new", role, "petshop").splitlines()
            ground.write(role, token)
            lines.append(line)
        ground.write("pay.tokens", *lines)
        ground.write("secrets", ground.do("payctl", "secret", "new", "first").strip())
        ground.write("password", "keeper-of-the-keys")
        ground.write("staff", "sam keeper-of-the-keys")
        both = ["--model", model, "--kv", store.addresses]
        command = ["paymentd", *both, "--listen", "ipc://pay", "--kv-token-file", "payment.token"]
        command += ["--tokens", "pay.tokens", "--secrets", "secrets", "--insecure-plaintext"]
        ground.start("pay", command)
        command = ["petstored", *both, "--listen", "ipc://shop", "--kv-token-file", "shop.token"]
        command += ["--payment", "ipc://pay", "--payment-token-file", "merchant"]
        ground.start("shop", [*command, "--staff", "staff", "--hash-memory", "1M"])
        self.ask("ann", "register", "ann", "--password-file", "password")
        for user in ("ann", "sam"):
            self.ask(user, "login", user, "--password-file", "password")
        rows = [f"cat-{i},cat,Cat {i},1.00" for i in range(PETS)]
        ground.write("stock.csv", "id,species,name,price", *rows)
        self.ask("sam", "import", "stock.csv")
        self.payctl("issue", CARD, "--expiry=12/99", "--balance=100000.00", "--currency=EUR")

    def petctl(self, user, seconds, *words):
        flags = ["--address=ipc://shop", f"--session-file={user}.session", f"--timeout={seconds}s"]
        return self.ground.do("petctl", *flags, "--json", *words)

    def ask(self, user, *words):
        return self.petctl(user, 60, *words)

    def payctl(self, *words):
        flags = ["--address=ipc://pay", "--token-file=operator", "--timeout=60s"]
        return self.ground.do("payctl", *flags, *words)

    def buy(self, pet):
        """Return the error, or "". The cart may still hold pets from failed purchases."""
        try:
            cart = json.loads(self.petctl("ann", PURCHASE_S, "cart", "add", pet))
            if others := [one["id"] for one in cart["pets"] if one["id"] != pet]:
                self.petctl("ann", PURCHASE_S, "cart", "remove", *others)
            order = self.petctl("ann", PURCHASE_S, "checkout", "--card", CARD, "--expiry", "12/99")
        except AssertionError as error:
            return str(error).strip()
        return "" if json.loads(order)["state"] == "PAID" else order

    def keep_buying(self):
        for i in range(PETS):
            began, pet = time.monotonic(), f"cat-{i}"
            error = self.buy(pet)
            ended, paid = time.monotonic(), not error
            if paid and ended - began > PURCHASE_S:
                error = f"it took {ended - began:.1f} s"
            self.purchases.append(Purchase(began, ended, pet, paid, error))
            if self.closing.wait(PAUSE_S):
                return
        raise AssertionError("the shop is sold out")

    @contextlib.contextmanager
    def customer(self):
        with ThreadPoolExecutor(1) as thread:
            buying = thread.submit(self.keep_buying)
            try:
                yield
            except AssertionError as error:
                last = [f"{one.pet}: {one.error or 'sold'}" for one in self.purchases[-4:]]
                raise AssertionError("\n".join([str(error), *last])) from error
            finally:
                self.closing.set()
            buying.result()

    def failures(self, since):
        return [one for one in self.purchases if one.error and one.ended > since]

    def sales(self, since):
        return [one for one in self.purchases if not one.error and one.began > since]

    def is_steady(self, since):
        sales = self.sales(max([since, *(one.ended for one in self.failures(since))]))
        return len(sales) >= 3 and sales[-1].ended - sales[0].ended >= STEADY_S

    def outage(self, since):
        """Return the seconds until the sale that ended the last failure or delay."""
        end, failed = since, False
        for one in self.purchases:
            if one.ended > since and (failed or one.ended - one.began > DELAYED_S):
                end = one.ended
            failed = bool(one.error)
        return end - since

    def check_books(self):
        """Wait for interrupted orders to end, then compare pets, orders and payments."""

        def rows(text):
            return [json.loads(line) for line in text.splitlines()]

        def orders():
            return rows(self.ask("ann", "orders"))

        def pets(status):
            listed = rows(self.ask("sam", "list", "--all", "--unavailable"))
            return sorted(pet["id"] for pet in listed if pet["status"] == status)

        wait_for("all orders end", lambda: {o["state"] for o in orders()} <= {"PAID", "CANCELLED"})
        wait_for("no pet is reserved", lambda: not pets("RESERVED"))
        wait_for("no money is held", lambda: "sum 0.00, held 0.00" in self.payctl("books"))
        paid = [order for order in orders() if order["state"] == "PAID"]
        sold = pets("SOLD")
        assert sold == sorted(item["pet_id"] for order in paid for item in order["items"]), sold
        lost = {one.pet for one in self.purchases if one.paid} - set(sold)
        assert not lost, f"confirmed purchases are lost: {lost}"
        payments = rows(self.payctl("--json", "list", "--merchant", "petshop"))
        captured = sorted(one["id"] for one in payments if one["state"] == "CAPTURED")
        assert captured == sorted(order["payment_id"] for order in paid), captured
        books = self.payctl("books")
        earned = sum(map(int, re.findall(r"^MERCHANT\tpetshop\t(\d+)\.00 ", books, re.M)))
        assert earned == len(sold), books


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


def calm(store):
    """Leadership doesn't go round. It may move once, since no two disks fall ill at one moment."""
    before = store.metric(SICK, "kvd_cluster_term")
    yield
    elections = store.metric(SICK, "kvd_cluster_term") - before
    handovers = sum(server.log().count("hands over its lead: ") for server in store.sick)
    assert handovers <= 1 and elections <= 2, f"{handovers} handovers, {elections} elections"


CHECKS = {
    check.__name__.replace("_", "-"): check
    for check in (hands_over, lock, cache, reads, deletes, writes, says_full, calm)
}


# -- running -----------------------------------------------------------------------


def check_sales(cell, store, shop, began):
    """Check the column "sales" for at least ILLNESS_S, and return the outage in words."""
    note = ""
    if cell.sales in ("promote", "stop"):
        wait_for("a purchase fails", lambda: shop.failures(began), OUTAGE_S)
    if cell.sales == "stop":
        stopped = time.monotonic()
        time.sleep(ILLNESS_S)
        assert not shop.sales(stopped + STEADY_S), "sales go on"
        return "until healed"
    if cell.sales == "promote":
        note = f" (promote at {time.monotonic() - began:.1f} s)"
        # The server at --address wins a tie, so the operator names a healthy one.
        result = store.ground.kvctl(SECOND, "promote")
        assert result.returncode == 0, result.stdout + result.stderr
        assert f"{SICK}.link is the primary" not in result.stdout, result.stdout
    limit = time.monotonic() + OUTAGE_S + STEADY_S
    time.sleep(max(0, began + ILLNESS_S - time.monotonic()))
    wait_for("sales are steady", lambda: shop.is_steady(began), limit - time.monotonic())
    if cell.sales in ("unharmed", "no-disk") and shop.failures(0):
        store.ground.late.append(f"a purchase failed: {shop.failures(0)[0].error}")
    outage = f"{shop.outage(began):.1f} s{note}"
    wait_for("kvctl put works", store.put, 10)
    return outage


def check_health(cell, store):
    for server in store.sick:
        name = server.name
        wait_for(f"{name} is {cell.fitness}", lambda: store.fitness(name) == cell.fitness, 15)
        wait_for(
            f"/healthz of {name} is {cell.healthz}",
            lambda: server.page("/healthz", 2)[0] == cell.healthz,
            10,
        )


def run_cell(name, cell, model, programs):
    with open_ground(name, programs) as ground, contextlib.ExitStack() as stack:
        store = Store(ground, cell)
        shop = Shop(store, model)
        checks = [stack.enter_context(contextlib.closing(CHECKS[one](store))) for one in cell.also]
        for check in checks:
            next(check)
        with shop.customer():
            wait_for("sales begin", lambda: len(shop.sales(0)) >= 2)
            with store.illness():
                outage = check_sales(cell, store, shop, time.monotonic())
                checked = time.monotonic()
                check_health(cell, store)
                for check in checks:
                    next(check, None)
                if cell.sales != "stop" and shop.failures(checked):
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
    say(f"ok    {name:24} outage {outage:30} in {time.monotonic() - started:.0f} s")
    return True


def main():
    own_mounts()
    programs, patterns = Path(sys.argv[1]), sys.argv[2:]
    runs = []
    for cell in read_table():
        for model in MODELS:
            stem = f"{cell.role}-{cell.illness}"
            name = f"{stem}-{model}"
            named = any(one in ("all", stem) or fnmatch.fnmatch(name, one) for one in patterns)
            if named or (cell.ci and not patterns):
                runs.append((name, cell, model, programs))
    assert runs, f"there is no cell {' '.join(patterns)}"
    with ThreadPoolExecutor(int(os.environ.get("JOBS", "5"))) as threads:
        results = list(threads.map(lambda run: passes(*run), runs))
    if not all(results):
        sys.exit(f"FAIL  {results.count(False)} of {len(results)} cells")
    fail_if_late()


main()
