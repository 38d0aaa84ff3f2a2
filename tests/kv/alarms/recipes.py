"""Follow each recipe of the store's manual while a shop sells.

    recipes.py PROGRAMS [all | RECIPE[-MODEL]]...

The servers have default flags and small disks (premises.py). After a recipe, sales must resume
without any further step, the doctor must find nothing, and the books must balance. Names may have
wildcards. Without a name, run the recipes that are marked for CI. JOBS recipes run at once.
"""

import fnmatch
import json
import os
import re
import shutil
import signal
import sys
import time
import traceback
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ground import certificate, fail_if_late, fill, open_ground, own_mounts, say, wait_for
from premises import DATA_LOSS, DOWN_S, NAMES, Premises
from shop import Shop

PAGES = Path(__file__).resolve().parents[3] / "services" / "kv"
MODELS = ("calls", "actors")

# The sections that have no recipe here. illnesses.py has a shop too.
ELSEWHERE = {
    "no steps": (
        "Monitoring with Prometheus and Grafana", "Health checks and readiness",
        "Before you repair anything", "Out of memory or file descriptors", "Cluster failures",
        "Cache misses and failures",
    ),
    "illnesses.py": (
        "Writes are slow", "The disk hangs", "A server was paused", "A member is stuck",
        "A member answers no reads", "Large values on a slow network",
    ),
}

Recipe = namedtuple("Recipe", "steps level sections ci")
RECIPES = []


def recipe(level, *sections, ci=()):
    """Declare a recipe for some sections of the manual. CI runs it with the models in `ci`."""

    def declare(steps):
        RECIPES.append(Recipe(steps, level, sections, ci))
        return steps

    return declare


def await_sales(shop):
    began = time.monotonic()
    wait_for("sales", lambda: len(shop.sales(began)) >= 2)


def latest_revision(store, at=None):
    return str(json.loads(store.do("--json", "status", at=at))["revision"])


def free_keys(store):
    store.do("snapshot", "rescue")
    store.do("del", "--prefix", "big/", "--max", "100000")
    deleted = latest_revision(store)

    def is_dropped():
        store.kvctl("compact", deleted)  # It stops short while the shop reads an older revision.
        return int(json.loads(store.do("--json", "status"))["oldest_revision"]) >= int(deleted)

    wait_for("the history is dropped", is_dropped)


# -- chores ------------------------------------------------------------------------


@recipe("cluster", "Administration", "Backup", "Nightly backups")
def chores(store, shop):
    (store.ground.folder / "backups").mkdir()
    for words in ("doctor", "status", "cluster status", "cluster transfer", "check",
                  f"compact {latest_revision(store)}",
                  "snapshot one", "snapshot status one", *["put a 1", "snapshot --keep 2 backups"] * 3):
        store.do(*words.split())
    backups = os.listdir(store.ground.folder / "backups")
    assert len(backups) == 2, backups


@recipe("single", "Quotas")
def quota(store, shop):
    began = time.monotonic()
    store.do("quota", "shop", "--max", "1K")
    wait_for("a purchase fails", lambda: shop.failures(began))
    store.do("quota", "shop", "--max", "0")


@recipe("tls", "Certificate renewal")
def new_authority(store, shop):
    folder = store.ground.folder
    certificate(folder / "new", life_s=90 * 86400)
    old, new = ((folder / f"{stem}.pem").read_text() for stem in ("server", "new"))
    for files in ({"ca.pem": old + new},
                  {"server.pem": new, "server.key": (folder / "new.key").read_text()},
                  {"ca.pem": new}):
        for file, text in files.items():
            store.ground.write(file, text)
        for program in (*store.servers.values(), *shop.services):
            program.reload()
        store.servers["kv1"].again()  # Only a new connection shows what the clients trust.
        await_sales(shop)


@recipe("cluster", "Upgrade")
def rolling_restart(store, shop):
    """A clean stop logs no warning."""
    leader = store.leader()
    for name in (*store.followers(), leader):
        server = store.servers[name]
        if name == leader:
            store.do("cluster", "transfer")
        before = len(server.log())
        server.end()
        assert "level=warning" not in server.log()[before:], server.log()[before:]
        server.start()
        store.await_caught_up(name)


# -- full disks --------------------------------------------------------------------


