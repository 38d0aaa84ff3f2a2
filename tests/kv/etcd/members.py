"""Test several kvd on three etcd members, one of which lags.

    members.py PROGRAMS ETCD_TESTS [all]

The server `near` uses the two quick members, and `far` the lagging one. So a call to `far` that follows
a write at `near` always finds its member behind. The server `both` uses all three, as in production.
"""

import base64
import itertools
import json
import os
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "alarms"))
from ground import fail_if_late, open_ground, say, wait_for

MEMBERS = (1, 2, 3)
LAGGING = 3
LAG_MS, LONG_LAG_MS, CONTRACT_LAG_MS = 20, 150, 3
SHORT_CONTRACT = [f"--rule=*{word}*" for word in ("transaction", "operation", "compare", "list")]


def encode(text):
    return base64.b64encode(text.encode()).decode()


KEY, OTHER = encode("key"), encode("other")
READ, PUT = {"range": {"key": KEY}}, {"put": {"key": OTHER}}
LISTS = {
    "nothing": [],
    "read": [READ],
    "put": [PUT],
    "delete": [{"deleteRange": {"key": OTHER}}],
    "delete of an empty interval": [{"deleteRange": {"key": OTHER, "end": OTHER}}],
    "put and read": [PUT, READ],
}


def start_members(ground):
    """Return the members' client addresses.

    A member receives on the connections that it dials, to socket files in its own folder. In the
    lagging member's folder, those are proxies. Its long election timeout keeps it from leading.
    """
    homes = {n: ground.folder / f"etcd{n}" for n in MEMBERS}
    for n, home in homes.items():
        home.mkdir()
        ground.homes[f"etcd{n}"] = home
    for n, peer in itertools.permutations(MEMBERS, 2):
        link, target = (homes[it] / f"localhost:{peer}" for it in (n, peer))
        if n == LAGGING:
            command = ["rpcproxy", "--listen", f"ipc://{link}", "--target", f"ipc://{target}"]
            ground.start(f"proxy{peer}", [*command, "--control", f"ipc://faults{peer}"])
        else:
            link.symlink_to(target)
    members, addresses = [], []
    for n in MEMBERS:
        address = f"127.0.0.1:{ground.hold_port()}"
        command = ["etcd", "--name", str(n), "--data-dir", "data", "--pre-vote", "--unsafe-no-fsync"]
        command += ["--initial-cluster", ",".join(f"{it}=unix://localhost:{it}" for it in MEMBERS)]
        command += ["--election-timeout", "50000" if n == LAGGING else "3000"]
        command += ["--initial-election-tick-advance=false"] * (n == LAGGING)
        for flag in ("listen-peer", "initial-advertise-peer", "listen-client", "advertise-client"):
            command += [f"--{flag}-urls", f"unix://localhost:{n}" if "peer" in flag else f"http://{address}"]
        members.append(ground.start(f"etcd{n}", command))
        addresses.append(f"grpc://{address}")
    wait_for("etcd is ready", lambda: all("ready to serve client" in it.log() for it in members))
    return addresses


def set_lag(ground, lag_ms):
    faults = json.dumps({"faults": {"down": {"latencyMs": lag_ms}}})
    for peer in set(MEMBERS) - {LAGGING}:
        ground.do("rpcctl", f"ipc://faults{peer}", "call", "SetFaults", faults)


def call(server, method, code=None, **fields):
    """Return the reply, which must have the error `code`, or none."""
    headers = {"content-type": "application/json"}
    request = urllib.request.Request(f"{server.http}/kv.v1.{method}", json.dumps(fields).encode(), headers)
    try:
        with urllib.request.urlopen(request) as response:
            reply = json.load(response)
    except urllib.error.HTTPError as error:
        reply = json.load(error)
    assert reply.get("code") == code, f"{server.name}: {method} {fields}: {reply}"
    return reply


def revision_of(reply):
    return int(reply["header"]["revision"])


