"""What a table of mutants is made of. See run.py."""

from typing import NamedTuple

Edit = tuple[str, str, str]  # a file of the hand-in, a text that it has once, and the replacement


class Subject(NamedTuple):
    """A right hand-in."""
    part: str  # as in a plan
    level: str
    files: list[str]  # below tests/
    run: str  # the body of its script `run`, after a `shift` that drops the name of the part


class Mutant(NamedTuple):
    name: str
    subject: Subject
    edits: list[Edit]
    most: int = 50  # the highest allowed mark, in percent
    least: int = 0  # the lowest; a right solution has 100 for both
    says: str = ""  # a regular expression that the feedback must match
    ci: bool = False  # runs without --all too, so it must never depend on luck


def right(name: str, subject: Subject, edits: list[Edit] | None = None, ci: bool = False) -> Mutant:
    """A solution that must get full marks."""
    return Mutant(name, subject, edits or [], 100, 100, ci=ci)


def broken(rule: str) -> str:
    """Return a `says` for a mistake that a rule's own description explains. `rule` begins that rule's name."""
    return f"BROKEN +{rule}"