@recipe("single", "The disk or the store is full", "Reclaim disk space")
def single_full(store, shop):
    assert "delete keys" in store.fill_up()
    free_keys(store)
    reclaim_single(store, shop)


@recipe("single", "The disk or the store is full")
def single_enlarged(store, shop):
    store.fill_up()
    store.resize("kv1", "500M")
    store.servers["kv1"].end()
    store.servers["kv1"].start()


@recipe("cluster", "The disk or the store is full", "Reclaim disk space", ci=["calls"])
def cluster_full(store, shop):
    assert store.load() > 50
    assert "delete keys" in store.await_finding("full")
    free_keys(store)
    await_sales(shop)
    wait_for("all have room", lambda: store.do("cluster", "status").count("enough") == 3)
    for name in NAMES:
        before = store.megabytes_used(name)
        store.replace_member(name)
        assert store.megabytes_used(name) < before - 50


@recipe("cluster", "The disk or the store is full")
def one_hot_key(store, shop):
    """The history is dropped before writes stop."""
    for _ in range(250):
        result = store.kvctl("--timeout", "60s", "put", "hot", "@megabyte")
        assert "full" not in result.stderr, result.stderr
    assert json.loads(store.do("--json", "status"))["oldest_revision"] not in (0, "0")
    for name in NAMES:
        store.resize(name, "500M")


@recipe("cluster", "The disk or the store is full")
def left_by_earlier_version(store, shop):
    """Before 0.3.9, a store left 32 MiB of its disk, and the log then stopped all writes."""
    for name in NAMES:
        store.resize(name, shutil.disk_usage(store.disks[name]).used + 2**25)
    for n in range(60):
        result = store.kvctl("--timeout", "60s", "put", "hot", "@megabyte")
        assert "full" not in result.stderr, f"{n}: {result.stderr}"
    await_sales(shop)
    for name in NAMES:
        store.resize(name, "500M")


@recipe("cluster", "A member is sick")
def member_full(store, shop):
    name = store.followers()[0]
    filler = fill(store.disks[name])
    store.await_finding("member-full", at=store.leader())
    assert "Make room" in store.await_finding("disk-nearly-full", at=name)
    await_sales(shop)
    filler.unlink()


@recipe("cluster", "A bulk load slows down")
def backlog(store, shop):
    """The followers' checkpoints hang while their logs fill their disks."""
    followers = [store.servers[name] for name in store.followers()]
    store.ground.preload(*followers)
    leader = store.leader()
    store.resize(leader, "1G")
    (still := store.ground.folder / "still-store").touch()
    n, result = 0, None
    while result is None or result.returncode == 0:
        result = store.kvctl("--timeout", "3s", "put", "hot", "@megabyte", at=leader)
        n += 1
        assert "full" not in result.stderr and n < 500, f"{n}: {result.stderr}"
    with ThreadPoolExecutor(1) as thread:
        waiting = thread.submit(store.kvctl, "--timeout", "60s", "put", "hot", "@megabyte", at=leader)
        store.do("put", "small", "1", at=leader)
        still.unlink()
        assert "full" not in waiting.result().stderr
    assert not any("has little room left" in server.log() for server in followers)
    for name in NAMES:
        store.resize(name, "1G")


# -- reclaiming disk space ---------------------------------------------------------


def reclaim_single(store, shop):
    server = store.servers["kv1"]
    text = store.await_finding("disk-nearly-full")
    assert "kvd's own file" in text and "--restore" in text, text
    server.end()
    alone = store.ground.kvd("private", *store.flags("kv1"))
    store.do("snapshot", "whole", at="private")
    alone.end()
    store.ground.running.remove(alone)
    store.move_away("kv1")
    store.start_with("kv1", "--restore", "whole", "--restore-wait-ms", "0")
    assert store.megabytes_used("kv1") < 60


@recipe("replicas", "Reclaim disk space")
def reclaim_replicas(store, shop):
    store.load(120)
    free_keys(store)
    for name in ("kv2", "kv3", "kv1"):
        server, before = store.servers[name], store.megabytes_used(name)
        server.end()
        if name == "kv1":
            store.do("promote", at="kv2")
            usual = server.command[: server.command.index("--role")]
            others = f"{store.address('kv2')},{store.address('kv3')}"
            server.command = [*usual, "--peer-token-file", "peer.token", "--role=replica", f"--of={others}"]
        store.move_away(name)
        server.start()
        store.await_caught_up(name)
        assert store.megabytes_used(name) < before - 50
    store.do("promote")


