"""Check "The path of a call" in internals.md against real calls under gdb: call_path.py BUILT

BUILT has tests/small/call. Each function must be in its file, and some call must pass them all, in
the table's order and on its threads.
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

RPCRT = Path(__file__).resolve().parents[2] / "rpcrt"
THREADS = {"caller": "call", "server's I/O": "nng:poll", "worker": "rpcrt:worker"}
N_CALLS = 10  # The first one connects, and gdb slows the threads unevenly.
ROW = re.compile(r"(?m)^\|[ \d]*\| ?([^|]*?) ?\|([^|]*)\| `(\w+)\(\)` \| `(\S+)` \|$")
MENTION = re.compile(r"`(\w+)\(\)`(?: in `(\S+)`)?")


def check_definition(function: str, file: str) -> None:
    assert f"\n{function}(" in (RPCRT / file).read_text(), f"{file} doesn't define {function}()"


def read_steps() -> list[tuple[str, str]]:
    """Return each step's function, and the name of its thread."""
    section = (RPCRT / "docs/internals.md").read_text().split("\n## The path of a call\n")[1].split("\n#")[0]
    steps, thread = [], ""
    for named, text, function, file in ROW.findall(section):
        check_definition(function, file)
        # Look for the text's other functions where a reader would: in the file beside them, or else the row's.
        for other, its_file in MENTION.findall(text):
            check_definition(other, its_file or file)
        thread = THREADS[named] if named else thread
        steps.append((function, thread))
    assert len(steps) > 10, steps
    return steps


def trace(program: str, functions: list[str]) -> list[tuple[str, str]]:
    show = 'python print("step", "{}", gdb.selected_thread().name)'
    script = "".join(f"break {name}\ncommands\nsilent\n{show.format(name)}\ncontinue\nend\n" for name in functions)
    with tempfile.NamedTemporaryFile("w") as file:
        print(f"{script}run tcp://127.0.0.1:0 {N_CALLS}", file=file, flush=True)
        done = subprocess.run(["gdb", "-q", "-nx", "-batch", "-x", file.name, program], text=True, timeout=600,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if "ptrace" in done.stdout:
        print("skipped: gdb may not trace a process here")
        sys.exit(77)
    assert "exited normally" in done.stdout, done.stdout
    return re.findall(r"step (\w+) (\S+)", done.stdout)


def has_in_order(call: list[tuple[str, str]], steps: list[tuple[str, str]]) -> bool:
    rest = iter(call)
    return all(step in rest for step in steps)


def main() -> None:
    steps = read_steps()
    hits = trace(f"{sys.argv[1]}/tests/small/call", [function for function, _ in steps])
    starts = [i for i, hit in enumerate(hits) if hit == steps[0]]
    calls = [hits[start:end] for start, end in zip(starts, [*starts[1:], len(hits)])]
    # The caller begins to wait while the server works, and an I/O thread may take all but the last step for it.
    poll = steps.index(("rpcrt__poll", "call"))
    by_io = [(function, "nng:poll") for function, _ in steps[poll + 1:-1]] + steps[-1:]
    n_right = sum(steps[poll] in call and any(has_in_order(call, steps[:poll] + end) for end in (steps[poll + 1:], by_io))
                  for call in calls)
    assert n_right > 0, f"no call takes the page's path; the last one took {calls[-1:]}"
    print(f"call-path: {n_right} of {len(calls)} calls take the page's {len(steps)} steps")


main()
