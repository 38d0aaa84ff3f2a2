"""Remember which suites of the wide tier have passed on a commit, so that run.py can resume.

A folder has a file for each commit. Each result appends a line, so that an interruption loses nothing,
and several runs can share the file. A suite's last line counts.
"""
import hashlib
import os
import subprocess
from pathlib import Path

from suite import Result, Suite

# make exports the variables of its command line.
BUILD_SETTINGS = 'CC', 'CXX', 'CPPFLAGS', 'CFLAGS', 'CXXFLAGS', 'LDFLAGS', 'NNG', 'PROTOC'


def clean_commit() -> str:
    """Return the commit that is checked out, or "" if the tree has changes or isn't in git."""
    try:
        status = subprocess.run(['git', '--no-optional-locks', 'status', '--porcelain=2', '--branch',
                                 '--untracked-files=normal'], capture_output=True, check=True).stdout
    except (OSError, subprocess.CalledProcessError):
        return ''
    if subprocess.run(['git', 'check-ignore', '-q', 'tests/suites.txt'], check=False).returncode == 0:
        return ''  # the repository is another project's
    lines = status.decode(errors='replace').splitlines()
    return lines[0].split()[-1] if all(line.startswith('# ') for line in lines) else ''


class Record:
    """The suites of one run, and those that have passed on its commit."""

    def __init__(self, folder: Path, suites: list[Suite], seed: int) -> None:
        self.suites = suites
        self.seed = seed
        self.commit = clean_commit()
        self.path = folder / self.commit
        lines = self.path.read_text(encoding='utf-8').splitlines() if self.path.is_file() else []
        states = {key: state for key, _, state in (line.partition(': ') for line in lines)}
        self.passed = {key for key, state in states.items() if state == 'passed'}
        self.results: dict[Suite, Result] = {}

    def key(self, suite: Suite) -> str:
        """Return a suite's name in the file. Other settings or another seed make it another test."""
        values = [os.environ.get(name) for name in (f'SETTINGS_{suite.variant}', *BUILD_SETTINGS)]
        settings = f'{suite.command} {values} {self.seed}'
        return f'{suite} {hashlib.sha256(os.fsencode(settings)).hexdigest()[:16]}'

    def remaining(self) -> list[Suite]:
        """Return the suites that have yet to pass, with the builds that they need."""
        rest = [suite for suite in self.suites if self.key(suite) not in self.passed]
        return [suite for suite in rest if suite.name != 'build'
                or any(other.variant == suite.variant and other.needs_build() for other in rest)]

    def add(self, result: Result) -> None:
        """Save a result at once. Once the tree has changed, later suites may test other code."""
        self.results[result.suite] = result
        if self.commit and self.commit != clean_commit():
            self.commit = ''
        if not self.commit or result.suite.name == 'build':
            return
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open('a', encoding='utf-8') as file:
            file.write(f'{self.key(result.suite)}: {self.state(result.suite)}\n')

    def state(self, suite: Suite) -> str:
        """Return how a suite has ended in this run, or else in an earlier one."""
        result = self.results.get(suite)
        if result is None:
            return 'passed' if self.key(suite) in self.passed else 'not run'
        return 'failed' if result.failed else 'passed' if result.passed else 'not run'

    def summary(self) -> list[str]:
        """Return the lines that list the suites by their state."""
        lines = [f'the record of this commit: {self.path}' if self.commit else
                 'results are not recorded while the tree has changes, or is not in git']
        for state in 'passed', 'failed', 'not run':
            names = [str(suite) for suite in self.suites if suite.name != 'build' and self.state(suite) == state]
            lines.append(f'suites {state}, {len(names)}' + ': ' * bool(names) + ', '.join(names))
        return lines
