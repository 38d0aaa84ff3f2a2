"""Mistakes in a primary and its replica, for `kv replica` and `kv together`."""

from mutant import Edit, Mutant, Subject, broken, right

FILES = [f"course/solutions/{name}.py" for name in ("replica", "kv", "web")]
REPLICA = Subject("kv", "replica", FILES, 'exec python3 replica.py "$@"')
# Only the rule that needs no luck, to keep CI short.
KILLED = REPLICA._replace(level="replica no_change_is_acknowledged_without_the_replica")
TOGETHER = Subject("kv", "together", FILES, 'python3 replica.py 1 "$@" &\nexec python3 replica.py 2 "$@"')


def edits(*texts: str) -> list[Edit]:
    """Take pairs of an old and a new text."""
    return [("replica.py", old, new) for old, new in zip(texts[::2], texts[1::2])]


CONFIRM = "            settle()\n            return reply\n"
BEGIN = "            settle()\n            if method in READS:"
FORWARD = "        if method not in READS:\n"
CATCH_UP = '            ask_other("Resend", {})\n'
APPEND = """\
        confirmed = ask_other("Append", {"life": life, "from": confirmed, "changes": log[confirmed:]})["length"]
"""


def unconfirmed(condition: str) -> list[Edit]:
    """Say OK at once, and send the change from another thread."""
    return edits(CONFIRM, f"""\
            if {condition}:
                threading.Thread(target=settle_later).start()
            else:
                settle()
            return reply
""", BEGIN, "            log or settle()\n            if method in READS:", "def resend(", """\
def settle_later():
    with lock:
        settle()


def resend(""")


MISSING_AWAIT = unconfirmed("True")
COMPARE_AT_REPLICA = edits(FORWARD, """\
        if method == "Txn" and log:
            with lock:
                holds = all(kv.holds(compare) for compare in request.get("compares", []))
            return {**ask_other(method, {"then": request.get("then" if holds else "otherwise", [])}),
                    "succeeded": holds}
""" + FORWARD)

ONLY_ONE = "Only one server has this change"

MUTANTS = [
    right("right", REPLICA, ci=True),
    right("right-together", TOGETHER),
    Mutant("forwarder", REPLICA, edits(FORWARD, "        if True:\n", APPEND, "        confirmed = len(log)\n"),
           says=ONLY_ONE),
    Mutant("reads-at-the-primary", REPLICA, edits(FORWARD, "        if True:\n"), most=90, least=80,
           says=broken("the_replica_has_everything")),
    Mutant("one-process", REPLICA, edits("if NUMBER == 1:\n", """\
if NUMBER == 1:
    threading.Thread(target=serve, args=[PORTS[1], "kv.v1.Kv", kv.METHODS]).start()
    serve(PORTS[0], "kv.v1.Kv", kv.METHODS)
elif NUMBER == 2:
    threading.Event().wait()
elif False:
"""), most=70, says="connection refused"),
    Mutant("missing-await", REPLICA, MISSING_AWAIT, says=ONLY_ONE),
    Mutant("missing-await-killed", KILLED, MISSING_AWAIT, says=ONLY_ONE, ci=True),
    # These three need a race to go wrong.
    Mutant("missing-await-together", TOGETHER, MISSING_AWAIT, says="the OK came too early"),
    Mutant("compare-at-replica", REPLICA, COMPARE_AT_REPLICA, says="on its own copy"),
    Mutant("compare-at-replica-together", TOGETHER, COMPARE_AT_REPLICA, says="on its own copy"),
    Mutant("delete-without-await", REPLICA, unconfirmed('method == "DeleteRange"'), says=ONLY_ONE),
    Mutant("store-without-await", REPLICA, unconfirmed('method == "Store"'), says=ONLY_ONE),
    Mutant("gives-up-after-a-second", REPLICA, edits(CONFIRM, """\
            sender = threading.Thread(target=lambda: [None for _ in iter(tries, True)])
            sender.start()
            sender.join(1)
            return reply
""", "def resend(", """\
def tries():
    try:
        return settle() or True
    except Refusal:
        threading.Event().wait(0.1)


def resend("""), says=ONLY_ONE),
    Mutant("takes-over", REPLICA, edits("            return ask_other(method, request)\n", """\
            try:
                return ask_other(method, request)
            except Refusal:
                with lock:
                    return apply(change_of(method, request))
"""), says=ONLY_ONE),
    Mutant("forgets-a-failed-change", REPLICA, edits(CONFIRM, """\
            try:
                settle()
            except Refusal:
                log.pop()
                raise
            return reply
""", BEGIN, BEGIN + '\n                ask_other("Fetch", {"life": life})'), says="a change that has failed"),
    Mutant("shows-unconfirmed-changes", REPLICA, edits(BEGIN, BEGIN.replace("settle()", "log or settle()")),
           says="what a client has seen"),
    Mutant("appends-behind-a-gap", REPLICA, edits(
        'if request["from"] <= len(log):', "if True:", '[len(log) - request["from"]:]', "",
        '{"length": len(log)}', '{"length": request["from"] + len(request["changes"])}'),
           says="before it has caught up"),
    Mutant("replica-restarts-empty", REPLICA, edits(CATCH_UP, "            pass\n"), says="before it has caught up"),
    Mutant("primary-restarts-empty", REPLICA, edits('{"life": life})["log"] or', '{"life": life})["log"][:1] or'),
           says=broken("a_restarted_primary")),
    Mutant("own-stored-keys", REPLICA, edits('change["method"] == "Store"', "False"), says="under the same key"),
    Mutant("replica-skips-otherwise", REPLICA, edits("                apply(change)\n        return {", """\
                apply({**change, "request": {**change["request"], "otherwise": []}})
        return {"""), says=broken("listings_show_each_change_of_a_txn")),
]
