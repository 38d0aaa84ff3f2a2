"""Parse the public headers into declarations and the comments that document them."""

import re
from dataclasses import dataclass, field
from pathlib import Path

WIDTH = 72


@dataclass
class Piece:
    """A comment with the declarations that it is about; either may be missing."""

    comment: list[str]
    code: list[str]

    @property
    def heading(self) -> str:
        """Return the title of a ruler such as "/* -- clients ---- */", or "" for other pieces."""
        found = re.fullmatch(r"-- (.*?) -*", self.comment[0]) if self.comment else None
        return found[1] if found else ""


@dataclass
class Header:
    name: str  # "call"
    about: list[str]
    pieces: list[Piece]
    functions: list[str] = field(default_factory=list)
    types: list[str] = field(default_factory=list)


# Macros that only matter to compilers, and are left out of the manual pages.
MARKS = re.compile(r"\b(RPCRT_API|RPCRT_MUST_CHECK|RPCRT_INLINE)\b\s*|\s*RPCRT_PRINTF\(\d, \d\)")
FUNCTION = re.compile(r"\bRPCRT_(?:API|INLINE)\b[^;{]*?\b(rpcrt_\w+)\s*(?:\(|;)")
# One part of a header: a comment, a struct or function with its body, another line, or a blank.
PART = re.compile(r"^/\*.*?\*/$|^(?:[^\n{;]*\{$.*?^\}[^\n]*|[^\n]+)$|^$", re.M | re.S)
TYPE = re.compile(r"^(?:struct|enum) (rpcrt_\w+) \{|^typedef [^;]*?\b(rpcrt_\w+)\(", re.M)


def read(path: Path) -> Header:
    text = "\n".join(without_conditions(path.read_text().split("\n")))
    pieces = split(text)
    if not pieces or not pieces[0].comment:
        raise SystemExit(f"{path}: no comment says what it is for")
    header = Header(path.stem, pieces[0].comment, pieces[1:])
    header.functions = functions(text.split("\n"))
    header.types = [a or b for a, b in TYPE.findall(text)]
    return header


def functions(code: list[str]) -> list[str]:
    return FUNCTION.findall("\n".join(code))


def without_conditions(lines: list[str]) -> list[str]:
    """Return the lines without #includes, the include guard and the conditional sections
    inside it. Those hold compiler-specific code, or wrappers for functions declared above."""
    kept = []
    depth = 0
    for line in lines:
        if re.match(r"#\s*if", line):
            depth += 1
        if depth <= 1 and not re.match(r"#(if|endif|include|define RPCRT_\w+_H$)", line):
            kept.append(line)
        if re.match(r"#\s*endif", line):
            depth -= 1
    return [x for x in kept if x not in ("RPCRT_BEGIN_DECLS", "RPCRT_END_DECLS")]


def split(text: str) -> list[Piece]:
    """Split a header into pieces. A top-level comment or blank line ends a piece's code."""
    pieces: list[Piece] = []
    fresh = True
    for part in PART.findall(text):
        if part.startswith("/*"):
            pieces.append(Piece(uncomment(part), []))
        elif part == "":
            fresh = True
            continue
        elif fresh and (len(pieces) < 2 or pieces[-1].code):
            pieces.append(Piece([], [part]))
        else:
            pieces[-1].code.append(part)
        fresh = False
    return pieces


def shown(code: list[str]) -> list[str]:
    """Return declarations as a page shows them: without attribute macros or function bodies.
    A piece that has only forward declarations of structs gives no lines."""
    if all(re.fullmatch(r"struct \w+;", line) for line in code):
        return []
    text = re.sub(r"\n\{\n.*", ";", MARKS.sub("", "\n".join(code)), flags=re.S)
    text = re.sub(r" +\\$", r" \\", text, flags=re.M)
    return [line for part in re.split(r"(?<=[;}])\n(?=\S)", text) for line in laid_out(part)]


def laid_out(declaration: str) -> list[str]:
    """Return a declaration as lines, and wrap a function's parameters at WIDTH columns."""
    joined = " ".join(line.strip() for line in declaration.split("\n")).replace("( ", "(")
    found = re.fullmatch(r"([^#{]*?)(\w+\()([^{]*\);)", joined)
    if not found:
        return declaration.split("\n")
    if len(joined) <= WIDTH:
        return [joined]
    before, start, rest = found.groups()
    first, *others = re.split(r"(?<=,) ", rest)
    lines = [start + first]
    for parameter in others:
        if len(lines[-1]) + 1 + len(parameter) <= WIDTH:
            lines[-1] += f" {parameter}"
        else:
            lines.append(" " * len(start) + parameter)
    return [before.rstrip(), *lines]


def uncomment(comment: str) -> list[str]:
    lines = re.sub(r"^/\*+ ?|\s*\*/$", "", comment).split("\n")
    lines = [re.sub(r"^ \* ?", "", line).rstrip() for line in lines]
    return lines if lines[0] else lines[1:]
