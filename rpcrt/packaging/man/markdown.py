"""Convert sections of the project's Markdown pages into parts of a manual page."""

import re
from pathlib import Path

from roff import Page, bold, escape, typed

# The first column headings of tables that repeat the --help output, and so are skipped.
TOLD_BY_HELP = ("command", "flag", "`--rpcrt_opt=`")
INLINE = re.compile(r"`([^`]+)`|\*\*(.+?)\*\*|\*(\S.*?)\*|!?\[([^\]]+)\]\([^)]*\)")
Block = list[str]


def inline(text: str) -> str:
    """Convert inline markup to roff: code and strong text become bold, emphasis becomes italic,
    and a link is replaced by its text."""
    parts = []
    end = 0
    for found in INLINE.finditer(text):
        code, strong, stress, link = found.groups()
        parts.append(escape(text[end : found.start()]))
        if link:
            parts.append(inline(link))
        elif code:
            parts.append(bold(code))
        else:
            text_inside = escape((strong or stress).replace("`", ""))
            parts.append(rf"\f{'B' if strong else 'I'}{text_inside}\fR")
        end = found.end()
    return "".join(parts) + escape(text[end:])


def section(path: Path, title: str) -> list[str]:
    """Return the lines below the heading `title`, up to the next heading of the same or a higher
    level. An empty `title` selects the page's first heading. Exit if there is no such heading."""
    lines = path.read_text().split("\n")
    levels = levels_of(lines)
    for i, level in enumerate(levels):
        if level and (not title or lines[i].lstrip("# ") == title):
            end = next((j for j in range(i + 1, len(lines)) if 0 < levels[j] <= level), len(lines))
            return lines[i + 1 : end]
    raise SystemExit(f"{path}: has no section '{title}'")


def levels_of(lines: list[str]) -> list[int]:
    """Return each line's heading level: 0 if it is no heading, or is inside a code block."""
    levels = []
    code = False
    for line in lines:
        code ^= line.startswith("```")
        found = re.match(r"(#+) ", line)
        levels.append(len(found[1]) if found and not code else 0)
    return levels


def blocks(lines: list[str]) -> list[Block]:
    """Split lines into blocks: paragraphs, lists, tables, headings, and code with its fences."""
    found: list[Block] = [[]]
    code = False
    for line in lines:
        fence = line.startswith("```")
        if (fence and not code) or (not line and not code):
            found.append([])
        if line or code:
            found[-1].append(line)
        if fence:
            code = not code
            if not code:
                found.append([])
    return [block for block in found if block]


def parts(lines: list[str]) -> dict[str, list[Block]]:
    """Map the title of each heading of the highest level to the blocks below it. The blocks
    before the first such heading have an empty title."""
    levels = levels_of(lines)
    highest = min((level for level in levels if level), default=0)
    starts = [i for i, level in enumerate(levels) if level and level == highest]
    found = {"": blocks(lines[: starts[0] if starts else len(lines)])}
    for start, end in zip(starts, starts[1:] + [len(lines)]):
        found[lines[start].lstrip("# ")] = blocks(lines[start + 1 : end])
    return found


def is_prose(block: Block) -> bool:
    """Return true for a paragraph of text, unless it ends with a colon."""
    return re.match(r"\w|`\w|\*\*", block[0]) is not None and not block[-1].endswith(":")


def write(page: Page, text: list[Block]) -> None:
    for block in text:
        write_block(page, block)


def write_block(page: Page, block: Block) -> None:
    first = block[0]
    if first.startswith("```"):
        page.inside()
        page.verbatim(block[1:-1], language=first[3:])
        page.outside()
    elif first.startswith("#"):
        page.heading(first.lstrip("# "), 2)
    elif first.startswith("|"):
        table(page, block)
    elif re.match(r"(- |\d+\. )", first):
        items(page, block)
    else:
        page.paragraph(inline(" ".join(block)))


def items(page: Page, block: Block) -> None:
    for item in re.split(r"\n(?=- |\d+\. )", "\n".join(block)):
        mark, text = item.split(" ", 1)
        page.item(r"\(bu" if mark == "-" else typed(mark), inline(" ".join(text.split())))


def table(page: Page, block: Block) -> None:
    """Write a table as a tagged list, with each row's first cell as the tag. If there are several
    other columns, each cell is labelled with its column's heading."""
    rows = [
        [cell.strip().replace(r"\|", "|") for cell in re.split(r"(?<!\\)\|", row)[1:-1]]
        for row in block
    ]
    head, rows = rows[0], rows[2:]
    if head[0] in TOLD_BY_HELP:
        return
    for tag, *cells in rows:
        told = [
            inline(f"{name}: {cell}" if len(cells) > 1 and name else cell)
            for name, cell in zip(head[1:], cells)
            if cell or len(cells) == 1
        ]
        page.entry(inline(tag) or r"\&", told[0])
        for cell in told[1:]:
            page.request(".br")
            page.fill(cell)
