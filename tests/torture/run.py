"""One run of a scenario: its folder, its processes and its fault."""
import os
import select
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Any, NamedTuple, TypeVar, cast

from clock import TICK_S, Clock
from faults import Control, Fault
from symbols import Symbols

T = TypeVar('T')
# A run that is right never reaches these limits. They are in the seconds of clock.py.
HANG_S = 30
DEAD_S = 15


class Wrong(Exception):
    """Ends a run. README.md lists the verdicts."""

    def __init__(self, verdict: str, seen: str) -> None:
        super().__init__(verdict, seen)
        self.verdict, self.seen = verdict, seen


def expect(condition: object, *seen: object) -> None:
    if not condition:
        raise Wrong('wrong', f'{seen!r:.400}')


class Scenario(NamedTuple):
    program: str  # the victim
    play: Callable[['Run'], None]


@dataclass
class Ground:
    """What all runs share."""
    build: Path
    folder: Path
    symbols: Symbols
    cores: threading.Semaphore
    stopping: bool = False
    shared: dict[str, Any] = field(default_factory=dict)


class Process(subprocess.Popen[bytes]):
    log_path: Path
    pending = b''  # output that Run.line() hasn't returned yet
    http = ipc = ''  # a daemon's addresses

    def log(self) -> str:
        return self.log_path.read_text(errors='replace')


