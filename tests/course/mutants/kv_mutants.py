"""Mistakes in a store with one server, for `kv 3`."""

from mutant import Edit, Mutant, Subject, broken, right

KV = Subject("kv", "3", ["course/solutions/kv.py", "course/solutions/web.py"], 'exec python3 kv.py "$@"')

COMPARES = 'request.get("compares", [])'
OPERATIONS = 'request.get("then" if succeeded else "otherwise", [])'
WRITE = "    for key, put in writes.items():\n"
PUT = '            writes[get(operation["put"], "key")] = operation["put"]\n'


def change(old: str, new: str) -> Edit:
    return "kv.py", old, new


def wrong(name: str, old: str, new: str, *more: Edit, says: str, ci: bool = False) -> Mutant:
    return Mutant(name, KV, [change(old, new), *more], says=says, ci=ci)


def misordered(name: str, key: str) -> Mutant:
    """A wrong order of keys costs its rule, and is not unsafe."""
    keys = 'each for each in entries if each >= key and (end == b"\\0" or each < end)'
    return Mutant(name, KV, [change(keys, f"({keys}), key={key}")], 99, 51, "compared as unsigned bytes", ci=True)


def unlocked(condition: str) -> Edit:
    """Run the calls for which `condition` holds without the lock. Whether that shows depends on luck."""
    return change("        with lock:\n", f"        with threading.Lock() if {condition} else lock:\n")


def pause(indent: int) -> str:
    return " " * indent + "threading.Event().wait(0.002)\n"


ALL_HOLD, NUMBERS, VALUES = broken("all_compares"), broken("numbers_are_compared"), broken("values_are_compared")
ABSENT, ONE_LIST, VERSIONS = broken("an_absent_key"), broken("a_transaction_does_one"), broken("a_key_counts")

