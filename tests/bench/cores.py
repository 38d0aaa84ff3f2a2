"""Infer the most calls per second on many cores, from the CPU time in each thread and mutex.

usage: cores.py FOLDER SECONDS ROUNDS     (the folder has the programs)

README.md has the method. Each figure is that of the median round; FOLDER/cores.json has them for
programs. BENCH_ROWS selects rows by their first word.
"""

import contextlib
import json
import mmap
import os
import re
import struct
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import report
from program import Program

CORES = int(os.environ.get("BENCH_CORES", "32"))
# The threads that one method gets from each pool, with default options.
POOLS = {"rpcrt:worker": 31, "nng:poll": max(CORES, 8)}
# The assumed cost of fetching a mutex from another core's cache.
FETCH_US = 0.1
# Nobody waits for the block cache, and only spare threads wait to stand by.
HARMLESS = re.compile("rpcrt__block_|stand_by")
MAPPED_FILE = re.compile(r"^(\w+)-(\w+) [^/\n]*(/.*)$", re.MULTILINE)
SPREAD_MS = 1500
PASS_MS_MAX = 2000
# The layout of struct table in cores/locks.c.
TABLE_HEAD_SIZE = 16
ENTRY = struct.Struct("8Q")


class Row(NamedTuple):
    title: str
    scheme: str
    goal: float  # a server's ceiling over gRPC's; a client's useful cores
    compute_us: int = 0
    n_items: int = 0


ROWS = [
    Row("server: grpc://, small", "grpc", 2.5),
    Row("server: grpc://, a handler of 20 µs", "grpc", 2.5, compute_us=20),
    Row("server: grpc://, 35 KB", "grpc", 1.5, n_items=100),
    Row("server: grpcs://, 35 KB", "grpcs", 1, n_items=100),
    Row("server: tcp://, small", "tcp", 2.5),
    Row("client: grpc://, small", "grpc", 16),
    Row("client: grpcs://, 35 KB", "grpcs", 16, n_items=100),
    Row("client: tcp://, small", "tcp", 16),
]


class Cost(NamedTuple):
    us: float  # per call
    resource: str


class Ceiling(NamedTuple):
    rate: float
    cpu_us: float  # per call
    resource: str  # the busiest thread or mutex
    resource_us: float

    def cores(self) -> float:
        return self.rate * self.cpu_us / 1e6


class Subject(Program):
    """A program on the simulated machine."""

    def __init__(self, folder: Path, name: str, *arguments: str | Path) -> None:
        self.table = folder / f"{name}.locks"
        preload = [f"LD_PRELOAD={folder / 'cores.so'}", f"BENCH_LOCKS={self.table}"]
        super().__init__(["env", *preload, f"BENCH_CORES={CORES}", folder / name, *arguments])
        self.proc = Path(f"/proc/{self.process.pid}")

    def threads(self) -> dict[str, tuple[str, float]]:
        """Return each thread's name and CPU time in microseconds, by its id."""
        found = {}
        for task in (self.proc / "task").iterdir():
            with contextlib.suppress(OSError):
                ns = int((task / "schedstat").read_text().split()[0])
                found[task.name] = (task / "comm").read_text().strip(), ns / 1000
        return found

    @contextlib.contextmanager
    def timing_locks(self) -> Iterator[None]:
        with self.table.open("r+b") as file, mmap.mmap(file.fileno(), 0) as table:
            table[0] = 1
            yield
            table[0] = 0

    def name_of(self, frames: list[int]) -> str:
        """Name a mutex by the function that takes it, or else by its library."""
        maps = (self.proc / "maps").read_text()
        spans = [(int(m[1], 16), int(m[2], 16), m[3]) for m in MAPPED_FILE.finditer(maps)]
        for address in frames:
            for path in (path for start, end, path in spans if start <= address < end):
                if ".so" in path:
                    return Path(path).name.split(".")[0]
                offset = address - 1 - min(start for start, _, other in spans if other == path)
                command = ["addr2line", "-f", "-e", path, hex(offset)]
                function = subprocess.check_output(command, text=True).split()[0]
                if not re.search("mtx_lock|mutex_lock", function):
                    return f"{function}()"
        return "unknown code"

    def busiest_lock(self, n_calls: int) -> Cost:
        entries = ENTRY.iter_unpack(self.table.read_bytes()[TABLE_HEAD_SIZE:])
        costs = [((ns / 1000 + FETCH_US * n) / n_calls, frames) for _, n, ns, *frames in entries if n]
        names = (Cost(us, self.name_of(frames)) for us, frames in sorted(costs, reverse=True))
        us, name = next(cost for cost in names if not HARMLESS.search(cost.resource))
        return Cost(us, f"a lock in {name}")


