"""Print a variant of shapes.proto for the growth benchmark.

usage: schemas.py fields-N       a Box with N fields: f1 is a number, f2 a string, and so on in turn
       schemas.py descriptor-N   the usual types, after about N KB of others
"""

import sys
from pathlib import Path

HEAD = 'syntax = "proto3";\npackage shapes;\n'
# The descriptor of each message that filler() writes has about 1 KB.
FILLER_FIELDS = 12


def wide_box(n: int) -> str:
    fields = (f"  {'int64' if i % 2 else 'string'} f{i} = {i};\n" for i in range(1, n + 1))
    return f"{HEAD}message Box {{\n{''.join(fields)}}}\n"


def filler(number: int) -> str:
    fields = (
        f"  string name_of_the_regional_resource_policy_{i} = {i};\n"
        for i in range(1, FILLER_FIELDS + 1)
    )
    return f"message Filler{number} {{\n{''.join(fields)}}}\n"


def main() -> None:
    kind, size = sys.argv[1].split("-")
    if kind == "fields":
        print(wide_box(int(size)))
    else:
        usual = Path(__file__).with_name("shapes.proto").read_text()
        head, service, rest = usual.partition("\nservice")
        print(head, *map(filler, range(int(size))), service + rest, sep="\n")


if __name__ == "__main__":
    main()
