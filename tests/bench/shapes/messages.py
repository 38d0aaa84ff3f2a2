"""CPU time and rate of whole calls with real messages, beside gRPC C++.

usage: messages.py FOLDER BARE RPCRT GRPC...  (FOLDER has shapes.binpb; the others are calls programs)

BENCH_ROWS and BENCH_OPS choose shapes and tables. FOLDER/messages.json gets the results.
"""

import http.client
import json
import math
import os
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

import report
from codec import BUILT_SHAPES
from inputs import TITLES, Input, Inputs, scratch_inputs
from program import Program

ROUNDS = int(os.environ.get("BENCH_ROUNDS", "7"))
TURN_S = float(os.environ.get("BENCH_SECONDS", "0.12"))
DEPTH = int(os.environ.get("BENCH_DEPTH", "8"))
DEADLINE_S = 60
# Fewer calls in a turn would rarely have DEPTH in flight.
CALLS_MIN = 4 * DEPTH
# The smallest message whose row shows the floor: the same bytes over a bare socket.
FLOOR_SIZE_MIN = 100_000
ECHO_PATH = "/shapes.Boxes/Echo"
# The faster gRPC's CPU time over rpcrt's: in each row, and as the geometric mean of the calls.
ROW_GOAL = 1.0
MEAN_GOAL = 1.8
# The tables that have these goals, and their commands.
COMMANDS = {"calls": "echo", "pour": "pour", "sink": "sink"}
# The server's scheme, by the client's.
SCHEMES = {"tcp": "tcp", "grpc": "http"}


@dataclass
class Sample:
    cpu_us: float
    per_s: float


class Column:
    """A server, and a way to make calls to it."""

    def __init__(self, title: str, server: Program) -> None:
        self.title = title
        self.server = server
        self.command = "echo"
        self.port = int(server.greeting)

    def check(self, inputs: Inputs, message: Input) -> bool:
        """Switch to a message, and tell whether it comes back unchanged."""
        raise NotImplementedError

    def run(self, n: int) -> Sample:
        """Make n calls, or pass n messages."""
        raise NotImplementedError

    def close(self) -> None:
        self.server.close()


class OwnClient(Column):
    """A library's client and server. The CPU time is that of both."""

    def __init__(self, title: str, command: str, program: str, names: tuple[str, str]) -> None:
        super().__init__(title, Program([program, "server", names[0], str(DEPTH)]))
        self.command = command
        self.client = Program(
            [program, "client", names[1], str(self.port), str(DEPTH), str(DEADLINE_S)]
        )

    def check(self, inputs: Inputs, message: Input) -> bool:
        result = inputs.folder / "result"
        result.write_bytes(b"")
        self.client.ask("load", inputs.folder / f"{message.shape}.bin")
        self.client.ask("check-pour" if self.command in ("pour", "sink") else "check-echo", result)
        return inputs.matches(message, result.read_bytes(), is_json=False)

    def run(self, n: int) -> Sample:
        cpu_s, began = self.client.cpu_s() + self.server.cpu_s(), time.monotonic()
        self.client.ask(self.command, n)
        taken_s = time.monotonic() - began
        return Sample((self.client.cpu_s() + self.server.cpu_s() - cpu_s) / n * 1e6, n / taken_s)

    def close(self) -> None:
        self.client.close()
        super().close()


class OverHttp1(Column):
    """rpcrt's server, called by h2load over HTTP/1.1. The CPU time is the server's."""

    def __init__(self, title: str, program: str, is_json: bool) -> None:
        super().__init__(title, Program([program, "server", "http", "1"]))
        self.is_json = is_json
        self.content_type = "application/json" if is_json else "application/proto"
        self.body = Path()

    def check(self, inputs: Inputs, message: Input) -> bool:
        self.body = inputs.folder / f"{message.shape}.{'json' if self.is_json else 'bin'}"
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_S)
        connection.request(
            "POST", ECHO_PATH, self.body.read_bytes(), {"content-type": self.content_type}
        )
        response = connection.getresponse()
        reply = response.read()
        connection.close()
        return response.status == 200 and inputs.matches(message, reply, self.is_json)

    def run(self, n: int) -> Sample:
        cpu_s = self.server.cpu_s()
        output = subprocess.check_output(
            ["h2load", "--h1", f"-c{DEPTH}", f"-n{n}", f"-d{self.body}", "-H",
             f"content-type: {self.content_type}", f"http://127.0.0.1:{self.port}{ECHO_PATH}"],
            text=True,
        )  # fmt: skip
        rate = re.search(r"([\d.]+) req/s", output)
        if rate is None or f"status codes: {n} 2xx" not in output:
            sys.exit(f"bench: {self.title}: calls failed:\n{output}")
        return Sample((self.server.cpu_s() - cpu_s) / n * 1e6, float(rate[1]))


