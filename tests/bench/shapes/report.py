"""What the benchmarks of this folder share: the choice of rows, and Markdown tables."""

import os
import sys
from collections.abc import Iterable
from fnmatch import fnmatchcase


def chosen(variable: str, names: Iterable[str]) -> list[str]:
    """Return the names that an environment variable lists, as in "flat,page*"; all if unset."""
    known = list(names)
    patterns = os.environ.get(variable, "").replace(",", " ").split() or ["*"]
    for pattern in patterns:
        if not any(fnmatchcase(name, pattern) for name in known):
            sys.exit(f"bench: {variable} has '{pattern}'; choose from {', '.join(known)}")
    return [name for name in known if any(fnmatchcase(name, pattern) for pattern in patterns)]


def number(value: float) -> str:
    """Format with at least three significant digits."""
    return f"{value:,.0f}" if value >= 99.95 else f"{value:#.3g}"


def rate(value: float) -> str:
    """Format a number per second, as in "354 k"."""
    if value >= 999_500:
        return f"{number(value / 1e6)} M"
    return f"{number(value / 1e3)} k" if value >= 999.5 else number(value)


def ratio(value: float, reached: bool) -> str:
    """Format a ratio, in bold if it misses its goal."""
    return f"{value:.2f}" if reached else f"**{value:.2f}**"


def row(*cells: str) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def head(*cells: str) -> None:
    print()
    row(*cells)
    print("|---" * len(cells) + "|")


def summary_head() -> None:
    head("summary", "ratio", "goal", "rows that miss it")


def worst(title: str, ratios: dict[str, float], goal: float, is_limit: bool) -> None:
    """Print the summary of some rows, if any ran. The goal is an upper limit, or a lower one."""
    if not ratios:
        return
    name = (max if is_limit else min)(ratios, key=ratios.__getitem__)
    misses = sum(value > goal if is_limit else value < goal for value in ratios.values())
    row(
        f"{title}, worst row: {name}",
        ratio(ratios[name], misses == 0),
        f"{'≤' if is_limit else '≥'} {goal:g}",
        f"{misses} of {len(ratios)}",
    )
