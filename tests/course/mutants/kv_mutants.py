"""Mistakes in a store with one server, for `kv 3`."""

from mutant import Subject, right

KV = Subject("kv", "3", ["course/solutions/kv.py", "course/solutions/web.py"], 'exec python3 kv.py "$@"')

MUTANTS = [
    right("right", KV, ci=True),
]
