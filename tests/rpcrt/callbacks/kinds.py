"""Check that each kind of callback in the public headers has a place in the table.

    kinds.py

A kind is a typedef of a function, or a struct member or parameter that takes a callback. kinds.txt
must name its rows of places.c, or say why it has none.
"""

import re
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
KINDS = (HERE / "kinds.txt").relative_to(TOP)
COMMENT = re.compile(r"/\*.*?\*/", re.S)
DIRECTIVE = re.compile(r"^\s*#(?:.*\\\n)*.*", re.M)
# Matches `typedef int name(` and `typedef int (*name)(`.
TYPEDEF = re.compile(r"\btypedef\b[^;({]*?(?:\(\s*\*\s*(\w+)\s*\)|\b(\w+))\s*\((?!\s*\*)")
STRUCT = re.compile(r"\bstruct (\w+) \{(.*?)^\};", re.S | re.M)
FUNCTION = re.compile(r"^RPCRT_(?:API|INLINE)\b[^;{(]*?\b(rpcrt_\w+)\(([^;{]*)", re.M)
POINTER = r"\(\s*\*\s*(?:const\s+)?(\w*)\s*\)\s*\("
# protobuf-c's structs of callbacks, which some functions take
FOREIGN = ["ProtobufCAllocator", "ProtobufCBuffer"]


def find_kinds(header_text: str) -> set[str]:
    """Return the kinds as `typedef`, `struct.member` and `function()`."""
    text = DIRECTIVE.sub("", COMMENT.sub("", header_text))
    typedefs = {pointer or plain for pointer, plain in TYPEDEF.findall(text)}
    callback = re.compile(rf"{POINTER}|\b(?:{'|'.join([*typedefs, *FOREIGN])})\b[\s*]*(?:const\b[\s*]*)?(\w*)")
    members = {f"{struct}.{pointer or typed}"
               for struct, body in STRUCT.findall(text) for pointer, typed in callback.findall(body)}
    functions = {f"{name}()" for name, parameters in FUNCTION.findall(text) if callback.search(parameters)}
    return typedefs | members | functions


def check_parser() -> None:
    """Fail if find_kinds() overlooks a way to declare a callback."""
    found = find_kinds("""
typedef const char *
rpcrt_a_fn(void *arg);
typedef void (*rpcrt_b_fn)(void);
typedef unsigned rpcrt_number;
struct rpcrt_s {
    int number; /* not a (*callback)() */
    rpcrt_a_fn
        *typed;
    rpcrt_b_fn pointer;
    void (*const bare)(int);
};
RPCRT_API void rpcrt_typed(int n, rpcrt_a_fn *fn);
RPCRT_INLINE void
rpcrt_bare(void (*fn)(void)) {}
RPCRT_API void rpcrt_none(rpcrt_number *n);
""")
    if found != {"rpcrt_a_fn", "rpcrt_b_fn", "rpcrt_s.typed", "rpcrt_s.pointer", "rpcrt_s.bare",
                 "rpcrt_typed()", "rpcrt_bare()"}:
        sys.exit(f"the parser is broken: it finds {sorted(found)}")


def main() -> None:
    check_parser()
    kinds = find_kinds("\n".join(path.read_text() for path in sorted(TOP.glob("rpcrt/include/rpcrt/*.h"))))
    places = set(re.findall(r'^ *\{"([a-z-]+)",', (HERE / "places.c").read_text(), re.M))
    listed = dict(re.findall(r"^([^#\s]+) +(\S.*)", (TOP / KINDS).read_text(), re.M))
    exempt = {kind for kind, rest in listed.items() if re.match(r"none: \w", rest)}
    named = {place for kind, rest in listed.items() if kind not in exempt for place in rest.split()}
    faults = [f"{kind} is a new kind of callback: give it a row in places.c, and a line in {KINDS}"
              for kind in sorted(kinds - listed.keys())]
    faults += [f"{KINDS}: the headers have no callback {kind}" for kind in sorted(listed.keys() - kinds)]
    faults += [f"{KINDS}: places.c has no row {place}" for place in sorted(named - places)]
    faults += [f"{KINDS}: no line names the row {place}" for place in sorted(places - named)]
    if faults:
        sys.exit("\n".join(faults))
    print(f"callback-kinds: {len(kinds - exempt)} kinds have {len(places)} places; {len(exempt)} need none")


if __name__ == "__main__":
    main()
