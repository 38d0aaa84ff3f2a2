"""Fit the pages in the students' archive to what it contains: pages.py FOLDER

A link to anything that was left out becomes text. An exercise that needs a compiler says so.
"""

import os
import re
import sys
from pathlib import Path

LINK = re.compile(r"(?ms)^```.*?^```|!?\[((?:[^\[\]]|\[[^\[\]]*\])*)\]\(([^)\s]*)\)")
# The sections in which the reader changes a C program, or the interface that it is compiled from.
IN_C = re.compile(r"(?m)^## (?:Change it|A core in C|Repair it in C)\n\n(?=(?:(?!## ).*\n)*?.*"
                  r"(?:tests/lessons/\S+\.(?:c|proto)\b|`raft\.c`))")
NEEDS_COMPILER = ("This exercise needs a C compiler and rpcrt's source code. The course archive has "
                  "neither,\nso predict the result, and ask your teacher to show it.\n\n")


def anchors(page: Path) -> set[str]:
    text = re.sub(r"(?ms)^```.*?^```", "", page.read_text("utf-8"))
    return {re.sub(r"[^a-z0-9_-]", "", title.lower().replace(" ", "-"))
            for title in re.findall(r"(?m)^#+ (.*)", text)}


def resolve(link: str, page: Path, top: Path) -> str | None:
    """Return the link as it works in the archive, or None if its target isn't there."""
    if "://" in link:
        return link
    name, mark, anchor = link.partition("#")
    moved = top / "tests/course/handout"  # these pages are at the top of the archive
    origin = moved if page.parent == top else page.parent
    target = (origin / name).resolve() if name else page
    if name and target == top / "README.md":  # the students' page has replaced the project's
        return None
    if target.parent == moved:
        target = top / target.name
    if not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors(target)):
        return None
    return os.path.relpath(target, page.parent) + mark + anchor if name else link


def fit(page: Path, top: Path) -> None:
    def replace(found: re.Match[str]) -> str:
        if found[2] is None:  # a block of code
            return found[0]
        link = resolve(found[2], page, top)
        if link is None:
            return "" if found[0].startswith("!") else f"{found[1]} (not in this archive)"
        return f"{found[0].rpartition('](')[0]}]({link})"

    text = LINK.sub(replace, page.read_text("utf-8"))
    if page.is_relative_to(top / "tests/lessons"):
        text = IN_C.sub(lambda found: found[0] + NEEDS_COMPILER, text)
    page.write_text(text, "utf-8")


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    for path in sorted(folder.rglob("*.md")):
        fit(path, folder)
