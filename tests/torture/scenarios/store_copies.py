"""Servers that hold copies of one store: replicas, Raft members and caches. The copies must agree."""
from functools import partial
from signal import SIGKILL, SIGTERM

from calls import PATIENT, Json, daemon, request, try_daemon
from run import Process, Run, Scenario, expect
from scenarios.store import KVD, RAFT, Ledger, b64, survive_disk

ANY_AGE = {'maxAgeMs': 3600000}
ALL_KEYS = {'key': b64(b'a'), 'end': b64(b'z')}


class Writer(Ledger):
    """Adds writes that scan the store, and finds a write that is applied twice or despite a rejection."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.n_swaps = 0  # the swaps that may have been applied

    def swap(self, server: Process) -> bool:
        """Write a key, and read so much that the reply needs memory of its own."""
        reply = request(self.run, server.http, '/kv.v1.Kv/Txn',
                        {'then': [{'range': {'key': b64(b'b')}}, {'put': {'key': b64(b'0')}}]})
        error = '' if reply else self.run.errors[-1]
        # The handler's code promises that nothing was changed. "no memory" is from the runtime's JSON printer.
        self.n_swaps += 'resource_exhausted' not in error or error.endswith('no memory')
        return reply is not None

    def work(self, server: Process) -> bool:
        key = b'r%04d' % self.n  # a later round must not hide a deletion that a copy has skipped
        return all([
            self.put(server, b'b', 100000), self.put(server, key), self.swap(server),
            self.write(server, 'DeleteRange', {'key': b64(key), 'end': b64(key + b'~')}, {b64(key): None})])

    def agree(self, first: Process, second: Process) -> bool:
        """Compare two copies, including all revisions and versions. Return false while the second lags."""
        everything = {'key': b64(b'0'), 'end': b64(b'z')}
        ours, theirs = read(self.run, first, everything), read(self.run, second, everything | ANY_AGE)
        if not (ours and theirs and self.check(first)):
            return False
        for key, version, _ in versions(ours):
            expect(key != b64(b'0') or version <= self.n_swaps, 'applied', version, 'swaps of', self.n_swaps)
        if ours.get('entries') != theirs.get('entries'):
            self.run.errors.append(f'the copies differ: {versions(ours)} and {versions(theirs)}')
            return False
        return True


def read(run: Run, server: Process, body: Json) -> Json | None:
    return request(run, server.http, '/kv.v1.Kv/Range', body)


def versions(reply: Json) -> list[tuple[str, int, int]]:
    return [(entry['key'], int(entry['version']), int(entry['modRevision'])) for entry in reply.get('entries', [])]


def kvctl(run: Run, server: Process, *words: str) -> bool:
    timeout = ('--timeout', '3s') if {'add', 'transfer'} & {*words} else PATIENT  # these wait for a stopped member
    return run.tool('kvctl', '--address', server.ipc, *timeout, *words)[0] == 0


def start(run: Run, command: tuple[str, ...], victim: bool) -> Process:
    """Start a server, and try again if the fault prevents that."""
    if server := try_daemon(run, *command, victim=victim):
        return server
    run.lift()
    return daemon(run, *command, victim=victim)


def settle(writer: Writer, servers: list[Process], victim: int, command: tuple[str, ...]) -> None:
    """Kill and restart the victim. The copies must agree before and after."""
    run = writer.run
    run.lift()
    if not run.remarks:
        run.until(lambda: writer.agree(*servers), 'wrong')
    run.end(servers[victim], SIGKILL)
    servers[victim] = daemon(run, *command)
    run.until(lambda: writer.put(servers[0], b'd') and writer.agree(*servers), 'lost')


# -- primary and replica --

def pair_commands(run: Run) -> list[tuple[str, ...]]:
    primary, replica = (f'ipc://{run.folder}/{name}' for name in ('primary', 'replica'))
    return [(*KVD, '--data', 'data0', '--listen', primary, '--role', 'primary', '--replica', replica,
             '--ack', 'semi-sync', '--confirm-ms', '500'),
            (*KVD, '--data', 'data1', '--listen', replica, '--role', 'replica', '--of', primary)]


def replication(victim: int, run: Run) -> None:
    """The replica gets the whole store, and then its changes. No write succeeds without it."""
    commands, writer = pair_commands(run), Writer(run)
    servers = [start(run, commands[i], i == victim) for i in (0, 1)]
    for _ in run.tries():
        if writer.put(servers[0], b'a') or run.struck():
            break
    survive_disk(run, lambda: writer.work(servers[0]) & is_readable(run, servers[1]))
    settle(writer, servers, victim, commands[victim])


def is_readable(run: Run, server: Process) -> bool:
    """Read from a copy. Also record if it has stopped, because its errors needn't say so."""
    run.errors += [line for line in server.log().splitlines() if 'has stopped' in line]
    return read(run, server, ALL_KEYS | ANY_AGE) is not None


