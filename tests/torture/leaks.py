"""Check that a victim gives back its descriptors and its memory."""
import contextlib
import os
import re
from collections import Counter
from pathlib import Path

from run import Process, Run, Wrong

LEAK_EXIT = 23
# The environment for expect_no_lost_memory(). fault.so reports crashes itself.
LEAK_CHECK = {'LD_PRELOAD': 'liblsan.so.0',
              'LSAN_OPTIONS': f'exitcode={LEAK_EXIT}:handle_segv=0:handle_sigbus=0:handle_sigfpe=0:'
                              'intercept_tls_get_addr=0:' + os.environ.get('LSAN_OPTIONS', 'symbolize=0')}


def descriptors(process: Process) -> Counter[str]:
    """Count the descriptors above stderr by type or path."""
    found: Counter[str] = Counter()
    for link in Path(f'/proc/{process.pid}/fd').iterdir():
        if int(link.name) > 2:
            with contextlib.suppress(FileNotFoundError):
                found[re.sub(r':\[\d+]|anon_inode:|[][]', '', os.readlink(link))] += 1
    return found


def expect_descriptors(run: Run, process: Process, allowed: Counter[str]) -> None:
    """Wait until the process has closed all other descriptors."""
    for _ in run.tries():
        if not (extra := descriptors(process) - allowed):
            return
    raise Wrong('leak', f'still open: {dict(extra)}')


def expect_no_lost_memory(run: Run, process: Process) -> None:
    """End a process that runs with LEAK_CHECK by closing its input."""
    assert process.stdin
    process.stdin.close()
    if code := run.end(process):
        raise Wrong('leak' if code == LEAK_EXIT else 'crash', process.log().split('memory leaks')[-1])
