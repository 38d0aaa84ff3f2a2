"""Mistakes in a cache, for `kv cache`, and for `kv together` with three ports in front of one store."""

from mutant import Edit, Mutant, Subject, broken, right

FILES = [f"course/solutions/{name}.py" for name in ("cache", "kv", "web")]
CACHE = Subject("kv", "cache", FILES, 'exec python3 cache.py "$@"')
TOGETHER = Subject("kv", "together", FILES, """python3 kv.py 9100 >/tmp/kv.log &
until [ -s /tmp/kv.log ]; do sleep 0.05; done
exec python3 cache.py "$@" http://127.0.0.1:9100""")


def edits(*texts: str) -> list[Edit]:
    """Take pairs of an old and a new text."""
    return [("cache.py", old, new) for old, new in zip(texts[::2], texts[1::2])]


CLEAR = "        replies.clear()\n"
KEEP = "if running == 0 and ended == seen:"
END = "            ended += 1\n"
SEND = "        return ask_store(method, request)\n"
FETCH = '    reply = ask_store("Range", request)\n'


def clear_if(condition: str) -> list[Edit]:
    return edits(CLEAR, f"        if {condition}:\n    {CLEAR}")


BY_KEY = edits(CLEAR, """\
        if method == "Put":
            replies.pop(json.dumps({"key": request["key"]}), None)
        else:
            replies.clear()
""")
FILL_RACE = edits(KEEP, "if True:", END, END + "    " + CLEAR)
FORGETS_TXN = clear_if('method != "Txn"')
FORGETS_DELETE = clear_if('method != "DeleteRange"')
KEEPS_ABSENCE = edits(CLEAR, """\
        for name in [name for name, reply in replies.items() if reply.get("entries")]:
            del replies[name]
""")

EACH_KIND, HIDDEN = "each kind of change", "does a cache hide it"

MUTANTS = [
    right("right", CACHE, ci=True),
    right("right-together", TOGETHER),
    right("right-one-lock", CACHE, edits("lock = threading.Lock()", "lock = threading.RLock()",
                                         "for port in", """\
def locked(method):
    def handler(request, headers):
        with lock:
            return method(request, headers)
    return handler
METHODS = {name: locked(method) for name, method in METHODS.items()}
for port in""")),
    Mutant("forwarder", CACHE, edits(KEEP, "if False:"), most=15, says="the store was asked each", ci=True),
    Mutant("keys-alone", CACHE, edits(KEEP, KEEP[:-1] + ' and "end" not in request:'), most=90, least=80,
           says="the store was asked each"),
    Mutant("cache-by-key", CACHE, BY_KEY, says=EACH_KIND, ci=True),
    Mutant("cache-by-key-together", TOGETHER, BY_KEY, says=broken("listings_show_each_put")),
    Mutant("cache-fill-race", CACHE, FILL_RACE, says="between the request and that reply", ci=True),
    # Without the relay, only luck lets a write overtake a read.
    Mutant("cache-fill-race-together", TOGETHER, FILL_RACE, says=HIDDEN),
    Mutant("forgets-txn", CACHE, FORGETS_TXN, says=EACH_KIND),
    Mutant("forgets-txn-together", TOGETHER, FORGETS_TXN, says=HIDDEN),
    Mutant("forgets-delete", CACHE, FORGETS_DELETE, says=EACH_KIND),
    Mutant("forgets-delete-together", TOGETHER, FORGETS_DELETE, says=HIDDEN),
    Mutant("forgets-otherwise", CACHE, clear_if('method != "Txn" or "then" in request'), says=EACH_KIND),
    Mutant("forgets-deletes-in-txn", CACHE, clear_if('method != "Txn" or \'"put"\' in json.dumps(request)'),
           says=EACH_KIND),
    Mutant("keeps-absence", CACHE, KEEPS_ABSENCE, says=EACH_KIND),
    Mutant("keeps-absence-together", TOGETHER, KEEPS_ABSENCE, says=HIDDEN),
    Mutant("overlooks-limit", CACHE, edits("json.dumps(request, sort_keys=True)", 'json.dumps({**request, "limit": 0})'),
           says="all their fields"),
    Mutant("fills-during-a-change", CACHE, edits("running == 0 and ", ""), says="while a change was running"),
    Mutant("overlooks-ended-changes", CACHE, edits(" and ended == seen", ""),
           says="between the request and that reply"),
    Mutant("counts-at-the-start", CACHE, edits(KEEP, "if ended == seen:", END, "    " + CLEAR,
                                               "        running += 1\n", "        ended += 1\n"),
           says="while a change was running"),
    Mutant("drops-afterwards", CACHE, edits(CLEAR, "", END, END + "    " + CLEAR), says="shown the change already"),
    Mutant("drops-on-success", CACHE, edits(CLEAR, "", "if name in replies:", "if name in replies and not running:", SEND, """\
        reply = ask_store(method, request)
        replies.clear()
        return reply
"""), says="in both cases"),
    Mutant("sends-again", CACHE, edits(SEND, SEND + "    except Exception:\n" + SEND), says="send a change again"),
    Mutant("empty-if-the-store-fails", CACHE, edits(FETCH, f"    try:\n    {FETCH}    except Exception:\n        return {{}}\n"),
           says="when the store fails"),
    Mutant("joins-an-earlier-read", CACHE, edits("running = ended = 0", "flights = {}\nrunning = ended = 0", FETCH, """\
    own = (threading.Event(), [])
    done, box = flights.setdefault(name, own)
    if done is not own[0]:
        done.wait()
        return box[0]
    try:
        box.append(reply := ask_store("Range", request))
    finally:
        flights.pop(name)[0].set()
"""), says="reply to an earlier one"),
    Mutant("writes-back", CACHE, edits("def passed_on", """\
def change(method, request, now=change):
    if method != "Put":
        return now(method, request)
    threading.Thread(target=now, args=[method, request]).start()
    return {}


def passed_on"""), says="OK only after the store"),
]
