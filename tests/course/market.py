"""Hold a market: in each round, each shop is paid through another group's payment service.

All shops use the market's address as their payment service. A shop's token is the name of its
group, and tells the market where to pass a call on. See README.md.
"""

import argparse
import math
import os
import re
import select
import signal
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs

import names
import sheet
from board import HEAD, Board
from trade import BODY_MAX, LINES, Group, Trade

ROUND_S = 120  # for all trades of a round
ADDRESS = r"(?:http|connect)://[\w.\[\]:-]+:\d{1,5}"
ENTRY = re.compile(rf"(.+?) ((?a:{ADDRESS})) ((?a:{ADDRESS})) ?(?:#.*)?")
NAME_MAX = 40
board = Board()
lock = threading.Lock()
links: dict[str, Trade] = {}  # by the name of the shop


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1
    watched = False

    def reply(self, status: int, body: bytes, kind: str = "text/plain; charset=utf-8") -> None:
        self.send_response(status)
        self.send_header("content-type", kind)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def handle_expect_100(self) -> bool:
        """Flush the interim reply, because the client waits for it before it sends the body."""
        super().handle_expect_100()
        self.wfile.flush()
        return True

    def body(self) -> bytes:
        def take(size: int, had: int) -> bytes:
            if not 0 <= size <= BODY_MAX - had:
                raise ValueError("too long")
            return self.rfile.read(size)

        if "chunked" not in self.headers.get("transfer-encoding", "").lower():
            return take(int(self.headers.get("content-length", 0)), 0)
        body = b""
        while chunk := take(int(self.rfile.readline(100).partition(b";")[0], 16), len(body)):
            body += chunk
            self.rfile.readline(100)
        self.rfile.readline(100)
        return body

    def do_GET(self) -> None:
        with lock:
            text = board.page() if self.path == "/" else board.receipts()
        if self.path == "/":
            Handler.watched = True
            self.reply(200, text.encode(errors="replace"), "text/html; charset=utf-8")
        elif self.path == "/receipts":
            self.reply(200, text.encode())
        else:
            self.reply(404, b"there are / and /receipts\n")

    def do_POST(self) -> None:
        try:
            body = self.body()
        except ValueError:
            self.send_error(400, "the length is wrong, or more than 1 MiB")
            return
        token = self.headers.get("authorization", "").removeprefix("Bearer ")
        with lock:
            trade = links.get(names.find(names.from_header(token), links))
        if self.path == "/found":
            form = parse_qs(body.decode(errors="replace"))
            with lock:
                status, text = board.claim(names.find(form.get("group", [""])[0], board.groups),
                                           form.get("card", [""])[0])
            self.reply(status, text.encode() + b"\n")
        elif trade is None or not re.fullmatch(r"/payment\.v1\.\w+/\w+", self.path):
            self.reply(503, b'{"code": "unavailable", "message": "the market passes on calls of '
                       b'payment.v1, from round 1 on; the token is the name of your group"}',
                       "application/json")
        elif answer := trade.relay(self.path, body):
            self.reply(*answer, "application/json")
        else:
            self.close_connection = True

    def log_message(self, format: str, *args: Any) -> None: ...


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exc_info()[1], OSError):  # a client may leave at any time
            super().handle_error(request, client_address)


def read_groups(path: Path) -> list[Group]:
    groups: dict[str, Group] = {}
    for number, line in enumerate(path.read_text("utf-8-sig", "replace").splitlines(), 1):
        line = names.normal(line)
        if not line or line.startswith("#"):
            continue
        entry = ENTRY.fullmatch(line)
        if entry is None or "://" in entry[1]:
            raise ValueError(f"{path}:{number}: expected NAME http://SHOP:PORT http://PAYMENT:PORT")
        name = entry[1]
        if "\N{REPLACEMENT CHARACTER}" in name:
            raise ValueError(f"{path}:{number}: the name isn't UTF-8: save the file in that encoding")
        if len(name) > NAME_MAX or not name.isprintable():
            raise ValueError(f"{path}:{number}: a name has up to {NAME_MAX} printable characters")
        if name in groups:
            raise ValueError(f"{path}:{number}: {name} is there twice")
        groups[name] = Group(*entry.groups())
    return list(groups.values())


