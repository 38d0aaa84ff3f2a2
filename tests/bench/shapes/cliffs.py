"""Costs for growth.py: by the fields of a type, the size of a descriptor, and a message's bytes."""

import random
import statistics
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path

import messages
from inputs import Inputs, encode, item, scratch_inputs
from program import Program

TURNS = 9
PASSES = 5
# Each step is a fifth larger than the last, so any threshold lies between two close sizes.
SIZES = [round(64 * 2 ** (step / 4)) for step in range(64)]

# Microseconds in each pass, by rising size.
Costs = dict[int, list[float]]


def fields_us(folder: Path, operation: str, n: int, shuffled: bool = False) -> float:
    """Return the cost of an operation on a message whose n fields are all set."""
    schema = folder / f"schemas/fields-{n}"
    with scratch_inputs(schema / "shapes.binpb") as inputs:
        fields = [
            encode(inputs.box(**{f"f{i}": 1000 + i if i % 2 else "some text"}))
            for i in range(1, n + 1)
        ]
        if shuffled:
            random.Random(1).shuffle(fields)
        inputs.save("wide", b"".join(fields), with_json=True)
        with closing(Program([schema / "codec_rpcrt"], inputs.folder)) as codec:
            codec.ask("load", "wide")
            times_ns = [float(codec.ask("time", operation)) for _ in range(TURNS)]
        return statistics.median(times_ns) / 1e3


def descriptor_us(folder: Path, kilobytes: int) -> float:
    """Return a server's cost of a tiny JSON call, with a descriptor of this size."""
    program = folder / f"schemas/descriptor-{kilobytes}/calls_rpcrt"
    with scratch_inputs(folder / "shapes.binpb") as inputs:
        with closing(messages.OverHttp1("JSON", str(program), is_json=True)) as column:
            return messages.measure([column], inputs, inputs.write("small", True))[0].cpu_us


def contents(inputs: Inputs, content: str, sizes: Sequence[int]) -> Iterator[bytes]:
    """Yield an encoded Box of "records", "text" or "bytes" for each size that it can come near."""
    rng = random.Random(1)
    record = encode(inputs.box(page=[item(rng, 0)]))
    if content == "records":
        for n in sorted({size // len(record) for size in sizes} - {0}):
            yield record * n
    elif content == "text":
        yield from (encode(inputs.box(text=["ёж и " * (size // 8)])) for size in sizes)
    else:
        yield from (encode(inputs.box(blob=rng.randbytes(size))) for size in sizes)


def codec_costs_us(folder: Path, operation: str, content: str) -> Costs:
    """Measure an operation of the codec at each size of the binary message."""
    with scratch_inputs(folder / "shapes.binpb") as inputs:
        costs: Costs = {}
        for binary in contents(inputs, content, SIZES):
            inputs.save(str(len(binary)), binary, with_json=operation == "parse")
            costs[len(binary)] = []
        with closing(Program([folder / "codec_rpcrt"], inputs.folder)) as codec:
            for _ in range(PASSES):
                for size, samples in costs.items():
                    codec.ask("load", size)
                    codec.ask("time", operation)  # this run pays for the new size's pages
                    samples.append(float(codec.ask("time", operation)) / 1e3)
        return costs


def call_costs_us(folder: Path, command: str, schemes: tuple[str, str]) -> Costs:
    """Measure a whole call, or a stream's message, at every other size."""
    column = messages.OwnClient(command, command, str(folder / "calls_rpcrt"), schemes)
    with scratch_inputs(folder / "shapes.binpb") as inputs, closing(column):
        costs: Costs = {}
        for binary in contents(inputs, "bytes", SIZES[::2]):
            (inputs.folder / str(len(binary))).write_bytes(binary)
            costs[len(binary)] = []
        for _ in range(PASSES):
            for size, samples in costs.items():
                n = max(messages.CALLS_MIN, 16_000_000 // (size + 8000))
                column.client.ask("load", inputs.folder / str(size))
                column.run(messages.DEPTH)
                samples.append(column.run(n).cpu_us)
        return costs
