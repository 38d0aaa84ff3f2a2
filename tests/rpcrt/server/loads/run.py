"""Draw loads around session_bytes_max, and run each against a fresh server.

    [TEST_SEED=N] python3 tests/rpcrt/server/loads/run.py PROGRAM [NUMBER...]

PROGRAM is built from tests/support/load. The client keeps reading, and whatever the server can't hold
back fits into its limit and loan. So no call may fail, and the server must stay within the formula of
running.md. A NUMBER repeats one load of the seed. WIDE=1 draws more.
"""
import os
import random
import subprocess
import sys
from dataclasses import asdict, dataclass

KIB, MIB = 1 << 10, 1 << 20
DEFAULT_LIMIT = 64 * MIB
UNARY, CALLBACKS, THREADS = ('block', 'quick', 'later'), ('feed', 'broadcast'), ('download', 'chat')
HANDLERS = UNARY + CALLBACKS + THREADS
EVENT_LOOP = 0
# A sanitizer's own memory hides the server's.
IS_SANITIZED = os.environ.get('VARIANT', 'release') != 'release'


@dataclass
class Load:
    handler: str  # a method of load.proto
    scheme: str
    limit: int  # session_bytes_max, or 0 for the default
    workers: int  # or EVENT_LOOP
    request: int = 100  # the bytes of each message
    reply: int = 100
    calls: int = 0  # that start at once
    warm_calls: int = 0  # in an earlier batch
    pieces: int = 1  # the replies of each stream
    work_ms: int = 0  # for each reply
    speed: int = 0  # each connection's bytes per second, or 0 for no limit
    connections: int = 1
    read_ms: int = 0  # the client's pause after each reply of a stream
    loans: bool = True
    ticker: bool = False  # a further stream of Feed sends small replies

    def running(self) -> int:
        """Return how many handlers can run at once."""
        return self.calls if self.handler in ('later', *THREADS) else min(self.calls, self.workers or 1)

    def bound(self) -> int:
        """Return the manual's formula, with this load's sizes."""
        limit = self.limit or DEFAULT_LIMIT
        held = min(self.connections * DEFAULT_LIMIT, self.calls * self.request) * (self.scheme == 'grpc')
        overdraft = 0 if self.limit else (self.workers or 32) * 4 * MIB
        # Threads, the transport, the cache of blocks and the calls' contexts aren't messages.
        overhead = 12 * MIB + self.calls * 48 * KIB
        return ((self.connections + 4 * self.loans) * limit + held + self.running() * (2 * self.request + self.reply)
                + overdraft + overhead)


# Loads that a draw rarely hits: requests that take their replies' room, a batch after a smaller one, broadcasts
# far beyond the loan or without one, a slow line that could pass for a jammed proxy, and feeds that get room while
# others wait for their readers.
KNOWN = [
    Load('download', 'tcp', 4 * MIB, 32, request=256 * KIB, reply=768 * KIB, calls=16, work_ms=300),
    Load('later', 'tcp', 4 * MIB, 32, reply=128 * KIB, warm_calls=28, calls=100, work_ms=100, speed=10 * MIB),
    Load('broadcast', 'grpc', 4 * MIB, 4, reply=512 * KIB, calls=100, speed=40 * MIB),
    Load('broadcast', 'tcp', 4 * MIB, 4, reply=MIB, calls=60),
    Load('broadcast', 'tcp', 4 * MIB, EVENT_LOOP, reply=MIB, calls=30, speed=40 * MIB, loans=False),
    Load('block', 'grpc', MIB, 32, request=200 * KIB, calls=8, speed=200 * KIB),
    Load('feed', 'grpc', 2 * MIB, EVENT_LOOP, reply=300000, calls=6, pieces=32, read_ms=20, loans=False),
]


