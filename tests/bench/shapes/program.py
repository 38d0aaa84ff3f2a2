"""A child process that prints a first line, and then answers each command with one line."""

import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

# Put before a command, this keeps glibc from copying memory with `rep movsb`.
WITHOUT_REP_MOVSB = (
    "env",
    "GLIBC_TUNABLES="
    + ":".join(f"glibc.cpu.x86_rep_{name}_threshold={1 << 30}" for name in ("movsb", "stosb")),
)


class Program:
    """The process ends with its input, so it never outlives the benchmark."""

    def __init__(self, command: Sequence[str | Path], folder: Path | None = None) -> None:
        self.command = " ".join(map(str, command))
        self.process = subprocess.Popen(
            command, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.greeting = self.read_line()

    def read_line(self) -> str:
        assert self.process.stdout is not None
        line: str = self.process.stdout.readline()
        if not line:
            sys.exit(f"bench: {self.command} ended with status {self.process.wait()}")
        return line.strip()

    def ask(self, command: str, argument: object) -> str:
        print(command, argument, file=self.process.stdin, flush=True)
        return self.read_line()

    def cpu_s(self) -> float:
        """Return the CPU time of all the process's threads."""
        # Python has no clock_getcpuclockid(). This is the clock that it returns on Linux.
        return time.clock_gettime(~self.process.pid << 3 | 2)

    def close(self) -> None:
        self.process.communicate()
