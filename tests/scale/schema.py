#!/usr/bin/env python3
"""Write a schema that has the size N in one dimension, for tests and benchmarks.

  schema.py DIMENSION N FOLDER

FOLDER/root.proto imports all other files, directly or not. It has the service s.Root, whose method
Get takes and returns s.Top. Each function in DIMENSIONS says what N counts.
"""
import sys
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

TYPES = ['string', 'int32', 'bool', 'int64', 'double', 'bytes', 'repeated string', 'uint32']
# With this, paths are as long as those of Envoy or Google Ads.
LONG = 'acme/platform/inventory/v1/resources/customer_account_setting_'


def write(path: Path, body: str, imports: Iterable[str] = ()) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text('syntax = "proto3";\npackage s;\n' + ''.join(f'import "{name}";\n' for name in imports) + body)


def message(name: str, more: str = '', count: int = 8, types: Sequence[str] = TYPES) -> str:
    """Return a message with `count` commented fields, followed by `more`."""
    rows = ''.join(f'  // The value number {i}.\n  {types[i % len(types)]} f{i} = {i + 1};\n' for i in range(count))
    return f'// A thing.\nmessage {name} {{\n{rows}{more}}}\n'


def uses(types: Iterable[str]) -> str:
    """Return a field of each type."""
    return ''.join(f'  {name} m{i} = {100 + i};\n' for i, name in enumerate(types))


def write_root(folder: Path, body: str, imports: Iterable[str] = (), methods: str = '') -> None:
    """Write root.proto. Its `body` must declare Top."""
    write(folder / 'root.proto', body + f'service Root {{\n  rpc Get(Top) returns (Top);\n{methods}}}\n', imports)


def files(folder: Path, n: int, prefix: str = 'leaf_') -> None:
    """N files import common.proto, and the root imports them all."""
    names = [f'{prefix}{i}.proto' for i in range(n)]
    write(folder / 'common.proto', message('Common'))
    for i, name in enumerate(names):
        write(folder / name, message(f'M{i}', uses(['Common'])), ['common.proto'])
    write_root(folder, message('Top', uses(f'M{i}' for i in range(n))), names)


def long_files(folder: Path, n: int) -> None:
    """Like files(), with long paths."""
    files(folder, n, LONG)


def depth(folder: Path, n: int) -> None:
    """N files form a chain of imports."""
    write(folder / 'd0.proto', message('M0'))
    for i in range(1, n):
        write(folder / f'd{i}.proto', message(f'M{i}', uses([f'M{i - 1}'])), [f'd{i - 1}.proto'])
    write_root(folder, message('Top', uses([f'M{n - 1}'])), [f'd{n - 1}.proto'])


def fan_out(folder: Path, n: int) -> None:
    """Each of 100 files imports N of 100 others."""
    for i in range(100):
        used = [(i + j) % 100 for j in range(n)]
        write(folder / f'b{i}.proto', message(f'B{i}'))
        write(folder / f'a{i}.proto', message(f'A{i}', uses(f'B{j}' for j in used)), [f'b{j}.proto' for j in used])
    write_root(folder, message('Top', uses(f'A{i}' for i in range(100))), [f'a{i}.proto' for i in range(100)])


def messages(folder: Path, n: int) -> None:
    """The root has N more messages."""
    write_root(folder, ''.join(message(f'M{i}') for i in range(n)) + message('Top'))


def fields(folder: Path, n: int) -> None:
    """Top has N fields."""
    write_root(folder, message('Top', count=n))


def optional(folder: Path, n: int) -> None:
    """Top has N optional fields."""
    write_root(folder, message('Top', count=n, types=['optional string']))


def oneof(folder: Path, n: int) -> None:
    """Top has a oneof of N members."""
    members = ''.join(f'    string choice_{i} = {100 + i};\n' for i in range(n))
    write_root(folder, message('Top', f'  oneof kind {{\n{members}  }}\n'))


def values(folder: Path, n: int) -> None:
    """An enum has N values."""
    rows = ''.join(f'  // Kind {i}.\n  KIND_{i} = {i};\n' for i in range(n))
    write_root(folder, f'enum Kind {{\n{rows}}}\n' + message('Top', uses(['Kind'])))


def methods(folder: Path, n: int) -> None:
    """Root has N more methods."""
    write_root(folder, message('Top'), [], ''.join(f'  // Does {i}.\n  rpc Do{i}(Top) returns (Top);\n' for i in range(n)))


def services(folder: Path, n: int) -> None:
    """The root has N more services."""
    rows = ''.join(f'service S{i} {{ rpc Get(Top) returns (Top); rpc Put(Top) returns (Top); }}\n' for i in range(n))
    write_root(folder, rows + message('Top'))


def comments(folder: Path, n: int) -> None:
    """A message, a field and a method each have a comment of N lines."""
    text = '// This line is about as long as those in the comments of a real schema.\n' * n
    write_root(folder, text + message('Noted', text + '  int32 noted = 99;\n') + message('Top'), [],
               text + '  rpc Note(Noted) returns (Noted);\n')


DIMENSIONS: dict[str, Callable[[Path, int], None]] = {
    'files': files, 'long-files': long_files, 'depth': depth, 'fan-out': fan_out, 'messages': messages,
    'fields': fields, 'optional': optional, 'oneof': oneof, 'values': values, 'methods': methods,
    'services': services, 'comments': comments,
}

if __name__ == '__main__':
    if len(sys.argv) != 4 or sys.argv[1] not in DIMENSIONS or not sys.argv[2].isdigit():
        sys.exit(f'usage: schema.py {"|".join(DIMENSIONS)} N FOLDER')
    DIMENSIONS[sys.argv[1]](Path(sys.argv[3]), int(sys.argv[2]))
