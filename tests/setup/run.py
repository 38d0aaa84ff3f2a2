"""Run test suites side by side, print what each costs, and sum up.

    sh tests/setup/suites.sh commands | python3 tests/setup/run.py

A suite's output is shown only if it fails. The lines that say why are repeated at the end, after
"failure: ". The last line is "N passed, N failed". The environment has the options:

  TEST_JOBS     how many suites run at once. By default one more than there are cores, and
                further ones while the cores are idle, because many suites mostly wait
  TEST_TIMEOUT  stop a suite that has printed nothing for this many seconds (600)
  TEST          a pattern for criterion's tests, such as "call/*"
  CI            if set, a failed suite that is marked "retry" runs again, alone, after the others
  COSTS         a file that gets a line per suite: seconds, CPU seconds, tests, name
"""
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

CORES = len(os.sched_getaffinity(0))
# Our tools exit with 77 for INTERNAL, so a suite must also say that it is skipped.
SKIP_CODE, SKIP_LINE = 77, re.compile('skipped: |left out: ')
KILL_AFTER_S = 10
# A sanitizer's report fails a suite, because criterion ignores what a test prints while it exits.
REPORT = re.compile(r'ERROR: (Address|Leak|Thread|Undefined)[A-Za-z]*Sanitizer|WARNING: ThreadSanitizer'
                    r'|: runtime error: |crashed during its setup or teardown')
REASON = re.compile(REPORT.pattern + r'|^\[(FAIL|----|ERR )\]|SUMMARY: |^FAIL  |^[a-z_]+\.(sh|py): '
                    r'|^ *(not ok [0-9]+ |location: |error: |- waiting for )')
# Criterion's verbose lines, which are wanted only as a sign of progress.
CHATTER = re.compile(r'^\[(RUN |PASS|SKIP)\]|^\[----\] Criterion v|^\[====\] Running ')
DEFAULTS = {
    'ASAN_OPTIONS': 'strict_string_checks=1',
    'UBSAN_OPTIONS': 'print_stacktrace=1',
    # TSan would sleep for a second at each exit, and report threads that are joined late on purpose.
    'TSAN_OPTIONS': 'halt_on_error=1 abort_on_error=1 die_after_fork=0 atexit_sleep_ms=10 '
                    'report_thread_leaks=0',
    'CRITERION_VERBOSITY_LEVEL': '1',
    'PYTHONUNBUFFERED': '1',
}


@dataclass
class Suite:
    """A line of `suites.sh commands`."""
    name: str
    is_criterion: bool
    may_retry: bool
    command: str


@dataclass
class Result:
    """The outcome of one run of a suite."""
    suite: Suite
    passed: int
    failed: int
    seconds: float
    cpu_seconds: float
    reasons: list[str]
    skipped: str


class Run:
    """A running suite, in a process group of its own."""

    def __init__(self, suite: Suite) -> None:
        self.suite = suite
        self.log = tempfile.TemporaryFile()
        self.process = subprocess.Popen(suite.command, shell=True, stdin=subprocess.DEVNULL,
                                        stdout=self.log, stderr=self.log, preexec_fn=os.setpgrp)
        self.started = self.progressed = time.monotonic()
        self.log_size = 0
        self.stopped: float | None = None
        self.ending: tuple[int, float] | None = None

    def signal(self, number: int) -> bool:
        """Signal the suite and the processes that it started. Return whether any is left."""
        try:
            os.killpg(self.process.pid, number)
        except ProcessLookupError:
            return False
        return True

    def stop(self) -> None:
        """Ask the suite to end. poll() kills it if it doesn't."""
        if self.stopped is None:
            self.stopped = time.monotonic()
            self.signal(signal.SIGTERM)
            self.signal(signal.SIGCONT)

    def poll(self, timeout_s: float) -> tuple[int, float] | None:
        """Return the exit code and CPU time once the suite has ended. Stop it if it is stuck."""
        now = time.monotonic()
        if self.ending is None:
            pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
            if pid != 0:
                self.process.returncode = os.waitstatus_to_exitcode(status)
                self.ending = self.process.returncode, usage.ru_utime + usage.ru_stime
        if self.stopped is None:
            size = os.fstat(self.log.fileno()).st_size
            if size != self.log_size:
                self.log_size, self.progressed = size, now
            if self.ending is not None or now - self.progressed <= timeout_s:
                return self.ending
            self.stop()
        elif now - self.stopped > KILL_AFTER_S:
            self.signal(signal.SIGKILL)
            return self.ending
        # The shell dies at once, while its children may still be cleaning up.
        return None if self.signal(0) else self.ending

    def lines(self) -> list[str]:
        """Return the suite's output, without colours."""
        with self.log:
            self.log.seek(0)
            return re.sub(r'\x1b\[[0-9;]*m', '', self.log.read().decode(errors='replace')).splitlines()


