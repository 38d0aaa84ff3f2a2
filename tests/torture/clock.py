"""A clock that stands still while a run waits for a core or for the disk.

It counts the time in which all threads of the run sleep, and the CPU time that they use. So a
deadlock or an endless loop reaches a time limit, but a busy machine doesn't.
"""
import contextlib
import os
from collections.abc import Iterable, Iterator

TICK_S = 0.05
JIFFY_S = 1 / os.sysconf('SC_CLK_TCK')


def read(path: str) -> bytes:
    with open(path, 'rb', buffering=0) as file:
        return file.read(4096)


def threads_of(pid: int) -> Iterator[list[bytes]]:
    """Yield the fields of /proc/PID/stat, from the state on, for each thread, also of children."""
    with contextlib.suppress(OSError):
        for thread in os.listdir(f'/proc/{pid}/task'):
            with contextlib.suppress(OSError):
                yield read(f'/proc/{pid}/task/{thread}/stat').rpartition(b')')[2].split()
        for child in read(f'/proc/{pid}/task/{pid}/children').split():
            yield from threads_of(int(child))


class Clock:
    def __init__(self) -> None:
        self.now = 0.0
        self.speed = 1  # the factor for idle time
        self.jiffies = 0

    def tick(self, pids: Iterable[int], seconds: float) -> bool:
        """Count a wait of `seconds` for these processes. Return whether they are idle."""
        threads = [fields for pid in pids for fields in threads_of(pid) if fields]
        idle = not any(fields[0] in b'RDt' for fields in threads)
        jiffies = sum(int(fields[11]) + int(fields[12]) for fields in threads)
        self.now += seconds * self.speed if idle else min(seconds, max(0, jiffies - self.jiffies) * JIFFY_S)
        self.jiffies = jiffies
        return idle
