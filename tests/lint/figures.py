"""Check that the figures in README.md's table are those of performance.md, rounded."""

import re
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
# The start of a row in README.md; the section and the row that it repeats; that row's unit in µs.
ROWS = [
    ('echo of 64 bytes', 'CPU time of a call', '`small`:', 1),
    ('echo of 100 records', 'CPU time of a call', '`page`:', 1),
    ('echo of 651 KB', 'CPU time of a call', '`source`:', 1),
    ('echo of 1 MB with TLS', 'TLS', '`blob`', 1),
    ('a handler that blocks 2 ms', 'Handlers that take time', 'burst: 16 block 2 ms', 1000),
]


def cells(text: str, start: str) -> str:
    """Return the first row that begins with `start`, without its first cell."""
    row = next((line for line in text.splitlines() if line.startswith(f'| {start}')), None)
    return row.split('|', 2)[2] if row else sys.exit(f'figures: no row begins with "{start}"')


def main() -> None:
    readme, performance = (TOP / 'README.md').read_text(), (TOP / 'rpcrt/docs/performance.md').read_text()
    if len(re.findall(r'^\|.* [µm]s \|$', readme, re.M)) != len(ROWS):
        sys.exit('figures: README.md has a row of figures that ROWS lacks')
    for start, section, source, unit in ROWS:
        shown = re.findall(r'(\d+(?:\.(\d+))?) ([µm])s', cells(readme, start))
        row = re.sub(r'\(.*?\)|,', '', cells(performance.split(f'\n## {section}\n')[1], source))
        measured = re.findall(r'[\d.]+', row)[-len(shown):]
        for (figure, decimals, prefix), number in zip(shown, measured):
            wanted = f'{float(number) * unit / (1000 if prefix == "m" else 1):.{len(decimals)}f}'
            if figure != wanted:
                sys.exit(f'figures: README.md has {figure} for "{start}", but performance.md has {wanted}')


if __name__ == '__main__':
    main()
