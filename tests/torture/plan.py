"""Choose the faults: all, those that the user names, or the fixed part."""
import os
import zlib
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

from faults import Fault, Site, faults_of

SAMPLE = 16 if os.environ.get('WIDE') else 64  # the fixed part has one in this many of the other faults
CALLS, TLS_CALLS = 2, 4  # how many calls of each site fail


class Row(NamedTuple):
    """A line of scenarios/*.sites."""
    origin: str
    scenario: str
    kind: str
    stack: str
    optional: bool
    calls: int

    def names(self, site: Site, functions: list[str]) -> bool:
        return fnmatchcase(site.kind, self.kind) and on_stack(self.stack, functions)


class Choice(NamedTuple):
    fixed: bool
    at: str
    fault: str
    calls: int


def read_rows(folder: Path) -> Iterator[Row]:
    for path in sorted(folder.glob('*.sites')):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if words := line.partition('#')[0].split():
                scenario, kind, stack, *calls = words
                yield Row(f'{path.name}:{number}', scenario, kind, stack.rstrip('?'), stack.endswith('?'),
                          int(*calls))


def on_stack(stack: str, functions: list[str]) -> bool:
    """Match `inner<outer`. Other functions may come before, between and after the two."""
    rest = iter(functions)
    return all(any(fnmatchcase(function, name) for function in rest) for name in stack.split('<'))


def spread(total: int, n: int) -> list[int]:
    """Return up to n numbers from 1 to total, evenly spaced."""
    n = min(n, total)
    return [1 + i * (total - 1) // max(1, n - 1) for i in range(n)]


def choose(site: Site, functions: list[str], rows: list[Row], choice: Choice) -> Iterator[tuple[Fault, str, bool]]:
    """Yield the site's chosen faults, each with its name and whether a row asks for it."""
    if choice.at and not on_stack(choice.at, functions):
        return
    # Unlike the site's hash, this name survives a rebuild.
    site_name = f'{zlib.crc32(" ".join(functions).encode()):08x}'
    rows = [row for row in rows if row.names(site, functions)]
    wanted = choice.fault.split(',') if choice.fault else []
    usual = TLS_CALLS if site.kind == 'tls-malloc' else CALLS
    calls = choice.calls or max([row.calls or usual for row in rows] + [0 if rows and choice.fixed else usual])
    for nth in map(int, wanted[4:] or spread(site.calls, calls)):
        for fault in faults_of(site, nth):
            name = fault.name(site_name)
            sampled = nth == 1 and zlib.crc32(name.encode()) % SAMPLE == 0
            if name.split(',')[:len(wanted)] == wanted and (rows or sampled or not choice.fixed):
                yield fault, name, bool(rows)
