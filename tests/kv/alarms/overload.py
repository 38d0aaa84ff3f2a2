"""An overloaded store acknowledges what it stores: alone, with a replica, and as a cluster.

usage: overload.py PROGRAMS [SECONDS]

The disks take under 100 puts a second, and 300 come. The test counts for SECONDS at a time.
"""

import re
import signal
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ground import Cluster, Ground, Program, open_ground, say, wait_for

SECONDS = float(sys.argv[2]) if len(sys.argv) > 2 else 5
ACKNOWLEDGED = 'rpcrt_server_calls_total{method="/kv.v1.Kv/Put",code="OK"}'
TIMED_OUT = 'rpcrt_server_calls_total{method="/kv.v1.Kv/Put",code="DEADLINE_EXCEEDED"}'
REJECTED = 'rpcrt_server_calls_total{method="/kv.v1.Kv/Put",code="UNAVAILABLE"}'


def metric(server: Program, name: str) -> float:
    status, page = server.page("/metrics", 60)
    assert status == 200
    found = re.search(rf"^{re.escape(name)} (\S+)$", page, re.MULTILINE)
    return float(found[1]) if found else 0


def alone(ground: Ground) -> Program:
    server = ground.kvd("kv")
    ground.preload(server)
    return server


def slow_replica(ground: Ground) -> Program:
    replica = ground.kvd("second", "--role", "replica", "--of", f"ipc://{ground.folder}/first")
    ground.preload(replica, readable=False)
    return ground.kvd("first", "--role", "primary", "--ack", "all", "--replica", f"ipc://{ground.folder}/second",
                      "--confirm-ms", "2000")


def cluster(ground: Ground) -> Program:
    members = Cluster(ground, map_size="1G")
    ground.preload(*members.members.values())
    return members.members[members.followers()[0]]


def overload(build: Callable[[Ground], Program]) -> None:
    with open_ground(build.__name__, Path(sys.argv[1])) as ground:
        server = build(ground)
        wait_for("the store takes writes", server.put)
        term = metric(server, "kvd_cluster_term")
        (ground.folder / "narrow-disk").touch()
        timeout = "30s" if build is slow_replica else "2s"  # there, the primary gives up first
        load = ground.flood(server.name, timeout=timeout)
        wait_for("writes are shed", lambda: metric(server, "kvd_writes_shed_total") > 0, 60)

        def wastes_little() -> bool:
            good, stored = metric(server, ACKNOWLEDGED), metric(server, "kvd_store_revision")
            time.sleep(SECONDS)
            good, stored = metric(server, ACKNOWLEDGED) - good, metric(server, "kvd_store_revision") - stored
            elections = metric(server, "kvd_cluster_term") - term
            say(f"{build.__name__}: {good:.0f} acknowledged, {stored:.0f} stored, {elections:.0f} elections")
            return good >= 100 and good >= 0.8 * stored

        wait_for("stored writes are acknowledged", wastes_little, 120)
        assert metric(server, REJECTED) > 0
        load.end(signal.SIGKILL)
        ground.running.remove(load)
        wait_for("the store recovers", lambda: ground.kvctl(server.name, "--timeout", "2s", "put", "a", "b").returncode == 0)


def failover() -> None:
    """A client stays with a primary that sheds its writes, and leaves one whose disk hangs."""
    with open_ground("failover", Path(sys.argv[1])) as ground:
        replica = ground.kvd("second", "--role", "replica", "--of", f"ipc://{ground.folder}/first")
        primary = ground.kvd("first", "--role", "primary", "--ack", "async", "--replica", f"ipc://{ground.folder}/second")
        ground.preload(primary)
        (ground.folder / "narrow-disk").touch()
        ground.flood("first", "second")

        def stays() -> bool:
            strays, shed = metric(replica, REJECTED), metric(primary, REJECTED)
            wait_for("writes are shed", lambda: metric(primary, REJECTED) > shed + 500)
            return metric(replica, REJECTED) == strays

        wait_for("the client stays", stays)
        strays = metric(replica, REJECTED)
        (ground.folder / "still-disk").touch()
        wait_for("the client leaves", lambda: metric(replica, REJECTED) > strays)
        (ground.folder / "still-disk").unlink()


def no_shedding() -> None:
    with open_ground("no-shedding", Path(sys.argv[1])) as ground:
        server = ground.kvd("kv", "--no-shedding")
        ground.preload(server)
        (ground.folder / "narrow-disk").touch()
        ground.flood("kv")
        wait_for("writes time out", lambda: metric(server, TIMED_OUT) + metric(server, REJECTED) > 3000)
        assert metric(server, REJECTED) == 0


with ThreadPoolExecutor(5) as pool:
    others = [pool.submit(check) for check in (failover, no_shedding)]
    list(pool.map(overload, (alone, slow_replica, cluster)))
    for other in others:
        other.result()
