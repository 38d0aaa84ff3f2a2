"""kvd alone and in a cluster, and its backups. No acknowledged write may get lost."""
import base64
import errno
from collections.abc import Callable
from functools import partial
from signal import SIGKILL, SIGTERM

from calls import PATIENT, Json, daemon, request, try_daemon
from faults import SHORT
from run import Process, Run, Scenario, Wrong

KVD = ('kvd', '--no-auth', '--map-size', '32M')
RAFT = ('--engine', 'raft', '--log-size', '16M', '--election-ms', '200', '--heartbeat-ms', '40')


def b64(data: bytes) -> str:
    return base64.b64encode(data).decode()


class Ledger:
    """Writes to a store, and tracks which values each key may have. None means no value."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.allowed: dict[str, set[str | None]] = {}
        self.in_doubt: set[tuple[str, str | None]] = set()  # a failed write may take effect at any time
        self.n = 0

    def write(self, server: Process, method: str, body: Json, changes: dict[str, str | None]) -> bool:
        done = request(self.run, server.http, f'/kv.v1.Kv/{method}', body) is not None
        for key, value in changes.items():
            self.allowed[key] = {value} if done else {value, *self.allowed.get(key, {None})}
        if not done:
            self.in_doubt.update(changes.items())
        return done

    def put(self, server: Process, key: bytes, size: int = 20) -> bool:
        self.n += 1
        value = b64(b'%07d ' % self.n * (size // 8))
        return self.write(server, 'Put', {'key': b64(key), 'value': value}, {b64(key): value})

    def check(self, server: Process) -> bool:
        reply = request(self.run, server.http, '/kv.v1.Kv/Range', {'key': b64(b'a'), 'end': b64(b'z')})
        if reply is None:
            return False
        found = {entry['key']: entry['value'] for entry in reply.get('entries', [])}
        for key in {*found, *self.allowed}:
            if found.get(key) not in self.allowed.get(key, {None}) and (key, found.get(key)) not in self.in_doubt:
                raise Wrong('lost', f'key {base64.b64decode(key)!r} is {found.get(key)!s:.20}')
        if found.get(b64(b't1')) != found.get(b64(b't2')):
            raise Wrong('wrong', 'half of a transaction')
        return True

    def work(self, server: Process) -> bool:
        value = b64(b'txn %d' % self.n)
        pair: dict[str, str | None] = {b64(b't1'): value, b64(b't2'): value}
        return all([
            self.put(server, b'a'), self.put(server, b'b', 100000), self.put(server, b'c'),
            self.write(server, 'Txn', {'then': [{'put': {'key': key, 'value': value}} for key in pair]}, pair),
            self.write(server, 'DeleteRange', {'key': b64(b'c')}, {b64(b'c'): None}),
            self.put(server, b'a'), self.check(server)])

    def reopen(self, *argv: str) -> None:
        """Restart the store without a fault. It must have everything, and accept writes."""
        self.run.lift()
        server = daemon(self.run, *argv)
        self.run.until(lambda: self.check(server) and self.put(server, b'd'), 'lost')


def may_stop(run: Run) -> bool:
    """Return whether the fault leaves the disk's state unknown.

    A write to the journal, the Raft log or LMDB's meta page is a sync too, so even ENOSPC counts there.
    """
    if not run.fault or run.fault.kind in ('send', 'recv'):
        return False
    syncs = any('MDB_PANIC' in error or 'write the log: Input/output' in error for error in run.errors)
    syncs |= run.struck_in()[:1] == ['lmdb_in_place_write']
    return run.fault.error in (errno.EIO, SHORT) or run.fault.kind == 'sync' or (
        run.fault.error == errno.ENOSPC and syncs)


def survive_disk(run: Run, work: Callable[[], bool]) -> None:
    """Like Run.survive(), but don't wait for a store that says that it has stopped."""
    def works_or_stopped() -> bool:
        before = len(run.errors)
        if run.remarks or work():
            return True
        for error in run.errors[before:]:
            if 'has stopped' in error:
                run.remarks.append(('fail-stop' if may_stop(run) else 'dead', error))
        return bool(run.remarks)

    run.survive(works_or_stopped)