def draw(handler: str, dice: random.Random) -> Load:
    load = Load(handler, dice.choice(['tcp', 'grpc']), dice.choice([1, 4, 8, 16, 0]) * MIB,
                dice.choice([1, 4, 32] + [EVENT_LOOP] * (handler not in THREADS)))
    limit = load.limit or DEFAULT_LIMIT
    while not limit / 400 <= (largest := max(load.request, load.reply)) <= limit * 0.4:
        load.reply = dice.choice([100, 12000, 50000, 200000, 512 * KIB, MIB, 3 * MIB])
        # A broadcast needs all its requests in the server at once.
        load.request = 100 if handler == 'broadcast' else dice.choice([100, 100, 100, 12000, 200000, MIB, 3 * MIB])
    load.pieces = 1 if handler in UNARY else dice.choice([1, 2])

    limits = dice.choice([0.5, 1.5, 3, 6, 40])
    # Nothing holds these calls back. Callbacks that run at once don't know of each other's replies.
    if handler == 'later' or load.workers <= 1 or handler in CALLBACKS and load.workers * load.reply > limit:
        limits = min(limits, 3)
    total = min(limits * limit, (24 if IS_SANITIZED else 120) * MIB / load.pieces)
    load.calls = max(2, min(int(total / largest), 600 if handler in UNARY else 200))
    if load.request <= 16 * KIB:  # small requests don't wait, and don't borrow for each other
        load.calls = min(load.calls, int(0.7 * limit / load.request))
    if handler != 'broadcast':
        load.warm_calls = dice.choice([0, min(load.calls, limit // largest) // 2])
    if handler not in ('quick', *CALLBACKS):
        at_once = 1 if load.workers == 1 and handler != 'later' else load.running()
        load.work_ms = min(dice.choice([0, 100, 300]), 500 * at_once // load.calls)
    load.connections = dice.choice([1, 1, 1, 3])
    # A slow line takes about a second.
    load.speed = dice.choice([0, load.calls * load.pieces * largest // load.connections + 500 * KIB])
    return load


def draw_ticker(loans: bool, dice: random.Random) -> Load:
    """Draw slow downloads that keep their connection full for many rounds."""
    limit, reply = dice.choice([2, 3, 4]) * MIB, dice.choice([300000, 400000, 600000])
    # Without a loan, nothing covers the first replies of callbacks that run at once.
    return Load('feed', dice.choice(['tcp', 'grpc']), limit, dice.choice([EVENT_LOOP, 1] + [4] * loans), reply=reply,
                calls=2 * limit // reply, pieces=16, read_ms=dice.choice([20, 50]), loans=loans, ticker=True)


def find_fault(load: Load) -> str:
    # With a fixed threshold, malloc() returns large blocks, so the peak is that of the messages.
    settings = {name: str(value) for name, value in asdict(load).items()} | {'MALLOC_MMAP_THRESHOLD_': '65536'}
    result = subprocess.run(sys.argv[1], env=os.environ | settings, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        return f'exit code {result.returncode}: {result.stderr}'
    n_failed, peak_kib, n_late_ticks = map(int, result.stdout.split())
    if n_failed > 0:
        return f'{n_failed} calls failed: {result.stderr.strip()}'
    if n_late_ticks > 2:  # the server may have to learn each stream's size first
        return f'the ticker waited {n_late_ticks} times'
    if peak_kib * KIB > load.bound() and not IS_SANITIZED:
        return f'the server grew by {peak_kib // KIB} MiB, not by {load.bound() // MIB} at most'
    return ''


def main() -> None:
    dice = random.Random(int(os.environ.get('TEST_SEED') or 1))
    n_rounds = 25 if os.environ.get('WIDE') else 2 if IS_SANITIZED else 4
    loads = KNOWN + [draw(handler, dice) for handler in HANDLERS * n_rounds]
    loads += [draw_ticker(loans, dice) for loans in (True, False) * (n_rounds // 2)]
    n_faults = 0
    for number in [*map(int, sys.argv[2:])] or range(len(loads)):
        fault = find_fault(loads[number])
        print(f'{"FAIL" if fault else "ok":5} {number} {loads[number]} {fault}', flush=True)
        n_faults += bool(fault)
    sys.exit(n_faults > 0)


if __name__ == '__main__':
    main()
