"""Check that programs with an old and a new version of a random schema understand each other.

  run.py RELAY PLUGIN     SEEDS=N runs the seeds 1 to N, and SEED=N only one

Each seed gives a schema, in proto3 if it is odd and in proto2 if it is even, and an edited version.
Each version runs as two relays (tests/support/evolution): one with generated code, and one with
dynamic types. A call goes from a Python client through some relays to a Python server, whose reply
goes back through them. Python's protobuf predicts what each relay reads and what arrives.
"""
from __future__ import annotations

import contextlib
import itertools
import os
import random
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Iterator

import grpc

import edits
import oracle
import schema
import values

TOP = Path(__file__).resolve().parents[2]
FAMILIES = 4
VERSIONS = ('old', 'new')
MESSAGE_SIZE_MAX = 4 << 20  # RPCRT_DEFAULT_MESSAGE_SIZE_MAX
# For unary calls, and for streams, which need HTTP/2.
BINARY = {False: ['tcp', 'grpc', 'connect+proto'], True: ['tcp', 'grpc', 'connect+proto+h2']}
JSON = {False: 'connect', True: 'connect+h2'}
LIBRARY = '''#include "evolve.pb-c.c"
#include "evolve.rpc.c"
const struct rpcrt_service *const service = &evolve_relay_rpc;
'''


class Failure(Exception):
    pass


@dataclass
class Relay:
    version: str
    kind: str  # generated or dynamic
    native: str  # HOST:PORT
    http: str
    channel: Any


@dataclass
class Hop:
    relay: Relay
    scheme: str  # how the relay is called
    copy: bool

    def __str__(self) -> str:
        return f'{self.scheme}:// {self.relay.version} {self.relay.kind}' + ' (copies)' * self.copy


@dataclass
class Case:
    title: str
    family: str
    writer: str  # the version of Python's client and server
    hops: list[Hop]
    stream: bool
    requests: list[bytes]
    replies: list[bytes]
    times: int = 1  # each message is sent as this many copies, concatenated


class Backend:
    """The last server of every route. It keeps the requests, and sends prepared replies."""

    def __init__(self) -> None:
        self.requests: list[bytes] = []
        self.replies: list[bytes] = []
        self.server = grpc.server(ThreadPoolExecutor(2), handlers=[self])
        self.address = f'grpc://127.0.0.1:{self.server.add_insecure_port("127.0.0.1:0")}'
        self.server.start()

    def service(self, _details: Any) -> Any:
        return grpc.stream_stream_rpc_method_handler(self.answer)

    def answer(self, requests: Iterator[bytes], _context: Any) -> Iterator[bytes]:
        for request, reply in zip(requests, self.replies):
            self.requests.append(request)
            yield reply


def build(folder: Path, text: str, plugin: str) -> None:
    folder.mkdir()
    (folder / 'evolve.proto').write_text(text)
    (folder / 'library.c').write_text(LIBRARY)
    for command in (['protoc', f'--plugin=protoc-gen-rpcrt={plugin}', '--rpcrt_out=.',
                     '-odynamic', 'evolve.proto'],
                    ['cc', '-O0', '-shared', '-fPIC', '-I.', f'-I{TOP}/rpcrt/include',
                     '-o', 'generated', 'library.c', '-lprotobuf-c']):
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failure(f'{text}\n{command[0]} fails:\n{done.stderr}')


