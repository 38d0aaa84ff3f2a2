"""What a store tells while something is wrong with it, and that it gets over it.

usage: accidents.py PROGRAMS [PART [N]]

PROGRAMS is their folder, PART is 1/3, 2/3, 3/3, all, or the name of one accident. With N
accidents happen, one after the other, until there were so many.

To each accident belongs what must be said in its middle: by `kvctl doctor`, by /readyz of
all servers, by the log and by a backup (sentences.py). Afterwards all is well again without
further help, and values that were acknowledged before can be read.
"""

import itertools
import json
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from ground import Cluster, Ground, Program, certificate, fail_if_late, fill, open_ground
from ground import own_mounts, say, send_signal, wait_for
from lone_etcd import Etcd
from sentences import AWAY, DEAD, NEW, REFUSED, SENTENCES, WARNED, WELL, Told

Accident = Callable[[Ground], Iterator[Told]]


def cluster_of(ground: Ground, **options: Any) -> tuple[Cluster, str, str, str]:
    """A cluster, its leader, and the two others."""
    cluster = Cluster(ground, **options)
    leader = cluster.leader()
    one, two = cluster.followers()
    return cluster, leader, one, two


# -- processes ---------------------------------------------------------------------


def follower_killed(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    cluster.members[one].end(signal.SIGKILL)
    yield Told(
        leader, "member-away", {leader: WELL, one: DEAD, two: WELL}, {leader: "does not hear of"}
    )
    cluster.members[one].start()


def leader_killed(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    cluster.members[leader].end(signal.SIGKILL)
    yield Told(one, "member-away", {leader: DEAD, one: WELL, two: WELL})
    cluster.members[leader].start()


def majority_killed(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    cluster.members[leader].end(signal.SIGKILL)
    cluster.members[one].end(signal.SIGKILL)
    yield Told(two, "no-leader", {leader: DEAD, one: DEAD, two: AWAY}, {two: "no leader"})
    cluster.members[leader].start()
    cluster.members[one].start()


def all_killed_at_once(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    for member in cluster.members.values():
        member.end(signal.SIGKILL)
    for member in cluster.members.values():
        member.start()
    yield Told(leader, "", {leader: WELL, one: WELL, two: WELL})


def follower_frozen(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    cluster.members[one].send(signal.SIGSTOP)
    yield Told(leader, "member-away", {leader: WELL, two: WELL}, {leader: "does not hear of"})
    add = ("rpcctl", "--timeout", "1s", f"ipc://{leader}", "call", "AddMember")
    wait_for(
        "the leader names the silent member before the deadline",
        lambda: "can't reach" in ground.run(*add, f"address=ipc://{one}.inside").stderr,
    )
    cluster.members[one].send(signal.SIGCONT)


def leader_frozen(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    cluster.members[leader].send(signal.SIGSTOP)
    yield Told(one, "member-away", {one: WELL, two: WELL})
    cluster.members[leader].send(signal.SIGCONT)


def leader_slow(ground: Ground) -> Iterator[Told]:
    """Stopped for 0.3 of each 0.45 seconds."""
    cluster, leader, one, two = cluster_of(ground)
    over = threading.Event()

    def slow() -> None:
        while not over.wait(0.15):
            cluster.members[leader].send(signal.SIGSTOP)
            time.sleep(0.3)
            cluster.members[leader].send(signal.SIGCONT)

    thread = threading.Thread(target=slow)
    thread.start()
    yield Told(one, "", {one: WELL, two: WELL})
    over.set()
    thread.join()


def restarted_one_by_one(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    for name in (one, two, leader):
        if name == leader:
            wait_for(  # it has just started, and may know no leader yet
                "the leader hands over",
                lambda: ground.kvctl(one, "cluster", "transfer").returncode == 0,
            )
        cluster.members[name].end()
        cluster.members[name].start()
        cluster.leader()
    yield Told(leader, "", {leader: WELL, one: WELL, two: WELL})


def removed_member_runs(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    cluster.do(leader, "cluster", "remove", f"ipc://{ground.folder}/{one}.inside")
    yield Told(
        one, "removed", {leader: WELL, one: AWAY, two: WELL}, backup={one: REFUSED, two: NEW}
    )
    cluster.members[one].end()
    ground.wipe(f"{one}.data")
    cluster.members[one].start()
    cluster.do(leader, "cluster", "add", f"ipc://{ground.folder}/{one}")


def majority_lost(ground: Ground) -> Iterator[Told]:
    """Two members, with their disks: the way out of the manual."""
    cluster, leader, one, two = cluster_of(ground)
    assert cluster.members[leader].put("kept")
    wait_for(
        "the last member has it, too",
        lambda: ground.kvctl(two, "get", "kept", "--max-age", "1h").returncode == 0,
    )
    for name in (leader, one):
        cluster.members[name].end(signal.SIGKILL)
        ground.wipe(f"{name}.data")
    yield Told(two, "no-leader", {two: AWAY}, {two: "no leader"})
    survivor = cluster.members[two]
    cluster.do(two, "snapshot", "--stale", "rescue")
    survivor.end()
    ground.wipe(f"{two}.data")
    command = survivor.command
    survivor.command = [*command, "--restore", "rescue", "--restore-wait-ms", "0"]
    survivor.start()
    survivor.command = command
    cluster.do(two, "cluster", "found")
    for name in (leader, one):
        cluster.members[name].start()
        cluster.do(two, "cluster", "add", f"ipc://{ground.folder}/{name}")
    assert cluster.do(two, "get", "kept").strip() == "x"


def etcd_killed(ground: Ground) -> Iterator[Told]:
    """Two of three members, behind a server that keeps nothing itself."""
    peers = [f"http://127.0.0.1:{ground.hold_port()}" for _ in range(3)]
    clients = [f"127.0.0.1:{ground.hold_port()}" for _ in range(3)]
    members = []
    for n, peer in enumerate(peers):
        command = ["etcd", "--name", f"etcd{n}", "--data-dir", f"etcd{n}.data"]
        command += ["--listen-client-urls", f"http://{clients[n]}"]
        command += ["--advertise-client-urls", f"http://{clients[n]}"]
        command += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]
        cluster = ",".join(f"etcd{i}={other}" for i, other in enumerate(peers))
        command += ["--initial-cluster", cluster]
        members.append(ground.start(f"etcd{n}", command))
    wait_for(
        "all have joined", lambda: all("ready to serve client" in one.log() for one in members)
    )
    addresses = ",".join(f"grpc://{client}" for client in clients)
    ground.kvd("front", "--engine", "etcd", "--etcd", addresses)
    members[0].end(signal.SIGKILL)
    members[1].end(signal.SIGKILL)
    yield Told("front", "store-away", {"front": AWAY}, {"front": "does not answer"})
    members[0].start()
    members[1].start()


# -- disks -------------------------------------------------------------------------


def disks_full(ground: Ground) -> Iterator[Told]:
    """Of the leader and a follower: no majority can take what grows."""
    disks = [ground.disk(f"{name}.data", "200M") for name in ("kv1", "kv2", "kv3")]
    cluster, leader, one, two = cluster_of(ground)
    fillers = [fill(disk) for disk in disks if disk.name != f"{two}.data"]
    cluster.members[leader].grow()
    yield Told(
        leader, "full", {leader: WELL, one: WELL, two: WELL}, {leader: "has little room left"}
    )
    for filler in fillers:
        filler.unlink()


def lone_disk_full(ground: Ground) -> Iterator[Told]:
    disk = ground.disk("alone.data", "200M")
    alone = ground.kvd("alone")
    filler = fill(disk)
    alone.grow()
    yield Told("alone", "full", {"alone": WELL}, {"alone": "the store is full"})
    filler.unlink()


def folder_deleted(ground: Ground) -> Iterator[Told]:
    """While the server runs: all that it has is kept by a snapshot alone."""
    alone = ground.kvd("alone")
    assert alone.put("kept")
    ground.wipe("alone.data")
    yield Told("alone", "store-gone", {"alone": WELL}, {"alone": "files were deleted"})
    assert ground.kvctl("alone", "snapshot", "rescue").returncode == 0
    assert not alone.put("later")
    alone.end()
    assert alone.log().count("loses its data when it exits") == 1
    command = alone.command
    alone.command = [*command, "--restore", "rescue", "--restore-wait-ms", "0"]
    alone.start()
    alone.command = command
    assert ground.kvctl("alone", "get", "kept").stdout == "x"


def follower_disk_still(ground: Ground) -> Iterator[Told]:
    """It writes nothing any more, and all else works: the member lacks a single entry."""
    cluster, leader, one, two = cluster_of(ground)
    with ground.still_disks(cluster.members[one]):
        assert cluster.members[leader].put()
        silent = "does not get on"
        yield Told(
            leader,
            "member-still",
            {leader: WELL, one: AWAY, two: WELL},
            {leader: silent, one: silent},
        )
        needed = ground.kvctl(leader, "cluster", "remove", f"ipc://{ground.folder}/{two}.inside")
        assert "silent or stalled" in needed.stderr, "the last member that works was removed"


def lone_disk_still(ground: Ground) -> Iterator[Told]:
    """Every change waits, and reads go on."""
    alone = ground.kvd("alone")
    with ground.still_disks(alone):
        assert not alone.put()
        yield Told("alone", "store-still", {"alone": WELL})


# -- old data, other places --------------------------------------------------------


def old_copy_restored(ground: Ground) -> Iterator[Told]:
    """Clients keep writing, so entries are pending when the member saves its vote again."""
    cluster, leader, one, two = cluster_of(ground)
    with cluster.members[leader].under_writes():
        for key in "bcdefghi":
            cluster.copy(one, "old")
            assert cluster.members[leader].put(key)
            assert cluster.do(one, "get", key) == "x"
            cluster.restore(one, "old")
            wait_for(f"{one} has caught up", cluster.members[one].get)
    yield Told(
        leader,
        "member-forgot",
        {leader: WELL, one: WELL, two: WELL},
        {leader: "had confirmed and has no more", one: "has forgotten what it had confirmed"},
    )
    assert cluster.do(one, "get", "i") == "x"
    cluster.members[leader].again()  # it would tell of that for an hour


def members_moved(ground: Ground) -> Iterator[Told]:
    """Each gets another address, one after the other, the leader last."""
    cluster, leader, one, two = cluster_of(ground)
    for name in (one, two, leader):
        cluster.members[name].end()
        cluster.move(name)
        cluster.await_listed(name, f"{name}.moved")
        yield Told(name, "", {leader: WELL, one: WELL, two: WELL})


def followers_moved_at_once(ground: Ground) -> Iterator[Told]:
    """Both find the leader, and have to find each other before it dies."""
    cluster, leader, one, two = cluster_of(ground)
    for name in (one, two):
        cluster.members[name].end()
    for name in (one, two):
        cluster.move(name)
    yield Told(leader, "", {leader: WELL, one: WELL, two: WELL})
    assert cluster.members[one].get() and cluster.members[two].get()  # they have that roster
    cluster.members[leader].end(signal.SIGKILL)
    yield Told(one, "member-away", {one: WELL, two: WELL})
    cluster.members[leader].start()


def moved_after_power_cut(ground: Ground) -> Iterator[Told]:
    """Its connections stay open, and nothing answers at its old address: that is no clone."""
    cluster, leader, one, two = cluster_of(ground)
    old = cluster.members[one]
    old.send(signal.SIGSTOP)
    shutil.copytree(ground.folder / f"{one}.data", ground.folder / "new.data")
    flags = ("--data", "new.data", "--peer-listen", f"ipc://{ground.folder}/new.inside")
    new = ground.kvd("new", "--engine", "raft", *flags)
    cluster.await_listed(leader, "new.inside")
    yield Told(leader, "", {leader: WELL, "new": WELL, two: WELL})
    assert "refuse" not in cluster.members[leader].log() + new.log()
    old.end(signal.SIGKILL)
    ground.running.remove(old)


def member_cloned(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground)
    cluster.copy(one, "twin")
    with cluster.twin("twin"):
        yield Told(
            leader,
            "member-cloned",
            {leader: WELL, one: WELL, two: WELL, "twin": AWAY},
            {leader: "twin.inside", one: "twin.inside", "twin": f"{one}.inside"},
        )
        added = ground.kvctl(leader, "cluster", "add", f"ipc://{ground.folder}/twin")
        assert "another program has the data" in added.stderr, "a clone was added"


def leader_cloned(ground: Ground) -> Iterator[Told]:
    """The clone greets all but its original, on whose word the doctor relies."""
    cluster, leader, one, two = cluster_of(ground)
    cluster.copy(one, "twin")
    wait_for(
        f"{one} leads",
        lambda: ground.kvctl(leader, "cluster", "transfer", f"ipc://{ground.folder}/{one}.inside")
        and cluster.leader() == one,
    )
    with cluster.twin("twin"):
        yield Told(one, "member-cloned", {leader: WELL, one: WELL, two: WELL, "twin": AWAY})


def majority_forgot(ground: Ground) -> Iterator[Told]:
    """Two go on without a change that the third one has: what the doctor advises saves it."""
    cluster, leader, one, two = cluster_of(ground)
    cluster.copy(one, "old")
    cluster.members[two].end()
    assert cluster.members[leader].put("kept") and cluster.members[leader].put("last")
    cluster.members[leader].end()
    cluster.restore(one, "old")
    cluster.members[two].start()
    wait_for("the two go on", cluster.members[two].put)
    cluster.members[leader].start()
    yield Told(leader, "stopped", {leader: AWAY}, backup={leader: REFUSED})
    advice = re.search(r"'kvctl (snapshot [^']*)'", ground.doctor(leader)[1][0].text)
    assert advice is not None
    cluster.do(leader, *advice.group(1).split())
    assert b"kept" in (ground.folder / "FILE").read_bytes()
    yield Told(two, "member-away", {one: WELL, two: WELL})
    cluster.do(two, "cluster", "remove", f"ipc://{ground.folder}/{leader}.inside")
    cluster.members[leader].end()
    ground.wipe(f"{leader}.data")
    cluster.members[leader].start()
    cluster.do(two, "cluster", "add", f"ipc://{ground.folder}/{leader}")


def leader_wakes_late(ground: Ground) -> Iterator[Told]:
    """A change that its client has given up does not come back over a newer one."""
    cluster, leader, one, two = cluster_of(ground)
    cluster.members[leader].send(signal.SIGSTOP)
    assert not cluster.members[leader].put("late", 1)
    wait_for("another one leads", lambda: cluster.members[one].put("late", 2))
    cluster.members[leader].send(signal.SIGCONT)
    yield Told(one, "", {leader: WELL, one: WELL, two: WELL})
    assert cluster.do(leader, "get", "late") == "xx"


# -- clocks ------------------------------------------------------------------------


def clocks_set(ground: Ground) -> Iterator[Told]:
    """That of the leader, two hours to and fro, then by more than a year."""
    cluster, leader, one, two = cluster_of(ground, clocks=True)
    for ahead in ("+2h", "-2h", "+400d"):
        (ground.folder / f"{leader}.clock").write_text(ahead)
        time.sleep(1.2)  # so long it may go by the old one
        yield Told(leader, "", {leader: WELL, one: WELL, two: WELL})
        assert cluster.members[leader].put("clock"), f"a clock that was set by {ahead}"


# -- networks ----------------------------------------------------------------------


def follower_deaf(ground: Ground) -> Iterator[Told]:
    """What others send to it is lost; it can still send."""
    cluster, leader, one, two = cluster_of(ground, links=True)
    cluster.link(one, up={"blackhole": True})
    yield Told(
        leader, "member-away", {leader: WELL, one: AWAY, two: WELL}, {leader: "does not hear of"}
    )
    cluster.link(one)


def leader_deaf(ground: Ground) -> Iterator[Told]:
    cluster, leader, one, two = cluster_of(ground, links=True)
    cluster.link(leader, up={"blackhole": True}, down={"blackhole": True})
    yield Told(one, "member-away", {leader: AWAY, one: WELL, two: WELL}, {leader: "no leader"})
    cluster.link(leader)


def links_late(ground: Ground) -> Iterator[Told]:
    """Members are a continent apart: an answer takes up to 0.6 seconds."""
    cluster, leader, one, two = cluster_of(ground, links=True)
    for name in cluster.names:
        cluster.link(name, up={"latency_ms": 150, "jitter_ms": 150})
    yield Told(leader, "", {leader: WELL, one: WELL, two: WELL})
    for name in cluster.names:
        cluster.link(name)


def messages_lost(ground: Ground) -> Iterator[Told]:
    """One in twenty between members, and as many come out of order, as no real TCP does.
    Leaders come and go meanwhile, so what is told changes by the second."""
    cluster, leader, one, two = cluster_of(ground, links=True, tcp=True)
    for name in cluster.names:
        cluster.link(name, up={"drop": 50, "reorder": 50}, down={"drop": 50, "reorder": 50})
    until = time.monotonic() + 15  # each loss can block writes for seconds
    keys = map(str, itertools.count())
    kept = []

    def write(name: str) -> None:
        while time.monotonic() < until:
            if cluster.members[name].put(key := next(keys)):
                kept.append(key)
            time.sleep(0.2)

    with ThreadPoolExecutor(6) as writers:
        list(writers.map(write, cluster.names * 2))
    wait_for("a message is lost", lambda: any(map(cluster.lost, cluster.names)))
    for name in cluster.names:
        cluster.link(name)
    yield Told(leader, "", {leader: WELL, one: WELL, two: WELL})
    for key in kept:
        assert cluster.do(two, "get", key).strip() == "x", f"{key} was acknowledged"


# -- tokens and certificates -------------------------------------------------------


def tokens_changed(ground: Ground) -> Iterator[Told]:
    """By the three steps of the manual: nobody notices, and the old one is void."""
    old, old_line = ground.new_token()
    new, new_line = ground.new_token()
    ground.write("tokens", old_line)
    ground.write("peer.token", old)
    ground.use_token(old)
    cluster, leader, one, two = cluster_of(ground)
    for file, *lines in [
        ("tokens", old_line, new_line),
        ("peer.token", new),
        ("tokens", new_line),
    ]:
        assert cluster.members[one].put("kept")
        ground.write(file, *lines)
        for member in cluster.members.values():
            member.reload()
    assert not cluster.members[one].put("kept"), "the old token still opens"
    ground.use_token(new)
    yield Told(two, "", {leader: WELL, one: WELL, two: WELL})
    cluster.members[one].again()


def wrong_file_reloaded(ground: Ground) -> Iterator[Told]:
    """The key of another certificate: the server goes on, and would not start again."""
    certificate(ground.folder / "server", life_s=90 * 86400)
    right = (ground.folder / "server.key").read_bytes()
    certificate(ground.folder / "other", life_s=90 * 86400)
    tls = ["--tls-cert", "server.pem", "--tls-key", "server.key"]
    alone = ground.kvd("alone", "--admin-listen", "https://127.0.0.1:0", *tls)
    (ground.folder / "server.key").write_bytes((ground.folder / "other.key").read_bytes())
    alone.reload_in_vain()
    yield Told("alone", "not-reloaded", {"alone": WELL}, {"alone": "all stays as it was"})
    (ground.folder / "server.key").write_bytes(right)
    alone.reload()


def certificate_ended(ground: Ground) -> Iterator[Told]:
    """That of the port for clients; the doctor comes by another one."""
    certificate(ground.folder / "server", life_s=86400, left_s=-60)
    tls = ["--tls-cert", "server.pem", "--tls-key", "server.key"]
    alone = ground.kvd("alone", "--admin-listen", "https://127.0.0.1:0", *tls)
    yield Told("alone", "certificate-ended", {"alone": WELL}, {"alone": "server.pem has ended"})
    certificate(ground.folder / "server", life_s=90 * 86400)
    alone.send(signal.SIGHUP)


def member_certificates_ended(ground: Ground) -> Iterator[Told]:
    """Connections go on, until one breaks: so there is time to renew them."""
    certificate(ground.folder / "member", life_s=90 * 86400)
    cluster, leader, one, two = cluster_of(ground, tls=True)
    certificate(ground.folder / "member", life_s=86400, left_s=-60)
    all_well = {leader: WELL, one: WELL, two: WELL}
    cluster.members[one].reload()
    yield Told(two, "certificate-ended", all_well, {one: "member.pem has ended"})
    for name in (leader, two):
        cluster.members[name].reload()
    yield Told(two, "certificate-ended", all_well, {two: "member.pem has ended"})
    certificate(ground.folder / "member", life_s=90 * 86400)
    for member in cluster.members.values():
        member.reload()
    for member in cluster.members.values():
        member.again()


# -- replicas ----------------------------------------------------------------------


def pair_of(ground: Ground, acknowledge: str) -> tuple[Program, Program]:
    first = f"ipc://{ground.folder}/first"
    second = f"ipc://{ground.folder}/second"
    replica = ground.kvd("second", "--role", "replica", "--of", first)
    flags = ["--role", "primary", "--ack", acknowledge, "--replica", second]
    primary = ground.kvd("first", *flags)
    replica.max_age_ms = primary.max_age_ms = 60_000  # either may be a replica
    followed = "\nkvd_replica_connected{replica=\"" + second + "\"} 1"
    wait_for("the replica follows", lambda: followed in primary.page("/metrics")[1])
    wait_for("it answers", replica.get)
    return primary, replica


def replica_killed(ground: Ground) -> Iterator[Told]:
    """Changes go on, and are on one disk only."""
    primary, replica = pair_of(ground, "async")
    wait_for("a put", primary.put)
    replica.end(signal.SIGKILL)
    yield Told("first", "replica-away", {"first": WELL}, {"first": "has left"})
    assert primary.put(), "a change under async"
    replica.start()


def needed_replica_killed(ground: Ground) -> Iterator[Told]:
    """No change is possible, nor is the latest state certain."""
    primary, replica = pair_of(ground, "semi-sync")
    wait_for("a put", primary.put)
    replica.end(signal.SIGKILL)
    yield Told("first", "replicas-missing", {"first": AWAY}, {"first": "has left"})
    replica.start()


def primary_killed(ground: Ground) -> Iterator[Told]:
    primary, replica = pair_of(ground, "semi-sync")
    wait_for("a put", primary.put)
    primary.end(signal.SIGKILL)
    yield Told("second", "no-primary", {"second": WELL}, {"second": "no primary"})
    result = ground.kvctl("second", "promote", "--ack", "async")
    assert result.returncode == 0, result.stderr
    yield Told("second", "replica-away", {"second": WELL})
    assert 'kvd_replica_connected{replica="ipc' in replica.page("/metrics")[1]
    primary.start()
    yield Told("second", "weakened", {"second": WELL})
    wait_for("semi-sync again", lambda: ground.kvctl("second", "promote", "--ack", "semi-sync").returncode == 0)


def primary_frozen(ground: Ground) -> Iterator[Told]:
    primary, replica = pair_of(ground, "async")
    wait_for("a put", primary.put)
    primary.send(signal.SIGSTOP)
    yield Told("second", "no-primary", {"second": WELL}, {"second": "not following"})
    primary.send(signal.SIGCONT)


def replica_disk_still(ground: Ground) -> Iterator[Told]:
    """It stays connected and confirms nothing, so nothing can be changed or read."""
    primary, replica = pair_of(ground, "semi-sync")
    with ground.still_disks(replica):
        assert not primary.put()
        yield Told("first", "replica-still", {"first": AWAY}, {"first": "does not get on"})
        yield Told("second", "store-still", {})


def copy_of(server: Program, copy: str) -> None:
    """Copy a server's directory between a stop and a start."""
    server.end()
    shutil.copytree(server.ground.folder / f"{server.name}.data", server.ground.folder / copy)
    server.start()


def set_back(server: Program, copy: str) -> None:
    """Start a server again from a copy."""
    server.end(signal.SIGKILL)
    server.ground.wipe(f"{server.name}.data")
    shutil.copytree(server.ground.folder / copy, server.ground.folder / f"{server.name}.data")
    server.start()


def keys_of(server: Program) -> set[str]:
    listed = server.ground.kvctl(server.name, "range", "--max-age", "1h").stdout
    return {line.split()[0] for line in listed.splitlines()}


def revision_of(server: Program) -> int:
    return int(json.loads(server.ground.kvctl(server.name, "--json", "status").stdout)["revision"])


def put_all(server: Program, *keys: str) -> None:
    for key in keys:
        wait_for(f"{server.name} takes {key}", lambda: server.put(key))


def primary_set_back(ground: Ground, paid: list[str], new: list[str]) -> tuple[Program, Program]:
    """Make a pair in which only the replica has `paid`, and only the primary has `new`."""
    primary, replica = pair_of(ground, "async")
    put_all(primary, "a")
    copy_of(primary, "old")
    put_all(primary, *paid)
    wait_for("the replica has all", lambda: revision_of(replica) == revision_of(primary))
    replica.end()
    set_back(primary, "old")
    put_all(primary, *new)
    replica.start()
    return primary, replica


def both_tell_divergence(ground: Ground) -> Iterator[Told]:
    for name in ("first", "second"):
        yield Told(name, "diverged", {}, {name: "diverged from"})
        text = ground.doctor(name)[1][0].text
        assert all(word in text for word in ("/first", "/second", "promote")), text


def old_primary_behind(ground: Ground) -> Iterator[Told]:
    """The replica has everything, so a plain promotion loses nothing."""
    primary, replica = primary_set_back(ground, ["paid"], [])
    yield from both_tell_divergence(ground)
    assert "second is the primary" in ground.kvctl("first", "promote").stdout
    wait_for("the old primary follows", lambda: keys_of(primary) == {"a", "paid"})


def old_primary_forked(
    ground: Ground, paid: list[str], new: list[str], winner: str
) -> Iterator[Told]:
    """Only the operator chooses between the two, and the loser saves its changes."""
    pair = primary_set_back(ground, paid, new)
    yield from both_tell_divergence(ground)
    refused = ground.kvctl(winner, "promote")
    assert refused.returncode == 1 and "--accept-loss" in refused.stderr, refused
    assert f"{winner} is the primary" in ground.kvctl(winner, "promote", "--accept-loss").stdout
    kept, lost, loser = (new, paid, "second") if winner == "first" else (paid, new, "first")
    wait_for("both agree", lambda: all(keys_of(server) == {"a", *kept} for server in pair))
    yield Told(loser, "orphans", {})
    (orphans,) = (ground.folder / f"{loser}.data").glob("orphans-*")
    assert re.findall(r"put (\S+)", orphans.read_text()) == lost
    orphans.unlink()


def old_primary_level(ground: Ground) -> Iterator[Told]:
    """The last 40 revisions are equal, which is more than the checksums cover."""
    yield from old_primary_forked(ground, ["paid"] + ["a"] * 40, ["new"] + ["a"] * 40, "first")


def old_primary_ahead(ground: Ground) -> Iterator[Told]:
    yield from old_primary_forked(ground, ["paid"], ["new", "newer"], "second")


def chosen_winner_hangs(ground: Ground) -> Iterator[Told]:
    """The operator's choice can't be sealed. The other's changes must not win instead."""
    pair = primary_set_back(ground, ["paid"], ["new"])
    ground.preload(pair[1], readable=False)
    yield from both_tell_divergence(ground)
    (ground.folder / "still-disk").touch()
    refused = ground.kvctl("second", "--timeout", "5s", "promote", "--accept-loss")
    (ground.folder / "still-disk").unlink()
    assert refused.returncode == 1 and "were chosen to win" in refused.stderr, refused
    promote = ("promote", "--accept-loss")
    wait_for("it wins", lambda: "second is the primary" in ground.kvctl("second", *promote).stdout)
    wait_for("both agree", lambda: all(keys_of(server) == {"a", "paid"} for server in pair))
    yield Told("first", "orphans", {})
    for orphans in (ground.folder / "first.data").glob("orphans-*"):
        orphans.unlink()


def old_primary_before_promotion(ground: Ground) -> Iterator[Told]:
    """The copy is of an earlier epoch than the replica's log."""
    primary, replica = pair_of(ground, "async")
    copy_of(primary, "old")
    assert ground.kvctl("first", "promote").returncode == 0
    put_all(primary, "paid")
    wait_for("the replica has it", lambda: keys_of(replica) == {"paid"})
    set_back(primary, "old")
    yield from both_tell_divergence(ground)
    assert "second is the primary" in ground.kvctl("first", "promote", "--accept-loss").stdout
    wait_for("the old primary follows", lambda: keys_of(primary) == {"paid"})


def old_replica_then_both(ground: Ground) -> Iterator[Told]:
    """An old replica catches up. Of two old copies, the replica's later one is kept."""
    primary, replica = pair_of(ground, "semi-sync")
    copy_of(primary, "oldest")
    put_all(primary, "a")
    copy_of(replica, "old")
    put_all(primary, "b")
    set_back(replica, "old")
    yield Told("first", "", {"first": WELL}, {"first": "had confirmed revision"})
    wait_for("the replica catches up", lambda: keys_of(replica) == {"a", "b"})
    primary.end()
    set_back(replica, "old")
    set_back(primary, "oldest")
    yield from both_tell_divergence(ground)
    yield Told("first", "diverged", {"first": AWAY})
    assert ground.kvctl("second", "promote").returncode == 0
    wait_for("the old primary follows", lambda: keys_of(primary) == {"a"})


def old_store_under_readers(ground: Ground) -> Iterator[Told]:
    """A watch and a cache survive a restart, and notice a fork that is ahead of them."""
    store = ground.kvd("store")
    cache = ground.kvd("cache", "--cache-of", f"ipc://{ground.folder}/store")

    def cached(key: str) -> str:
        return ground.kvctl("cache", "get", key, "--max-age", "1h").stdout

    put_all(store, "a")
    command = [ground.program("kvctl"), "--address", f"ipc://{ground.folder}/store"]
    command += ["--timeout", "60s", "watch", "--revision", "1", "--until-revision", "4"]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as watch:
        try:
            assert watch.stdout is not None and watch.stdout.readline().startswith("a")
            assert cached("paid") == ""
            copy_of(store, "old")
            put_all(store, "paid")
            assert watch.stdout.readline().startswith("paid")
            wait_for("the cache has it", lambda: cached("paid") == "x")
            send_signal(watch, signal.SIGSTOP)
            cache.send(signal.SIGSTOP)
            set_back(store, "old")
            put_all(store, "b", "c", "d")
            watch.send_signal(signal.SIGCONT)
            cache.send(signal.SIGCONT)
            printed, error = watch.communicate(timeout=60)
        finally:
            watch.kill()
    assert not printed and watch.returncode != 0, (printed, error)
    wait_for("the cache drops the lost change", lambda: cached("paid") == "" and cached("b") == "x")
    yield Told("store", "", {"store": WELL})


def set_back_under_cache(ground: Ground, store: Program, holder: Program) -> Iterator[Told]:
    """A cache misses that its store, whose data `holder` has, loses a change and then passes it."""
    put_all(store, "a")
    copy_of(holder, "old")
    put_all(store, "paid")
    cache = ground.kvd("cache", "--cache-of", f"ipc://{ground.folder}/store")

    def cached(key: str) -> str:
        return ground.kvctl("cache", "get", key, "--max-age", "1h").stdout

    assert cached("paid") == "x" and cached("b") == ""
    put_all(store, "b")
    wait_for("the cache follows", lambda: cached("b") == "x")
    cache.send(signal.SIGSTOP)
    store.end(signal.SIGKILL)
    set_back(holder, "old")
    if holder is not store:
        store.start()
    put_all(store, *"cdefghij")
    cache.send(signal.SIGCONT)
    wait_for("the cache drops the lost change", lambda: cached("paid") == "" and cached("c") == "x")
    yield Told("store", "", {"store": WELL})


def old_cluster_under_cache(ground: Ground) -> Iterator[Told]:
    flags = ["--engine", "raft", "--data", "store.data", "--log-size", "16M", "--map-size", "16M"]
    store = ground.kvd("store", *flags, "--peer-listen", f"ipc://{ground.folder}/store.inside")
    assert ground.kvctl("store", "cluster", "found").returncode == 0
    yield from set_back_under_cache(ground, store, store)


def old_etcd_under_cache(ground: Ground) -> Iterator[Told]:
    etcd = Etcd(ground)
    yield from set_back_under_cache(ground, ground.kvd("store", *etcd.kvd_flags), etcd.server)


def cache_without_store(ground: Ground) -> Iterator[Told]:
    """It goes on showing what it has to those who take that."""
    store = ground.kvd("store")
    cache = ground.kvd("cache", "--cache-of", f"ipc://{ground.folder}/store")
    cache.max_age_ms = 600_000
    assert store.put() and cache.get()
    store.end(signal.SIGKILL)
    yield Told("cache", "store-away", {"cache": WELL})
    store.start()


# -- backups -----------------------------------------------------------------------


def cut_off_for_a_minute(ground: Ground) -> Iterator[Told]:
    """A member without the others, and a replica without its primary."""
    cluster, leader, one, two = cluster_of(ground)
    primary, replica = pair_of(ground, "async")
    ground.preload(cluster.members[two], replica)
    wait_for("a put", primary.put)
    yield Told(two, "", {}, backup={two: NEW, "second": NEW})
    lost = (primary, cluster.members[leader], cluster.members[one])
    for server in lost:
        server.end(signal.SIGKILL)
    yield Told(two, "no-leader", {}, backup={two: WARNED, "second": WARNED})
    ground.skip_minute()
    yield Told(two, "no-leader", {two: AWAY}, backup={two: REFUSED, "second": REFUSED})
    assert replica.ready() == WELL
    for server in lost:
        server.start()
    yield Told(two, "", {}, backup={two: NEW, "second": NEW})


def disk_still_for_a_minute(ground: Ground) -> Iterator[Told]:
    """The member hears its leader all the time, and its store gets older all the same."""
    cluster, leader, one, two = cluster_of(ground)
    with ground.still_disks(cluster.members[one]):
        assert cluster.members[leader].put()
        wait_for(f"{one} knows that it lags", lambda: cluster.members[one].ready() == AWAY)
        ground.skip_minute()
        time.sleep(1)  # let heartbeats arrive, which must not make the store count as new
        yield Told(leader, "member-still", {leader: WELL, one: AWAY}, backup={one: REFUSED})


def lone_disk_still_for_a_minute(ground: Ground) -> Iterator[Told]:
    """A backup that waited for ever would tell nobody."""
    alone = ground.kvd("alone")
    with ground.still_disks(alone):
        assert not alone.put()
        yield Told("alone", "store-still", {})
        threading.Timer(1, ground.skip_minute).start()  # while the backup waits
        yield Told("alone", "store-still", {}, backup={"alone": REFUSED})
        assert alone.ready() == WELL


# -- no reads for 30 s -------------------------------------------------------------

STUCK = "unable to answer reads for 30 s"
RECOVERED = "answers reads again"


def await_stuck(member: Program) -> None:
    """Wait, without calling it, until the member is not ready but still counts as alive."""
    wait_for(f"{member.name} reports that it is stuck", lambda: STUCK in member.log())
    assert member.ready() == AWAY and member.page("/healthz")[0] == WELL


def member_hangs(ground: Ground) -> Iterator[Told]:
    """It saves a new term on a disk that hangs."""
    cluster, leader, one, two = cluster_of(ground)
    with ground.still_disks(cluster.members[one]):
        transfer = ("cluster", "transfer", f"ipc://{ground.folder}/{two}.inside")
        wait_for(f"{two} leads", lambda: ground.kvctl(two, *transfer).returncode == 0)
        await_stuck(cluster.members[one])
    yield Told(two, "", {one: WELL}, {one: RECOVERED})


def first_entry_hangs(ground: Ground) -> Iterator[Told]:
    """All members reply, but reads wait for the new leader's first entry, which nobody can write."""
    cluster, leader, one, two = cluster_of(ground)
    ground.preload(*cluster.members.values())
    # A transfer needs an heir that has every entry, and a restart appends some.
    for name in (*cluster.followers(), cluster.leader()):
        wait_for(f"{name} has a session", cluster.members[name].put)
    for name, member in cluster.members.items():
        wait_for(f"{name} has every entry", member.get)
    with ground.still_disks(part="log"):
        heir = cluster.followers()[0]
        transfer = ("cluster", "transfer", f"ipc://{ground.folder}/{heir}.inside")
        wait_for("a transfer blocks reads",
                 lambda: ground.kvctl(heir, *transfer) and not cluster.members[heir].get())
        for member in cluster.members.values():
            await_stuck(member)
            assert not member.get()
    yield Told(leader, "", {leader: WELL, one: WELL, two: WELL}, {one: RECOVERED})


def follower_mute(ground: Ground) -> Iterator[Told]:
    """It hears its leader and lacks no entry, but can't ask which entries a read needs."""
    cluster, leader, one, two = cluster_of(ground)
    address = ground.folder / f"{leader}.inside"
    assert all(cluster.members[name].put() for name in (leader, two, one))  # no entry is pending
    cluster.members[one].end()
    hidden = address.rename(ground.folder / "hidden")
    cluster.members[one].start()
    await_stuck(cluster.members[one])
    assert not cluster.members[one].get()
    hidden.rename(address)
    yield Told(leader, "", {one: WELL}, {one: RECOVERED})


def members_not_stuck(ground: Ground) -> Iterator[Told]:
    """Idle, lagging, paused, full or unable to write: none of these is a hang."""

    def only_member(name: str) -> Program:
        flags = ["--engine", "raft", "--data", f"{name}.data", "--map-size", "16M"]
        member = ground.kvd(name, *flags, "--peer-listen", f"ipc://{ground.folder}/{name}.inside")
        assert ground.kvctl(name, "cluster", "found").returncode == 0
        wait_for(f"{name} takes changes", member.put)
        return member

    paused, full, still = map(only_member, ("paused", "full", "still"))
    full.grow()
    cluster, leader, one, two = cluster_of(ground, links=True)
    cluster.members[one].end()
    for n in range(100):
        assert cluster.members[leader].put(f"k{n}", 100_000)
    cluster.link(one, up={"bytesPerS": 100_000})  # for entries
    cluster.link(leader, down={"bytesPerS": 100_000})  # for a full copy
    cluster.members[one].start()
    with ground.still_disks(still):
        paused.send(signal.SIGSTOP)
        assert not still.put()
        time.sleep(32)
        paused.send(signal.SIGCONT)
        below_100 = re.compile(r"(?m)^kvd_store_revision \d\d?$")
        wait_for(f"{one} still lags", lambda: below_100.search(cluster.members[one].page("/metrics")[1]))
        wait_for(f"{one} is ready", lambda: cluster.members[one].ready() == WELL, 10)
        cluster.link(one)
        cluster.link(leader)
        yield Told(leader, "", {name: WELL for name in (*cluster.names, "paused", "full", "still")})
    for server in ground.running:
        assert STUCK not in server.log(), server.name


# These mostly wait, so they happen beside the others.
WAITING = (cut_off_for_a_minute, disk_still_for_a_minute, lone_disk_still_for_a_minute,
           replica_disk_still, lone_disk_still, moved_after_power_cut, member_cloned,
           leader_cloned, member_hangs, first_entry_hangs, follower_mute, members_not_stuck,
           chosen_winner_hangs)

PARTS: list[list[Accident]] = [
    [follower_killed, leader_deaf, disks_full, clocks_set, replica_killed, follower_frozen,
     majority_lost, messages_lost, folder_deleted, old_copy_restored, majority_forgot,
     cut_off_for_a_minute, lone_disk_still, old_primary_behind, old_primary_level, member_hangs,
     first_entry_hangs, old_cluster_under_cache, old_etcd_under_cache],
    [leader_killed, follower_deaf, lone_disk_full, certificate_ended, links_late, primary_killed,
     leader_slow, follower_disk_still, tokens_changed, wrong_file_reloaded, primary_frozen,
     member_cloned, leader_cloned, disk_still_for_a_minute, moved_after_power_cut,
     old_primary_ahead, old_primary_before_promotion, follower_mute],
    [majority_killed, all_killed_at_once, needed_replica_killed, leader_frozen,
     restarted_one_by_one, removed_member_runs, etcd_killed, member_certificates_ended,
     cache_without_store, members_moved, leader_wakes_late, followers_moved_at_once,
     lone_disk_still_for_a_minute, replica_disk_still, old_replica_then_both,
     old_store_under_readers, members_not_stuck, chosen_winner_hangs],
]


# -- judging -----------------------------------------------------------------------


def fault_of(ground: Ground, told: Told) -> str:
    """What is not told as it should be; "" if all is."""
    return next(filter(None, (sentence(ground, told) for sentence in SENTENCES)), "")


def await_told(ground: Ground, told: Told) -> None:
    fault = [""]

    def look() -> bool:
        fault[0] = fault_of(ground, told)
        return not fault[0]

    try:
        wait_for("the right is told", look, 30)
    except AssertionError as error:
        raise AssertionError(f"{error}; {fault[0]}") from None


def happen(accident: Accident, programs: Path) -> None:
    started = time.monotonic()
    with open_ground(accident.__name__, programs) as ground:
        at = ""
        for told in accident(ground):
            await_told(ground, told)
            at = told.at
        servers = [program for program in ground.running if program.http]
        wait_for(f"{at} takes changes", lambda: any(server.put() for server in servers))
        await_told(ground, Told(at, "", {server.name: WELL for server in servers}))
    say(f"{accident.__name__}: {time.monotonic() - started:.1f} s")


def main() -> None:
    own_mounts()
    part = sys.argv[2] if len(sys.argv) > 2 else "all"
    wanted = [
        accident
        for number, accidents in enumerate(PARTS, 1)
        for accident in accidents
        if part in ("all", f"{number}/3", accident.__name__)
    ]
    assert wanted, f"there is no accident {part}"
    n = int(sys.argv[3]) if len(sys.argv) > 3 else len(wanted)
    accidents = list(itertools.islice(itertools.cycle(wanted), n))
    programs = Path(sys.argv[1])
    with ThreadPoolExecutor(3) as beside:
        waiting = [beside.submit(happen, one, programs) for one in accidents if one in WAITING]
        for accident in accidents:
            if accident not in WAITING:
                happen(accident, programs)
        for future in waiting:
            future.result()
    fail_if_late()


main()