# -- restores ----------------------------------------------------------------------


def restore_backup(store, shop):
    since = time.monotonic()
    store.do("snapshot", "backup")
    await_sales(shop)
    store.restore("backup", since)


@recipe("single", "Restore")
def restore_single(store, shop):
    restore_backup(store, shop)


@recipe("cluster", "Restore", ci=["actors"])
def restore_cluster(store, shop):
    restore_backup(store, shop)


@recipe("single", "Single-server failures")
def power_cut(store, shop):
    for program in (*store.servers.values(), *shop.services):
        program.end(signal.SIGKILL)
    for program in (*store.servers.values(), *shop.services):
        program.start()


@recipe("single", "Corrupt data")
def damaged_value(store, shop):
    store.do("put", "precious", "a value that is found once")
    store.servers["kv1"].end()
    file = store.data("kv1") / "data.mdb"
    file.write_bytes(file.read_bytes().replace(b"is found once", b"is faulty now"))
    store.servers["kv1"].start()
    assert store.kvctl("get", "precious").returncode == DATA_LOSS
    store.do("put", "precious", "again")
    assert store.do("get", "precious") == "again"


@recipe("single", "The files of a running store were deleted or moved")
def files_deleted(store, shop):
    shutil.rmtree(store.data("kv1"))
    store.await_finding("store-gone")
    since = time.monotonic()
    store.do("snapshot", "rescue")
    store.restore("rescue", since)


@recipe("cluster", "The majority is lost for good (disaster recovery)", "No majority (quorum)")
def majority_lost(store, shop):
    survivor = store.followers()[0]
    since = time.monotonic() - 2  # It may lack the last changes.
    for name in NAMES:
        if name != survivor:
            store.lose(name)
    store.await_finding("no-leader", at=survivor)
    store.do("snapshot", "--stale", "rescue", at=survivor)
    store.restore("rescue", since, survivor)


# -- replicas ----------------------------------------------------------------------


@recipe("replicas", "Replica failures")
def primary_full(store, shop):
    began = time.monotonic()
    filler = fill(store.disks["kv1"])
    store.load()
    store.load(value="x" * 3000)  # Small values still fit, and so would purchases.
    wait_for("a purchase fails", lambda: shop.failures(began))
    store.do("promote", at="kv2")
    await_sales(shop)
    filler.unlink()
    store.await_caught_up("kv1")
    store.do("promote")


@recipe("replicas", "Replica failures")
def replica_lost(store, shop):
    store.lose("kv2")
    store.servers["kv2"].start()
    store.await_caught_up("kv2")


@recipe("replicas", "Replica failures")
def replica_long_down(store, shop):
    store.servers["kv2"].end()
    await_sales(shop)
    store.do("compact", latest_revision(store, at="kv1"), at="kv1")
    store.servers["kv2"].start()
    store.await_caught_up("kv2")


@recipe("replicas", "Old copies")
def old_primary(store, shop):
    store.copy("kv1")
    await_sales(shop)
    store.servers["kv1"].end(signal.SIGKILL)
    store.set_back("kv1")
    store.servers["kv1"].start()
    store.await_finding("diverged")

    def is_promoted():
        result = store.kvctl("promote")
        if "each have changes" in result.stderr:  # The shop has already written to the old copy.
            newest = max(NAMES[1:], key=lambda it: int(json.loads(store.do("--json", "status", at=it))["revision"]))
            result = store.kvctl("promote", "--accept-loss", at=newest)
        return result.returncode == 0

    wait_for("a replica is promoted", is_promoted)
    return "orphans"  # The doctor reports those of the old copy, if it has any.


# -- members -----------------------------------------------------------------------


@recipe("cluster", "A member was down for a long time")
def member_long_down(store, shop):
    name = store.followers()[0]
    store.servers[name].end()
    before = len(store.servers[name].log())
    for _ in range(150):
        store.do("put", "hot", "@megabyte")
    store.do("compact", latest_revision(store))
    store.servers[name].start()
    store.await_caught_up(name)
    assert "takes the store" in store.servers[name].log()[before:]
    for name in NAMES:
        store.resize(name, "500M")


