"""Whether work grows no faster than what there is to do.

usage: growth.py FOLDER BIN [ROWS]   (the folder has growth, the other one the programs)

Each row is measured at two sizes, the second ten times the first, in processor time. A row
fails if the second costs more than it may. A row named "cliff" measures many sizes instead, and
shows the step at which the cost per byte rises most. ROWS: only those whose names begin so.
The modules in shapes/ must be on PYTHONPATH.
FOLDER/growth.json has the results for programs.
"""

import atexit
import base64
import hashlib
import http.client
import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import Any, Self

import cliffs
import fleets

RUNS = 9
RUN_S = 0.05
# How many times as much ten times as much may cost; the same for what should not grow; and
# for messages that take more memory than the 64 MiB that a process keeps for the next one:
# the system clears the pages of the rest each time, which makes a step.
MOST = 15.0
MOST_FLAT = 2.0
MOST_STEP = 25.0
# A search for a field adds a logarithm, and a wide type's tables outgrow the first-level cache.
MOST_FIELDS = 25.0
# How much the cost per byte may rise from one size to the next. Copying gets slower wherever a
# message outgrows one of the processor's caches, and whole calls are noisy, so these may rise more.
MOST_CLIFF = 1.5
MOST_CLIFF_COPYING = 2.5
# How many times as much overdue timers may cost as punctual ones. Each is marked in the store first.
MOST_OVERDUE = 2.5
OPERATIONS = 100  # of a transaction


@dataclass(frozen=True)
class Step:
    sizes: tuple[int, int]
    small_us: float
    large_us: float
    times: float


@dataclass(frozen=True)
class Row:
    name: str
    sizes: tuple[int, int]
    cost_us: Callable[[int], float]
    most: float = MOST

    def measure(self) -> Step:
        small, large = (self.cost_us(size) for size in self.sizes)
        return Step(self.sizes, small, large, large / small)


@dataclass(frozen=True)
class Pair:
    """A row that compares two ways to do the same work."""

    name: str
    size: int
    costs_us: Callable[[bool, int], float]
    most: float

    def measure(self) -> Step:
        usual, other = (self.costs_us(is_other, self.size) for is_other in (False, True))
        return Step((self.size, self.size), usual, other, other / usual)


@dataclass(frozen=True)
class Sweep:
    """A row that looks for a cliff at any of the library's internal thresholds."""

    name: str
    costs_us: Callable[[], cliffs.Costs]
    most: float

    def measure(self) -> Step:
        steps = []
        for (n, small), (m, large) in pairwise(self.costs_us().items()):
            # Compare within a pass, because the machine's speed drifts between passes.
            times = median(b / a for a, b in zip(small, large)) * n / m
            steps.append(Step((n, m), median(small), median(large), times))
        return max(steps, key=lambda step: step.times)


# -- the plugin ----------------------------------------------------------------------

# How many there are in the smaller case, and the text of a file, or those of several.
PROTOS: dict[str, tuple[int, Callable[[int], str | list[str]]]] = {
    "fields of a message": (
        300,
        lambda n: "message M {" + "".join(f"int32 f{i} = {i + 1};\n" for i in range(n)) + "}",
    ),
    "fields of a oneof": (
        300,
        lambda n: "message M { oneof o {"
        + "".join(f"int32 f{i} = {i + 1};\n" for i in range(n))
        + "}}",
    ),
    "messages": (
        300,
        lambda n: "".join(f"message M{i} {{ int32 a = 1; M{i} b = 2; }}\n" for i in range(n)),
    ),
    "values of an enum": (
        2000,
        lambda n: "enum E {" + "".join(f"V{i} = {i};\n" for i in range(n)) + "}",
    ),
    "methods of a service": (
        200,
        lambda n: "message M {}\nservice S {"
        + "".join(f"rpc Do{i}(M) returns (M);\n" for i in range(n))
        + "}",
    ),
    "services": (
        200,
        lambda n: "message M {}\n"
        + "".join(f"service S{i} {{ rpc Do(M) returns (M); }}\n" for i in range(n)),
    ),
    "files": (30, lambda n: [f"message M{i} {{}}" for i in range(n)]),
    "lines of a comment": (
        10000,
        lambda n: "".join(f"// line {i}\n" for i in range(n)) + "message M {}",
    ),
    "letters of a comment": (200000, lambda n: f"// {'x' * n}\nmessage M {{}}"),
}


def children_s() -> float:
    times = os.times()
    return times.children_user + times.children_system


