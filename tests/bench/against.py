"""Whether a build is slower than another one: both in turns, on the same machine.

usage: against.py OLD NEW SECONDS PAIRS [echo|stream|http|room|codec|messages]

OLD and NEW are folders with the subjects rpcrt and stream_rpcrt, see subject.h. Each row
is measured PAIRS times with either, for SECONDS each. NEW/against.json has the results.
h2load calls the HTTP port, beside the client of the build. shapes/pairs.py measures the rows
of codec and messages, with the programs in OLD/shapes and NEW/shapes. room.py has its own rows.
"""

import json
import math
import os
import random
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from pairs import Filter, call_turns, codec_turns, order
from peak import peak_mib, read_with_peak
from room import LOADS, run_load

DRAWS = 1000
DEARER = 1.03
LARGER = 1.1
# A row that seems slower is measured again, with this many times the pairs.
AGAIN = 5
NOT_SLOWER = "not slower"
SHAPED = ("codec", "messages")
# Messages has many rows, so each of its runs gets only this share of SECONDS.
MESSAGES_SHARE = 0.15
# A run of room takes a second, or ten if it stalls, so it gets only this share of PAIRS.
ROOM_SHARE = 0.25


@dataclass(frozen=True)
class Row:
    """A subject, and the calls in flight or the bytes of a message."""

    text: str
    program: str
    subject: str
    depth: int
    h2load: tuple[str, ...] = ()  # calls the server instead of the subject's client
    rate: int = 0  # calls a second of h2load, about: it is given a number


GRPC = ("-H", "content-type: application/grpc", "-H", "te: trailers")
JSON = ("--h1", "-H", "content-type: application/json")
ROWS = {
    "echo": (
        Row("handler here, 1 in flight", "rpcrt", "rpcrt-inline", 1),
        Row("handler here, 256", "rpcrt", "rpcrt-inline", 256),
        Row("handler on a worker, 1", "rpcrt", "rpcrt-worker", 1),
        Row("handler on a worker, 64", "rpcrt", "rpcrt-worker", 64),
        Row("over TLS, 1", "rpcrt", "rpcrt-inline-tls", 1),
    ),
    "stream": tuple(
        Row(f"{way} sends {size} bytes", "stream_rpcrt", subject, size)
        for way, subject in (("server", "rpcrt-pour"), ("client", "rpcrt-sink"))
        for size in (64, 4096, 1 << 16)
    ),
    "http": (
        Row("own client, 1 in flight", "rpcrt", "rpcrt-http", 1),
        Row("own client, 64", "rpcrt", "rpcrt-http", 64),
        Row("gRPC, 4 x 64", "rpcrt", "rpcrt-http", 1, ("-c4", "-m64", *GRPC), 250_000),
        Row("JSON, 64 connections", "rpcrt", "rpcrt-http", 1, ("-c64", *JSON), 50_000),
    ),
}


@dataclass
class Sample:
    rate: float  # calls or messages a second
    cpu_us: float  # processor time of both sides for each; of h2load's calls the server's
    mib: float  # the same processes' peak memory
    switches: float = 0  # of threads, for each; 0 if they aren't counted


def h2load(row: Row, port: int, seconds: float, body: Path) -> tuple[float, float]:
    """Calls a second, and how many there were."""
    calls = max(1000, int(row.rate * seconds))
    command = ["h2load", "-t1", f"-n{calls}", *row.h2load, "-d", str(body)]
    url = f"http://127.0.0.1:{port}/bench.Echo/Here"
    output = subprocess.run([*command, url], check=True, capture_output=True, text=True).stdout
    rate = re.search(r"finished in .*, ([\d.]+) req/s", output)
    if rate is None or f" {calls} succeeded" not in output:
        sys.exit(f"against: calls failed:\n{output}")
    return float(rate[1]), calls


