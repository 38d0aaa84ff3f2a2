"""Generate a program's manual page from its --help output and the project's Markdown pages."""

import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

import markdown
from roff import Page, bold, escape, paragraph, prose, typed

# The Markdown sources of the programs' manual pages, each a file and its section titles. The
# title "" is the text before the first section, and an empty list means all sections.
# "FILE#Title" treats that one section as the whole page.
SERVER = ("services/operating.md", ["Reload with SIGHUP", "systemd"])
BUSY_SERVER = (SERVER[0], [*SERVER[1], "Overload and load shedding"])
KV_PAGES: list[tuple[str, list[str]]] = [
    (f"services/kv/{page}.md", []) for page in ("choosing", "setup", "operations", "troubleshooting")
]
SOURCES: dict[str, list[tuple[str, list[str]]]] = {
    "protoc-gen-rpcrt": [
        (
            "codegen/README.md",
            ["", "Files", "Names", "Editions", "Actors", "Options in a .proto", "Errors"],
        )
    ],
    "kvd": [*KV_PAGES, SERVER],
    "paymentd": [
        ("services/payment/README.md", ["", "Tokens", "Card numbers", "Secrets"]),
        BUSY_SERVER,
    ],
    "petstored": [("services/petstore/README.md", ["", "Users"]), BUSY_SERVER],
}
# The page of a tool is in clients/, unless the tool belongs to one service.
SOURCES |= {
    tool: [(f"services/{page}.md#{tool}", [])]
    for tool, page in (
        ("kvctl", "kv/setup"),
        ("payctl", "payment/README"),
        ("petctl", "petstore/README"),
    )
}

for daemon in ("kvd", "paymentd", "petstored"):
    SOURCES[daemon].append(("services/operating.md", ["Logs", "Metrics", "Tracing"]))

HELP_FORMAT = "for its manual page, print what the main.c in idl/README.md prints"


@dataclass
class Flag:
    usage: str  # "--address ADDRESS"
    text: list[str]


@dataclass
class Help:
    """The parsed --help output of a program, or of one of its commands."""

    first: str
    usage: list[str] = field(default_factory=list)
    examples: list[str] = field(default_factory=list)
    commands: list[str] = field(default_factory=list)
    flags: list[Flag] = field(default_factory=list)
    rest: list[list[str]] = field(default_factory=list)  # paragraphs


def ask(program: Path, *command: str) -> Help:
    name = " ".join([program.name, *command])
    try:
        said = subprocess.run(
            [program, *command, "--help"], capture_output=True, text=True, check=False, timeout=60
        )
    except subprocess.TimeoutExpired:
        raise SystemExit(f"{name} --help: doesn't end; {HELP_FORMAT}") from None
    blocks = [block.split("\n") for block in said.stdout.strip("\n").split("\n\n")]
    told = Help(blocks[0][0])
    for block in blocks[1:] if len(blocks[0]) == 1 else blocks:
        if re.match("usage: ", block[0], re.I):
            told.usage = block
        elif block[0] == "Examples:" and not command:
            told.examples = block[1:]
        elif block[0] == "Commands:":
            told.commands = [re.split(" +", line)[1] for line in block[1:]]
        elif any(line.startswith("  -") for line in block[:2]):
            told.flags += flags_of(block)
        else:
            told.rest.append(block)
    if said.returncode != 0 or not told.first.startswith(program.name):
        raise SystemExit(f"{name} --help: no text to make a page of; {HELP_FORMAT}")
    if not command and not (told.usage and told.flags):
        raise SystemExit(f"{name} --help: tells no usage, or no flags; {HELP_FORMAT}")
    return told


def flags_of(block: list[str]) -> list[Flag]:
    """Parse the flags in a block of --help. A flag's description is beside or below it."""
    flags: list[Flag] = []
    for line in block:
        found = re.fullmatch(r"  (-\S.*?)(?:  +(\S.*))?", line)
        if found:
            flags.append(Flag(found[1], [found[2]] if found[2] else []))
        elif flags:
            flags[-1].text.append(line.strip())
    return flags