def check_shapes(near, far):
    """Check that a transaction of each shape sees the put before it."""
    for shape in itertools.product(("EQUAL", "NOT_EQUAL", None), LISTS, LISTS):
        relation, then, otherwise = shape
        value = encode(str(shape))
        compares = [{"key": KEY, "result": relation, "value": value}] if relation else []
        put = call(near, "Kv/Put", key=KEY, value=value)
        reply = call(far, "Kv/Txn", compares=compares, then=LISTS[then], otherwise=LISTS[otherwise])
        succeeds, replies = relation != "NOT_EQUAL", reply.get("replies", [])
        why = f"{shape} after {put}: {reply}"
        assert reply.get("succeeded", False) == succeeds and revision_of(reply) >= revision_of(put), why
        assert list(map(list, replies)) == list(map(list, LISTS[then if succeeds else otherwise])), why
        assert all(it["range"]["entries"][0]["value"] == value for it in replies if "range" in it), why
    say("ok    every shape of transaction")


def check_past_reads(ground, near, far, address):
    """Check that a write beside a read of another revision happens at all members, or at none."""
    compacted, kept, _ = (revision_of(call(near, "Kv/Put", key=KEY, value=encode(it))) for it in "abc")
    ground.do("etcdctl", "--endpoints", address.removeprefix("grpc://"), "compact", str(kept))
    for revision, name, succeeds in itertools.product((kept, compacted, 10**9), ("then", "otherwise"), (True, False)):
        compares = [{"key": KEY, "result": "GREATER" if succeeds else "EQUAL", "version": 0}]
        operations = [PUT, {"range": {"key": KEY, "revision": revision}}, READ]
        runs = succeeds == (name == "then")
        call(near, "Kv/DeleteRange", key=OTHER)
        if runs and revision != kept:
            call(far, "Kv/Txn", "out_of_range", compares=compares, **{name: operations})
        else:
            replies = call(far, "Kv/Txn", compares=compares, **{name: operations}).get("replies", [])
            values = [it["range"]["entries"][0]["value"] for it in replies[1:]]
            assert values == [encode("b"), encode("c")] * runs, replies
        for server in (near, far):
            page = call(server, "Kv/Range", key=OTHER)
            assert ("entries" in page) == (runs and revision == kept), f"{operations} left {page} at {server.name}"
    say("ok    reads of other revisions beside writes")


def check_compacted_delete(ground, near, address):
    """Check that a watch from the compacted revision fails. Older etcd would leave out its delete."""
    call(near, "Kv/Put", key=KEY, value=encode("a"))
    deleted = revision_of(call(near, "Kv/DeleteRange", key=KEY))
    ground.do("etcdctl", "--endpoints", address.removeprefix("grpc://"), "compact", "--physical", str(deleted))
    later = revision_of(call(near, "Kv/Put", key=KEY, value=encode("later")))
    watch = ("near", "watch", "key", "--until-revision", str(later), "--revision")
    gap, whole = (ground.kvctl(*watch, str(it)) for it in (deleted, deleted + 1))
    assert gap.returncode != 0 and f"only those after {deleted}" in gap.stderr, gap
    assert whole.returncode == 0 and "later" in whole.stdout, whole
    say("ok    a watch skips no compacted delete")


def check_contract(ground, *words):
    report = ground.do("rpcrt-contract", "--timeout=60s", "kv", *words)
    say(f"ok    {' '.join(words)}: {report.splitlines()[-1]}")


def main():
    programs, tests, is_wide = Path(sys.argv[1]), sys.argv[2], sys.argv[3:] == ["all"]
    with open_ground("members", programs) as ground:
        addresses = start_members(ground)
        near, far, _ = (
            ground.kvd(name, "--engine", "etcd", "--etcd", ",".join(members))
            for name, members in (("near", addresses[:2]), ("far", addresses[2:]), ("both", addresses))
        )
        environment = {**os.environ, "CONTRACT_ETCD": ",".join(addresses)}
        environment.update(KVD=ground.program("kvd"), KVCTL=ground.program("kvctl"))
        for lag_ms in (LAG_MS, LONG_LAG_MS) if is_wide else (LAG_MS,):
            set_lag(ground, lag_ms)
            check_shapes(near, far)
            check_past_reads(ground, near, far, addresses[0])
            subprocess.run([tests, "--filter", "etcd_members/*"], env=environment, check=True)
        set_lag(ground, CONTRACT_LAG_MS)
        check_compacted_delete(ground, near, addresses[0])
        check_contract(ground, "ipc://near", "ipc://far", "--level=together")
        check_contract(ground, "ipc://both", *(["--level=all"] if is_wide else SHORT_CONTRACT))
    fail_if_late()


main()