def run_us(command: Sequence[str | Path], given: Path | str, code: int = 0) -> float:
    """What a program takes to its end."""
    runs = []
    for _ in range(RUNS):
        started, n = children_s(), 0
        while children_s() - started < RUN_S:
            with open(given, "rb") as file:
                ended = subprocess.run(
                    command, stdin=file, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
                )
            if ended.returncode != code:
                sys.exit(f"growth: {command}: exit code {ended.returncode}")
            n += 1
        runs.append((children_s() - started) / n)
    return median(runs) * 1e6


def generate(plugin: Path, text: str | list[str]) -> float:
    """What the plugin takes for a file, or for several, without protoc."""
    texts = [text] if isinstance(text, str) else text
    names = [f"x{i}.proto" for i in range(len(texts))]
    with tempfile.TemporaryDirectory() as folder:
        request = Path(folder, "request")
        keep = Path(folder, "keep")
        keep.write_text(f"#!/bin/sh\nexec cat >{request}\n")
        keep.chmod(0o700)
        for name, text in zip(names, texts):
            Path(folder, name).write_text(f'syntax = "proto3";\n{text}')
        subprocess.run(
            ["protoc", f"--plugin=protoc-gen-rpcrt={keep}", f"--rpcrt_out={folder}",
             f"-I{folder}", *names], check=True,
        )  # fmt: skip
        return run_us([plugin], request)


