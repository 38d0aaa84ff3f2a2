"""Check that generating code needs little more memory than protoc's --c_out, which the plugin includes.

usage: peak_memory.py PLUGIN
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

SCHEMA = Path(__file__).resolve().parent / "schema.py"
# The plugin writes more code, and protoc keeps it all until the end.
RATIO_MAX = 1.8


def peak_mib(folder: Path, *flags: str) -> float:
    """Generate all files of a folder, and return the peak memory of the largest process."""
    protos = [path.name for path in folder.glob("*.proto")]
    with subprocess.Popen(["protoc", *flags, *protos], cwd=folder) as protoc:
        _, status, usage = os.wait4(protoc.pid, 0)
        protoc.returncode = os.waitstatus_to_exitcode(status)
    if protoc.returncode != 0:
        sys.exit(f"peak_memory: protoc {' '.join(flags)} failed")
    return int(usage.ru_maxrss) / 1024


def main() -> None:
    plugin = Path(sys.argv[1]).resolve()
    ratios = []
    for dimension in ("files", "messages"):
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run([sys.executable, "-B", SCHEMA, dimension, "1500", folder], check=True)
            ours = peak_mib(Path(folder), f"--plugin=protoc-gen-rpcrt={plugin}", "--rpcrt_opt=comments", "--rpcrt_out=.")
            plain = peak_mib(Path(folder), "--c_out=.")
        print(f"1,500 {dimension}: {ours:.0f} MiB, and {plain:.0f} MiB with --c_out", flush=True)
        ratios.append(ours / plain)
    if max(ratios) > RATIO_MAX:
        sys.exit(f"peak_memory: the plugin needs more than {RATIO_MAX} times the memory of --c_out")


if __name__ == "__main__":
    main()