@recipe("cluster", "A member has lost its data", "A removed member is still running")
def member_lost(store, shop):
    name = store.leader()
    store.lose(name)
    store.replace_member(name)


@recipe("cluster", "A member has forgotten changes that it confirmed")
def member_forgot(store, shop):
    name = store.followers()[0]
    store.copy(name)
    await_sales(shop)
    store.await_caught_up(name)
    store.servers[name].end(signal.SIGKILL)
    store.set_back(name)
    store.servers[name].start()
    store.await_caught_up(name)
    return "member-forgot"  # The doctor reports it for an hour.


@recipe("cluster", "A member has stopped with changes that the others lost")
def majority_forgot(store, shop):
    leader, (one, two) = store.leader(), store.followers()
    since = time.monotonic()
    store.copy(one)
    store.await_caught_up(one)
    store.servers[two].end()
    await_sales(shop)
    store.servers[leader].end(signal.SIGKILL)
    store.servers[one].end()
    time.sleep(DOWN_S)
    store.gap = (since, time.monotonic())
    store.set_back(one)
    for name in (one, two):
        store.servers[name].start()
    store.do("put", "later", "1")
    store.servers[leader].start()
    store.await_finding("stopped", at=leader)
    store.do("snapshot", "--stale", "rescue", at=leader)
    store.replace_member(leader)


def move(store, name):
    server = store.servers[name]
    server.command = [word.replace(".inside", ".moved") for word in server.command]
    server.start()


@recipe("cluster", "Members move to new addresses")
def members_move(store, shop):
    for name in NAMES:
        store.servers[name].end()
        move(store, name)
        wait_for(f"{name} has moved", lambda: f"{name}.moved" in store.kvctl("cluster", "status").stdout)


@recipe("cluster", "Members move to new addresses")
def all_move_at_once(store, shop):
    for server in store.servers.values():
        server.end()
    for name in NAMES:
        move(store, name)
    for name in NAMES[1:]:
        store.do("cluster", "add", store.address(name), at="kv1")


@recipe("cluster", "A member was cloned")
def member_cloned(store, shop):
    name = store.followers()[0]
    store.copy(name)
    store.await_caught_up(name)
    flags = ["--engine", "raft", "--data", f"{name}.copy", "--peer-token-file", "peer.token"]
    twin = store.ground.kvd("twin", *flags, "--peer-listen", store.address("twin.inside"))
    store.await_finding("member-cloned", at=store.leader())
    twin.end()
    store.ground.running.remove(twin)


# -- etcd --------------------------------------------------------------------------


@recipe("etcd", "etcd failures")
def etcd_full(store, shop):
    for _ in range(200):
        if store.kvctl("put", "hot", "@megabyte").returncode != 0:
            break
    assert "etcdctl alarm disarm" in store.await_finding("full")
    store.etcdctl("snapshot", "save", "rescue")
    (status,) = json.loads(store.etcdctl("endpoint", "status", "--write-out=json"))
    store.etcdctl("compact", "--physical", str(status["Status"]["header"]["revision"]))
    store.etcdctl("defrag")
    store.etcdctl("alarm", "disarm")


def commands_of(page, section):
    """Return the words of each command in a section's numbered steps."""
    text = (PAGES / page).read_text().split(f"# {section}\n")[1]
    steps = re.search(r"^1\. .*?(\n\n|\Z)", text, re.M | re.S).group()
    return [code.split() for code in re.findall(r"`(.*?)`", steps, re.S) if " " in code]


def systemctl(programs, verb, *units):
    for unit in units:
        for program in programs:
            if program.command[0] == unit:
                {"start": program.start, "stop": program.end}[verb]()


def store_id(store):
    return json.loads(store.do("--json", "status"))["store_id"]


@recipe("etcd", "Restore etcd from a backup", ci=["calls"])
def etcd_restored(store, shop):
    since, old_id = time.monotonic(), store_id(store)
    store.etcdctl("snapshot", "save", "FILE")
    await_sales(shop)
    for program, *words in commands_of("troubleshooting.md", "Restore etcd from a backup"):
        if program == "etcdctl":
            shutil.rmtree(store.ground.folder / "etcd.data")
            store.etcdctl(*words, "--data-dir", "etcd.data", *store.etcd_identity)
            time.sleep(DOWN_S)
            store.gap = (since, time.monotonic())
        else:
            systemctl(store.ground.running, *words)
    assert store_id(store) != old_id, "the store keeps its id, although its revisions went back"


