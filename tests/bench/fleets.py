"""What many actors cost: rows of growth.py, with the program in tests/support/fleet."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from statistics import median

CALLED = 2000  # of the actors in memory
PATIENCE_S = 600


class Server:
    def __init__(self, *command: str | Path) -> None:
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        assert self.process.stdout is not None
        words = self.process.stdout.readline().split()
        if not words:
            sys.exit(f"growth: {command[0]} has ended")
        self.address = words[-1]

    def cpu_s(self) -> float:
        return time.clock_gettime(~self.process.pid << 3 | 2)


@contextmanager
def serving(*command: str | Path) -> Iterator[Server]:
    server = Server(*command)
    try:
        yield server
    finally:
        server.process.terminate()
        server.process.communicate()


def call(programs: Path, host: Server, method: str, first: int, n: int, at_s: float = 0) -> int:
    """Call n meters, and return the sum of their readings. No call may fail."""
    command = [str(programs / "fleet"), method, host.address, str(first), str(n)]
    return int(subprocess.check_output(command, env={**os.environ, "FLEET_AT_MS": f"{at_s * 1000:.0f}"}))


def call_us(programs: Path, n: int) -> float:
    """A call while n actors are in memory."""
    with tempfile.TemporaryDirectory() as folder:
        with serving(programs / "fleet", "serve", f"ipc://{folder}/fleet", "-") as host:
            call(programs, host, "Add", 0, n)
            runs = []
            for _ in range(25):
                started = host.cpu_s()
                call(programs, host, "Add", n - CALLED, CALLED)
                runs.append((host.cpu_s() - started) / CALLED)
            return median(runs) * 1e6


def await_timers(programs: Path, host: Server, store: Server, n: int) -> None:
    """Wait until no timer is left, while a client calls another actor."""
    left = [str(programs / "kvctl"), "--address", store.address, "range", "--prefix", "fleet/message/",
            "--limit", "1"]  # fmt: skip
    end_s = time.monotonic() + PATIENCE_S
    while subprocess.check_output(left, stderr=subprocess.DEVNULL):
        if time.monotonic() > end_s:
            sys.exit("growth: timers are left")
        call(programs, host, "Add", n, 1)
        time.sleep(0.1)


@cache
def timers_us(programs: Path, is_overdue: bool, n: int) -> float:
    """What a process and its store take for n timers of one moment, whose actors aren't in memory.
    If they are overdue, that includes the start of the process."""
    with (
        tempfile.TemporaryDirectory() as folder,
        serving(programs / "kvd", "--no-auth", "--data", f"{folder}/data", "--listen", f"ipc://{folder}/kv") as store,
    ):
        command = (programs / "fleet", "serve", f"ipc://{folder}/fleet", store.address)
        with serving(*command) as host:
            began_s = time.time()
            call(programs, host, "Add", 0, n)
            due_s = time.time() + 3 * (time.time() - began_s) + 3
            call(programs, host, "Arm", 0, n, due_s)
        if is_overdue:
            time.sleep(max(0, due_s + 1 - time.time()))
        started = store.cpu_s()
        with serving(*command) as host:
            if not is_overdue:
                if time.time() > due_s - 0.2:
                    sys.exit("growth: the timers were due before the process had started")
                time.sleep(due_s - 0.1 - time.time())
                started = store.cpu_s() + host.cpu_s()
            await_timers(programs, host, store, n)
            cost_s = store.cpu_s() + host.cpu_s() - started
            if call(programs, host, "Get", 0, n) != 2 * n:
                sys.exit("growth: not each timer has fired once")
            return cost_s * 1e6
