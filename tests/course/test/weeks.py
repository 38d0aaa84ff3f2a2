"""Check that the teacher's table, the students' table and the default plan set the same parts."""

import re
import sys
from pathlib import Path

COURSE = Path(__file__).resolve().parent.parent
sys.path.append(str(COURSE))

from plan import read_plan


def parts_of(page: str) -> list[tuple[str, str, str, int]]:
    """Return the week, part, level and points of each `PART LEVEL` POINTS in a table of weeks."""
    rows = re.findall(r"(?m)^\| (\d[\d, ]*) \|(.*)", (COURSE / page).read_text())
    return [(week, name, level, int(points))
            for week, row in rows for name, level, points in re.findall(r"`(\w+) (\w+)` (\d+)", row)]


planned = [(part.name, part.level, part.points) for part in read_plan(COURSE / "plan")[0]]
teacher, students = parts_of("README.md"), parts_of("handout/README.md")
assert teacher == students, f"the two tables differ in {set(teacher) ^ set(students)}"
assert [part[1:] for part in teacher] == planned, f"the plan has {planned}"
total = sum(points for *_, points in planned)
assert f"[`plan`](plan) awards {total}," in (COURSE / "README.md").read_text(), f"the plan has {total} points"
# These levels need Paxos or Raft.
before_raft = planned[:[name for name, *_ in planned].index("raft")]
assert not {"faults", "outage", "elections"} & {level for _, level, _ in before_raft}
print("course: the tables and the plan agree")
