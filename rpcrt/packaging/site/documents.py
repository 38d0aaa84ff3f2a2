"""Copy the pages for users, and the files that they link to: documents.py FOLDER

Run it in the project's top folder. install.sh adds the examples, and the site is built from the
result. Unlike its neighbours, this script doesn't need Sphinx.
"""

import os
import re
import shutil
import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

FOLDERS = ("clients", "codegen", "idl", "rpcrt", "services", "tests")
# These files are copied even if no page links to them.
EXTRAS = (
    "idl/**/*.proto",
    "services/prometheus/*",
    "services/systemd/default/*",
    "tests/lessons/[0-9]*/[a-z]*.*",
)
# Match code too, so that nothing inside it counts as a link.
LINK = re.compile(r"^```.*?^```|`[^`]*`|\[([^\[\]]*)\]\(([^)#:\s]+)(#[^)]*)?\)", re.M | re.S)


@dataclass
class Link:
    """A link from a page to a file. Both paths start at the top folder."""

    page: Path
    text: str
    target: Path
    anchor: str

    def to(self, target: Path) -> str:
        """Return this link as Markdown, with the given target."""
        return f"[{self.text}]({os.path.relpath(target, self.page.parent)}{self.anchor})"


def link_of(page: Path, found: re.Match[str]) -> Link:
    return Link(page, found[1], Path(os.path.normpath(page.parent / found[2])), found[3] or "")


def targets(page: Path, text: str) -> dict[Path, str]:
    """Map the files that a page links to, in their order, to the text of their first link."""
    texts: dict[Path, str] = {}
    for link in (link_of(page, found) for found in LINK.finditer(text) if found[2]):
        texts.setdefault(link.target, " ".join(link.text.split()))
    return texts


def rewrite_links(page: Path, text: str, rewrite: Callable[[Link], str]) -> str:
    return LINK.sub(lambda found: rewrite(link_of(page, found)) if found[2] else found[0], text)


def matching(patterns: Iterable[str]) -> set[Path]:
    return {path for pattern in patterns for path in Path().glob(pattern) if path.is_file()}


def user_files() -> set[Path]:
    listed = Path(__file__).with_name("maintainers.txt").read_text().splitlines()
    hidden = matching(line for line in listed if line and not line.startswith("#"))
    pages = matching(["README.md", *(f"{folder}/**/*.md" for folder in FOLDERS)]) - hidden
    linked = {path for page in pages for path in targets(page, page.read_text("utf-8"))}
    files = pages | matching(EXTRAS) | {path for path in linked - hidden if path.is_file()}
    return {path for path in files if not path.is_relative_to("rpcrt/examples")}


def copy(folder: Path) -> None:
    files = user_files()

    def installed(link: Link) -> str:
        if link.target.is_relative_to("rpcrt/examples"):
            return link.to(link.target.relative_to("rpcrt"))
        # Keep a link that is dead in the source tree too, so that the checks report it.
        if link.target in files or not link.target.exists():
            return link.to(link.target)
        return f"{link.text} (`{link.target}` in the source tree)"

    # Remove an earlier installation's pages, which may have had other names.
    for name in FOLDERS:
        shutil.rmtree(folder / name, ignore_errors=True)
    for path in files:
        content = path.read_bytes()
        if path.suffix == ".md":
            content = rewrite_links(path, content.decode(), installed).encode()
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(content)


if __name__ == "__main__":
    copy(Path(sys.argv[1]))
