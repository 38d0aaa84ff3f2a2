#!/usr/bin/python3 -B
"""Save the logs of a failed suite, and the stacks of its running processes, in $TEST_EVIDENCE.

Each call makes a numbered folder there. Without the variable it does nothing; see tests/failures.md.
"""
import argparse
import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

FAILURES_MAX = 20
FILE_BYTES_MAX = 1 << 20
LOGS_BYTES_MAX = 16 << 20
SEARCH_S, PROCESS_S, ALL_PROCESSES_S = 5, 10, 30
LOG_NAMES = ('log', '.out')


def read_proc(path: str) -> str:
    """Return a file of /proc, or '' if its process has ended or is someone else's."""
    try:
        return Path('/proc', path).read_text(errors='replace')
    except OSError:
        return ''


def with_descendants(roots: Iterable[int], parents: dict[int, int]) -> set[int]:
    found = set(roots)
    while children := {pid for pid, parent in parents.items() if parent in found} - found:
        found |= children
    return found


def find_processes(evidence: str, roots: list[int]) -> list[int]:
    """Return this run's processes: all of them, or those among the roots and their descendants.

    The environment finds orphans, and descent finds processes with an empty or hidden environment.
    """
    parents = {}
    for name in filter(str.isdigit, os.listdir('/proc')):
        if fields := read_proc(f'{name}/stat').rpartition(')')[2].split():
            parents[int(name)] = int(fields[1])
    mark = f'TEST_EVIDENCE={evidence}'
    found = with_descendants((pid for pid in parents if mark in read_proc(f'{pid}/environ').split('\0')),
                             parents)
    return sorted((found & with_descendants(roots or found, parents)) - {os.getpid()})


def trace(pid: int, deadline: float) -> str:
    """Return the stacks of all threads, or a line that says why there are none."""
    seconds = min(PROCESS_S, deadline - time.monotonic())
    try:
        if os.readlink(f'/proc/{pid}/exe').startswith(('/usr/bin/', '/usr/lib/')):
            return 'no stacks: it is a system program\n'
        if seconds <= 0:
            return 'no stacks: the time for tracing is used up\n'
        # An empty DEBUGINFOD_URLS keeps eu-stack from downloading symbols.
        done = subprocess.run(['eu-stack', '--inlines', '--source', '-n', '64', '-p', str(pid)],
                              env={**os.environ, 'DEBUGINFOD_URLS': ''}, capture_output=True,
                              errors='replace', timeout=seconds, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        return f'no stacks: {error}\n'
    return done.stdout if '#0' in done.stdout else f'no stacks: {done.stderr}'


def describe(pid: int, deadline: float) -> str:
    """Return a process's command, the state of its threads, and their stacks."""
    lines = [f'== {pid}: ' + read_proc(f'{pid}/cmdline').replace('\0', ' ')]
    with contextlib.suppress(OSError):
        for thread in os.listdir(f'/proc/{pid}/task'):
            name, _, rest = read_proc(f'{pid}/task/{thread}/stat').rpartition(') ')
            lines.append(f'from /proc: thread {name}), state {rest[:1]}, waits in '
                         + read_proc(f'{pid}/task/{thread}/wchan'))
    return '\n'.join([*lines, trace(pid, deadline)])[:FILE_BYTES_MAX]


def find_logs(folders: list[Path], pids: list[int]) -> Iterator[Path]:
    """Yield the standard error of the processes, and the logs below the folders."""
    yield from (Path(f'/proc/{pid}/fd/2') for pid in pids)
    deadline = time.monotonic() + SEARCH_S
    for parent, _, names in (entry for folder in folders for entry in os.walk(folder)):
        if time.monotonic() > deadline:
            return
        yield from (Path(parent, name) for name in names if name.endswith(LOG_NAMES))


def save_logs(logs: Iterable[Path], to: Path) -> None:
    """Copy the end of each log. Skip pipes and terminals, where reading would block."""
    room = LOGS_BYTES_MAX
    for log in logs:
        with contextlib.suppress(OSError):
            source = log.resolve(strict=True)
            copy = to / '-'.join(source.parts[1:][-3:])
            if room > 0 and source.is_file() and not copy.exists():
                with source.open('rb') as file:
                    file.seek(max(0, source.stat().st_size - FILE_BYTES_MAX))
                    room -= copy.write_bytes(file.read(FILE_BYTES_MAX))


def new_folder(evidence: str) -> Path | None:
    """Make the next numbered folder. Several tests may fail at once."""
    for number in range(1, FAILURES_MAX + 1):
        with contextlib.suppress(FileExistsError):
            Path(evidence, str(number)).mkdir()
            return Path(evidence, str(number))
    return None


def save(folders: Iterable[Path] = (), roots: Iterable[int] = (), name: str = 'the suite') -> None:
    """Save logs and stacks. An error is only printed, because the caller still has to clean up."""
    evidence = os.environ.get('TEST_EVIDENCE', '')
    if not os.path.isdir(evidence):
        return
    try:
        pids = find_processes(evidence, list(roots))
        # Criterion tests that crashed or still run have their logs there; see support/evidence.c.
        logs = list(find_logs(list(folders) or [Path(evidence, 'running')], pids))
        if not logs or not (to := new_folder(evidence)):
            return
        save_logs(logs, to)
        deadline = time.monotonic() + ALL_PROCESSES_S
        with (to / 'stacks').open('w') as file:
            for pid in pids:
                print(describe(pid, deadline), file=file, flush=True)
        print(f'logs and stacks of {name}: {to}', file=sys.stderr)
    except OSError as error:
        print(f"evidence.py: can't save logs and stacks: {error}", file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('folders', nargs='*', type=Path, metavar='FOLDER', help='a folder with logs')
    parser.add_argument('--pid', action='append', type=int, default=[],
                        help='trace only this process and its descendants; may be repeated')
    parser.add_argument('--name', default='the suite', help='what has failed')
    arguments = parser.parse_args()
    save(arguments.folders, arguments.pid, arguments.name)


if __name__ == '__main__':
    main()
