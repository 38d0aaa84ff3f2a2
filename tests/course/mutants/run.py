"""Mark mutants of the sample solutions, as a teacher would: run.py PROGRAMS [--all] [--show] [PATTERN]...

Each file NAME_mutants.py here has a table MUTANTS. Only those with `ci` run, unless --all or a pattern
such as 'shop/*' is given. --show prints each one's feedback.
"""

import fnmatch
import importlib
import re
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

from box import Box, Result, pack, run_main
from mutant import Mutant
from plan import Failure, Part
from sandbox import Limits


def tables() -> dict[str, Mutant]:
    return {f"{path.stem.removesuffix('_mutants')}/{mutant.name}": mutant
            for path in sorted(HERE.glob("*_mutants.py"))
            for mutant in importlib.import_module(path.stem).MUTANTS}


def files_of(mutant: Mutant) -> dict[str, str]:
    files = {Path(path).name: (HERE.parent.parent / path).read_text() for path in mutant.subject.files}
    files["run"] = f"#!/bin/sh\nshift\n{mutant.subject.run}\n"
    for name, old, new in mutant.edits:
        if files[name].count(old) != 1:
            raise Failure(f"{mutant.name}: {name} has this {files[name].count(old)} times: {old}")
        files[name] = files[name].replace(old, new)
    return files


def fault_of(mutant: Mutant, result: Result) -> str:
    """Return what is wrong with a result, or an empty text."""
    if result.share is None:
        return "" if "busy" in result.why else "it wasn't marked"
    if not mutant.least <= round(100 * result.share, 6) <= mutant.most:
        return f"expected {mutant.least} to {mutant.most}%"
    if mutant.most == 50 and "safety was violated" not in result.why:
        return "no reply was found unsafe"
    return "" if re.search(mutant.says, result.text) else f"the feedback lacks '{mutant.says}'"


def mark(box: Box, mutant: Mutant) -> Result:
    """A teacher counts the worst of several runs, so a mistake has as many to be found in."""
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile() as archive:
        for name, text in files_of(mutant).items():
            Path(folder, name).write_text(text)
        pack(Path(folder), archive, box.limits.disk)
        for _ in range(1 if mutant.least == 100 else box.limits.runs):
            result = box.judge(Part(mutant.subject.part, mutant.subject.level, 100), archive)
            if not fault_of(mutant, result):
                break
    return result


def check(box: Box, name: str, mutant: Mutant) -> bool:
    began = time.monotonic()
    result = mark(box, mutant)
    fault = fault_of(mutant, result)
    percent = "?" if result.share is None else f"{100 * result.share:.0f}%"
    print(f"{'FAIL' if fault else 'ok':5} {name}: {percent} ({result.why}), {time.monotonic() - began:.1f} s",
          *[fault] * bool(fault), *[result.text] * (bool(fault) or "--show" in sys.argv), sep="\n", flush=True)
    return not fault


def main() -> int:
    programs, *patterns = (word for word in sys.argv[1:] if not word.startswith("--"))
    mutants = tables()
    for mutant in mutants.values():  # notice an outdated edit, even if its mutant doesn't run
        files_of(mutant)
        if mutant.least < 100 and not mutant.says:
            raise Failure(f"{mutant.name}: `says` lacks the hint for this mistake")
    names = [name for name, mutant in mutants.items()
             if (any(fnmatch.fnmatch(name, pattern) for pattern in patterns) if patterns
                 else mutant.ci or "--all" in sys.argv)]
    if not names:
        raise Failure("there is no such mutant")
    with tempfile.TemporaryDirectory(prefix="mutants.") as folder:
        try:
            box = Box(Path(folder), Path(programs), Limits(), [])
        except Failure as failure:
            print("skipped:", str(failure).splitlines()[0])
            return 77
        failed = [name for name in names if not check(box, name, mutants[name])]
    print(f"{len(names) - len(failed)} of {len(names)} got their marks", *failed, sep="\nFAIL  ")
    return 1 if failed else 0


if __name__ == "__main__":
    run_main("mutants", main, "stopped")