def wait(prompt: str, seconds: float | None) -> bool:
    """For Enter, or until the time is over. False: there is no input to wait for."""
    print(prompt, flush=True)
    # Wake up now and then: a Ctrl-C that comes just before select() doesn't interrupt it.
    end = math.inf if seconds is None else time.monotonic() + seconds
    while not select.select([0], [], [], max(0, min(0.2, end - time.monotonic())))[0]:
        if time.monotonic() >= end:
            return True
    while (key := os.read(0, 1)) not in (b"\n", b""):
        pass
    if not key:
        time.sleep(seconds or 0)
    return bool(key)


def roll_call(path: Path) -> list[Group]:
    """The file is read for each round: groups may come late, or move."""
    while True:
        try:
            groups = read_groups(path)
            if len(groups) >= 2:
                return groups
            problem = f"{path}: a market needs two groups or more"
        except (OSError, ValueError) as error:
            problem = str(error)
        if not wait(f"market: {problem}. Fix that, then press Enter.", None):
            raise ValueError(problem)


def play(number: int, rounds: int, groups: list[Group]) -> None:
    line = LINES[min(number, len(LINES)) - 1]
    shift = 1 + (number - 1) % (len(groups) - 1)
    trades = [Trade(number, line, shop, groups[(at + shift) % len(groups)], 10_000 + 1_250 * number)
              for at, shop in enumerate(groups)]
    with lock:
        board.groups.update({group.name: group for group in groups})
        board.round, board.title = number, f"Round {number} of {rounds}: {line.name}"
        board.trades += trades
        links.update({trade.shop.name: trade for trade in trades})
    threads = [threading.Thread(target=trade.run, daemon=True) for trade in trades]
    for thread in threads:
        thread.start()
    end = time.monotonic() + ROUND_S
    for thread in threads:
        thread.join(max(0, end - time.monotonic()))


def close(path: Path) -> None:
    with lock:
        board.closed, board.title = True, "The market is closed"
        width = max(map(sheet.width, [HEAD[0], *board.groups]))
        print("", *(sheet.line(row, HEAD, width) for row in [HEAD, *board.rows()]), "", sep="\n")
        for line in reversed(board.news()):
            print(sheet.printable(line))
        sheet.write(path, board.sheet())
        Path(f"{path}.html").write_text(board.page(), "utf-8", "replace")
    print(f"The results are in {path}.csv and {path}-semicolons.csv, and the last page in {path}.html",
          flush=True)
    time.sleep(3 * Handler.watched)  # for the projector to fetch it


def main() -> None:
    parser = argparse.ArgumentParser("market", description=__doc__)
    parser.add_argument("groups", type=Path)
    parser.add_argument("--listen", default="127.0.0.1:0", metavar="HOST:PORT")
    parser.add_argument("--rounds", type=int, default=len(LINES))
    parser.add_argument("--pause", type=float, default=300, metavar="SECONDS")
    options = parser.parse_args()
    host, _, port = options.listen.rpartition(":")
    if not host or not port.isdecimal() or int(port) > 65535 or options.rounds < 1 or options.pause < 0:
        parser.error("expected LISTEN=HOST:PORT, ROUNDS=1 or more, and PAUSE=SECONDS")
    read_groups(options.groups)
    server = Server((host, int(port)), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    print(f"market: listening on http://{host}:{server.server_port}\n"
          "That is the page for the projector, and the payment service for all shops.")
    try:
        wait("Press Enter for round 1.", None)
        for number in range(1, options.rounds + 1):
            play(number, options.rounds, roll_call(options.groups))
            wait(f"{board.title}. Press Enter to go on, or wait {options.pause:g} s.", options.pause)
    finally:
        if board.trades:
            close(options.groups)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
    except (OSError, ValueError) as problem:
        sys.exit(f"market: {problem}")
