"""Check what failing suites leave, and which of them get a second try; see tests/failures.md.

usage: check.py TEST_PROGRAM PROGRAMS
"""
import os
import re
import resource
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

# Patterns for the runner's output and the saved files, whose lines begin with the file's name.
LOG = r'(?im)^\S*kvd\S*\.log: .*program=kvd'
NO_STACKS = r'(?m)^stacks: from /proc: thread \d+ \(kvd\).*\n(.*from /proc.*\n)*stacks: no stacks: '
REPORT = 'runtime error: on purpose'
# A kvd behind a shell that ignores SIGTERM.
STUBBORN = '''#!/bin/sh
trap '' TERM
setpriv --pdeathsig KILL '{}' "$@"
exit
'''


@dataclass
class Case:
    command: str
    patterns: list[str]
    is_retried: bool = False


def can_trace() -> bool:
    with subprocess.Popen(['cat'], stdin=subprocess.PIPE) as cat:
        return '#0' in subprocess.getoutput(f'DEBUGINFOD_URLS= eu-stack -p {cat.pid}')


def list_cases(tests: str, programs: str, fakes: str) -> list[Case]:
    """$LIMIT is the timeout of the tests that hang. `fakes` has a stubborn kvd and a broken eu-stack."""
    c, hanging = f'{tests} --filter failing/', f'{tests} --timeout $LIMIT --filter failing/'
    shell = f'sh tests/failures/failing.sh {programs}'
    python = f'PYTHONPATH=tests/kv/alarms {sys.executable} -B tests/failures/failing.py'
    stacks, own_stack = ((r'stacks: .*services/kv/main\.c:\d+', 'stacks: .*failing_timeout') if can_trace()
                         else (NO_STACKS, NO_STACKS))
    late_hang = '(?s)stacks of failing/late.*stacks of a test that timed out'
    return [
        Case(f'{python} {programs} late_frozen', ['kvd answers no read', 'state T']),
        Case(f'{python} {programs} late', [LOG, stacks, 'second try: .* until a step'], is_retried=True),
        Case(f'{python} {fakes} late_stubborn', ["kvd doesn't end at SIGTERM"]),
        Case(f'{python} {programs} late_lost', ['in vain .*the key is there']),
        Case(f'{python} {programs} late_crashed', ['kvd crashed']),
        Case(f'{python} {programs} crashed', ['kvd crashed']),
        Case(f'{python} {programs} report', [REPORT]),
        Case(c + 'assertion', [LOG, stacks]),
        Case(hanging + 'timeout', [LOG, stacks, own_stack, 'Timed out']),
        Case(c + 'own_crash', [r'KVD-1\.log']),
        Case(c + 'crash_before_kill', ['crashed with signal 6']),
        Case(c + 'crash_unnoticed', ['crashed with signal 6']),
        Case(c + 'report', [REPORT]),
        Case(c + 'late', [stacks, 'second try: .*failing/late: a step took 2 ms'], is_retried=True),
        Case(hanging + 'late_frozen', [late_hang, 'state T']),
        Case(f'KVD={fakes}/kvd {hanging}late', [late_hang]),
        Case(c + 'late_unreadable', ['member 0 answers no read']),
        Case(c + 'late_crashed', ['crashed with signal 6']),
        Case(c + 'late_lost', ['the key is lost']),
        Case(f'{shell} exit', [LOG, stacks]),
        Case(f'PATH={fakes}:$PATH {shell} exit', [LOG, NO_STACKS]),
        Case(f'{shell} crash', ['kvd crashed with signal 6', r'kvd\.log']),
        Case(f'VARIANT=asan {shell} report', [REPORT]),
    ]


def run(command: str, limit_s: int) -> str:
    """Run a suite that may be retried. Return the runner's output and the saved files."""
    kind = 'criterion' if '--filter' in command else 'script'
    with tempfile.TemporaryDirectory() as build:
        environment = {**os.environ, 'BUILD': build, 'CI': '1', 'LIMIT': str(limit_s), 'SETTINGS_release': ''}
        text = subprocess.run([sys.executable, '-B', 'tests/runner/run.py'], env=environment, text=True,
                              input=f'case release {kind} retry {command}\n', check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
        for folder in re.findall(r'(?m)^folder: (/tmp/rpcrt-test-\w+)$', text):
            shutil.rmtree(folder, ignore_errors=True)
        return text + ''.join(f'{file.name}: {line}\n' for file in Path(build).glob('failures/*/[0-9]*/*')
                              for line in file.read_text().split('\n'))


def check(case: Case) -> bool:
    """On a busy machine, a test may time out before it hangs. Then double its limit."""
    for limit_s in (2, 4, 8, 16, 32, 64) if '$LIMIT' in case.command else (0,):
        text = run(case.command, limit_s)
        faults = [f'nothing matches {pattern}' for pattern in [*case.patterns, '(?m) 1 failed$']
                  if not re.search(pattern, text)]
        if not faults or 'once more' in text:
            break
    if ('once more' in text) != case.is_retried:
        faults.append('it got no second try' if case.is_retried else 'it got a second try')
    if re.search(r'stacks: == .*(check|run)\.py', text):
        faults.append("a process that the suite didn't start was traced")
    print(f'{text[:5000]}\nFAIL  {case.command}: {"; ".join(faults)}' if faults else f'ok    {case.command}')
    return not faults


def main(tests: str, programs: str) -> int:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with tempfile.TemporaryDirectory() as fakes, ThreadPoolExecutor(3) as pool:
        Path(fakes, 'kvd').write_text(STUBBORN.format(Path(programs, 'kvd').resolve()))
        Path(fakes, 'kvd').chmod(0o700)
        Path(fakes, 'eu-stack').symlink_to('/bin/false')
        return list(pool.map(check, list_cases(tests, programs, fakes))).count(False)


sys.exit(main(*sys.argv[1:]))