def promotion(run: Run) -> None:
    """The replica takes over with every acknowledged write, and the old primary follows it."""
    def work() -> bool:
        nonlocal promoted
        promoted = promoted or kvctl(run, replica, 'promote')
        return (promoted and writer.work(replica)) & is_readable(run, replica)

    promoted = False
    commands, writer = pair_commands(run), Writer(run)
    run.lift()
    primary, replica = (daemon(run, *commands[i], victim=i == 1) for i in (0, 1))
    run.until(lambda: writer.put(primary, b'c'))
    run.arm()
    survive_disk(run, work)
    if run.remarks:
        run.lift()
        run.end(replica, SIGKILL)
        replica = daemon(run, *commands[1])
        run.until(work)
    settle(writer, [replica, primary], 0, commands[1])


# -- Raft --

def membership(victim: int, run: Run) -> None:
    """Found a cluster, add a member, and hand over the lead. Two members can't commit without the victim."""
    def work() -> bool:
        while steps and (kvctl(run, members[0], 'cluster', *steps[0]) or 'already' in run.errors[-1]):
            del steps[0]
        return (not steps and writer.work(members[victim])) & is_readable(run, members[victim])

    commands = [(*KVD, *RAFT, '--data', f'data{i}', '--peer-listen', f'ipc://{run.folder}/peer{i}') for i in (0, 1)]
    writer = Writer(run)
    run.lift()
    members = [daemon(run, *commands[i], victim=i == victim) for i in (0, 1)]
    steps = [['found'], ['add', members[1].ipc], ['transfer']]
    run.arm()
    survive_disk(run, work)
    if not steps:
        settle(writer, members, victim, commands[victim])


def replay(run: Run) -> None:
    """A killed member applies its log again, each entry once."""
    command = (*KVD, *RAFT, '--data', 'data', '--peer-listen', f'ipc://{run.folder}/peer')
    writer = Writer(run)
    killed = daemon(run, *command)
    run.until(lambda: kvctl(run, killed, 'cluster', 'found'))
    run.until(lambda: writer.work(killed))
    run.end(killed, SIGKILL)
    member = start(run, command, True)
    survive_disk(run, lambda: writer.work(member) & writer.agree(member, member))
    run.end(member, SIGTERM)
    writer.reopen(*command)


def growth(run: Run) -> None:
    """A member's log needs more files, and its store a larger map."""
    command = (*KVD, *RAFT, '--data', 'data', '--peer-listen', f'ipc://{run.folder}/peer')
    writer = Writer(run)
    run.lift()
    member = daemon(run, *command, victim=True)
    run.until(lambda: kvctl(run, member, 'cluster', 'found'))
    run.arm()
    for _ in range(10):
        writer.put(member, b'b', 1000000)
    # A check begins with a checkpoint.
    survive_disk(run, lambda: kvctl(run, member, 'check') & writer.work(member) & writer.agree(member, member))
    run.end(member, SIGKILL)
    writer.reopen(*command)


# -- the cache --

def cache(run: Run) -> None:
    """A cache forwards writes, and follows those that bypass it. A reply is true for its revision."""
    def is_current() -> bool:
        key = {'key': b64(b'a')}
        if not (cached := read(run, server, key | ANY_AGE)):
            return False
        then = run.until(lambda: read(run, store, key | {'revision': cached['header']['revision']}))
        expect(cached.get('entries') == then.get('entries'), cached, then)
        run.errors.append('the cache lags')
        return 'stale' in cached['header'] and {cached['entries'][0]['value']} == writer.allowed[b64(b'a')]

    writer = Writer(run)
    store = daemon(run, 'kvd', '--no-auth', '--engine', 'memory')
    server = start(run, ('kvd', '--no-auth', '--cache-of', store.ipc), True)
    for _ in range(2):
        run.until(lambda: writer.put(store, b'a'))
        run.until(is_current)
    run.survive(lambda: writer.work(server) & writer.agree(store, server))
    run.end(server, SIGTERM)


SCENARIOS = {
    'kvd-primary': Scenario('kvd', partial(replication, 0)),
    'kvd-replica': Scenario('kvd', partial(replication, 1)),
    'kvd-promote': Scenario('kvd', promotion),
    'kvd-found': Scenario('kvd', partial(membership, 0)),
    'kvd-join': Scenario('kvd', partial(membership, 1)),
    'kvd-replay': Scenario('kvd', replay),
    'kvd-grow': Scenario('kvd', growth),
    'kvd-cache': Scenario('kvd', cache),
}
