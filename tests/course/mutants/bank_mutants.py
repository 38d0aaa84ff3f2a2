"""Mistakes in a payment service that keeps its data in the store, for `payment stored`."""

from mutant import Mutant, Subject, right

BANK = Subject("payment", "stored", ["course/solutions/bank.py", "course/solutions/web.py"],
               'exec python3 bank.py "$@"')
# Level 3 gives the service no store, so it brings its own.
LEVEL_3 = Subject("payment", "3", [*BANK.files, "course/solutions/kv.py"],
                  'python3 kv.py 0 | { read -r line; exec python3 bank.py "$1" "${line##* }"; }')
IN_MEMORY = Subject("payment", "stored", ["examples/payment.py"], 'exec python3 payment.py "$@"')

COMMIT = 'return bool(ask_store("Txn", {"compares": compares, "then": puts}).get("succeeded"))'
SAVED, ATOMIC = "in the store before its OK", "one Txn write"
COMPARED, COMPARES = "for key, at in self.seen.items()", "a Txn needs a compare for each key"
NO_COMPARES = '{"compares": compares, "then": puts}', '{"then": puts}'


def wrong(name: str, says: str, most: int, *edits: tuple[str, str]) -> Mutant:
    return Mutant(name, BANK, [("bank.py", old, new) for old, new in edits], most, says=says, ci=True)


def race(name: str, edit: tuple[str, str]) -> Mutant:
    """Whether a race shows depends on luck."""
    return wrong(name, COMPARES, 50, edit)._replace(ci=False)


MUTANTS = [
    right("right", BANK, ci=True),
    right("right-at-level-3", LEVEL_3, ci=True),
    right("right-with-a-lock", BANK, [
        ("bank.py", *NO_COMPARES), ("bank.py", "import time\n", "import threading, time\nlock = threading.Lock()\n"),
        ("bank.py", "    return method\n", """\
    def locked(request, headers):
        with lock:
            return method(request, headers)
    return locked
""")], ci=True),
    Mutant("in-memory", IN_MEMORY, [], most=0, says="a request to the store", ci=True),
    wrong("needs-a-file", SAVED, 0, ("WEEK_MS = ", """\
if not os.path.exists("prefix"):
    os.symlink(secrets.token_hex(8), "prefix")
PREFIX = os.readlink("prefix")
WEEK_MS = """)),
    wrong("key-first", ATOMIC, 25, (COMMIT, 'return all(ask_store("Txn", {"then": [put]}) for put in puts)')),
    wrong("key-last", ATOMIC, 25, (COMMIT, 'return all(ask_store("Txn", {"then": [put]}) for put in puts[::-1])')),
    wrong("forgets-keys", ATOMIC, 50, ('"key/" + ', 'f"key/{RUN}" + '), ("WEEK_MS = ", "RUN = time.time()\nWEEK_MS = ")),
    wrong("writes-behind", SAVED, 25, ("import time\n", "import threading, time\nwriting = threading.Lock()\n"),
          ("for entry in ask_store", "with writing:\n                pass\n            for entry in ask_store"),
          (COMMIT, """writing.acquire()
        threading.Thread(target=lambda: (ask_store("Txn", {"then": puts}), writing.release())).start()
        return True""")),

    race("no-compares", NO_COMPARES),
    race("card-not-compared", (COMPARED, COMPARED + ' if not key.startswith("card/")')),
    race("merchant-not-compared", (COMPARED, COMPARED + ' if not key.startswith("merchant/")')),
    race("failed-compare-ignored", ("if books.commit():", "if books.commit() or True:")),
]
