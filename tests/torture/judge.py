"""Play a scenario with one fault, and give the verdict."""
from typing import NamedTuple

import evidence
from faults import LASTING_MS, Fault, Site
from foreign import is_foreign
from run import Ground, Run, Scenario, Wrong

ACCEPTED = ('right', 'unreached', 'fail-stop', 'foreign')
VERDICTS = (*ACCEPTED, 'wrong', 'lost', 'crash', 'hang', 'dead', 'leak', 'message')
SPINNING = 20000  # failed calls during one lasting fault
SETUP_TRIES = 3
FILE_SIZE_MAX = 256 << 20  # far more than any scenario stores


class Result(NamedTuple):
    verdict: str
    seen: str
    fault_trace: str
    crash_trace: str
    sites: list[Site]


def verdict_of(run: Run, scenario: Scenario) -> tuple[str, str]:
    found = []
    try:
        scenario.play(run)
    except Wrong as wrong:
        found.append(('foreign' if is_foreign(run, wrong) else wrong.verdict, wrong.seen))
    except (LookupError, ValueError, OSError) as error:  # such as a reply that lacks a field
        found.append(('wrong', repr(error)))
    if run.control.crash_trace():
        found.insert(0, ('crash', ''.join(run.errors[-1:])))
    if run.struck() > SPINNING:
        found.append(('hang', f'spins: {run.struck()} failed calls in {LASTING_MS} ms'))
    found += [('leak', f'{path.name} grows without limit') for path in run.folder.glob('*/data.mdb')
              if path.stat().st_size > FILE_SIZE_MAX]
    found += [*run.remarks, ('unreached' if run.fault and not run.struck() else 'right', '')]
    return min(found, key=lambda pair: pair[0] in ACCEPTED)


def judge(ground: Ground, scenario: Scenario, fault: Fault | None, tries: int = SETUP_TRIES) -> Result:
    """Start again if a program gave up before any fault: its own timeouts don't use our clock."""
    run = Run(ground, scenario.program, fault)
    try:
        verdict, seen = verdict_of(run, scenario)
        if verdict != 'dead' or run.struck() or tries == 1:
            if verdict not in ACCEPTED:
                evidence.save([run.folder], [process.pid for process in run.processes], f'a run ({verdict})')
            return Result(verdict, seen, run.control.fault_trace(), run.control.crash_trace(),
                          [] if fault else run.control.sites())
    finally:
        run.close()
    return judge(ground, scenario, fault, tries - 1)