def new_store(run: Run) -> None:
    def work(server: Process) -> bool:
        fine = ledger.check(server) & ledger.work(server)
        run.sleep(0.35)  # an idle store makes a checkpoint
        return fine & ledger.put(server, b'e')

    ledger = Ledger(run)
    if server := try_daemon(run, *KVD, '--data', 'data', victim=True):
        survive_disk(run, partial(work, server))
        run.end(server, SIGKILL)
    ledger.reopen(*KVD, '--data', 'data')


def recovery(run: Run) -> None:
    def work(server: Process) -> bool:
        return ledger.check(server) & ledger.work(server)

    ledger = Ledger(run)
    killed = daemon(run, *KVD, '--data', 'data')
    ledger.work(killed)
    run.end(killed, SIGKILL)
    if server := try_daemon(run, *KVD, '--data', 'data', victim=True):
        survive_disk(run, partial(work, server))
        run.end(server, SIGTERM)
    ledger.reopen(*KVD, '--data', 'data')


def cluster(victim: int, run: Run) -> None:
    """Use two members, so that no write succeeds without the victim. Member 0 founds the cluster."""
    commands = [(*KVD, *RAFT, '--data', f'data{i}', '--peer-listen', f'ipc://{run.folder}/peer{i}') for i in (0, 1)]
    run.lift()
    members = [daemon(run, *commands[i], victim=i == victim) for i in (0, 1)]
    kvctl = ('kvctl', '--address', members[0].ipc, *PATIENT, 'cluster')
    if run.tool(*kvctl, 'found')[0] != 0:
        raise Wrong('dead', run.errors[-1])
    # The leader steps down if the new voter's disk takes longer than an election timeout.
    run.until(lambda: run.tool(*kvctl, 'add', members[1].ipc)[0] == 0)
    ledger = Ledger(run)
    run.until(lambda: ledger.put(members[1], b'a'))
    run.arm()
    survive_disk(run, lambda: ledger.work(members[0]) & ledger.put(members[1], b'e') & ledger.check(members[1]))
    run.end(members[victim], SIGTERM)
    ledger.reopen(*commands[victim])


def backup(victim: str, run: Run) -> None:
    """A snapshot that reports success restores to the same keys. One that fails keeps the old file."""
    ledger = Ledger(run)
    run.lift()
    server = daemon(run, *KVD, '--data', 'first', victim=victim == 'server')
    ledger.work(server)
    file = run.folder / 'backup'
    file.write_bytes(b'older')
    run.arm()
    snapshot = ('kvctl', '--address', server.ipc, *PATIENT, 'snapshot', 'backup')
    code, _ = run.tool(*snapshot, victim=victim == 'kvctl')
    if victim != 'restore':
        run.lift()
    if code != 0 and file.read_bytes() == b'older':
        run.until(lambda: run.tool(*snapshot)[0] == 0)
    restore = (*KVD, '--data', 'data', '--restore', 'backup', '--restore-wait-ms', '0')
    first = try_daemon(run, *restore, victim=victim == 'restore')
    run.lift()
    # Try again, as an operator would. That is refused if the store is complete already.
    restored = first or try_daemon(run, *restore) or daemon(run, *KVD, '--data', 'data')
    run.until(lambda: ledger.check(restored))


SCENARIOS = {
    'kvd-new': Scenario('kvd', new_store),
    'kvd-recover': Scenario('kvd', recovery),
    'kvd-snapshot': Scenario('kvd', partial(backup, 'server')),
    'kvd-restore': Scenario('kvd', partial(backup, 'restore')),
    'kvd-leader': Scenario('kvd', partial(cluster, 0)),
    'kvd-follower': Scenario('kvd', partial(cluster, 1)),
    'kvctl-snapshot': Scenario('kvctl', partial(backup, 'kvctl')),
}
