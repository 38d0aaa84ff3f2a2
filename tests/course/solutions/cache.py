"""A cache that all clients of a store go through: cache.py PORT... STORE

It keeps the replies to Range, and drops them all when a change begins. It keeps a reply only if no
change has run at any time between the request and the reply.
"""

import json
import sys
import threading

from web import Json, Method, call, serve

*PORTS, STORE = sys.argv[1:]
lock = threading.Lock()
replies: dict[str, Json] = {}
running = ended = 0  # changes


def ask_store(method: str, request: Json) -> Json:
    return call(STORE, f"kv.v1.Kv/{method}", request)


def read(request: Json, _: object) -> Json:
    name = json.dumps(request, sort_keys=True)
    with lock:
        if name in replies:
            return replies[name]
        seen = ended
    reply = ask_store("Range", request)
    with lock:
        if running == 0 and ended == seen:
            replies[name] = reply
    return reply


def change(method: str, request: Json) -> Json:
    global running, ended
    with lock:
        running += 1
        replies.clear()
    try:
        return ask_store(method, request)
    finally:  # a change that has failed may have been made
        with lock:
            running -= 1
            ended += 1


def passed_on(method: str) -> Method:
    return lambda request, _: (ask_store if method == "Load" else change)(method, request)


METHODS = {name: passed_on(name) for name in ("Put", "DeleteRange", "Txn", "Store", "Load")}
METHODS["Range"] = read
for port in PORTS[1:]:
    threading.Thread(target=serve, args=[int(port), "kv.v1.Kv", METHODS]).start()
serve(int(PORTS[0]), "kv.v1.Kv", METHODS)