def move_to_etcd(store, shop):
    server = store.servers["kv1"]
    store.start_etcd()
    store.do("quota", "shop", "--max", "1G")
    store.do("put", "leased", "1", "--lease", store.do("lease", "grant", "1h").strip())
    for program, *words in commands_of("setup.md", "Move to etcd"):
        if program == "kvctl":
            store.do(*words)
            saved = time.monotonic()
            wait_for("the customer tries again", lambda: shop.purchases[-1].began > saved)
        elif program == "kvd":
            usual = server.command[: server.command.index("--engine")]
            server.command = [*usual, *words, "--etcd", f"grpc://{store.etcd_address}"]
            server.start()
            store.names = ("kv1",)
        else:
            systemctl(store.ground.running, *words)
    assert "drops the quota of 1073741824 bytes for 'shop'" in server.log()
    assert "drops all leases, and their" in server.log()


@recipe("single", ci=["actors"])
def single_to_etcd(store, shop):
    move_to_etcd(store, shop)


@recipe("cluster")
def cluster_to_etcd(store, shop):
    move_to_etcd(store, shop)


# -- running -----------------------------------------------------------------------


def check_sections():
    """Fail if a section of the manual has no recipe, or a recipe no section."""
    text = "".join((PAGES / page).read_text() for page in ("operations.md", "troubleshooting.md"))
    sections = set(re.findall(r"^##+ (.*)", text, re.M))
    known = {name for names in (*ELSEWHERE.values(), *(one.sections for one in RECIPES)) for name in names}
    assert sections == known, f"without a recipe: {sections - known}; gone: {known - sections}"


def follow(name, one, model, programs):
    """Return the seconds from the recipe's last step to the next sale."""
    with open_ground(name, programs) as ground:
        store = Premises(ground, one.level)
        twice = model == "actors" and "Restore" in one.sections
        shop = Shop(store, model, store.client_flags, twice)
        with shop.customer():
            await_sales(shop)
            lasting = one.steps(store, shop)
            ended = time.monotonic()
            await_sales(shop)
        shop.check_books(store.gap)
        findings = []

        def is_well():
            told = json.loads(store.kvctl("--json", "doctor").stdout or '{"findings": [{}]}')
            findings[:] = [it for it in told["findings"] if it.get("what") not in (lasting, "slow-disk")]
            return not findings

        try:
            wait_for("the doctor finds nothing", is_well)
        except AssertionError as error:
            raise AssertionError(f"{error}: {findings}") from None
        for service in shop.services:
            words = ("rpcctl", f"ipc://{service.name}", "health", "readiness")
            wait_for(f"{service.name} is ready", lambda: ground.run(*words).stdout == "SERVING\n")
        return shop.sales(ended)[0].ended - ended


def passes(name, one, model, programs):
    started = time.monotonic()
    try:
        seconds = follow(name, one, model, programs)
    except Exception:
        say(f"FAIL  {name}\n{traceback.format_exc()}")
        return False
    say(f"ok    {name:36} a sale after {seconds:4.1f} s   in {time.monotonic() - started:.0f} s")
    return True


def main():
    own_mounts()
    check_sections()
    programs, patterns = Path(sys.argv[1]), sys.argv[2:]
    runs = []
    for one in RECIPES:
        stem = one.steps.__name__.replace("_", "-")
        for model in MODELS:
            name = f"{stem}-{model}"
            is_named = any(it in ("all", stem) or fnmatch.fnmatch(name, it) for it in patterns)
            if is_named or (not patterns and model in one.ci):
                runs.append((name, one, model, programs))
    assert runs, f"there is no recipe {' '.join(patterns)}"
    with ThreadPoolExecutor(int(os.environ.get("JOBS", "3"))) as threads:
        results = list(threads.map(lambda run: passes(*run), runs))
    if not all(results):
        sys.exit(f"FAIL  {results.count(False)} of {len(results)} recipes")
    fail_if_late()


main()
