"""Turn the victim's stack traces into function names and lines."""
import subprocess
import threading
from pathlib import Path
from typing import NamedTuple

END_MARK = 'fffffff0'  # an address that no program has


class Place(NamedTuple):
    function: str
    line: str


class Symbols:
    def __init__(self, build: Path) -> None:
        self.build = build
        self.lock = threading.Lock()
        self.readers: dict[Path, subprocess.Popen[str]] = {}
        self.known: dict[tuple[str, str], list[Place]] = {}

    def _look_up(self, program: str, frame: str) -> list[Place]:
        """Return the places of a frame such as librpcrt.so.1+4a2f. Inlining gives it several."""
        module, offset = frame.rsplit('+', 1)
        path = self.build / (f'bin/{program}' if module == 'main' else f'lib/{module}')
        if not path.exists():
            return [Place(module, '')]
        if path not in self.readers:
            self.readers[path] = subprocess.Popen(['addr2line', '-afise', path], text=True,
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        reader = self.readers[path]
        assert reader.stdin and reader.stdout
        print(offset, END_MARK, sep='\n', file=reader.stdin, flush=True)
        reader.stdout.readline()
        lines = []
        while not (line := reader.stdout.readline()).startswith('0x'):
            lines.append(line.split()[0])
        reader.stdout.readline()
        reader.stdout.readline()
        return [Place(name.partition('.')[0], at) for name, at in zip(lines[::2], lines[1::2])]

    def places(self, program: str, trace: str) -> list[Place]:
        """Return the places of a trace, innermost first."""
        frames = trace.split(' ')[:-1]  # a victim that was killed may have left half a frame
        with self.lock:
            for frame in frames:
                if (program, frame) not in self.known:
                    self.known[program, frame] = self._look_up(program, frame)
            return [place for frame in frames for place in self.known[program, frame]]

    def functions(self, program: str, trace: str) -> list[str]:
        return [place.function for place in self.places(program, trace)]

    def describe(self, program: str, trace: str) -> str:
        names = [f'{function} ({line})' if line else function for function, line in self.places(program, trace)]
        return ' < '.join(list(dict.fromkeys(names))[:10])

    def exists(self, program: str, function: str) -> bool:
        """Look for the name in the debug information, which also has inlined functions."""
        paths = [self.build / 'bin' / program, *self.build.glob('lib/librpcrt*.so')]
        return any(function.encode() + b'\0' in path.read_bytes() for path in paths)

    def close(self) -> None:
        for reader in self.readers.values():
            reader.communicate()
