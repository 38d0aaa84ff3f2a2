"""The size, memory and idle wake-ups of a small server and its client, beside gRPC C++.

usage: footprint.py FOLDER SECONDS

FOLDER/footprint has the stripped programs, linked in three ways: shared/ with shared libraries,
archive/ with rpcrt's archives and the other libraries shared, and static/ fully static.
The shared ones run. Each client makes one call, and then all programs rest for SECONDS, together
with servers that have no client. The table has the form of performance.md; FOLDER/footprint.json
has the figures for programs.
"""

import json
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

from crowd import Figures, Program

# The time for the threads that a call has woken to go back to sleep.
SETTLE_S = 3
# Heading, the programs' prefix, and the scheme that a client puts before the server's host.
SUBJECTS = (("`tcp://`", "native", "tcp://"), ("`grpc://`", "grpc", "grpc://"), ("gRPC C++", "peer", ""))
ROLES = ("server", "client")
# Label, key, divisor, and the number of decimals.
ROWS = (
    ("with rpcrt linked in, kB", "archive_bytes", 1e3, 0),
    ("fully static, MB", "static_bytes", 1e6, 1),
    ("shared libraries", "libraries", 1, 0),
    ("their size without libc, MB", "library_bytes", 1e6, 1),
    ("of that, rpcrt's own, MB", "own_bytes", 1e6, 1),
    ("private memory, KiB", "private_kib", 1, 0),
    ("virtual memory, MiB", "virtual_kib", 1024, 0),
    ("threads", "threads", 1, 0),
    ("file descriptors", "descriptors", 1, 0),
    ("wake-ups a minute, alone", "alone_wakeups", 1, 0),
    ("wake-ups a minute, connected", "wakeups", 1, 0),
)


def stripped_size(library: Path, scratch: Path) -> int:
    subprocess.run(["strip", "-o", scratch, library], check=True)
    size = scratch.stat().st_size
    scratch.unlink()
    return size


def sizes(folder: Path, name: str) -> Figures:
    files = {f"{linking}_bytes": folder / linking / name for linking in ("archive", "static")}
    return {key: file.stat().st_size for key, file in files.items() if file.exists()}


def resources(program: Program, scratch: Path) -> Figures:
    proc = Path(f"/proc/{program.process.pid}")
    maps = [line.split(maxsplit=5) for line in (proc / "maps").read_text().splitlines()]
    libraries = {Path(m[-1]) for m in maps if "x" in m[1] and ".so" in Path(m[-1]).name}
    others = [each for each in libraries if not each.name.startswith(("libc.", "ld-"))]
    own = [each for each in libraries if each.name.startswith("librpcrt")]
    own_size: Figures = {"own_bytes": sum(stripped_size(each, scratch) for each in own)} if own else {}
    return own_size | {
        "libraries": len(libraries),
        "library_bytes": sum(stripped_size(each, scratch) for each in others),
        "private_kib": program.status("RssAnon"),
        "virtual_kib": program.status("VmSize"),
        "threads": program.status("Threads"),
        "descriptors": sum(int(fd.name) > 2 for fd in (proc / "fd").iterdir()),
    }


def sleeps(program: Program) -> dict[str, int]:
    """How often each thread has gone to sleep."""
    program.check()
    counts = {}
    for task in Path(f"/proc/{program.process.pid}/task").iterdir():
        try:
            text = (task / "status").read_text()
        except OSError:  # the thread has ended
            continue
        counts[task.name] = int(text.split("\nvoluntary_ctxt_switches:")[1].split()[0])
    return counts


def wakeups_a_minute(programs: list[Program], seconds: float) -> dict[Program, float]:
    before = {each: sleeps(each) for each in programs}
    time.sleep(seconds)
    return {
        each: sum(n - before[each].get(task, 0) for task, n in sleeps(each).items()) * 60 / seconds
        for each in programs
    }


def start(stack: ExitStack, stem: Path, scheme: str) -> dict[str, Program]:
    """Start a server that stays alone, and a server with a client that has had its reply."""
    alone, server = (stack.enter_context(Program(f"{stem}_server")) for _ in range(2))
    alone.read()
    address = scheme + server.read().strip().split("://")[-1]
    client = stack.enter_context(Program(f"{stem}_client", address))
    client.read()
    return {"alone": alone, "server": server, "client": client}


def measure(folder: Path, seconds: float) -> dict[str, dict[str, Figures]]:
    results = {}
    with ExitStack() as stack:
        runs = [start(stack, folder / "shared" / name, scheme) for _, name, scheme in SUBJECTS]
        time.sleep(SETTLE_S)
        wakeups = wakeups_a_minute([each for run in runs for each in run.values()], seconds)
        for (heading, name, _), run in zip(SUBJECTS, runs):
            results[heading] = {
                role: sizes(folder, f"{name}_{role}")
                | resources(run[role], folder / "stripped")
                | {"wakeups": wakeups[run[role]]}
                for role in ROLES
            }
            results[heading]["server"]["alone_wakeups"] = wakeups[run["alone"]]
    return results


def print_table(results: dict[str, dict[str, Figures]]) -> None:
    print("\n| server / client |", " | ".join(results), "|")
    print("|---" * (len(results) + 1) + "|")
    for label, key, divisor, decimals in ROWS:
        cells = (
            " / ".join(f"{each[key] / divisor:,.{decimals}f}" for each in roles.values() if key in each)
            for roles in results.values()
        )
        print(f"| {label} |", " | ".join(cells), "|")


def main() -> None:
    folder, seconds = Path(sys.argv[1]).resolve(), float(sys.argv[2])
    print(f"footprint: the programs rest for {seconds:g} s", file=sys.stderr)
    results = measure(folder / "footprint", seconds)
    print_table(results)
    plain = {heading.replace("`", ""): roles for heading, roles in results.items()}
    (folder / "footprint.json").write_text(json.dumps(plain, indent=2) + "\n")


if __name__ == "__main__":
    main()