class Idle:
    """Measures how much of the machine is unused."""

    def __init__(self) -> None:
        self.since = time.monotonic()
        self.ticks = self.read()

    @staticmethod
    def read() -> tuple[int, int]:
        """Return the unused and the total clock ticks since boot."""
        try:
            with open('/proc/stat', encoding='ascii') as file:
                ticks = [int(word) for word in file.readline().split()[1:9]]
        except OSError:
            return 0, 0
        return ticks[3], sum(ticks)

    def has_spare_core(self) -> bool:
        """Return whether half a core was unused in the last two seconds; at most once in that time."""
        if time.monotonic() - self.since < 2:
            return False
        before, self.ticks, self.since = self.ticks, self.read(), time.monotonic()
        return (self.ticks[0] - before[0]) * CORES > (self.ticks[1] - before[1]) / 2


def say(text: str) -> None:
    """Print a line in place of the status line."""
    print('\r\033[K' * sys.stdout.isatty() + text, flush=True)


def count(suite: Suite, code: int, lines: list[str]) -> tuple[int, int]:
    """Return how many tests passed and failed. A bad ending counts as at least one failure."""
    passed, failed = int(code == 0), 0
    if suite.is_criterion:
        sums = re.findall(r'Synthesis: Tested: (\d+) \| Passing: (\d+)', '\n'.join(lines))
        passed = sum(int(passing) for _, passing in sums)
        failed = sum(int(tested) for tested, _ in sums) - passed
        if code == 0 and not sums:
            lines.append('run.py: criterion printed no summary')
            failed = 1
    if code != 0 or any(map(REPORT.search, lines)):
        failed = max(failed, 1)
    return passed, failed


def finish(run: Run, code: int, cpu_seconds: float, timeout_s: float) -> Result:
    """Judge a suite that has ended, and print its line."""
    output = run.lines()
    lines = [line for line in output if not CHATTER.match(line)]
    if run.stopped is not None:
        code = 1
        lines.append(f'run.py: stopped after {timeout_s:g} s without output; the last line was: '
                     + ''.join(output[-1:]))
    skipped = lines[-1] if code == SKIP_CODE and lines and SKIP_LINE.search(lines[-1]) else ''
    passed, failed = (0, 0) if skipped else count(run.suite, code, lines)
    reasons = []
    if failed:
        reasons = list(filter(REASON.search, lines))[:20] or lines[-5:] or ['it printed nothing']
        say('\n'.join(lines))
    seconds = time.monotonic() - run.started
    say(f'{run.suite.name:25} {passed:4} passed, {failed} failed {seconds:4.0f} s, '
        f'{cpu_seconds:6.1f} s of processor')
    return Result(run.suite, passed, failed, seconds, cpu_seconds, reasons, skipped)


def status(runs: list[Run]) -> str:
    """Name the running suites, with their times."""
    return ''.join(f' {run.suite.name} {time.monotonic() - run.started:.0f} s' for run in runs)


