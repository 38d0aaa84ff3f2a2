"""Run the mutants of raft_mutants.py: mutate.py RAFTSIM unsafe|stuck|legal|styles...

unsafe  each unsafe mutant breaks a safety rule on its known bad day
stuck   each mutant without liveness fails its step, but breaks no safety rule
legal   each legal mutant passes all known bad days, in every step
styles  each unsafe mutant is also found in a Raft that makes other legal choices
"""

import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from raft_mutants import MUTANTS, SAFE_TOGETHER, STYLES, Change, Legal, Stuck, Unsafe

TESTS = Path(__file__).resolve().parent.parent
SOLUTION = (TESTS / "examples/raft.py").read_text()
STEPS = ["election", "log", "restart", "snapshot"]
# The function of each known bad day, with its number and its first step.
DAYS = {day: (number, step.lower()) for number, (step, day) in enumerate(re.findall(
    r"SIM_STEP_(\w+),\s+\d,\s+(\w+)\}", (TESTS / "support/cluster/schedules.c").read_text()), 1)}
# What the simulator says about safety. A mutant that merely crashes doesn't count as found.
HARM = "\nThis day violates safety.\n"


def changed(source: str, change: Change) -> str | None:
    """Apply a change. Return None if one of its texts doesn't occur exactly once."""
    for old, new in change.items():
        if source.count(old) != 1:
            return None
        source = source.replace(old, new)
    return source


def mutant(row: Unsafe | Stuck | Legal) -> str:
    return changed(SOLUTION, row.change) or sys.exit(f"mutate: '{row.name}' doesn't fit raft.py any more")


def simulate(source: str, step: str, *arguments: str) -> tuple[int, str]:
    with tempfile.NamedTemporaryFile("w", suffix=".py") as file:
        file.write(source)
        file.flush()
        done = subprocess.run([sys.argv[1], "--step", step, "--core", f"exec:{sys.executable} -S {file.name}",
                               *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
    return done.returncode, done.stdout


def harms(source: str, step: str, day: str) -> tuple[bool, str]:
    number, first = DAYS[day]
    code, story = simulate(source, step, "1", f"bad-{number}")
    return STEPS.index(first) <= STEPS.index(step) and code == 1 and HARM in story, story


Verdicts = Iterator[tuple[str, bool, str]]  # a name, whether the table is right, and raftsim's output


def unsafe() -> Verdicts:
    for row in MUTANTS:
        if isinstance(row, Unsafe):
            yield row.name, *harms(mutant(row), row.step, row.day)


def stuck() -> Verdicts:
    for row in MUTANTS:
        if isinstance(row, Stuck):
            code, story = simulate(mutant(row), row.step, "50")
            yield row.name, code == 1 and HARM not in story and "Traceback" not in story, story


def legal() -> Verdicts:
    for row in MUTANTS:
        for step in STEPS if isinstance(row, Legal) else []:
            story = simulate(mutant(row), step, "1")[1]
            yield f"{row.name}, {step}", "1 days in" in story and HARM not in story, story


def styles() -> Verdicts:
    for style in STYLES:
        for row in MUTANTS:
            source = changed(mutant(style), row.change)
            if isinstance(row, Unsafe) and source and (style.name, row.name) not in SAFE_TOGETHER:
                found, story = harms(source, row.step, row.day)
                found = found or any(harms(source, row.step, day)[0] for day in DAYS)
                yield f"{style.name}, and {row.name}", found, story


def main() -> int:
    failed = False
    for kind in sys.argv[2:]:
        for name, right, story in {"unsafe": unsafe, "stuck": stuck, "legal": legal, "styles": styles}[kind]():
            print(f"{'ok  ' if right else 'FAIL'}  {kind}: {name}", flush=True)
            if not right:
                print(story[-1500:])
                failed = True
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