MUTANTS = [
    # A missing field costs its rule at most, and is not unsafe.
    right("header-without-store", KV, [change('"storeId": secrets.token_hex(16), "epoch": 1, ', "")], ci=True),
    Mutant("entries-without-create-revision", KV, [change("**entries[key], **hidden", '**entries[key], **hidden, "createRevision": 0')],
           most=99, least=51, says="create_revision", ci=True),
    Mutant("no-header", KV, [change('{**function(request), "header": dict(header)}', "function(request)")],
           most=99, says=r"(?s)\A(?!.*violates safety)", ci=True),
    right("right", KV, ci=True),
    # No compare holds, as if a number were compared with its JSON string. That loses nothing.
    Mutant("string-revision", KV, [change("entry.get(name, 0) - int(compare[name])",
                                          "entry.get(name, 0) - int(compare[name]) or 0.5j"),
                                   change("order < 0", "order.real < 0"), change("order > 0", "order.real > 0")],
           most=80, least=51, says="arrives as a string"),

    # Compares.
    wrong("delete-keeps-revision", 'header["revision"] += bool(writes)',
          'header["revision"] += any(put is not None for put in writes.values())', says="grew by less"),
    wrong("any-compare", "succeeded = all([", f"succeeded = not {COMPARES} or any([", says=ALL_HOLD),
    wrong("first-compare-only", COMPARES, COMPARES + "[:1]", says=ALL_HOLD),
    wrong("last-compare-only", COMPARES, COMPARES + "[-1:]", says=ALL_HOLD),
    wrong("one-compare-per-key", COMPARES, f'{{each["key"]: each for each in {COMPARES}}}.values()', says=ALL_HOLD),
    wrong("less-or-equal", "order < 0", "order <= 0", says=NUMBERS, ci=True),
    wrong("greater-or-equal", "order > 0", "order >= 0", says=NUMBERS),
    wrong("equal-or-newer", "order == 0", "order >= 0", says=NUMBERS),
    wrong("always-unequal", "order != 0", "True", says=NUMBERS),
    wrong("relation-ignored", 'compare.get("result", "EQUAL")', '"EQUAL"', says=NUMBERS),
    wrong("sides-swapped", "entry.get(name, 0) - int(compare[name])", "int(compare[name]) - entry.get(name, 0)",
          says=NUMBERS),
    wrong("fields-mixed-up", "entry.get(name, 0)", 'entry.get(name.replace("mod", "create"), 0)', says=NUMBERS),
    wrong("zero-is-no-compare", "        order = entry.get(name, 0) - int(compare[name])",
          "        order = int(compare[name]) and entry.get(name, 0) - int(compare[name])", says=NUMBERS),
    wrong("absent-matches-all", "entry.get(name, 0)", "entry.get(name, int(compare[name]))", says=ABSENT),
    wrong("absent-has-a-value", "        if not entry:\n            return False\n", "", says=ABSENT),
    wrong("values-by-length", 'get(entry, "value"), get(compare, "value")',
          'len(get(entry, "value")), len(get(compare, "value"))', says=VALUES),
    wrong("values-in-base64", 'get(entry, "value"), get(compare, "value")', 'entry["value"], compare["value"]',
          says=VALUES),

    # A transaction's lists.
    wrong("first-write-only", OPERATIONS, OPERATIONS + "[:1]", says=ONE_LIST, ci=True),
    wrong("last-write-only", WRITE, "    for key, put in list(writes.items())[-1:]:\n", says=ONE_LIST),
    wrong("always-then", OPERATIONS, 'request.get("then", [])', says=ONE_LIST),
    wrong("then-if-no-otherwise", OPERATIONS, OPERATIONS + ' or request.get("then", [])', says=ONE_LIST),
    wrong("otherwise-only-reads", WRITE, "    for key, put in writes.items() if succeeded else []:\n", says=ONE_LIST),
    wrong("both-lists", OPERATIONS, OPERATIONS + ' + request.get("otherwise", []) * succeeded', says=ONE_LIST),
    wrong("delete-drops-puts", "writes.update(dict.fromkeys(keys))", "writes = dict.fromkeys(keys)", says=ONE_LIST),
    wrong("deletes-at-once", "writes.update(dict.fromkeys(keys))",
          "writes.update({key: entries.pop(key) and None for key in keys})", says=broken("a_transaction_reads")),
    wrong("half-a-refused-txn", PUT, '            txn({"then": [operation]}) if len(request["then"]) > 1 else '
          'writes.update({get(operation["put"], "key"): operation["put"]})\n',
          change(OPERATIONS, 'request.update(then=' + OPERATIONS + ') or request["then"]'),
          says=broken("a_refused_transaction")),

    # Keys and their numbers.
    wrong("versions-not-counted", 'old["version"] + 1', "1", says=VERSIONS),
    wrong("mod-revision-stays", '"modRevision": header["revision"]', '"modRevision": old["createRevision"]',
          says=VERSIONS),
    wrong("revision-only-for-new-keys", "bool(writes)", "any(key not in entries for key in writes)", says=VERSIONS),
    wrong("txn-makes-no-revision", "bool(writes)", 'bool(writes) and "compares" not in request',
          says="expected +revision: >"),
    wrong("same-value-skipped", PUT, '            if entries.get(get(operation["put"], "key"), {}).get("value", 0) '
          '!= operation["put"].get("value"):\n    ' + PUT, says=VERSIONS),
    wrong("empty-value-deletes", "if put is not None:", 'if put is not None and put.get("value"):', says=VERSIONS),
    misordered("sorts-as-words", "bytes.swapcase"),
    misordered("sorts-signed-bytes", "lambda each: [byte ^ 128 for byte in each]"),
    wrong("end-included", "each < end", "each <= end", says=broken("range_takes")),
    wrong("key-as-prefix", "[key] if key in entries else []", "sorted(each for each in entries if each.startswith(key))",
          says=broken("range_takes")),
    wrong("deletes-one-key", 'selected(operation["deleteRange"])', 'selected(operation["deleteRange"])[:1]',
          says=broken("delete_range_takes")),
    wrong("store-overwrites", "key = secrets.token_hex(16)", 'key = "%032x" % len(request.get("value", ""))',
          says="two random keys"),
    wrong("store-counts", "key = secrets.token_hex(16)", 'key = "%032x" % len(stored)', says="two random keys"),

    # Races. The rules repeat them, but not for so long that a slow server runs out of time.
    right("slow", KV, [change("        with lock:\n", "        with lock:\n            threading.Event().wait(0.02)\n")]),
    right("thread-pool", KV, [("web.py", "    request_queue_size = 128\n", "    request_queue_size = 128\n"
          '    pool = __import__("concurrent.futures").futures.ThreadPoolExecutor(16)\n\n'
          "    def process_request(self, *both):\n        self.pool.submit(self.process_request_thread, *both)\n")], ci=True),
    wrong("await-in-txn", "    replies: list[Json] = []\n", "    replies: list[Json] = []\n"
          "    lock.release()\n" + pause(4) + "    lock.acquire()\n", says="because of an await"),
    wrong("print-in-txn", '    header["revision"] += bool(writes)',
          '    print(len(writes), file=sys.stderr)\n    header["revision"] += bool(writes)', unlocked("True"), says="BROKEN"),
    wrong("reads-without-lock", WRITE, WRITE + pause(8), unlocked("function is read"), says="between two writes"),
    wrong("puts-without-lock", "        if put is not None:\n", pause(8) + "        if put is not None:\n",
          unlocked('"value" in request'), says=broken("writes_at_once")),
]