@dataclass
class Table:
    title: str
    unit: str
    shapes: Sequence[str]


# A client encodes its message anew, so it can't send fields in another order.
CALLED = [shape for shape in TITLES if shape not in ("page-reversed", "page-shuffled")]
STREAMED = "small flat page spans blob pieces trees sparse rows points deltas source".split()
TABLES = {
    "calls": Table("calls", "calls", CALLED),
    "building": Table("calls whose handler builds its reply", "calls", BUILT_SHAPES),
    "traced": Table("traced calls", "calls", ("small", "page")),
    "pour": Table("stream to the client", "messages", STREAMED),
    "sink": Table("stream to the server", "messages", STREAMED),
    "tls": Table("calls by TLS", "calls", ("small", "page", "blob")),
    "json": Table("HTTP/1.1, server only", "calls", ("small", "flat", "page", "blob")),
}


def version(program: str) -> str:
    return subprocess.check_output([program, "version"], text=True).strip()


def own_column(table: str, scheme: str, rpcrt: str) -> OwnClient:
    return OwnClient(f"`{scheme}://`", COMMANDS[table], rpcrt, (SCHEMES[scheme], scheme))


def start_columns(table: str, rpcrt: str) -> list[Column]:
    if table == "json":
        return [OverHttp1("binary", rpcrt, False)]
    if table == "traced":
        return [OwnClient("`tcp://`", "echo", rpcrt, ("tcp", "tcp"))]
    if table == "building":
        return [
            OwnClient(f"`{client}://`", "echo", rpcrt, (f"{server}-building", client))
            for client, server in SCHEMES.items()
        ]
    if table == "tls":
        return [
            OwnClient("mbedTLS", "echo", rpcrt, ("tls+tcp", "tls+tcp")),
            OwnClient("OpenSSL", "echo", rpcrt, ("openssl", "openssl")),
            OwnClient("`grpcs://`", "echo", rpcrt, ("https", "grpcs")),
        ]
    return [own_column(table, scheme, rpcrt) for scheme in SCHEMES]


def start_rivals(table: str, rpcrt: str, grpcs: Sequence[str]) -> list[Column]:
    """Start a table's last columns. A ratio compares the fastest of them with another column."""
    if table == "json":
        return [OverHttp1("JSON", rpcrt, True)]
    if table == "traced":
        return [OwnClient("traced", "echo", rpcrt, ("tcp-traced", "tcp-traced"))]
    command = COMMANDS.get(table, "echo")
    unary = {"calls": "grpc", "building": "grpc-building", "tls": "grpc-tls"}
    subject = unary.get(table, "grpc-streams")
    return [OwnClient(version(grpc), command, grpc, (subject, subject)) for grpc in grpcs]


def start_floor(table: str, bare: str) -> list[Column]:
    """Start the column of a bare socket, if the table has one."""
    if table not in COMMANDS:
        return []
    return [OwnClient("bare TCP", COMMANDS[table], bare, ("bare", "bare"))]


def calls_per_turn(column: Column, turn_s: float = TURN_S) -> int:
    """Warm a column up, and return how many calls take it about turn_s of CPU time."""
    n = CALLS_MIN
    while n * (call_s := column.run(n).cpu_us / 1e6) < turn_s / 4:
        n *= 4
    return max(CALLS_MIN, math.ceil(turn_s / call_s))


def measure(columns: list[Column], inputs: Inputs, message: Input) -> list[Sample]:
    """Check each column's reply, and return its medians."""
    for column in columns:
        if not column.check(inputs, message):
            sys.exit(f"bench: {column.title}: wrong reply for {message.shape}")
    sizes = [calls_per_turn(column) for column in columns]
    rounds = [[column.run(n) for column, n in zip(columns, sizes)] for _ in range(ROUNDS)]
    return [
        Sample(
            statistics.median(sample.cpu_us for sample in samples),
            statistics.median(sample.per_s for sample in samples),
        )
        for samples in zip(*rounds)
    ]