class Run:
    """Only the process started with victim=True gets the fault.

    Wait only with this class's methods, because their clock allows for a busy machine.
    """

    def __init__(self, ground: Ground, program: str, fault: Fault | None) -> None:
        self.ground, self.program, self.fault = ground, program, fault
        self.errors: list[str] = []  # the errors that the programs reported, which may be right
        self.remarks: list[tuple[str, str]] = []  # verdicts that let the run go on
        self.env: dict[str, str] = {}  # variables for all processes
        self.processes: list[Process] = []
        self.victim: Process | None = None
        self.clock = Clock()
        self.folder = Path(tempfile.mkdtemp(dir=ground.folder, prefix=''))
        self.control = Control(self.folder / 'control', fault)
        self.has_core = ground.cores.acquire()
        self.arm()

    def close(self) -> None:
        for process in reversed(self.processes):
            with process:
                process.kill()
        self._release_core()
        self.control.map.close()
        shutil.rmtree(self.folder)

    def once(self, key: str, make: Callable[[], T]) -> T:
        """Return the value that the first run made for this key. That run has no fault."""
        if key not in self.ground.shared:
            self.ground.shared.setdefault(key, make())
        return cast(T, self.ground.shared[key])

    def expect_usual(self, key: str, result: object) -> None:
        """Compare a result with that of the run without a fault."""
        expect(result == self.once(key, lambda: result), key, result)

    # -- the fault --

    def struck(self) -> int:
        """Return the number of calls that have failed."""
        return self.control.struck()

    def struck_in(self) -> list[str]:
        """Return the functions on the stack of the first failed call, innermost first."""
        return self.ground.symbols.functions(self.program, self.control.fault_trace())

    def arm(self) -> None:
        """Let the fault strike from now on, unless it already has."""
        self.control.switch(not self.struck())

    def lift(self) -> None:
        self.control.switch(False)

    def survive(self, work: Callable[[], object], seconds: float = DEAD_S) -> None:
        """Do `work` under the fault, and then without it until it returns true."""
        fine = work()
        self.lift()
        if self.struck() or not fine:
            self.until(work, seconds=seconds)
        self.arm()

    def retry(self, step: Callable[[], T | None]) -> T:
        """Like survive(), for a step that must not be repeated once it has succeeded."""
        if not (result := step()):
            self.lift()
            result = self.until(step)
            self.arm()
        return result

    # -- waiting --

    def _release_core(self) -> None:
        if self.has_core:
            self.has_core = False
            self.ground.cores.release()

    def _tick(self, seconds: float) -> None:
        """Advance the clock. Let another run start if this one only waits."""
        if self.ground.stopping:
            raise KeyboardInterrupt
        if self.clock.tick((p.pid for p in self.processes if p.returncode is None), seconds):
            self._release_core()

    def sleep(self, seconds: float) -> None:
        self._release_core()
        time.sleep(seconds)
        self._tick(seconds)

    def wait_ready(self, fd: int, what: str, events: int = select.POLLIN) -> None:
        poll = select.poll()
        poll.register(fd, events)
        began = self.clock.now
        while not poll.poll(1000 * (step := TICK_S if self.has_core else 5 * TICK_S)):
            if self.clock.now > began + HANG_S:
                raise Wrong('hang', f'no {what} within {HANG_S} s')
            self._tick(step)

    def tries(self, seconds: float = DEAD_S) -> Iterator[None]:
        """Yield with growing pauses, until the time is up."""
        limit, pause = self.clock.now + seconds, 0.01
        yield
        while self.clock.now < limit:
            self.sleep(pause)
            pause = min(2 * pause, 0.25)
            yield

    def until(self, work: Callable[[], T | None], verdict: str = 'dead', seconds: float = DEAD_S) -> T:
        """Repeat `work` until its result is true, and return that."""
        for _ in self.tries(seconds):
            if self.victim and self.victim.poll() is not None:
                log = self.victim.log()[-300:]
                raise Wrong('dead', f'exit {self.end(self.victim)}: {log}')
            if result := work():
                return result
        raise Wrong(verdict, ''.join(self.errors[-1:]))

    # -- processes --

    def with_trouble(self) -> dict[str, str]:
        """Return the `env` for a process that obeys the files of support/preload/trouble.h."""
        return {'LD_PRELOAD': f'{self.ground.build}/tests/preload/disk.so', 'TROUBLE': '1'}

    def start(self, *argv: str, victim: bool = False, env: dict[str, str] | None = None,
              stdin: int | IO[bytes] = subprocess.PIPE, stdout: int | IO[bytes] = subprocess.PIPE) -> Process:
        build = self.ground.build
        env = {'PATH': f'{build}/bin:{os.environ["PATH"]}', 'HOME': str(self.folder),
               'LD_LIBRARY_PATH': f'{build}/lib', 'MALLOC_PERTURB_': '165', **self.env, **(env or {})}
        if victim:
            env['LD_PRELOAD'] = f'{build}/tests/preload/fault.so {env.get("LD_PRELOAD", "")}'
            env['FAULT_CONTROL'] = str(self.folder / 'control')
        log_path = self.folder / f'{len(self.processes)}-{argv[0]}.log'
        with log_path.open('wb') as log:
            process = Process(argv, cwd=self.folder, env=env, stdin=stdin, stdout=stdout, stderr=log, bufsize=0)
        process.log_path = log_path
        self.processes.append(process)
        if victim:
            self.victim = process
        return process

    def line(self, process: Process) -> str | None:
        """Return the next line of output, or None at its end."""
        assert process.stdout
        while b'\n' not in process.pending:
            self.wait_ready(process.stdout.fileno(), f'output of {process.log_path.stem}')
            if not (more := process.stdout.read(65536)):
                return None
            process.pending += more
        line, process.pending = process.pending.split(b'\n', 1)
        return line.decode(errors='replace')

    def end(self, process: Process, signal: int = 0) -> int:
        """Wait for the process, after sending the signal if there is one. Return its exit code."""
        process.send_signal(signal)
        if process.returncode is None:
            with open(os.pidfd_open(process.pid), 'rb', buffering=0) as ended:
                self.wait_ready(ended.fileno(), f'exit of {process.log_path.stem}')
        code = process.wait()
        if process is self.victim:
            self.victim = None
        if code != 0 and code != -signal:
            self.errors.append(f'exit {code}: {process.log().strip()[-300:]}')
            if code < 0 or code == 127:  # the dynamic linker exits with 127
                raise Wrong('crash', self.errors[-1])
        return code

    def tool(self, *argv: str, victim: bool = False, input: bytes = b'') -> tuple[int, bytes]:
        """Run a program to its end. Return its exit code and output."""
        source, sink = self.folder / 'in', self.folder / 'out'
        source.write_bytes(input)
        with source.open('rb') as stdin, sink.open('wb') as stdout:
            process = self.start(*argv, victim=victim, stdin=stdin, stdout=stdout)
        code, output = self.end(process), sink.read_bytes()
        if code != 0 and not process.log() and not output:
            raise Wrong('message', f'exit {code} without a message')
        return code, output
