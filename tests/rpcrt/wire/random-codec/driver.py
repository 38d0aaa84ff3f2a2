"""Compile a schema, and run its code in codec-driver (tests/support/codec-driver)."""
from __future__ import annotations

import contextlib
import os
import subprocess
from pathlib import Path
from typing import IO, Any, Iterator

TOP = Path(__file__).resolve().parents[4]


class Failure(Exception):
    pass


class Results(dict[str, bytes]):
    """The output of each path that succeeded. Looking up any other path fails the test."""

    def __init__(self) -> None:
        super().__init__()
        self.errors: dict[str, bytes] = {}

    def __missing__(self, path: str) -> bytes:
        raise Failure(f'{path} fails: {self.errors}')

    def add(self, path: str, code: int, output: bytes) -> None:
        """Add a result. A path that runs again, in a thread or without a plan, must repeat it."""
        if code != 0:
            self.errors[path] = output
        elif self.setdefault(path, output) != output:
            raise Failure(f'{path} gives two different results')
        if path in self and path in self.errors:
            raise Failure(f'{path} succeeds only sometimes: {self.errors[path]!r}')


class Driver:
    def __init__(self, requests: IO[bytes], results: IO[bytes]) -> None:
        self.requests, self.results = requests, results
        self.last_input = b''

    def run(self, form: str, kind: Any, data: bytes) -> Results:
        """Run `data`, whose form is "binary" or "json", through each path that reads that form."""
        self.last_input = data
        self.requests.write(f'{form} {kind.full_name} {len(data)}\n'.encode() + data)
        self.requests.flush()
        results = Results()
        while (line := self.results.readline()).endswith(b'\n'):
            if line == b'\n':
                return results
            path, code, size = line.decode().split()
            if len(output := self.results.read(int(size))) == int(size):
                results.add(path, int(code), output)
        raise Failure('codec-driver has died')


def build(program: Path, folder: Path, stems: list[str]) -> bytes:
    """Compile STEM.proto for each stem, and return the descriptors. The last file is the schema."""
    output = program.parents[1]
    lines = [f'#include "{stem}.{part}.c"' for stem in stems for part in ('pb-c', 'rpc')]
    lines.append(f'const struct rpcrt_file *const schema = &{stems[-1].replace("/", "_")}_proto;\n')
    (folder / 'library.c').write_text('\n'.join(lines))
    # Let ASan guard the memory that the generated code reserves for plans.
    flags = ['-fsanitize=address'] * (os.environ.get('VARIANT') == 'asan')
    for command in (['protoc', f'--plugin={output}/bin/protoc-gen-rpcrt', '--rpcrt_out=.', '-I.',
                     f'-I{TOP}/tests/idl', f'-I{TOP}/idl', '--include_imports', '-odescriptors',
                     *(f'{stem}.proto' for stem in stems)],
                    ['cc', *flags, '-shared', '-fPIC', '-I.', f'-I{TOP}/rpcrt/include',
                     f'-I{output.parent}/gen', '-olibrary.so', 'library.c',
                     f'{output}/lib/librpcrt-wkt.a', '-lprotobuf-c']):
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failure(f'{command[0]} fails:\n{done.stderr}')
    return (folder / 'descriptors').read_bytes()


@contextlib.contextmanager
def start(program: Path, folder: Path) -> Iterator[Driver]:
    """Run the code that build() left in the folder. After a failure, save the last input there."""
    with subprocess.Popen([program, folder / 'library.so'], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as process:
        assert process.stdin and process.stdout
        driver = Driver(process.stdin, process.stdout)
        try:
            yield driver
        except Failure:
            (folder / 'input').write_bytes(driver.last_input)
            raise
    if process.returncode != 0:  # a sanitizer's report, for example
        raise Failure(f'codec-driver ended with {process.returncode}')
