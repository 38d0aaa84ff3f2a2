"""Samples for against.py: two builds take turns on the rows of codec.py and messages.py.

Each pair of turns has new processes, because a process's addresses change its speed by some percent.
"""

import os
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from itertools import product
from pathlib import Path

import codec
import messages
import report
from inputs import TITLES, scratch_inputs
from peak import peak_mib, reset_peak

# A row's name, the index of the build's folder, the times, and the processes' peak MiB.
Turn = tuple[str, int, messages.Sample, float]
# Says by a row's name whether to measure it.
Filter = Callable[[str], bool]


def order(pair: int) -> tuple[int, int]:
    return (1, 0) if pair % 2 else (0, 1)


def knows(program: Path, operation: str, folder: Path, shape: str) -> bool:
    """Tell whether a codec program has an operation. An older commit's may lack it."""
    commands = f"load {shape}\ntime {operation}\n"
    result = subprocess.run(
        [program.resolve()], input=commands, cwd=folder, capture_output=True, text=True
    )
    return "unknown operation" not in result.stderr


def codec_turns(folders: Sequence[Path], pairs: int, wants: Filter) -> Iterator[Turn]:
    shapes = [
        shape
        for shape in report.chosen("BENCH_ROWS", TITLES)
        if any(wants(f"{operation} {shape}") for operation in codec.OPERATIONS)
    ]
    with scratch_inputs(folders[-1] / "shapes.binpb") as inputs:
        for shape in shapes:
            inputs.write(shape, with_json=True)
        operations = [
            operation
            for operation in (codec.OPERATIONS if shapes else ())
            if all(knows(f / "codec_rpcrt", operation, inputs.folder, shapes[0]) for f in folders)
        ]
        for pair, shape in product(range(pairs), shapes):
            with ExitStack() as stack:
                sides = [codec.Codec(folder / "codec_rpcrt", inputs.folder) for folder in folders]
                for side in sides:
                    stack.enter_context(closing(side))
                    os.sched_setaffinity(side.process.pid, {max(os.sched_getaffinity(0))})
                    side.ask("load", shape)
                for operation, i in product(operations, order(pair)):
                    if codec.applies(operation, shape) and wants(f"{operation} {shape}"):
                        pid = sides[i].process.pid
                        reset_peak(pid)
                        us = float(sides[i].ask("time", operation)) / 1000
                        yield f"{operation} {shape}", i, messages.Sample(us, 1e6 / us), peak_mib(pid)


def call_turns(
    folders: Sequence[Path], pairs: int, seconds: float, wants: Filter
) -> Iterator[Turn]:
    shapes = report.chosen("BENCH_ROWS", TITLES)
    sizes: dict[str, int] = {}
    with scratch_inputs(folders[-1] / "shapes.binpb") as inputs:
        for shape in shapes:
            inputs.write(shape, with_json=False)
        for pair, table, scheme in product(range(pairs), messages.COMMANDS, messages.SCHEMES):
            rows = [
                shape
                for shape in shapes
                if shape in messages.TABLES[table].shapes and wants(f"{table} {scheme}:// {shape}")
            ]
            if not rows:
                continue
            with ExitStack() as stack:
                sides = [messages.own_column(table, scheme, f"{f}/calls_rpcrt") for f in folders]
                for side in sides:
                    stack.enter_context(closing(side))
                for shape, i in product(rows, order(pair)):
                    row = f"{table} {scheme}:// {shape}"
                    sides[i].client.ask("load", inputs.folder / f"{shape}.bin")
                    if row not in sizes:
                        sizes[row] = messages.calls_per_turn(sides[i], seconds)
                    sides[i].run(messages.DEPTH)  # this run pays for the new size's pages
                    pids = (sides[i].client.process.pid, sides[i].server.process.pid)
                    for pid in pids:
                        reset_peak(pid)
                    sample = sides[i].run(sizes[row])
                    yield row, i, sample, sum(map(peak_mib, pids))
