"""Load petstored with requests for pictures: from its catalogue, behind a proxy, and unread.

    pictures.py PROGRAMS [all | CASE-MODEL]...

Without a name, run those in CI.
"""

import base64
import contextlib
import http.client
import json
import re
import select
import signal
import socket
import struct
import sys
import time
import urllib.parse
import zlib
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests" / "kv" / "alarms"))
from ground import PATIENCE_S, fail_if_late, open_ground, say, wait_for

CI = ("catalogue-calls", "catalogue-actors", "slow-store-calls", "unread-mixed-calls")
GET_PICTURE = "/petstore.v1.Petstore/GetPicture"
PICTURE = "/shop/pictures/big"
PICTURE_SIZE = 1040000
RUNNING_MAX = 32
# Unread pages and replies take 256 MiB each, and a running call up to 5. The rest is for the
# program and for memory that malloc() keeps, which varies with the machine's load.
MEMORY_MAX_MIB = 2 * 256 + RUNNING_MAX * 5 + 128
N_UNREAD = 1900
NO_SHEDDING = "--queue-ms=0"
# The path, content type and body of each way to get the picture.
WAYS = {
    "page": (PICTURE, None, None),
    "grpc": (GET_PICTURE, "application/grpc", b"\0\0\0\0\5\x0a\3big"),
    "json": (GET_PICTURE, "application/json", b'{"petId": "big"}'),
}
DATA, HEADERS, SETTINGS = 0, 1, 4
END_STREAM, ACK, END_HEADERS = 1, 1, 4


def make_png():
    def chunk(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    n_rows = PICTURE_SIZE // 1001
    head = chunk(b"IHDR", struct.pack(">IIBBBBB", 1000, n_rows, 8, 0, 0, 0, 0))
    return b"\x89PNG\r\n\x1a\n" + head + chunk(b"IDAT", zlib.compress(bytes(1001 * n_rows), 0)) + chunk(b"IEND", b"")


class Shop:
    """A shop on a store of its own. The pet "big" has a picture of 1 MB, and "tom" a drawing."""

    def __init__(self, ground, model, *flags):
        self.store = ground.kvd("kv", "--engine", "memory")
        ground.write("staff", "sam keeper-of-the-keys")
        command = ["petstored", "--model", model, "--kv", "ipc://kv", "--payment", "ipc://none", "--staff", "staff"]
        self.server = ground.start("shop", [*command, "--hash-memory", "1M", "--listen", "http://127.0.0.1:0", *flags])
        self.port = urllib.parse.urlsplit(self.server.http).port
        self.token = ""
        self.token = self.call("Login", user="sam", password="keeper-of-the-keys")["token"]
        for pet in ("big", "tom"):
            self.call("AddPet", pet={"id": pet, "species": "cat", "name": pet, "price": {"minor": 1, "currency": "EUR"}})
        self.call("SetPicture", petId="big", data=base64.b64encode(make_png()).decode())

    def call(self, method, **fields):
        headers = {"content-type": "application/json", **({"authorization": f"Bearer {self.token}"} if self.token else {})}
        status, _, body = take(ask(self.port, f"/petstore.v1.Petstore/{method}", json.dumps(fields), headers))
        assert status == 200, f"{method}: {body}"
        return json.loads(body)

    def metric(self, name):
        found = re.search(rf"^rpcrt_server_{re.escape(name)} (\d+)$", self.server.page("/metrics", PATIENCE_S)[1], re.M)
        return int(found[1]) if found else 0

    def pictures(self):
        """Return how many calls for pictures are running, and how many calls are queued."""
        return self.metric(f'calls_running{{method="{GET_PICTURE}"}}'), self.metric("calls_queued")

    def read_proc(self, name):
        return Path(f"/proc/{self.server.process.pid}/{name}").read_text()

    def peak_mib(self):
        return int(re.search(r"VmHWM:\s*(\d+)", self.read_proc("status"))[1]) >> 10

    def is_at_rest(self):
        """Return true if it uses next to no CPU time. A wrong yes only lowers the peak that a test sees."""

        def ticks():
            return sum(map(int, self.read_proc("stat").split(")")[1].split()[11:13]))

        before = ticks()
        time.sleep(1)
        return ticks() - before < 3

    @contextlib.contextmanager
    def hanging_store(self):
        self.store.send(signal.SIGSTOP)
        yield
        self.store.send(signal.SIGCONT)


def ask(port, path, body=None, headers=None):
    """Send a request on a connection of its own, and return that."""
    link = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)
    link.request("GET" if body is None else "POST", path, body, headers or {})
    return link


def take(link):
    """Return a response's status, cache-control and body."""
    with contextlib.closing(link):
        response = link.getresponse()
        return response.status, response.getheader("cache-control"), response.read()


# -- the catalogue -------------------------------------------------------------


