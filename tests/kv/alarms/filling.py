"""Fill a store again and again, under actors and a selling shop. Nothing is lost or done twice.

usage: filling.py PROGRAMS ROUNDS LEVEL...

The level etcd-role has the limited role of setup.md, and first runs the store's contract.
"""

import base64
import itertools
import json
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ground import Cluster, fail_if_late, open_ground, say, wait_for
from lone_etcd import Etcd
from shop import Shop, make_tokens

N_METERS, N_FILLERS = 16, 8
RESOURCE_EXHAUSTED, UNAVAILABLE = 429, 503
# This rule needs the role root: for any other, etcd checks all keys of a lease at each put.
LARGE_LEASE = "revoking_deletes_more_than_10000_keys_in_several_steps"
SMALL = ("--map-size", "16M")


def encode(data):
    return base64.b64encode(data).decode()


class Store:
    def __init__(self, ground, level):
        self.ground = ground
        self.etcd = None
        members = {}
        make_tokens(ground)
        home = f"ipc://{ground.folder}"
        if level.startswith("etcd"):
            self.etcd = Etcd(ground, "--quota-backend-bytes=6000000", has_users=level == "etcd-role")
            self.server = ground.kvd("kv1", *self.etcd.kvd_flags)
        elif level == "raft":
            members = Cluster(ground).members
            self.server = members["kv1"]
        elif level == "replica":
            flags = (*SMALL, "--peer-token-file", "peer.token", "--role")
            ground.kvd("kv2", *flags, "replica", "--of", f"{home}/kv1", "--map-size", "64M")
            self.server = ground.kvd("kv1", *flags, "primary", "--ack", "all", "--replica", f"{home}/kv2")
        elif level == "cache":
            ground.kvd("kv2", *SMALL)
            self.server = ground.kvd("kv1", "--cache-of", f"{home}/kv2", "--cache-token-file", "peer.token")
        else:
            self.server = ground.kvd("kv1", *SMALL, *{"memory": ("--engine", "memory"), "lmdb": ()}[level])
        self.members = members or {"kv1": self.server}
        self.addresses = ",".join(f"{home}/{name}" for name in self.members)
        wait_for("the store takes writes", self.server.put)

    def kvctl(self, *words):
        result = self.ground.run("kvctl", "--address", self.addresses, "--token-file", "token", "--timeout", "60s", *words)
        assert result.returncode == 0, f"{words}: {result.stderr}"
        return result.stdout

    def is_full(self):
        return json.loads(self.kvctl("--json", "status"))["full"]

    def fill(self, prefix):
        """Put ever smaller values until each size is refused. Return each key's status."""
        statuses, keys = {}, (f"{prefix}/{n}" for n in itertools.count())
        members = itertools.cycle(self.members.values())
        server = next(members)
        for size in (40_000, 2000):
            for key in itertools.islice(keys, 10_000):
                statuses[key] = server.call("/kv.v1.Kv/Put", key=encode(key.encode()), value=encode(bytes(size)))
                if statuses[key] == RESOURCE_EXHAUSTED:
                    break
                if statuses[key] == UNAVAILABLE:  # as from a full member, while others have room
                    server = next(members)
            else:
                raise AssertionError(f"no put is refused: {set(statuses.values())}")
        return statuses

    def fill_and_empty(self, number):
        prefixes = [f"filler/{number}/{i}" for i in range(N_FILLERS)]
        with ThreadPoolExecutor(N_FILLERS) as pool:
            statuses = [item for part in pool.map(self.fill, prefixes) for item in part.items()]
        if self.etcd is not None and number == 1:
            self.server.again()
        assert self.etcd is None or self.is_full()
        stored = self.kvctl("range", "--prefix", "filler/", "--keys-only").split()
        wrong = [(key, status) for key, status in statuses if status == (RESOURCE_EXHAUSTED if key in stored else 200)]
        assert not wrong, f"refused puts were stored, or acknowledged ones lost: {wrong}"
        for prefix in prefixes:
            self.kvctl("del", "--prefix", prefix)
        if self.etcd is not None:
            self.etcd.make_room()
        wait_for("the store takes writes again", self.server.put)
        wait_for("it is no longer full", lambda: not self.is_full())


def keep_adding(ground, stop):
    """Add to all meters, and repeat no call. Return how many batches were acknowledged, and sent."""
    codes = []
    while not stop.wait(0.01):
        codes.append(ground.run("fleet", "Add", "ipc://fleet", "0", str(N_METERS)).returncode)
    return codes.count(0), len(codes)


def check_fillings(ground, level, model, n_rounds):
    store = Store(ground, level)
    shop = Shop(store, model)
    fleet = ground.start("fleet", ["fleet", "serve", "ipc://fleet", store.addresses], {"FLEET_TOKEN": ground.token})
    assert fleet.process.stdout.readline(), fleet.log()
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool, shop.customer():
        adding = pool.submit(keep_adding, ground, stop)
        try:
            for number in range(n_rounds):
                store.fill_and_empty(number)
                since = time.monotonic()
                wait_for("the shop sells again", lambda: shop.sales(since))
                shop.restock()
        finally:
            stop.set()
    good, sent = (N_METERS * n for n in adding.result())
    total = int(ground.do("fleet", "Get", "ipc://fleet", "0", str(N_METERS)))
    report = f"{level}, {model}: {sent} additions, at least {good} acknowledged, add up to {total}"
    assert 0 < good <= total <= sent, report
    fleet.end(signal.SIGKILL)
    shop.check_books()
    say(f"ok    {report}; {len(shop.sales(0))} sales")


def check_role(ground):
    make_tokens(ground)
    etcd = Etcd(ground, has_users=True)
    server = ground.kvd("kv", *etcd.kvd_flags)
    tokens = ("--token-file=shop.token", "--other-token-file=payment.token", "--operator-token-file=token")
    contract = ("rpcrt-contract", "--timeout=120s", *tokens, "kv", "ipc://kv")
    rows = [line.split("\t") for line in ground.do("rpcrt-contract", "kv", "--list").splitlines()]
    rules = [f"--rule={name}" for name, level, *_ in rows if level in ("basic", "all") and name != LARGE_LEASE]
    say(f"ok    the contract with a limited role: {ground.do(*contract, *rules).splitlines()[-1]}")
    wait_for("kvd is ready", lambda: server.ready() == 200)
    assert ground.doctor("kv") == (0, [])
    etcd.ctl("user", "grant-role", "kvd", "root")
    ground.do(*contract, f"--rule={LARGE_LEASE}")


def main():
    programs, n_rounds = Path(sys.argv[1]), int(sys.argv[2])
    for level in sys.argv[3:]:
        if level == "etcd-role":
            with open_ground(level, programs) as ground:
                check_role(ground)
        for model in ("actors", "calls"):
            with open_ground(f"{level}-{model}", programs) as ground:
                check_fillings(ground, level, model, n_rounds)
    fail_if_late()


main()
