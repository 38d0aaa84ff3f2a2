"""A process's peak memory. Its ru_maxrss won't do: that includes Python's, from before the exec."""

import re
import select
import subprocess
from pathlib import Path

POLL_S = 0.02


def peak_mib(pid: int) -> float:
    """Return a child's peak resident memory so far, or 0 if it has ended."""
    found = re.search(r"^VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)
    return int(found[1]) / 1024 if found else 0


def reset_peak(pid: int) -> None:
    """Lower a child's peak to what is resident now, so that one process can serve several rows."""
    Path(f"/proc/{pid}/clear_refs").write_text("5")


def read_with_peak(process: subprocess.Popen[bytes]) -> tuple[bytes, float]:
    """Return all output of a child with bufsize=0, and its peak until shortly before its end."""
    assert process.stdout is not None
    output, peak = b"", 0.0
    while True:
        ready = select.select([process.stdout], [], [], POLL_S)[0]
        peak = max(peak, peak_mib(process.pid))
        if ready:
            if not (part := process.stdout.read(4096)):
                return output, peak
            output += part