@contextlib.contextmanager
def start_relay(program: str, folder: Path, version: str, kind: str) -> Iterator[Relay]:
    with subprocess.Popen([program, kind, folder / version / kind], cwd=folder, text=True,
                          stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout is not None
            addresses = [word.partition('://')[2] for word in process.stdout.readline().split()]
            if not addresses:
                raise Failure(f'the {version} {kind} relay does not start')
            with grpc.insecure_channel(addresses[1], [('grpc.enable_http_proxy', 0)]) as channel:
                yield Relay(version, kind, addresses[0], addresses[1], channel)
        finally:
            process.terminate()
    if process.returncode != 0:  # a sanitizer's report, for example
        raise Failure(f'the {version} {kind} relay ended with {process.returncode}')


def read_log(path: Path) -> list[bytes]:
    with path.open('rb') as file:
        return [file.read(int(line)) for line in iter(file.readline, b'')]


class Trial:
    """The calls of one seed."""

    def __init__(self, rng: random.Random, folder: Path, relays: list[Relay],
                 backend: Backend) -> None:
        self.rng = rng
        self.folder = folder
        self.relays = relays
        self.backend = backend
        self.types = {v: oracle.load_types(folder / v / 'dynamic') for v in VERSIONS}

    def root(self, version: str, family: str) -> Any:
        return self.types[version][f'{family}Root']

    # -- making cases --

    def route(self, writer: str, stream: bool, json: bool, length: int) -> list[Hop]:
        """Return hops of which at least one has the version that the writer doesn't have."""
        relays = [self.rng.choice([r for r in self.relays if r.version != writer]),
                  *self.rng.choices(self.relays, k=length - 1)]
        if json:  # JSON goes between the versions
            relays[1] = self.rng.choice([r for r in self.relays if r.version == writer])
        self.rng.shuffle(relays)
        schemes = [JSON[stream]] if json else BINARY[stream]
        hops = [Hop(relay, self.rng.choice(schemes), self.rng.random() < 0.5) for relay in relays]
        hops[0].scheme = 'grpc'  # from Python
        return hops

    def small(self, root: Any, form: str) -> bytes:
        def message() -> bytes:
            depth = 0 if form == 'empty' else self.rng.randint(1, 3)
            return bytes(values.fill(self.rng, root(), depth).SerializeToString(deterministic=True))

        data = b''.join(message() for _ in range(3 if form == 'concatenated' else 1))
        if form in ('shuffled', 'grouped'):
            return values.shuffle(self.rng, root.DESCRIPTOR, data, form == 'grouped')
        return data

    def largest_size(self, data: bytes, family: str, hops: list[Hop]) -> int:
        """Return a message's largest size on a route. Each relay encodes it in its own way."""
        sizes = [len(data)]
        for way in (hops, hops[::-1]):
            passed = data
            for hop in way:
                passed = self.root(hop.relay.version, family).FromString(passed).SerializeToString()
                sizes.append(len(passed))
        return max(sizes)

    def small_cases(self, family: str, json_safe: bool) -> Iterator[Case]:
        for form in ('empty', 'plain', 'shuffled', 'concatenated', 'grouped'):
            for writer in VERSIONS:
                for stream, json in itertools.product([False, True], sorted({False, json_safe})):
                    root = self.root(writer, family)
                    hops = self.route(writer, stream, json, self.rng.randint(2, 3))
                    requests, replies = ([self.small(root, form) for _ in range(3 if stream else 1)]
                                         for _ in range(2))
                    yield Case(f'{form} messages', family, writer, hops, stream, requests, replies)

    def long_case(self, family: str, writer: str, json: bool, to_limit: bool) -> Case:
        """Return a list of 30,000 small items, or one of larger items up to the size limit."""
        stream = self.rng.random() < 0.5
        hops = self.route(writer, stream, json, 2)
        block = self.root(writer, family)()
        for i in range(20):
            values.fill(self.rng, block.items.add(), int(i == 0)).padding = b'x' * 60 * to_limit
        data = block.SerializeToString(deterministic=True)
        times = MESSAGE_SIZE_MAX // self.largest_size(data, family, hops) if to_limit else 1500
        return Case(f'a list of {20 * times} items in {len(data) * times} bytes', family, writer,
                    hops, stream, [data], [data], times)

    # -- running cases --

    def call(self, case: Case) -> list[bytes]:
        """Make the call, and return the replies."""
        addresses = [f'{hop.scheme}://{hop.relay.native if hop.scheme == "tcp" else hop.relay.http}'
                     for hop in case.hops[1:]] + [self.backend.address]
        route = ' '.join(f'log{i} {"copy" if hop.copy else "lend"} {address}'
                         for i, (hop, address) in enumerate(zip(case.hops, addresses)))
        self.backend.requests, self.backend.replies = [], [r * case.times for r in case.replies]
        requests = (request * case.times for request in case.requests)
        method = case.hops[0].relay.channel.stream_stream(
            f'/evolve.Relay/{case.family}{"Stream" if case.stream else "Call"}')
        try:
            return list(method(requests, metadata=[('route', route)], timeout=300))
        except grpc.RpcError as error:
            raise Failure(f'{error.code().name}: {error.details()}') from None

    def follow(self, case: Case, data: bytes, stops: list[tuple[Hop, str, bytes]],
               arrived: bytes, what: str) -> None:
        """Check one message's way. A stop is a hop, the scheme that leads to it, and its log."""
        message = None
        for hop, scheme, logged in stops:
            reader = self.root(hop.relay.version, case.family)
            message = (oracle.through_json(message, reader) if scheme in JSON.values()
                       else oracle.parse(reader, data))
            data = message.SerializeToString()
            oracle.discard_unknown_fields(message)
            if difference := oracle.difference(message, case.times, logged):
                raise Failure(f'the {what} as "{hop}" reads it:\n{difference}')
        expected = oracle.parse(self.root(case.writer, case.family), data)
        if difference := oracle.difference(expected, case.times, arrived):
            raise Failure(f'the {what} as it arrives:\n{difference}')

    def check(self, case: Case) -> None:
        replies = self.call(case)
        logs = [read_log(self.folder / f'log{i}') for i in range(len(case.hops))]
        n = len(case.requests)
        if {len(replies), len(self.backend.requests), *(len(log) / 2 for log in logs)} != {n}:
            raise Failure('a message was lost or duplicated')
        schemes = [hop.scheme for hop in case.hops] + ['grpc']
        for i in range(n):
            forth = list(zip(case.hops, schemes, (log[2 * i] for log in logs)))
            back = list(zip(case.hops, schemes[1:], (log[2 * i + 1] for log in logs)))
            self.follow(case, case.requests[i], forth, self.backend.requests[i], 'request')
            self.follow(case, case.replies[i], back[::-1], replies[i], 'reply')


def report(seed: int, case: Case, versions: tuple[schema.Family, ...], failure: Failure) -> None:
    for version, family in zip(VERSIONS, versions):
        print(f'-- {version}.proto\n{schema.file_text([family])}')
    print(f'failure: SEED={seed}: {case.title} of the {case.writer} version, in a '
          f'{"stream" if case.stream else "unary call"}\n'
          f'route: {" -> ".join(map(str, case.hops))}\n{failure}', flush=True)


def run_seed(seed: int, program: str, plugin: str, backend: Backend) -> tuple[int, int]:
    """Return how many calls passed and failed. Report the first failure."""
    rng = random.Random(seed)
    families: dict[str, tuple[schema.Family, ...]] = {}
    for i in range(FAMILIES):  # the edits of every other family are safe in JSON
        old = schema.new_family(rng, chr(ord('A') + i), proto3=seed % 2 == 1)
        families[old.name] = (old, edits.evolve(rng, old, json_safe=i % 2 == 0))
    passed = failed = 0
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for i, version in enumerate(VERSIONS):
            build(folder / version, schema.file_text([f[i] for f in families.values()]), plugin)
        trial = Trial(rng, folder, [stack.enter_context(start_relay(program, folder, version, kind))
                                    for version in VERSIONS for kind in ('generated', 'dynamic')],
                      backend)
        cases = [case for i, name in enumerate(families)
                 for case in trial.small_cases(name, json_safe=i % 2 == 0)]
        cases += [trial.long_case('A', rng.choice(VERSIONS), json=True, to_limit=False),
                  trial.long_case('B', 'new', json=False, to_limit=False),
                  trial.long_case('C', 'old', json=False, to_limit=False),
                  trial.long_case('D', rng.choice(VERSIONS), json=False, to_limit=True)]
        for case in cases:
            try:
                trial.check(case)
                passed += 1
            except Failure as failure:
                if failed == 0:
                    report(seed, case, families[case.family], failure)
                    subprocess.run([TOP / 'tests/runner/evidence.py'], check=False)
                else:
                    print(f'failure: SEED={seed}: {case.title}: {str(failure).splitlines()[0]}')
                failed += 1
    return passed, failed


def main() -> int:
    program, plugin = (os.path.abspath(path) for path in sys.argv[1:])
    seeds = ([int(os.environ['SEED'])] if os.environ.get('SEED')
             else range(1, int(os.environ.get('SEEDS') or 2) + 1))
    backend = Backend()
    passed = failed = 0
    for seed in seeds:
        try:
            counts = run_seed(seed, program, plugin, backend)
        except Failure as failure:
            print(f'failure: SEED={seed}: {failure}')
            counts = (0, 1)
        print(f'seed {seed}: {sum(counts)} calls', flush=True)
        passed, failed = passed + counts[0], failed + counts[1]
    backend.server.stop(None).wait()
    print(f'{passed} passed, {failed} failed')
    return int(failed > 0)


if __name__ == '__main__':
    sys.exit(main())