def thread_costs(spent: dict[str, list[float]]) -> Iterator[Cost]:
    """Judge the threads of each name by their times per call. Other threads have no limit."""
    for name, each in spent.items():
        if name in POOLS:
            yield Cost(sum(each) / POOLS[name], f"{POOLS[name]} × {name}")
        elif name in ("rpcrt:http", "rpcrt:timer"):
            yield Cost(max(each), f"one of {len(each)} × {name}")


def find_ceiling(subject: Subject, client: Subject, spreads: bool, ms: int) -> Ceiling:
    def call() -> int:
        return int(client.ask("call", ms))

    def spread() -> None:
        if spreads:
            client.ask("client" if subject is client else "server", SPREAD_MS)

    client.ask("call", 200)
    spread()
    cpu_s, before = subject.cpu_s(), subject.threads()
    n_calls = call()
    cpu_us = (subject.cpu_s() - cpu_s) * 1e6 / n_calls
    spent = defaultdict(list)
    for task, (name, us) in subject.threads().items():
        spent[name].append((us - before.get(task, (name, 0))[1]) / n_calls)
    spread()
    with subject.timing_locks():  # that costs time, so it has a pass of its own
        n_calls = call()
    us, resource = max(subject.busiest_lock(n_calls), *thread_costs(spent), Cost(0, ""))
    return Ceiling(1e6 / max(us, cpu_us / CORES), cpu_us, resource, us)


def measure(folder: Path, row: Row, program: str, ms: int) -> Ceiling:
    certs = folder / "certs"
    scheme = "grpc" if program == "handlers_grpc" and row.scheme == "tcp" else row.scheme
    tls = [certs / "server.pem", certs / "server.key"] if scheme == "grpcs" else []
    server = Subject(folder, program, scheme, "0", *tls)
    if not server.greeting.startswith(f"{scheme}://127.0.0.1:"):
        sys.exit(f"bench: {program} printed '{server.greeting}' instead of its address")
    load = str(row.compute_us), str(row.n_items)
    client = Subject(folder, "cores_client", server.greeting, certs / "ca.pem", *load)
    subject = client if row.title.startswith("client") else server
    ceiling = find_ceiling(subject, client, program == "handlers_rpcrt" and scheme != "tcp", ms)
    client.close()
    server.close()
    return ceiling


def describe(ceiling: Ceiling) -> list[str]:
    return [
        report.rate(ceiling.rate),
        f"{ceiling.cores():.0f}",
        report.number(ceiling.cpu_us),
        f"{ceiling.resource}: {report.number(ceiling.resource_us)}",
    ]


def main() -> None:
    folder, seconds, rounds = Path(sys.argv[1]).resolve(), float(sys.argv[2]), int(sys.argv[3])
    ms = min(round(seconds * 1000), PASS_MS_MAX)
    columns = ["calls/s", "cores", "CPU µs", "busiest, µs a call"]
    results = {}
    print(f"Ceilings with {CORES} cores and 64 connections, inferred on {os.cpu_count()} cores.")
    for side in report.chosen("BENCH_ROWS", ["server", "client"]):
        programs = ["handlers_rpcrt", "handlers_grpc"] if side == "server" else ["handlers_rpcrt"]
        if side == "server":
            report.head(side, "÷ gRPC", *columns, *(f"gRPC: {column}" for column in columns))
        else:
            report.head(side, "useful cores", *columns)
        for row in (row for row in ROWS if row.title.startswith(side)):
            runs = [[measure(folder, row, name, ms) for name in programs] for _ in range(rounds)]
            ours, *peers = (sorted(each)[rounds // 2] for each in zip(*runs))
            figure = ours.rate / peers[0].rate if peers else ours.cores()
            cells = [cell for ceiling in (ours, *peers) for cell in describe(ceiling)]
            report.row(row.title.split(": ")[1], report.ratio(figure, figure >= row.goal), *cells)
            results[row.title] = [ceiling._asdict() for ceiling in (ours, *peers)]
    (folder / "cores.json").write_text(json.dumps(results, indent=2) + "\n")


if __name__ == "__main__":
    main()
