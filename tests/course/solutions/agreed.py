"""One server of a class's cluster: agreed.py NUMBER PORT PORT PORT

The protocol is one that a class might choose, and Agreed.java speaks it too:

- Server 1 decides. The others pass each call on to it, as Decide {method, request}.
- It runs one call at a time. Before it replies to a change, it sends the others Copy {method, request}.

That is one store, but survives no failure of server 1.
"""

import contextlib
import secrets
import sys
import threading
from email.message import Message

import kv
from web import Json, Method, Refusal, call, serve

NUMBER, PORTS = int(sys.argv[1]), [int(port) for port in sys.argv[2:]]
SERVERS = [f"http://127.0.0.1:{port}" for port in PORTS]
turn = threading.Lock()


def run(message: Json, headers: Message) -> Json:
    """Run a call on this server's copy. All must choose the same key for Store, so the message has it."""
    reply = kv.METHODS[message["method"]](message["request"], headers)
    if message["method"] == "Store":
        kv.stored[message["key"]] = kv.stored.pop(reply["key"])
        reply["key"] = message["key"]
    return reply


def decide(message: Json, headers: Message) -> Json:
    message["key"] = secrets.token_hex(16)
    with turn:
        reply = run(message, headers)
        for server in SERVERS[1:] if message["method"] not in ("Range", "Load") else []:
            with contextlib.suppress(Refusal):
                call(server, "kv.v1.Kv/Copy", message)
        return reply


def passed_on(name: str) -> Method:
    return lambda request, _: call(SERVERS[0], "kv.v1.Kv/Decide", {"method": name, "request": request})


serve(PORTS[NUMBER - 1], "kv.v1.Kv", {"Decide": decide, "Copy": run, **{name: passed_on(name) for name in kv.METHODS}})
