"""A primary (1) or its replica (2), in memory: replica.py NUMBER PORT PORT...

Both keep a log of all changes. The primary makes a change, and then answers nothing until the replica
has its whole log. A restarted server gets the log from the other. The replica listens on all ports
after the first, so the two also solve `together`.
"""

import secrets
import sys
import threading
from email.message import Message

import kv
from web import Json, Method, Refusal, call, serve

NUMBER, PORTS = int(sys.argv[1]), [int(port) for port in sys.argv[2:]]
OTHER = f"http://127.0.0.1:{PORTS[2 - NUMBER]}"
READS = ("Range", "Load")
lock = threading.Lock()
log: list[Json] = []  # empty until this server has caught up
confirmed = 0  # at the primary: how much of the log the replica has
life = secrets.token_hex(8) if NUMBER == 1 else ""  # tells the primary's process from earlier ones


def ask_other(method: str, request: Json) -> Json:
    return call(OTHER, f"kv.v1.Kv/{method}", request)


def apply(change: Json) -> Json:
    """Make a change. Both servers must get the same result, so its random number comes with it."""
    if not log:
        kv.header["storeId"] = change["random"]
    reply = kv.METHODS[change["method"]](change["request"], Message())
    if change["method"] == "Store":
        kv.stored[change["random"]] = kv.stored.pop(reply["key"])
        reply["key"] = change["random"]
    log.append(change)
    return reply


def change_of(method: str, request: Json) -> Json:
    return {"method": method, "request": request, "random": secrets.token_hex(16)}


# -- the primary --


def settle() -> None:
    """Make both logs equal, or raise a Refusal."""
    global confirmed
    if not log:
        for change in ask_other("Fetch", {"life": life})["log"] or [change_of("Txn", {})]:
            apply(change)
    while confirmed < len(log):
        confirmed = ask_other("Append", {"life": life, "from": confirmed, "changes": log[confirmed:]})["length"]


def at_primary(method: str) -> Method:
    def handler(request: Json, headers: Message) -> Json:
        with lock:
            settle()
            if method in READS:
                return kv.METHODS[method](request, headers)
            reply = apply(change_of(method, request))
            settle()
            return reply
    return handler


def resend(request: Json, _: Message) -> Json:
    global confirmed
    with lock:
        confirmed = 0
        settle()
    return {}


# -- the replica --


def fetch(request: Json, _: Message) -> Json:
    global life
    with lock:
        life = request["life"]
        return {"log": list(log)}


def append(request: Json, _: Message) -> Json:
    with lock:
        if life not in ("", request["life"]):
            raise Refusal("unavailable", "this comes from before the primary's restart")
        if request["from"] <= len(log):
            for change in request["changes"][len(log) - request["from"]:]:
                apply(change)
        return {"length": len(log)}


def at_replica(method: str) -> Method:
    def handler(request: Json, headers: Message) -> Json:
        if method not in READS:
            return ask_other(method, request)
        if not log:
            ask_other("Resend", {})
        with lock:
            return kv.METHODS[method](request, headers)
    return handler


if NUMBER == 1:
    serve(PORTS[0], "kv.v1.Kv", {"Resend": resend, **{name: at_primary(name) for name in kv.METHODS}})
else:
    methods = {name: at_replica(name) for name in kv.METHODS}
    methods.update(Fetch=fetch, Append=append)
    for port in PORTS[2:]:
        threading.Thread(target=serve, args=[port, "kv.v1.Kv", methods]).start()
    serve(PORTS[1], "kv.v1.Kv", methods)