def measure(folder: Path, row: Row, seconds: float, bodies: Path) -> Sample:
    program = str(folder / row.program)
    server = subprocess.Popen(
        [program, "server", row.subject, str(row.depth)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    )
    assert server.stdin is not None and server.stdout is not None
    port = int(server.stdout.readline())
    usages = []
    mib = 0.0
    if row.h2load:
        body = bodies / ("json" if "--h1" in row.h2load else "grpc")
        rate, calls = h2load(row, port, seconds, body)
    else:
        client = subprocess.Popen(
            [program, "client", row.subject, str(port), str(row.depth), str(seconds)],
            stdout=subprocess.PIPE,
            bufsize=0,
        )
        output, mib = read_with_peak(client)
        figures = dict(line.split() for line in output.decode().splitlines())
        _, client.returncode, usage = os.wait4(client.pid, 0)
        usages.append(usage)
        if client.returncode != 0:
            sys.exit(f"against: {program} failed: {row.text}")
        what = "calls" if "calls" in figures else "messages"
        rate, calls = float(figures[f"{what}_per_s"]), float(figures[what])
        if not 0 < rate < math.inf:
            sys.exit(f"against: {row.text}: {seconds} s are too short")
    mib += peak_mib(server.pid)
    server.stdin.close()
    _, server.returncode, usage = os.wait4(server.pid, 0)
    usages.append(usage)
    return Sample(
        rate,
        sum(u.ru_utime + u.ru_stime for u in usages) * 1e6 / calls,
        mib,
        sum(u.ru_nvcsw + u.ru_nivcsw for u in usages) / calls,
    )


def small_turns(
    bench: str, folders: list[Path], seconds: float, pairs: int, wants: Filter
) -> Iterator[tuple[str, int, Sample]]:
    """Yield a row's name, the index of a build's folder, and a sample."""
    with tempfile.TemporaryDirectory() as scratch:
        bodies = Path(scratch)
        # One field of 64 bytes, behind the 5 bytes that gRPC puts before a message.
        (bodies / "grpc").write_bytes(b"\0\0\0\0\x42\x0a\x40" + b"x" * 64)
        (bodies / "json").write_text(json.dumps({"payload": "eHh4" * 21 + "eA=="}))
        for pair in range(pairs):
            for row in (row for row in ROWS[bench] if wants(row.text)):
                for i in order(pair):
                    yield row.text, i, measure(folders[i], row, seconds, bodies)


def shaped_turns(
    bench: str, folders: list[Path], seconds: float, pairs: int, wants: Filter
) -> Iterator[tuple[str, int, Sample]]:
    """Yield the same for the benchmarks with real messages."""
    shapes = [folder / "shapes" for folder in folders]
    if bench == "codec":
        turns = codec_turns(shapes, pairs, wants)
    else:
        turns = call_turns(shapes, pairs, seconds * MESSAGES_SHARE, wants)
    return ((row, i, Sample(sample.per_s, sample.cpu_us, mib)) for row, i, sample, mib in turns)


def room_turns(
    _bench: str, folders: list[Path], _seconds: float, pairs: int, wants: Filter
) -> Iterator[tuple[str, int, Sample]]:
    """Yield the same for loads of a fixed size near a connection's limit."""
    for pair in range(pairs):
        for row in filter(wants, LOADS):
            for i in order(pair):
                yield row, i, Sample(*run_load(folders[i] / "bulk", LOADS[row]))


def spread(samples: list[float]) -> tuple[float, float]:
    """Between which ratios of medians a build is to itself, in 95 of 100 cases.

    Each case is two sets of runs as large as the measured one, drawn from it.
    """
    draw = random.Random(1)
    count = len(samples)
    ratios = sorted(
        median(draw.choices(samples, k=count)) / median(draw.choices(samples, k=count))
        for _ in range(DRAWS)
    )
    return ratios[DRAWS // 40], ratios[-DRAWS // 40]


def report(bench: str, old: dict[str, list[Sample]], new: dict[str, list[Sample]]) -> list[dict[str, object]]:
    print(f"\n{bench:26} {'a second':>10} {'ratio':>6} {'with itself':>12}", end="")
    print(f" {'CPU us':>8} {'ratio':>6} {'with itself':>12} {'peak MiB':>8} {'ratio':>6} {'with itself':>12} {'switches':>9}")
    results = []
    for row in new:
        result: dict[str, object] = {"bench": bench, "row": row}
        verdicts = []
        print(f"{row:26}", end="")
        for name, digits in (("rate", 0), ("cpu_us", 2), ("mib", 1)):
            was = [getattr(sample, name) for sample in old[row]]
            now = median(getattr(sample, name) for sample in new[row])
            low, high = spread(was)
            ratio = now / median(was)
            result[name] = {"new": now, "ratio": ratio, "low": low, "high": high}
            # Among so many rows, several would fall just below their range by chance.
            if name == "rate" and ratio < (min(low, 1 / DEARER) if bench in SHAPED else low):
                verdicts.append("slower")
            if name == "cpu_us" and ratio > max(high, DEARER):
                verdicts.append("more processor time")
            if name == "mib" and ratio > max(high, LARGER):
                verdicts.append("more memory")
            print(f" {now:{10 if name == 'rate' else 8},.{digits}f}", end="")
            print(f" {ratio:6.3f} {f'{low:.3f}-{high:.3f}':>12}", end="")
        switches = [median(s.switches for s in side[row]) for side in (old, new)]
        result["switches"] = {"old": switches[0], "new": switches[1]}
        result["verdict"] = " and ".join(verdicts) or NOT_SLOWER
        print(f" {switches[1] / switches[0]:8.2f}x" if switches[0] else "", end="")
        print("  " + " and ".join(verdicts) if verdicts else "")
        results.append(result)
    return results


def compare(
    bench: str, folders: list[Path], seconds: float, pairs: int, wants: Filter
) -> dict[object, dict[str, object]]:
    """Measure and print a table. Return its results by row."""
    sides: list[dict[str, list[Sample]]] = [{}, {}]
    turns = shaped_turns if bench in SHAPED else room_turns if bench == "room" else small_turns
    pairs = math.ceil(pairs * ROOM_SHARE) if bench == "room" else pairs
    began = time.monotonic()
    for row, i, sample in turns(bench, folders, seconds, pairs, wants):
        sides[i].setdefault(row, []).append(sample)
    results = report(bench, *sides)
    print(f"{pairs} pairs in {time.monotonic() - began:.0f} s", flush=True)
    return {result["row"]: result for result in results}


def main() -> None:
    folders = [Path(sys.argv[1]), Path(sys.argv[2])]
    seconds, pairs = float(sys.argv[3]), int(sys.argv[4])
    known = [*ROWS, *(["room"] if (folders[0] / "bulk").exists() else []), *(SHAPED if (folders[0] / "shapes").exists() else ())]
    results: list[dict[str, object]] = []
    for bench in sys.argv[5:] or known:
        if bench not in known:
            sys.exit(f"against: BENCH={bench}: with that commit, choose from {', '.join(known)}")
        table = compare(bench, folders, seconds, pairs, lambda _: True)
        flagged = {row for row, result in table.items() if result["verdict"] != NOT_SLOWER}
        if flagged:
            print("\nMeasuring the flagged rows again.", flush=True)
            table |= compare(bench, folders, seconds, AGAIN * pairs, flagged.__contains__)
        results += table.values()
    slower = [f"{r['bench']}: {r['row']}" for r in results if r["verdict"] != NOT_SLOWER]
    print(f"\n{len(slower)} of {len(results)} rows were flagged twice.", *slower, sep="\n  ")
    (folders[1] / "against.json").write_text(json.dumps(results, indent=2) + "\n")


if __name__ == "__main__":
    main()