def describe(rpcctl: Path, n: int) -> float:
    """Print the .proto of so many messages."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "x.proto").write_text(
            'syntax = "proto3";\n' + "".join(f"message M{i} {{ int32 a = 1; }}\n" for i in range(n))
        )
        subprocess.run(
            ["protoc", f"--descriptor_set_out={folder}/set", f"-I{folder}", "x.proto"], check=True
        )
        return run_us([rpcctl, "--descriptors", f"{folder}/set", "describe"], os.devnull)


def read_sheet(petctl: Path, text: str) -> float:
    """A catalogue whose prices are all wrong, so that nothing is sent."""
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(text)
        file.flush()
        command = [str(petctl), "--address", "ipc://none", "import", file.name]
        return run_us(command, os.devnull, code=1)


# -- daemons -------------------------------------------------------------------------


class Daemon:
    """One that also serves JSON, and how much processor time it takes."""

    def __init__(self, service: str, *command: str | Path) -> None:
        self.service = service
        self.process = subprocess.Popen(
            [*command, "--listen", "http://127.0.0.1:0"],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
        )  # fmt: skip
        atexit.register(self.process.terminate)
        assert self.process.stdout is not None
        address = ""
        while not address.startswith("http"):
            address = self.process.stdout.readline().strip().split(" ")[-1]
            if self.process.poll() is not None:
                sys.exit(f"growth: {command[0]} has ended")
        self.port = int(address.rsplit(":", 1)[1])
        self.connection = http.client.HTTPConnection("127.0.0.1", self.port)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()
        self.process.terminate()
        self.process.communicate()

    def call(self, method: str, request: object, token: str = "") -> dict[str, Any]:
        headers = {"content-type": "application/json"}
        if token:
            headers["authorization"] = f"Bearer {token}"
        path = method if "/" in method else f"{self.service}/{method}"
        self.connection.request("POST", f"/{path}", json.dumps(request), headers)
        reply = self.connection.getresponse()
        text = reply.read()
        if reply.status != 200:
            sys.exit(f"growth: {method}: {text.decode()}")
        return json.loads(text)

    def cpu_s(self) -> float:
        return time.clock_gettime(~self.process.pid << 3 | 2)

    def cost_us(self, *call: Any) -> float:
        runs = []
        for _ in range(RUNS):
            started, n = self.cpu_s(), 0
            while self.cpu_s() - started < RUN_S:
                for _ in range(20):
                    self.call(*call)
                n += 20
            runs.append((self.cpu_s() - started) / n)
        return median(runs) * 1e6


# -- the store -----------------------------------------------------------------------


class Store(Daemon):
    """A kvd on disk."""

    def __init__(self, kvd: Path, *flags: str) -> None:
        self.folder = tempfile.TemporaryDirectory()
        super().__init__("kv.v1.Kv", kvd, "--data", self.folder.name, "--no-auth", *flags)

    def __exit__(self, *_: object) -> None:
        super().__exit__()
        self.folder.cleanup()

    def put(self, keys: list[str]) -> None:
        for i in range(0, len(keys), OPERATIONS):
            puts = [{"put": {"key": key, "value": "YQ=="}} for key in keys[i : i + OPERATIONS]]
            self.call("Txn", {"then": puts})

    def watch(self, key: str) -> socket.socket:
        """A client of Connect that has begun to watch a key."""
        request = json.dumps({"key": key}).encode()
        watcher = socket.create_connection(("127.0.0.1", self.port))
        watcher.sendall(
            b"POST /kv.v1.Kv/Watch HTTP/1.1\r\nhost: localhost\r\n"
            b"content-type: application/connect+json\r\n"
            b"content-length: %d\r\n\r\n\0" % (len(request) + 5)
            + len(request).to_bytes(4, "big") + request
        )  # fmt: skip
        if not watcher.recv(4096).startswith(b"HTTP/1.1 200"):
            sys.exit("growth: a watch was refused")
        return watcher


def encoded(text: str) -> str:
    """Bytes as JSON has them."""
    return base64.b64encode(text.encode()).decode()


def keys(n: int) -> list[str]:
    return [encoded(f"a{i:08}") for i in range(n)]


def read_one_of(kvd: Path, n: int) -> float:
    with Store(kvd) as store:
        store.put(keys(n))
        return store.cost_us("Range", {"key": keys(n)[n // 2]})


def read_page_of(kvd: Path, n: int) -> float:
    with Store(kvd) as store:
        store.put(keys(n))
        return store.cost_us("Range", {"key": "AA==", "end": "/w==", "limit": 100})


def read_one_version_of(kvd: Path, n: int) -> float:
    with Store(kvd) as store:
        for _ in range(n):
            store.put(keys(1))
        return store.cost_us("Range", {"key": keys(1)[0]})


def read_behind_deleted(kvd: Path, n: int, reverse: bool = False) -> float:
    """The first key of a range that had many before it."""
    with Store(kvd) as store:
        store.put([encoded("a" if reverse else "b"), *keys(n)])
        for i in range(0, n, 1000):
            first, end = encoded(f"a{i:08}"), encoded(f"a{i + 1000:08}")
            store.call("DeleteRange", {"key": first, "end": end})
        request = {"key": encoded("a"), "end": encoded("c"), "limit": 1, "reverse": reverse}
        return store.cost_us("Range", request)


def renew_one_of(kvd: Path, n: int) -> float:
    """Ask for one of so many leases."""
    with Store(kvd) as store:
        for _ in range(n):
            lease = store.call("kv.v1.Lease/Grant", {"ttlMs": 3600000})["id"]
        return store.cost_us("kv.v1.Lease/Get", {"id": lease})


def put_beside_watches(kvd: Path, n: int) -> float:
    """Write a key while others are watched."""
    with Store(kvd) as store:
        watchers = [store.watch(key) for key in keys(n)]
        cost_us = store.cost_us("Put", {"key": encoded("b"), "value": "YQ=="})
        for watcher in watchers:
            watcher.close()
        return cost_us


def put_beside_silent(kvd: Path, n: int) -> float:
    """Write a key while others are connected, and have asked once."""
    with Store(kvd) as store:
        clients = [http.client.HTTPConnection("127.0.0.1", store.port) for _ in range(n)]
        for client in clients:
            client.request("GET", "/healthz")
            client.getresponse().read()
        cost_us = store.cost_us("Put", {"key": encoded("b"), "value": "YQ=="})
        for client in clients:
            client.close()
        return cost_us


def stream_by_rpcctl(programs: Path, n: int) -> float:
    """A stream of requests, each of which is answered."""
    with Store(programs / "kvd") as store, tempfile.NamedTemporaryFile("w") as file:
        lease = store.call("kv.v1.Lease/Grant", {"ttlMs": 3600000})["id"]
        file.write(f'{{"id":"{lease}"}}\n' * n)
        file.flush()
        address = f"grpc://127.0.0.1:{store.port}"
        return run_us(
            [programs / "rpcctl", address, "call", "kv.v1.Lease.KeepAlive", "@-"], file.name
        )


# -- the shop ------------------------------------------------------------------------

CARD = {"number": "4242424242424242", "expiryMonth": 12, "expiryYear": 2099}
PRICE = {"minor": "100", "currency": "EUR"}


class Shop(Daemon):
    """A petstored with all that it needs, a customer and somebody of the staff."""

    def __init__(self, programs: Path) -> None:
        self.stores = [Store(programs / "kvd") for _ in range(2)]
        folder = Path(self.stores[0].folder.name)
        tokens = {"operator": "of the operator", "merchant": "of the shop"}
        (folder / "tokens").write_text(
            "".join(
                f"{role} {role} {hashlib.sha256(token.encode()).hexdigest()}\n"
                for role, token in tokens.items()
            )
        )
        (folder / "secrets").write_text(f"first {'5a' * 32}\n")
        (folder / "token").write_text(tokens["merchant"])
        (folder / "staff").write_text("staff of-the-staff\n")
        for name in ("tokens", "secrets", "token", "staff"):
            (folder / name).chmod(0o600)
        pets, books = (["--kv", f"grpc://127.0.0.1:{store.port}"] for store in self.stores)
        self.payment = Daemon(
            "payment.v1.Payment", programs / "paymentd", *books,
            "--tokens", folder / "tokens", "--secrets", folder / "secrets", "--insecure-plaintext",
        )  # fmt: skip
        super().__init__(
            "petstore.v1.Petstore", programs / "petstored", *pets,
            "--payment", f"grpc://127.0.0.1:{self.payment.port}",
            "--payment-token-file", folder / "token", "--staff", folder / "staff",
            "--hash-memory", "8K", "--hash-passes", "1",
        )  # fmt: skip
        issue = {"idempotencyKey": "card", "card": CARD, "balance": {**PRICE, "minor": "1000000000"}}
        self.payment.call("IssueCard", issue, tokens["operator"])
        self.call("Register", {"user": "customer", "password": "of-the-customer"})
        self.staff, self.customer = (
            self.call("Login", {"user": user, "password": f"of-the-{user}"})["token"]
            for user in ("staff", "customer")
        )
        self.n_orders = 0

    def __exit__(self, *_: object) -> None:
        super().__exit__()
        for daemon in (self.payment, *self.stores):
            daemon.__exit__()

    def cpu_s(self) -> float:
        return super().cpu_s() + sum(daemon.cpu_s() for daemon in (self.payment, *self.stores))

    def add_pet(self) -> str:
        pet = {"species": "cat", "name": "Tom", "price": PRICE}
        return self.call("AddPet", {"pet": pet}, self.staff)["pet"]["id"]

    def buy(self) -> None:
        self.call("AddToCart", {"petId": self.add_pet()}, self.customer)
        self.n_orders += 1
        order = {"idempotencyKey": str(self.n_orders), "card": CARD, "total": PRICE}
        self.call("Checkout", order, self.customer)


def list_pets(programs: Path, n: int) -> float:
    with Shop(programs) as shop:
        for _ in range(n):
            shop.add_pet()
        return shop.cost_us("ListPets", {"pageSize": 20})


def list_orders(programs: Path, n: int) -> float:
    with Shop(programs) as shop:
        for _ in range(n):
            shop.buy()
        return shop.cost_us("ListOrders", {"pageSize": 20}, shop.customer)


def buy_after(programs: Path, n: int) -> float:
    """A purchase by a customer who has so many orders, paid by one card."""
    with Shop(programs) as shop:
        for _ in range(n):
            shop.buy()
        started = shop.cpu_s()
        for _ in range(50):
            shop.buy()
        return (shop.cpu_s() - started) / 50 * 1e6


# -- all -----------------------------------------------------------------------------


def messages(growth: Path) -> list[Row]:
    """The rows of growth.c."""

    def cost(name: str) -> Callable[[int], float]:
        return lambda n: float(subprocess.check_output([growth, name, str(n)]))

    lines = subprocess.check_output([growth], text=True).splitlines()
    return [
        Row(name, (int(small), int(large)), cost(name), MOST_STEP)
        for name, small, large in (line.split("\t") for line in lines)
    ]


def schemas(folder: Path) -> list[Row]:
    """The rows whose generated code grows."""
    return [
        *(
            Row(f"fields: {op}", (100, 1000), partial(cliffs.fields_us, folder, op), MOST_FIELDS)
            for op in ("decode", "encode", "parse", "print")
        ),
        Row("fields: decode, in random order", (100, 1000),
            partial(cliffs.fields_us, folder, "decode", shuffled=True), MOST_FIELDS),
        Row("descriptor: KB, for a tiny JSON call", (100, 1000),
            partial(cliffs.descriptor_us, folder), MOST_FLAT),
    ]  # fmt: skip


def sweeps(folder: Path) -> list[Sweep]:
    return [
        *(
            Sweep(f"cliff: {op}, {content}", partial(cliffs.codec_costs_us, folder, op, content),
                  MOST_CLIFF if content == "records" else MOST_CLIFF_COPYING)
            for op in ("decode", "encode", "stream", "parse", "print")
            for content in ("records", "text", "bytes")
        ),
        *(
            Sweep(f"cliff: {what} by {schemes[1]}://",
                  partial(cliffs.call_costs_us, folder, command, schemes), MOST_CLIFF_COPYING)
            for what, command in (("calls", "echo"), ("a stream", "sink"))
            for schemes in (("tcp", "tcp"), ("http", "grpc"))
        ),
    ]  # fmt: skip


def actors(programs: Path) -> list[Row | Pair]:
    sizes = (10000, 100000)
    timers_us = partial(fleets.timers_us, programs)
    return [
        Row("actors: a call beside live actors", sizes, partial(fleets.call_us, programs), MOST_FLAT),
        Row("actors: timers for one moment", sizes, partial(timers_us, False)),
        Row("actors: overdue timers", sizes, partial(timers_us, True)),
        Pair("actors: punctual, and overdue", sizes[1], timers_us, MOST_OVERDUE),
    ]


def files(plugin: Path) -> list[Row]:
    def cost(text: Callable[[int], str | list[str]]) -> Callable[[int], float]:
        return lambda n: generate(plugin, text(n))

    return [
        Row(f".proto: {what}", (n, 10 * n), cost(text)) for what, (n, text) in PROTOS.items()
    ]


def main() -> None:
    folder, programs = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()
    kvd, petctl = programs / "kvd", programs / "petctl"
    rows: list[Row | Pair | Sweep] = [
        *messages(folder / "growth"),
        *schemas(folder / "shapes"),
        *sweeps(folder / "shapes"),
        *files(programs / "protoc-gen-rpcrt"),
        Row("petctl: rows of a sheet", (3000, 30000), lambda n: read_sheet(
            petctl, "name;species;price\n" + "".join(f"Pet {i};cat;much\n" for i in range(n)))),
        Row("petctl: pets in JSON", (3000, 30000), lambda n: read_sheet(petctl, json.dumps(
            [{"name": f"Pet {i}", "species": "cat", "price": "much"} for i in range(n)]))),
        Row("petctl: columns of a sheet", (3000, 30000), lambda n: read_sheet(
            petctl, f"name;species;price{';x' * n}\nTom;cat;much{';y' * n}\n")),
        Row("petctl: letters of a cell", (300000, 3000000), lambda n: read_sheet(
            petctl, f"name;species;price;x\nTom;cat;much;{'y' * n}\n")),
        Row("rpcctl: messages described", (1000, 10000), lambda n: describe(programs / "rpcctl", n)),
        Row("kvd: one key of many", (1000, 10000), lambda n: read_one_of(kvd, n), MOST_FLAT),
        Row("kvd: a page of keys", (1000, 10000), lambda n: read_page_of(kvd, n), MOST_FLAT),
        Row("kvd: one of many versions", (300, 3000), lambda n: read_one_version_of(kvd, n), MOST_FLAT),
        Row("kvd: a key behind deleted ones", (5000, 50000), lambda n: read_behind_deleted(kvd, n), MOST_FLAT),
        Row("kvd: the same in reverse", (5000, 50000), lambda n: read_behind_deleted(kvd, n, True), MOST_FLAT),
        Row("kvd: one lease of many", (500, 5000), lambda n: renew_one_of(kvd, n), MOST_FLAT),
        Row("kvd: a put beside watches", (80, 800), lambda n: put_beside_watches(kvd, n), MOST_FLAT),
        Row("kvd: a put beside silent clients", (80, 800), lambda n: put_beside_silent(kvd, n), MOST_FLAT),
        Row("rpcctl: messages of a stream", (10000, 100000), lambda n: stream_by_rpcctl(programs, n)),
        *actors(programs),
        Row("shop: a page of pets", (200, 2000), lambda n: list_pets(programs, n), MOST_FLAT),
        Row("shop: a page of orders", (50, 500), lambda n: list_orders(programs, n), MOST_FLAT),
        Row("shop: a purchase after others", (50, 500), lambda n: buy_after(programs, n), MOST_FLAT),
    ]  # fmt: skip
    rows = [row for row in rows if row.name.startswith("".join(sys.argv[3:]))]
    if not rows:
        sys.exit(f"growth: no row begins with {sys.argv[3]!r}")
    results = []
    print(f"{'':38} {'sizes':>19} {'processor time':>24} {'times':>6}")
    for row in rows:
        step = row.measure()
        small, large, times = step.small_us, step.large_us, step.times
        fails = times > row.most
        results.append({"row": row.name, "small_us": small, "large_us": large, "fails": fails})
        print(
            f"{row.name:38} {step.sizes[0]:>9,} {step.sizes[1]:>9,}"
            f" {small:>10,.1f} {large:>10,.1f} us {times:>6.1f}{'  TOO MUCH' if fails else ''}",
            flush=True,
        )
    (folder / "growth.json").write_text(json.dumps(results, indent=2) + "\n")
    sys.exit(any(result["fails"] for result in results))


if __name__ == "__main__":
    main()
