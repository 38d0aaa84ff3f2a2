"""Each sentence by which a store calls something good, and how to find it false.

A false "well" is a fault like a lost change. So accidents.py asks all of these in the middle of
every accident, and after it. Each returns what is wrong, or "". Sentences that need other tools
have tests of their own:

  an acknowledged change is kept          cluster, replication, disk, linear, sim
  a read shows the latest state, or       cluster, replication, cache, linear
    one that is no older than it says
  "sound", by kvctl check                 kv, disk
  "I hold the lock", by kvctl lock        kv
  no alert fires                          alerts
"""

import json
from collections.abc import Callable
from dataclasses import dataclass, field

from ground import PATIENCE_S, Ground, Program

WELL = 200
AWAY = 503
DEAD = 0

NEW = "made without a word"
WARNED = "made with a warning"
REFUSED = "refused"


@dataclass
class Told:
    """What has to be told in the middle of an accident."""

    at: str  # the server whose doctor is asked
    finding: str  # that comes first; "" if all is well, or only slow
    ready: dict[str, int]  # of servers, by name
    log: dict[str, str] = field(default_factory=dict)  # a piece of it
    backup: dict[str, str] = field(default_factory=dict)  # what becomes of one


def servers_of(ground: Ground) -> dict[str, Program]:
    return {program.name: program for program in ground.running}


def all_is_well(ground: Ground, told: Told) -> str:
    """By kvctl doctor, its exit codes 0 and 3, and "well" in its JSON."""
    exit_code, findings = ground.doctor(told.at)
    first = findings[0].what if findings and exit_code != 3 else ""
    if first != told.finding:
        return f"the doctor at {told.at}: {first or 'all is well'}: {findings}"
    return ""


def all_members_are_judged(ground: Ground, told: Told) -> str:
    """Whichever member of a cluster the doctor asks."""
    for name, ready in told.ready.items():
        if told.finding.startswith("member-") and name != told.at and ready == WELL:
            if ground.doctor(name)[0] != 1:
                return f"the doctor at {name} does not find {told.finding}"
    return ""


def it_is_ready(ground: Ground, told: Told) -> str:
    """By /readyz, the health of readiness and rpcrt_server_ready: so it can be read."""
    for name, wanted in told.ready.items():
        server = servers_of(ground)[name]
        got = server.ready()
        if got != wanted:
            return f"/readyz of {name}: {got}"
        if wanted != DEAD and server.says_ready() != {wanted == WELL}:
            return f"health, /metrics and /readyz of {name} differ"
        if wanted == WELL and not server.get():
            return f"{name} is ready, and can't be read"
    return ""


def the_log_is_quiet(ground: Ground, told: Told) -> str:
    for name, piece in told.log.items():
        if piece not in servers_of(ground)[name].log():
            return f"the log of {name} has no '{piece}'"
    return ""


def the_backup_is_made(ground: Ground, told: Told) -> str:
    """By exit code 0 of kvctl snapshot, as cron runs it: one that fails deletes nothing."""
    folder = ground.folder / "backups"
    folder.mkdir(exist_ok=True)
    for name, wanted in told.backup.items():
        before = set(folder.iterdir())
        result = ground.kvctl(name, "snapshot", "--keep", "1", "backups", timeout=PATIENCE_S)
        got = REFUSED if result.returncode != 0 else WARNED if result.stderr else NEW
        if got != wanted:
            return f"a backup at {name} is {got}: {result.stderr}"
        assert got != REFUSED or set(folder.iterdir()) == before, "a failed backup has deleted one"
    return ""


def members_are_there(ground: Ground, told: Told) -> str:
    """By kvctl cluster status: while all is well, each runs at the address that it shows."""
    if told.finding or "raft" not in servers_of(ground)[told.at].command:
        return ""
    result = ground.kvctl(told.at, "--json", "cluster", "status")
    if result.returncode != 0:
        return f"cluster status at {told.at}: {result.stderr}"
    running = [one.command for one in ground.running if one.process is not None]
    for member in json.loads(result.stdout)["members"]:
        if not any(member["address"] in command for command in running):
            return f"cluster status at {told.at} shows {member['address']}"
    return ""


SENTENCES: list[Callable[[Ground, Told], str]] = [
    all_is_well,
    all_members_are_judged,
    it_is_ready,
    the_log_is_quiet,
    the_backup_is_made,
    members_are_there,
]
