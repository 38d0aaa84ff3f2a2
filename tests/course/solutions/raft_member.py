"""One server of a store that tolerates faults, with Raft: raft_member.py NUMBER PORT PORT PORT

Each call, even a read, goes through the leader's log. member.py does the same without a leader.
"""

import http.client
import json
import os
import queue
import random
import sys
import threading
import time
from collections.abc import Callable
from email.message import Message
from pathlib import Path

import kv
from web import Json, Method, Refusal, serve

ELECTION = 0.5  # seconds without a leader before an election; up to twice that
HEARTBEAT = ELECTION / 5
NUMBER, PORTS = int(sys.argv[1]), [int(port) for port in sys.argv[2:]]
ME = PORTS[NUMBER - 1]
OTHERS = [port for port in PORTS if port != ME]
MAJORITY = len(PORTS) // 2 + 1
FILE = Path(f"member-{NUMBER}.journal")


def spawn(function: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


def post(port: int, method: str, request: Json, timeout: float = 1) -> Json | None:
    """Return None if there is no reply. The call may have taken effect all the same."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)
    try:
        connection.request("POST", f"/kv.v1.Kv/{method}", json.dumps(request).encode())
        return dict(json.load(connection.getresponse()))
    except (OSError, ValueError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def unavailable(why: str) -> Json:
    return {"refusal": ["unavailable", why]}


def execute(entry: Json) -> Json:
    """Run a call on the store. Every server must get the same result, so the entry brings Store's key."""
    try:
        reply = kv.METHODS[entry["method"]](entry["request"], Message())
    except Refusal as refusal:
        return {"refusal": [refusal.code, str(refusal)]}
    if entry["method"] == "Store":
        kv.stored[entry["key"]] = kv.stored.pop(reply["key"])
        reply["key"] = entry["key"]
    return reply


class Member:
    """`changed` guards all fields, and is never held during a call to another server."""

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.term = self.vote = self.leader = self.commit = 0  # a vote or leader is a port; 0: none
        self.log: list[Json] = [{"term": 0}]
        self.votes: set[int] = set()
        self.match: dict[int, int] = {}
        self.waiting: dict[int, queue.Queue[Json]] = {}  # clients, by the index of their entries
        self.load()
        self.journal = FILE.open("a", encoding="utf-8")
        self.postpone()

    # -- the disk

    def load(self) -> None:
        for line in FILE.read_text().splitlines() if FILE.exists() else []:
            try:
                record = json.loads(line)
            except ValueError:
                continue  # a kill has cut it short
            if "entry" in record:
                self.log[record["index"]:] = [record["entry"]]
            else:
                self.term, self.vote = record["term"], record["vote"]

    def save(self, record: Json) -> None:
        self.journal.write("\n" + json.dumps(record))
        self.journal.flush()
        os.fsync(self.journal.fileno())

    def write(self, index: int, entry: Json) -> None:
        """Replace the log from `index` on."""
        self.save({"index": index, "entry": entry})
        self.log[index:] = [entry]
        self.changed.notify_all()

    # -- elections

    def postpone(self) -> None:
        self.deadline = time.monotonic() + ELECTION * random.uniform(1, 2)

    def notice(self, term: int) -> None:
        if term <= self.term:
            return
        if self.leader == ME:
            self.postpone()
        self.term, self.vote, self.leader = term, 0, 0
        self.save({"term": self.term, "vote": 0})
        while self.waiting:  # other entries may take the places of theirs
            self.waiting.popitem()[1].put(unavailable("the leader has changed"))

    def end(self) -> list[int]:
        """The log with the greater end is the more recent one."""
        return [self.log[-1]["term"], len(self.log)]

    def on_vote(self, request: Json, _: Message) -> Json:
        with self.changed:
            self.notice(request["term"])
            granted = (request["term"] == self.term and self.vote in (0, request["candidate"])
                       and request["end"] >= self.end())
            if granted:
                self.vote = request["candidate"]
                self.save({"term": self.term, "vote": self.vote})
                self.postpone()
            return {"term": self.term, "granted": granted}

    def watch(self) -> None:
        while True:
            time.sleep(max(self.deadline - time.monotonic(), 0))
            with self.changed:
                if time.monotonic() < self.deadline:
                    continue
                self.postpone()
                if self.leader != ME:
                    self.notice(self.term + 1)
                    self.vote, self.votes = ME, {ME}
                    self.save({"term": self.term, "vote": ME})
                    for port in OTHERS:
                        spawn(self.canvass, port, {"term": self.term, "candidate": ME, "end": self.end()})

    def canvass(self, port: int, request: Json) -> None:
        reply = post(port, "Vote", request, 2 * ELECTION + 1)
        if reply is None:
            return
        with self.changed:
            self.notice(reply["term"])
            if reply["granted"] and self.term == request["term"]:
                self.votes.add(port)
                if len(self.votes) == MAJORITY:
                    self.leader, self.match = ME, dict.fromkeys(OTHERS, 0)
                    self.write(len(self.log), {"term": self.term})  # commits the earlier terms' entries
                    for other in OTHERS:
                        spawn(self.replicate, other, self.term, len(self.log) - 1)

    # -- the log

    def commit_to(self, index: int) -> None:
        while self.commit < index:
            self.commit += 1
            entry = self.log[self.commit]
            reply = execute(entry) if "method" in entry else {}
            if self.commit in self.waiting:
                self.waiting.pop(self.commit).put(reply)

    def on_append(self, request: Json, _: Message) -> Json:
        with self.changed:
            self.notice(request["term"])
            if request["term"] < self.term:
                return {"term": self.term, "ok": False, "next": request["first"]}
            self.leader = request["leader"]
            self.changed.notify_all()
            self.postpone()
            first = request["first"]
            if first > len(self.log) or self.log[first - 1]["term"] != request["before"]:
                return {"term": self.term, "ok": False, "next": min(len(self.log), max(first - 8, 1))}
            for index, entry in enumerate(request["entries"], first):
                if index == len(self.log) or self.log[index]["term"] != entry["term"]:
                    self.write(index, entry)
            after = first + len(request["entries"])
            self.commit_to(min(request["commit"], after - 1))
            return {"term": self.term, "ok": True, "next": after}

    def replicate(self, port: int, term: int, first: int) -> None:
        """Keep one follower up to date, for one term."""
        while True:
            with self.changed:
                self.changed.wait_for(lambda: first < len(self.log), HEARTBEAT)
                if self.term != term:
                    return
                request = {"term": term, "leader": ME, "first": first, "before": self.log[first - 1]["term"],
                           "entries": self.log[first:first + 200], "commit": self.commit}
            reply = post(port, "Append", request)
            if reply is None:
                time.sleep(HEARTBEAT)
                continue
            with self.changed:
                self.notice(reply["term"])
                first = reply["next"]
                if reply["ok"] and self.term == term:
                    self.match[port] = first - 1
                    agreed = sorted([len(self.log) - 1, *self.match.values()])[-MAJORITY]
                    if self.log[agreed]["term"] == term:
                        self.commit_to(agreed)

    # -- clients

    def propose(self, call: Json, _: Message) -> Json:
        result: queue.Queue[Json] = queue.Queue()
        with self.changed:
            if self.leader != ME:
                return unavailable("this server doesn't lead")
            self.waiting[len(self.log)] = result
            self.write(len(self.log), {**call, "term": self.term, "key": os.urandom(16).hex()})
        try:
            return result.get(timeout=5)
        except queue.Empty:
            return unavailable("no majority answers")

    def route(self, call: Json) -> Json:
        with self.changed:
            self.changed.wait_for(lambda: self.leader, 1)
            leader = self.leader
        if leader in (0, ME):
            return self.propose(call, Message())
        reply = post(leader, "Propose", call, 2)
        return unavailable("the leader doesn't answer") if reply is None else reply


def replicated(name: str) -> Method:
    def handler(request: Json, _: Message) -> Json:
        reply = member.route({"method": name, "request": request})
        if "refusal" in reply:
            raise Refusal(*reply["refusal"])
        return reply
    return handler


kv.header["storeId"] = f"{sum(PORTS):032x}"
member = Member()
spawn(member.watch)
serve(ME, "kv.v1.Kv", {"Vote": member.on_vote, "Append": member.on_append, "Propose": member.propose,
                       **{name: replicated(name) for name in kv.METHODS}})
