"""Handlers that block or compute, beside gRPC C++'s synchronous server.

usage: handlers.py FOLDER SECONDS ROUNDS     (the folder has the programs)

rpcrt's client calls all servers, which are new in each round. Figures are the medians of the
rounds; FOLDER/handlers.json has them for programs. BENCH_ROWS selects rows by their first word.
"""

import json
import resource
import statistics
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import report
from program import Program


class Row(NamedTuple):
    title: str
    figure: str  # the one that has a goal
    loads: list[str]  # see handlers_client.c
    workers_max: int = 0


MEDIAN, P99, RATE, SLEEPS = "median µs", "p99 µs", "calls/s", "sleeps a call"
ROWS = [
    Row("burst: 16 block 2 ms", MEDIAN, ["burst=16 block_us=2000"]),
    Row("burst: the same, behind 99 quick calls", MEDIAN, ["burst=16 lead=99 block_us=2000"]),
    Row("burst: 2 compute 500 µs", MEDIAN, ["burst=2 compute_us=500"]),
    Row("burst: 8 compute 100 µs", MEDIAN, ["burst=8 compute_us=100"]),
    Row("beside: a method that blocks 200 ms", P99, ["paced=2700 Other", "paced=300 block_us=200000"]),
    Row("beside: a client with 500 calls of 10 ms", MEDIAN,
        ["steady=1 block_us=10000", "steady=500 block_us=10000"]),
    Row("steady: 8 quick", RATE, ["steady=8"]),
    Row("steady: 8 nonblocking", RATE, ["steady=8 Here"]),
    Row("steady: 16 block 200 µs", RATE, ["steady=16 block_us=200"]),
    Row("steady: 16 compute 30 µs", RATE, ["steady=16 compute_us=30"]),
    Row("steady: 16 quick, 1 % block 2 ms", RATE, ["steady=16 percent=1 block_us=2000"]),
    Row("steady: 200 block 10 ms", RATE, ["steady=200 block_us=10000"]),
    Row("steady: 200 block 10 ms, 256 workers", RATE, ["steady=200 block_us=10000"], 256),
    Row("steady: 64 call their own server", RATE, ["steady=64 nested"]),
]  # fmt: skip
SERVERS = {
    "tcp://": ("handlers_rpcrt", "tcp"),
    "grpc://": ("handlers_rpcrt", "grpc"),
    "gRPC": ("handlers_grpc", "grpc"),
}
RATE_GOAL = 1.2


def sleeps_of_children() -> int:
    """Count the voluntary context switches of the children that have ended."""
    return resource.getrusage(resource.RUSAGE_CHILDREN).ru_nvcsw


def measure(folder: Path, name: str, row: Row, seconds: float) -> dict[str, float]:
    program, scheme = SERVERS[name]
    server = Program([folder / program, scheme, str(row.workers_max)])
    if not server.greeting.startswith(f"{scheme}://127.0.0.1:"):
        sys.exit(f"bench: {program} printed '{server.greeting}' instead of its address")
    output = subprocess.check_output(
        [folder / "handlers_client", server.greeting, f"{seconds * 1000:.0f}", *row.loads]
    )
    median, p99, rate, n_calls = map(float, output.split())
    before = sleeps_of_children()
    server.close()
    return {MEDIAN: median, P99: p99, RATE: rate, SLEEPS: (sleeps_of_children() - before) / n_calls}


def print_row(row: Row, figures: dict[str, list[float]]) -> None:
    *ours, theirs = figures[row.figure]
    ratios = [
        report.ratio(x / theirs, x >= RATE_GOAL * theirs if row.figure == RATE else x <= theirs)
        for x in ours
    ]
    cells = [" / ".join(map(report.number, figures[name])) for name in (row.figure, P99, SLEEPS)]
    report.row(row.title, row.figure, *ratios, *cells)


def main() -> None:
    folder, seconds, rounds = Path(sys.argv[1]).resolve(), float(sys.argv[2]), int(sys.argv[3])
    kinds = tuple(report.chosen("BENCH_ROWS", ["burst", "beside", "steady"]))
    results: dict[str, dict[str, dict[str, float]]] = {}
    report.head("load", "", "tcp:// ÷ gRPC", "grpc:// ÷ gRPC", " / ".join(SERVERS), P99, SLEEPS)
    for row in (row for row in ROWS if row.title.startswith(kinds)):
        runs = [{name: measure(folder, name, row, seconds) for name in SERVERS} for _ in range(rounds)]
        figures = {
            figure: [statistics.median(run[name][figure] for run in runs) for name in SERVERS]
            for figure in (MEDIAN, P99, RATE, SLEEPS)
        }
        print_row(row, figures)
        results[row.title] = {name: dict(zip(SERVERS, each)) for name, each in figures.items()}
    (folder / "handlers.json").write_text(json.dumps(results, indent=2) + "\n")


if __name__ == "__main__":
    main()