def stop_all(runs: list[Run]) -> None:
    """End the running suites, and give them time to clean up."""
    for run in runs:
        run.stop()
    for run in runs:
        while run.poll(0) is None:
            time.sleep(0.05)


def run_all(suites: list[Suite], jobs: int, jobs_max: int) -> list[Result]:
    """Run the suites in order: `jobs` at once, or up to jobs_max while a core is unused."""
    timeout_s = float(os.environ.get('TEST_TIMEOUT') or 600)
    waiting, idle, shown = suites[::-1], Idle(), time.monotonic()
    runs: list[Run] = []
    results = []
    try:
        while waiting or runs:
            while waiting and (len(runs) < jobs or (len(runs) < jobs_max and idle.has_spare_core())):
                runs.append(Run(waiting.pop()))
                idle = Idle()
            time.sleep(0.05)
            for run in runs[:]:
                if ended := run.poll(timeout_s):
                    runs.remove(run)
                    results.append(finish(run, *ended, timeout_s))
            if runs and time.monotonic() - shown > (1 if sys.stdout.isatty() else 60):
                shown = time.monotonic()
                if sys.stdout.isatty():
                    print('\r\033[K' + status(runs)[:79], end='', flush=True)
                else:
                    say('  ...' + status(runs))
    finally:
        stop_all(runs)
    return results


def retry(results: list[Result]) -> list[str]:
    """Give failed suites their second try. Return the first failures of those that then pass."""
    unsteady = []
    for i, first in enumerate(results):
        if first.failed and first.suite.may_retry:
            say(f'once more, alone: {first.suite.name}')
            results[i], = run_all([first.suite], 1, 1)
            if not results[i].failed:
                unsteady += [f'unsteady: {first.suite.name}: {line}' for line in first.reasons]
    return unsteady


def prepare_environment() -> None:
    """Set the variables that the suites inherit."""
    for name, value in DEFAULTS.items():
        os.environ.setdefault(name, value)
    if os.environ.get('TEST'):
        os.environ['CRITERION_TEST_PATTERN'] = os.environ['TEST']
    # A make that a suite starts must not take over this run's options and selection.
    for name in 'MAKEFLAGS', 'MFLAGS', 'MAKELEVEL', 'MAKE_TERMOUT', 'ONLY', 'WHEN':
        os.environ.pop(name, None)


def main() -> int:
    """Run the suites on standard input, and return the exit code."""
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: sys.exit(130))
    prepare_environment()
    rows = [line.rstrip('\n').split(' ', 3) for line in sys.stdin]
    suites = [Suite(name, kind == 'criterion', tries == 'retry', command)
              for name, kind, tries, command in rows]
    jobs = int(os.environ.get('TEST_JOBS') or 0)
    started = time.monotonic()
    results = run_all(suites, jobs or CORES + 1, jobs or 3 * CORES)
    summary = retry(results) if os.environ.get('CI') else []

    results.sort(key=lambda result: -result.cpu_seconds)
    if os.environ.get('COSTS'):
        Path(os.environ['COSTS']).write_text(''.join(
            f'{r.seconds:.0f} {r.cpu_seconds:.1f} {r.passed} {r.suite.name}\n' for r in results))
    passed, failed = sum(r.passed for r in results), sum(r.failed for r in results)
    summary += [f'skipped: {r.suite.name}: {r.skipped}' for r in results if r.skipped]
    summary += [f'failure: {r.suite.name}: {line}' for r in results for line in r.reasons]
    if os.environ.get('TEST') and passed + failed == 0:
        summary.append(f'failure: no test matches TEST={os.environ["TEST"]}; write it as GROUP/NAME, '
                       'as in Test(GROUP, NAME)')
    summary.append(f'all together: {time.monotonic() - started:.0f} s, '
                   f'{sum(r.cpu_seconds for r in results):.0f} s of processor')
    say('\n'.join(summary + [f'{passed} passed, {failed} failed']))
    return int(failed > 0 or not any(r.passed or r.skipped for r in results))


if __name__ == '__main__':
    sys.exit(main())
