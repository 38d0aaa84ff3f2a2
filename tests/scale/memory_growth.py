"""Check that the plugin's memory grows with the schema, and no faster.

usage: memory_growth.py PLUGIN

Each case has many declarations that the plugin handles one by one. The requests are
built here, because few machines have a protoc that knows edition 2026.
"""

import os
import subprocess
import sys
import tempfile
from collections.abc import Callable

# A linear plugin needs at most 35 MiB for each case, and a quadratic one over 100.
PEAK_MIB_MAX = 70
DOUBLE, STRING = 1, 9


def varint(number: int) -> bytes:
    return bytes([number & 127 | 128]) + varint(number >> 7) if number > 127 else bytes([number])


def tag(number: int, value: int | str | bytes) -> bytes:
    """Encode one field of a protobuf message."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(data)) + data


def message(name: str, n_fields: int, kind: int = STRING, more: bytes = b"") -> bytes:
    fields = (tag(1, f"f{i}") + tag(3, i + 1) + tag(4, 1) + tag(5, kind) + more for i in range(n_fields))
    return tag(4, tag(1, name) + b"".join(tag(2, field) for field in fields))


def request(body: bytes, parameters: str = "") -> bytes:
    return tag(1, "s.proto") + tag(2, parameters) + tag(15, tag(1, "s.proto") + tag(2, "s") + body)


def json_names() -> bytes:
    enums = (
        tag(1, f"E{i}") + tag(2, tag(1, f"V{i}") + tag(2, 0) + tag(3, tag(998, tag(1, "v")))) for i in range(500)
    )
    return request(tag(12, "editions") + tag(14, 1002) + b"".join(tag(5, enum) for enum in enums))


def bytes_parameters() -> bytes:
    return request(message("M", 700), ",".join(f"bytes=s.M.f{i}" for i in range(700)))


def defaults() -> bytes:
    return request(message("M", 2500, DOUBLE, tag(7, "0.1")))


def marks() -> bytes:
    body = b"".join(message(f"{'Long' * 40}{i}", 0) for i in range(300)) + message("M", 1)
    return request(body, ",".join(["sensitive=s.M.f0"] * 2000))


def files() -> bytes:
    return b"".join(tag(1, f"{i}.proto") + tag(15, tag(1, f"{i}.proto")) for i in range(3500))


def peak_mib(plugin: str, data: bytes) -> float:
    """Run the plugin, and return the peak memory of its largest process."""
    with tempfile.TemporaryFile() as source, tempfile.TemporaryFile() as response:
        source.write(data)
        source.seek(0)
        with subprocess.Popen([plugin], stdin=source, stdout=response) as process:
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        response.seek(0)
        start = response.read(300)
    if process.returncode != 0 or start[:1] == tag(1, "")[:1]:  # the field `error`
        sys.exit(f"memory_growth: the plugin failed: {start!r}")
    return int(usage.ru_maxrss) / 1024


def main() -> None:
    cases: list[Callable[[], bytes]] = [json_names, bytes_parameters, defaults, marks, files]
    peaks = []
    for case in cases:
        peaks.append(peak_mib(sys.argv[1], case()))
        print(f"{case.__name__}: {peaks[-1]:.0f} MiB", flush=True)
    if max(peaks) > PEAK_MIB_MAX:
        sys.exit(f"memory_growth: the plugin needs more than {PEAK_MIB_MAX} MiB")


if __name__ == "__main__":
    main()
