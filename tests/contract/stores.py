#!/usr/bin/env python3
"""Three servers that try to be one store, as students' do: stores.py WAY

Each has its own copy, speaks JSON over HTTP, and knows only what the basic rules need.

right      one change at a time, to all copies, while reads wait
read-only  the same, but the last server refuses changes
apart      the servers have never heard of each other
late       a change reaches the other copies after its OK
cached     a server remembers what it has read until it changes something itself
undeleted  deletions are not copied
own-keys   each server makes up its own key for a stored value
own-count  each server counts revisions from a number of its own
piecemeal  the changes of a Txn reach a copy one by one, and reads don't wait
unlocked   a change reaches one copy after the other, and reads don't wait
broadcast  each server makes a change, then sends it to the others
"""

import json
import secrets
import sys
import threading
import time
from base64 import b64decode
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Json = dict[str, Any]
Write = tuple[str, str | None]  # a key and its value, in base64; None deletes it

WAY = sys.argv[1]
DELAY = 0.05  # of a message between servers, where it does harm
turn = threading.Lock()


class Copy:
    def __init__(self, number: int) -> None:
        self.revision = 1000 * number if WAY == "own-count" else 0
        self.entries: dict[str, Json] = {}
        self.stored: dict[str, str] = {}
        self.cache: dict[str, Json] = {}
        self.lock = threading.RLock()

    def select(self, ask: Json) -> list[Json]:
        first, end = (b64decode(ask.get(name, "")) for name in ("key", "end"))
        with self.lock:
            found = sorted((b64decode(key), entry) for key, entry in self.entries.items())
        return [entry for key, entry in found if (first <= key < end if end else key == first)]

    def apply(self, writes: list[Write]) -> None:
        with self.lock:
            self.revision += 1
            for key, value in writes:
                old = self.entries.pop(key, {"version": 0, "createRevision": self.revision})
                if value is not None:
                    self.entries[key] = {**old, "key": key, "value": value,
                                         "version": old["version"] + 1, "modRevision": self.revision}

    def plan(self, method: str, ask: Json) -> tuple[Json, list[Write]]:
        """The reply to a change, and what it writes."""
        if method == "Put":
            return {}, [(ask["key"], ask.get("value", ""))]
        if method == "DeleteRange":
            found = self.select(ask)
            return {"deleted": len(found)}, [(entry["key"], None) for entry in found]
        holds = all(int(compare["modRevision"]) == self.entries.get(compare["key"], {}).get(
            "modRevision", 0) for compare in ask.get("compares", []))
        return {"succeeded": holds}, [
            write for op in ask.get("then" if holds else "otherwise", []) for write in (
                self.plan("Put", op["put"]) if "put" in op else self.plan("DeleteRange", op["deleteRange"]))[1]]


copies = [Copy(number) for number in range(3)]


def send(other: Copy, writes: list[Write]) -> None:
    if WAY == "late":
        threading.Timer(10 * DELAY, other.apply, [writes]).start()
    elif WAY == "piecemeal":
        for write in writes:
            other.apply([write])
            time.sleep(DELAY)
    elif WAY != "apart":
        time.sleep(DELAY if WAY in ("unlocked", "broadcast") else 0)
        other.apply([write for write in writes if write[1] is not None or WAY != "undeleted"])


def change(own: Copy, method: str, ask: Json) -> Json:
    with own.lock:
        reply, writes = own.plan(method, ask)
        own.cache.clear()
        if writes:
            own.apply(writes)
    for other in copies:
        if other is not own and writes:
            send(other, writes)
    return reply


def answer(own: Copy, method: str, ask: Json) -> tuple[int, Json]:
    if method == "Range":
        reply = {"entries": own.select(ask)}
        return 200, own.cache.setdefault(str(ask), reply) if WAY == "cached" else reply
    if method == "Load":
        value = own.stored.get(ask.get("key", ""))
        return (404, {"code": "not_found"}) if value is None else (200, {"value": value})
    if WAY == "read-only" and own is copies[-1]:
        return 503, {"code": "unavailable", "message": "ask the primary"}
    if method == "Store":
        key = secrets.token_hex(16)
        for copy in [own] if WAY == "apart" else copies:
            same = copy is own or WAY != "own-keys"
            copy.stored[key if same else secrets.token_hex(16)] = ask["value"]
        return 200, {"key": key}
    if method in ("Put", "DeleteRange", "Txn"):
        return 200, change(own, method, ask)
    return 501, {"code": "unimplemented"}


def handler_of(own: Copy) -> Callable[..., BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        wbufsize = -1

        def do_POST(self) -> None:
            ask = json.loads(self.rfile.read(int(self.headers["content-length"])))
            method = self.path.rpartition("/")[2]
            hasty = WAY == "broadcast" or (method == "Range" and WAY in ("piecemeal", "unlocked"))
            with threading.Lock() if hasty else turn:  # the first stops nobody
                status, reply = answer(own, method, ask)
            text = json.dumps(reply).encode()
            self.send_response(status)
            self.send_header("content-type", "application/json")
            self.send_header("content-length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        def log_message(self, format: str, *args: object) -> None: ...

    return Handler


for each in copies:
    server = ThreadingHTTPServer(("127.0.0.1", 0), handler_of(each))
    threading.Thread(target=server.serve_forever).start()
    print(f"stores: listening on connect://127.0.0.1:{server.server_port}", flush=True)
