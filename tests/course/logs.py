"""The logs that rpcrt-contract keeps of a group's servers, from the sandbox to the group."""

import glob
import os
import re
import subprocess
from pathlib import Path

KEPT_SIZE = 1 << 18  # bytes from the end of each log
PLACE = "LOGS/"  # stands for their folder in a report, until save() knows it


def paths(folder: str) -> list[str]:
    return sorted(glob.glob(f"{folder}/rpcrt-contract-*/server-*.log"))


def trim(folder: str) -> None:
    """Free all but the end of each long log. On a full disk, some languages crash when they log."""
    for path in paths(folder):
        try:
            os.chmod(path, 0o600)
            status = os.stat(path)
        except OSError:
            continue  # the judge has just deleted it
        if status.st_blocks * 512 > 16 * KEPT_SIZE:
            subprocess.run(["fallocate", "--punch-hole", "--length", str(status.st_size - KEPT_SIZE), path],
                           stderr=subprocess.DEVNULL, check=False)


def harmless(text: str) -> str:
    """Make a group's text safe for a terminal."""
    text = re.sub(r"(?m)^ *Picked up JAVA_TOOL_OPTIONS: .*\n|\x00", "", text)
    return re.sub(r"[\x01-\x08\x0b-\x1f\x7f-\x9f]", "?", text)


def collect(folder: str) -> dict[str, str]:
    """Return the end of each log that isn't empty, by the file's name."""
    texts = {}
    for path in paths(folder):
        os.chmod(path, 0o600)  # The group's program could change the mode of its own output.
        with open(path, "rb") as file:
            file.seek(max(0, os.fstat(file.fileno()).st_size - KEPT_SIZE))
            texts[os.path.basename(path)] = harmless(file.read(KEPT_SIZE).decode(errors="replace"))
    return {name: text for name, text in texts.items() if text}


def without_folder(report: str, folder: str) -> str:
    return re.sub(re.escape(folder) + r"/rpcrt-contract-\w+/", PLACE, report)


def save(texts: dict[str, str], report: str, folder: Path, shown: str) -> str:
    """Write the logs into a folder, and return the report with `shown` as its name."""
    for name, text in texts.items():
        folder.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8", "replace")
    return report.replace(PLACE + "server-", f"{shown}/server-")
