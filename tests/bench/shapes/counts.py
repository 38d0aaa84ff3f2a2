"""Compare the instruction counts of rpcrt's codec with those in counts.txt.

usage: counts.py PROGRAM DESCRIPTOR_SET [--record]     (PROGRAM is built from codec_rpcrt.c)

Unlike time, the counts don't depend on the machine's load, so a test can check them.
"""

import os
import platform
import re
import sys
import tempfile
from pathlib import Path

import report
from codec import OPERATIONS, applies
from inputs import TITLES, Inputs
from program import WITHOUT_REP_MOVSB, Program

RECORD = Path(__file__).with_name("counts.txt")
HEADER = """\
# Instructions per byte of the binary message, on x86-64 with AVX2. The suite `instructions`
# compares the codec with these figures, and `make record-instructions` writes them.
"""
# Another compiler stays within these factors. A lost fast path costs 2 to 5 times as much.
FACTOR_MAX = 1.4
FACTOR_MIN = 0.6

Counts = dict[tuple[str, str], float]


def reason_to_skip() -> str | None:
    if os.environ.get("VARIANT", "release") != "release":
        return "the counts are those of the release build"
    if platform.machine() != "x86_64" or " avx2" not in Path("/proc/cpuinfo").read_text():
        return "the counts are those of x86-64 with AVX2"
    return None


def count(program: Path, inputs: Inputs) -> Counts:
    """Return the instructions per byte, by shape and operation."""
    # Callgrind would count each byte of a `rep movsb` as an instruction.
    codec = Program(
        [*WITHOUT_REP_MOVSB, "valgrind", "-q", "--tool=callgrind", "--toggle-collect=counted",
         "--dump-after=counted", "--callgrind-out-file=dump", program],
        inputs.folder,
    )  # fmt: skip
    counts: Counts = {}
    for shape in TITLES:
        size = len(inputs.write(shape, with_json=applies("parse", shape)).binary)
        codec.ask("load", shape)
        for operation in (name for name in OPERATIONS if applies(name, shape)):
            codec.ask("count", operation)
            dump = inputs.folder / f"dump.{len(counts) + 1}"
            total = re.search(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)
            if total is None:
                sys.exit(f"instructions: callgrind wrote no total for {operation} of {shape}")
            counts[shape, operation] = int(total[1]) / size
    codec.close()
    return counts


def record(counts: Counts) -> None:
    lines = [f"{shape:14} {op:7} {report.number(n):>7}\n" for (shape, op), n in counts.items()]
    RECORD.write_text(HEADER + "".join(lines))


def complaints(counts: Counts) -> list[str]:
    rows = (line.split() for line in RECORD.read_text().splitlines() if not line.startswith("#"))
    recorded = {(shape, op): float(n.replace(",", "")) for shape, op, n in rows}
    unmatched = sorted(counts.keys() ^ recorded.keys())
    found = [f"{op} of {shape}: only recorded or only counted" for shape, op in unmatched]
    factors = {row: n / recorded[row] for row, n in counts.items() if row in recorded}
    print(f"{min(factors.values()):.2f} to {max(factors.values()):.2f} times the recorded counts")
    return found + [
        f"{op} of {shape}: {factor:.2f} times the recorded instructions"
        for (shape, op), factor in factors.items()
        if not FACTOR_MIN <= factor <= FACTOR_MAX
    ]


def main() -> None:
    if (reason := reason_to_skip()) is not None:
        print(f"skipped: {reason}")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as scratch:
        counts = count(Path(sys.argv[1]).resolve(), Inputs(Path(sys.argv[2]), Path(scratch)))
    if sys.argv[3:] == ["--record"]:
        record(counts)
    elif found := complaints(counts):
        sys.exit("\n".join([*found, "If you meant that, run `make record-instructions`."]))


if __name__ == "__main__":
    main()
