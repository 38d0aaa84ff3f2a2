"""Derive the site's navigation from the links of the index pages, as Sphinx's toctrees."""

from collections.abc import Iterable
from pathlib import Path

from documents import targets

HOME = Path("index.md")
GUIDE = Path("rpcrt/docs/README.md")


def toctree(entries: list[str], caption: str = "") -> str:
    options = [":hidden:"] + ([f":caption: '{caption}'"] if caption else [])
    return "\n".join(["", "```{toctree}", *options, "", *entries, "```", ""]) if entries else ""


class Navigation:
    """Gives each page one place. The guide's headings become the first groups. A README.md
    adopts the pages of its folder that it links to, and any other page follows a link to it."""

    def __init__(self, pages: dict[Path, str]) -> None:
        self.pages = pages
        self.children: dict[Path, list[Path]] = {HOME: [], GUIDE: []}
        self.groups = {"": [GUIDE]}
        self.labels = targets(GUIDE, pages[GUIDE].partition("\n## ")[2])
        for section in pages[GUIDE].split("\n## ")[1:]:
            heading = section.partition("\n")[0].replace("`", "").replace("'", "’")
            self.groups[heading] = self.place(targets(GUIDE, section))
        rest = sorted(targets(HOME, pages[HOME]), key=lambda page: len(page.parts))
        indexes = [page for page in rest if page.name == "README.md"]
        self.groups["Beyond the library"] = self.place(indexes)
        self.groups[""] += self.place([*targets(GUIDE, pages[GUIDE]), *rest])
        for page in sorted(self.children, key=lambda page: page.name != "README.md"):
            self.children[page] += self.place(targets(page, pages[page]))

    def place(self, candidates: Iterable[Path]) -> list[Path]:
        """Return the pages that have no place yet, and mark them and their children as placed."""
        placed = []
        for page in candidates:
            if page not in self.pages or page in self.children:
                continue
            placed.append(page)
            self.children[page] = []
            if page.name == "README.md" and page.parent not in GUIDE.parents:
                linked = targets(page, self.pages[page])
                self.children[page] = self.place([x for x in linked if page.parent in x.parents])
        return placed

    def entry(self, page: Path) -> str:
        """Label a page as the guide's index does. Sphinx labels the others with their titles."""
        name = f"/{page.with_suffix('')}"
        label = self.labels.get(page, "").replace("`", "")
        return f"{label} <{name}>" if label else name

    def toctrees(self, page: Path) -> str:
        """Return the Markdown to append to a page."""
        groups = self.groups if page == HOME else {"": self.children.get(page, [])}
        return "".join(toctree([*map(self.entry, x)], name) for name, x in groups.items())