# By row, and then by column.
Figures = dict[str, dict[str, dict[str, float]]]


def print_table(
    name: str,
    own: list[Column],
    rivals: list[Column],
    floor: list[Column],
    inputs: Inputs,
    messages: list[Input],
) -> Figures:
    """Measure and print a table row by row, and return its figures. `floor` may be empty."""
    table = TABLES[name]
    columns = own + rivals + floor
    titles = [column.title for column in columns]
    figures = {}
    report.head(
        table.title,
        "bytes",
        *(f"{title}: µs; {table.unit}/s" for title in titles),
        *(f"{rivals[-1].title.split()[0]} / {column.title}" for column in own),
        *(f"{column.title} / {bare.title}" for bare in floor for column in own),
    )
    # A row has a key, a title, a message, and a command if it needs another than the table's.
    rows = [(message.shape, inputs.title(message.shape), message, "") for message in messages]
    if name == "tls":
        small = [message for message in messages if message.shape == "small"]
        rows += [("dial", "a new connection and one call", message, "dial") for message in small]
    for key, title, message, command in rows:
        for column in columns:
            column.command = command or column.command
        is_large = len(message.binary) >= FLOOR_SIZE_MIN
        samples = measure(columns if is_large else own + rivals, inputs, message)
        rival_us = min(sample.cpu_us for sample in samples[len(own) : len(own + rivals)])
        ratios = [rival_us / sample.cpu_us for sample in samples[: len(own)]]
        floors = [f"{s.cpu_us / samples[-1].cpu_us:.2f}" if is_large else "" for s in samples]
        report.row(
            title,
            f"{len(message.binary):,}",
            *(f"{report.number(s.cpu_us)}; {report.rate(s.per_s)}" for s in samples),
            *[""] * (len(columns) - len(samples)),
            *(report.ratio(ratio, ratio >= ROW_GOAL or name not in COMMANDS) for ratio in ratios),
            *(floors[: len(own)] if floor else []),
        )
        figures[key] = {t.strip("`"): asdict(s) for t, s in zip(titles, samples)}
        for cell, ratio in zip(figures[key].values(), ratios):
            cell["ratio"] = ratio
    return figures


def print_summary(results: dict[str, Figures]) -> None:
    ratios = {
        f"{TABLES[name].title}, `{shape}`, `{scheme}://`": cells[f"{scheme}://"]["ratio"]
        for name in COMMANDS
        for shape, cells in results.get(name, {}).items()
        for scheme in SCHEMES
    }
    if ratios:
        report.summary_head()
        report.worst("calls and streams", ratios, ROW_GOAL, is_limit=False)
    if calls := results.get("calls"):
        for scheme in SCHEMES:
            mean = statistics.geometric_mean(c[f"{scheme}://"]["ratio"] for c in calls.values())
            title = f"calls, `{scheme}://`, geometric mean of {len(calls)} rows"
            report.row(title, report.ratio(mean, mean >= MEAN_GOAL), f"≥ {MEAN_GOAL:g}", "")


def main() -> None:
    folder, bare, rpcrt, grpcs = Path(sys.argv[1]), sys.argv[2], sys.argv[3], sys.argv[4:]
    shapes = report.chosen("BENCH_ROWS", TITLES)
    tables = report.chosen("BENCH_OPS", TABLES)
    versions = [version(program) for program in (rpcrt, *grpcs)]
    # A system's choice of ciphers must not change the figures.
    os.environ["OPENSSL_CONF"] = os.devnull
    print(f"\nmessages: {', '.join(versions)}. {DEPTH} calls in flight, or one stream.")
    print(f"CPU time of both sides, medians of {ROUNDS} turns. A bold ratio misses its goal.")
    results = {}
    with scratch_inputs(folder / "shapes.binpb") as inputs:
        for name in tables:
            messages = [inputs.write(s, name == "json") for s in shapes if s in TABLES[name].shapes]
            if messages:
                own, rivals = start_columns(name, rpcrt), start_rivals(name, rpcrt, grpcs)
                floor = start_floor(name, bare)
                results[name] = print_table(name, own, rivals, floor, inputs, messages)
                for column in own + rivals + floor:
                    column.close()
    print_summary(results)
    (folder / "messages.json").write_text(json.dumps(results, indent=2) + "\n")


if __name__ == "__main__":
    main()