def write(path: Path, version: str, program: Path) -> None:
    name = program.name
    told = ask(program)
    page = Page(name, int(path.suffix[1:]), version)
    page.heading("NAME")
    page.fill(rf"{typed(name)} \- {escape(told.first.partition(': ')[2])}")
    page.heading("SYNOPSIS")
    page.verbatim([re.sub("^usage: ", "", line, flags=re.I) for line in told.usage])
    sections = sections_for(name, told.first)
    # The description is the leading paragraphs of the text before the first heading.
    first = sections.pop("")
    n = next((i for i, block in enumerate(first) if not markdown.is_prose(block)), len(first))
    if n == 0:
        raise SystemExit(f"the page of {name}: what it is made of begins with no description")
    page.heading("DESCRIPTION")
    markdown.write(page, first[:n])
    if told.examples:
        page.verbatim(told.examples)
    if told.commands:
        page.heading("COMMANDS")
        for command in told.commands:
            write_command(page, program, command)
    page.heading("OPTIONS")
    write_flags(page, told.flags)
    write_rest(page, told.rest)
    if n < len(first):
        sections = {"Examples": first[n:], **sections}
    for title, blocks in sections.items():
        page.heading(title.upper())
        markdown.write(page, blocks)
    write_see_also(page)
    path.write_text(page.text())


def write_command(page: Page, program: Path, command: str) -> None:
    told = ask(program, command)
    page.heading(told.first.removeprefix(program.name).strip(), 2)
    for block in told.rest:
        if not block[0].startswith("Flags of all commands"):
            write_help(page, block)
    write_flags(page, told.flags)


def write_help(page: Page, block: list[str]) -> None:
    """Write a paragraph of --help, verbatim if it contains a table or an example."""
    if any(re.search(r"  \S", line) for line in block):
        page.verbatim(block)
    else:
        paragraph(page, block)


def write_flags(page: Page, flags: list[Flag]) -> None:
    for flag in flags:
        name, _, value = flag.usage.partition(" ")
        # Move the line that names the flag's environment variable to the end.
        text = sorted(flag.text, key=lambda line: bool(re.fullmatch(r"\([A-Z_]+\)", line)))
        page.entry(" ".join([bold(name), typed(value)]).strip(), prose(" ".join(text)))


def write_rest(page: Page, rest: list[list[str]]) -> None:
    for block in rest:
        code = re.match("Exit code: ", block[0])
        if code:
            page.heading("EXIT STATUS")
            block = [block[0][code.end() :], *block[1:]]
        write_help(page, block)


def write_see_also(page: Page) -> None:
    """Write SEE ALSO, with the other programs that the page mentions."""
    names = "rpcctl kvctl petctl payctl rpcproxy rpcrt-contract protoc-gen-rpcrt".split()
    others = [(name, 1) for name in names] + [(n, 8) for n in ("kvd", "paymentd", "petstored")]
    text = re.sub(r"\\f[BR]", " ", page.text().replace(r"\-", "-"))
    found = [
        f"{bold(name)}({section})"
        for name, section in others
        if name != page.name and re.search(rf"(?<![\w/-]){name}(?![\w-])", text)
    ]
    page.heading("SEE ALSO")
    page.fill(", ".join([*found, f"{bold('rpcrt')}(7)"]))


def sections_for(name: str, summary: str) -> dict[str, list[markdown.Block]]:
    """Return the Markdown sections for a program's page, by title. Exit if one is missing."""
    sections: dict[str, list[markdown.Block]] = {}
    service = Path("services", name.removesuffix("d"))
    own = service / "README.md" if service.is_dir() else Path(f"clients/{name}.md")
    if service.is_dir() and not own.exists():
        return {"": [[summary]]}
    for file, wanted in SOURCES.get(name, [(str(own), [])]):
        path, _, heading = file.partition("#")
        found = markdown.parts(markdown.section(Path(path), heading))
        missing = [title for title in wanted if title not in found]
        if missing:
            raise SystemExit(f"{file}: has no section '{missing[0]}' for the page of {name}")
        # The first page has the description: the introductions of the others are left out.
        for title in wanted or found:
            if title or "" not in sections:
                sections[title] = found[title]
    return sections
