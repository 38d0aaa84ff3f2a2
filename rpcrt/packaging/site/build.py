"""Build the manual as a site, with Sphinx: build.py DOCUMENTS MAN OUTPUT

DOCUMENTS is an installed share/doc/rpcrt, and MAN the folder of the manual pages. This script
arranges both as Sphinx's sources. OUTPUT is replaced. Any warning fails the build.
"""

import gc
import re
import shutil
import sys
import tempfile
from pathlib import Path

from sphinx.cmd.build import build_main

from documents import Link, rewrite_links
from manual import summary_of
from navigation import HOME, Navigation, toctree

PICTURES = (".png", ".svg")
LANGUAGES = {
    ".c": "c", ".h": "c", ".cc": "cpp", ".cpp": "cpp", ".proto": "proto", ".py": "python",
    ".sh": "sh", ".yml": "yaml", ".mk": "make", "Makefile": "make", "CMakeLists.txt": "cmake",
}  # fmt: skip
# The manual pages of the headers that programs don't use themselves.
INTERNAL = ("rpcrt_actor_gen", "rpcrt_gen", "rpcrt_transport")
Pages = dict[Path, str]
Rows = list[tuple[str, str, str]]


def page_for(file: Path) -> Path:
    """Return the page that shows a file. A picture needs none."""
    if file == Path("README.md"):
        return HOME
    return file if file.suffix in (".md", *PICTURES) else Path(f"{file}.md")


def listing(file: Path, text: str) -> str:
    """Return a page with a file's text. As an orphan, it stays out of the navigation."""
    language = LANGUAGES.get(file.name, LANGUAGES.get(file.suffix, "text"))
    return f"---\norphan: true\n---\n# {file}\n\n````{language}\n{text}\n````\n"


def first_sentence(text: str) -> str:
    """Return the first sentence of the comment that a source file begins with, if it has one."""
    comment = re.match(r"/\*(?s:.*?)(?=\*/)|(?:(?://|# ).*\n)+", text)
    words = re.sub(r"(?m)^ *(/?\*|//|#)", "", comment[0]).split() if comment else []
    return re.split(r"\.(?: |$)|: see ", " ".join(words))[0]


def index_page(title: str, about: str, rows: Rows, level: int = 1) -> str:
    """Return an index page, or a section of one. A row has a link's text, target and description."""
    lines = [f"{'#' * level} {title}", "", about, ""]
    for name, target, text in rows:
        escaped = re.sub(r"[*<\[]", r"\\\g<0>", text)
        lines.append(f"- [{name}]({target}): {escaped}".rstrip(": "))
    return "\n".join(lines) + "\n"


def source_pages(sources: Pages) -> Pages:
    """Return a listing of each source file, and the indexes of the examples and the schemas."""
    pages = {page_for(file): listing(file, text) for file, text in sources.items()}
    for folder, title, about in (
        ("examples", "Examples", "Copy this folder to build the programs."),
        ("idl", "Service definitions", "Their comments have the rules of each service."),
    ):
        rows = [
            (str(file.relative_to(folder)), str(page_for(file)), first_sentence(sources[file]))
            for file in sorted(sources, key=lambda file: (file.parent, file.name))
            if file.is_relative_to(folder)
        ]
        where = f"These files are installed in `share/doc/rpcrt/{folder}`."
        pages[Path(f"{folder}.md")] = index_page(title, f"{where} {about}", rows)
    return pages


def first_calls(man: Path) -> str:
    """Return the list that rpcrt(7) begins with. links.py turns its names into links."""
    section = (man / "man7/rpcrt.7").read_text().split('.SH "FIRST CALLS"')[1].split(".SH")[0]
    rows = re.findall(r"\.TP \d+\n(\w+)\n(.*)", re.sub(r"\\f[BR]", "", section))
    lines = "".join(f"- `{name}()`: {text}\n" for name, text in rows)
    return f"These are the [tutorial's](rpcrt/docs/tutorial.md) calls, in its order:\n\n{lines}\n## Headers\n\n"


def manual_index(title: str, about: str, rows: Rows) -> str:
    """Return an index of manual pages. Internal headers come last, under their own heading."""
    public = [row for row in rows if row[0] not in INTERNAL]
    internal = [row for row in rows if row[0] in INTERNAL]
    page = index_page(title, about, public)
    if internal:
        heading = "For generated code and rpcrt's libraries"
        page += "\n" + index_page(heading, "Don't use these headers in programs.", internal, level=2)
    return page + toctree([f"{name} <man/{name}>" for name, _, _ in public + internal])


def manual_pages(man: Path) -> Pages:
    """Return the manual pages, which manual.py parses, and their indexes."""
    pages = {}
    for index, sections, title, about in (
        ("api", "73", "C API", first_calls(man) + "Search for a function, macro or option."),
        ("programs", "18", "Programs", "Each page has all commands and flags of a program."),
    ):
        rows = []
        for file in (x for section in sections for x in sorted(man.glob(f"man{section}/*"))):
            text = file.read_text()
            if not text.startswith(".so "):
                pages[Path(f"man/{file.stem}.man")] = text
                rows.append((file.stem, f"man/{file.stem}.man", summary_of(text)))
        pages[Path(f"{index}.md")] = manual_index(title, about, rows)
    return pages


def arrange(documents: Path, man: Path, folder: Path) -> None:
    """Write Sphinx's sources to a folder."""

    def on_site(link: Link) -> str:
        is_folder = (documents / link.target).is_dir()
        return link.to(Path("examples.md") if is_folder else page_for(link.target))

    pages, sources = {}, {}
    for path in sorted(filter(Path.is_file, documents.rglob("*"))):
        file = path.relative_to(documents)
        if file.suffix in PICTURES:
            (folder / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, folder / file)
        elif file.suffix == ".md":
            pages[page_for(file)] = rewrite_links(file, path.read_text("utf-8"), on_site)
        elif not file.match("examples/reference/*.c*"):  # the manual pages show these
            sources[file] = path.read_text("utf-8")
    navigation = Navigation(pages)
    navigation.groups[""] += map(Path, ("api.md", "programs.md", "examples.md", "idl.md"))
    pages = {page: text + navigation.toctrees(page) for page, text in pages.items()}
    for page, text in (pages | source_pages(sources) | manual_pages(man)).items():
        (folder / page).parent.mkdir(parents=True, exist_ok=True)
        (folder / page).write_text(text, "utf-8")


def main() -> int:
    documents, man, output = map(Path, sys.argv[1:])
    gc.set_threshold(200_000)  # Sphinx makes millions of nodes, and collecting them often is slow
    with tempfile.TemporaryDirectory() as folder:
        arrange(documents, man, Path(folder, "source"))
        shutil.rmtree(output, ignore_errors=True)
        flags = ["-q", "-W", "--keep-going", "-c", str(Path(__file__).parent)]
        return build_main([*flags, "-d", f"{folder}/cache", f"{folder}/source", str(output)])


if __name__ == "__main__":
    sys.exit(main())