def catalogue(ground, model):
    """All pictures on a page of the catalogue run at once. Further ones queue, and arrive too."""
    shop = Shop(ground, model, NO_SHEDDING)
    n_shown = int(re.search(r"const PAGE_SIZE = (\d+)", (TOP / "clients/web/catalogue.js").read_text())[1])
    with shop.hanging_store():
        links = [ask(shop.port, PICTURE) for _ in range(n_shown)]
        wait_for("the catalogue's pictures all run", lambda: shop.pictures() == (n_shown, 0))
        links += [ask(shop.port, PICTURE) for _ in range(100)]
        wait_for("the others queue", lambda: shop.pictures() == (RUNNING_MAX, len(links) - RUNNING_MAX))
    assert len(shop.call("ListPets")["pets"]) == 2
    picture = make_png()
    assert all(take(link) == (200, "max-age=60", picture) for link in links)


# -- a slow store behind a proxy -----------------------------------------------


def start_caddy(ground, shop):
    """Return the port of a Caddy whose visitors share one HTTP/2 connection to the shop."""
    port = ground.hold_port()
    site = [f"http://127.0.0.1:{port} {{", "bind 127.0.0.1", f"reverse_proxy h2c://127.0.0.1:{shop.port}", "}"]
    ground.write("Caddyfile", "{", "admin off", "auto_https off", "}", *site)
    homes = dict.fromkeys(("HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"), str(ground.folder))
    caddy = ground.start("caddy", ["caddy", "run", "--adapter", "caddyfile", "--config", "Caddyfile"], homes)
    caddy.http = f"http://127.0.0.1:{port}"
    wait_for("Caddy passes requests on", lambda: caddy.ready() == 200)
    return port


def slow_store(ground, model):
    """A drawing needs no store, so it overtakes the pictures that wait for one. Their 503s aren't cached."""
    shop = Shop(ground, model, NO_SHEDDING)
    port = start_caddy(ground, shop)
    assert take(ask(port, PICTURE))[0] == 200
    with shop.hanging_store():
        links = [ask(port, "/shop/pictures/tom") for _ in range(300)]
        wait_for("most pictures wait for the store", lambda: sum(shop.pictures()) > 200)
        assert take(ask(port, "/shop/pictures/drawn/cat/tom"))[0] == 200
        assert sum(shop.pictures()) > 100, "the drawing has waited for the pictures"
        wait_for("a picture gives up", lambda: select.select([link.sock for link in links], [], [], 0)[0])
    assert {take(link)[:2] for link in links} == {(200, "max-age=60"), (503, "no-store")}


# -- one connection that reads nothing -----------------------------------------


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def request(stream, path, kind, body):
    fields = {":method": "POST" if body else "GET", ":scheme": "http", ":authority": "localhost", ":path": path}
    fields |= {"content-type": kind, "te": "trailers"} if body else {}
    block = b"".join(b"\0%c%s%c%s" % (len(k), k.encode(), len(v), v.encode()) for k, v in fields.items())
    head = frame(HEADERS, END_HEADERS | (0 if body else END_STREAM), stream, block)
    return head + (frame(DATA, END_STREAM, stream, body) if body else b"")


def leave_unread(ground, model, ways, *flags):
    """Share N_UNREAD requests among `ways`, one after the other, and check the shop's peak memory."""
    shop = Shop(ground, model, *flags)
    streams = iter(range(1, 2 * N_UNREAD, 2))
    with socket.create_connection(("127.0.0.1", shop.port), PATIENCE_S) as link:
        link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + frame(SETTINGS, ACK, 0))
        for way in ways:
            link.sendall(b"".join(request(next(streams), *WAYS[way]) for _ in range(N_UNREAD // len(ways))))
            wait_for("the shop has done what it can", shop.is_at_rest)
        wait_for("the load shows", lambda: shop.peak_mib() > 100)
        peak = shop.peak_mib()
    say(f"      {ground.name}: {peak} MiB")
    assert peak < MEMORY_MAX_MIB, f"the shop takes {peak} MiB"


def unread(ways, *flags):
    return lambda ground, model: leave_unread(ground, model, ways, *flags)


LOADS = {"pages": ["page"], "grpc": ["grpc"], "json": ["json"], "mixed": ["page", "json"], "reversed": ["json", "page"]}
CASES = {
    "catalogue": catalogue,
    "slow-store": slow_store,
    **{f"unread-{name}": unread(ways, NO_SHEDDING) for name, ways in LOADS.items()},
    **{f"unread-{name}-shed": unread(ways) for name, ways in LOADS.items()},
}


def main():
    runs = {f"{name}-{model}": (case, model) for name, case in CASES.items() for model in ("calls", "actors")}
    for name in runs if sys.argv[2:] == ["all"] else sys.argv[2:] or CI:
        case, model = runs[name]
        with open_ground(name, Path(sys.argv[1])) as ground:
            case(ground, model)
        say(f"ok    {name}")
    fail_if_late()


main()
