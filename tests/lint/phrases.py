"""Check that no code decides by an error's words, apart from the named phrases.

    phrases.py

Inside the library, use enum rpcrt__error_cause. Where only the words reach the reader, give them
a constant with SAYS_ in its name, in rpcrt/text/. A page or an installed header can't include
those, so its copy must have the same name from SAYS_ on, and the same text.

The check goes by names. It finds a search in something that is named like a message, and any
search for several words.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PHRASES = ("rpcrt/text/phrases.h", "rpcrt/text/service_phrases.h")

# The searches that may stay: a file or folder, and what it looks for. "" is anything.
EXEMPT = {
    # The errors of other projects, which give nothing but words.
    ("services/kv/etcd/", ""),
    ("rpcrt/tls/mbedtls/compat.c", '"UNKNOWN ERROR CODE"'),
    ("rpcrt/http/server/h2.c", '"name: [:authority]"'),
    # This only cuts a message's position off.
    ("clients/rpcctl/body.c", '": "'),
    # A line of a drawing.
    ("services/petstore/drawing.c", ""),
    # The demo follows its servers' logs. These lines are no errors.
    ("services/run/launcher.c", ""),
}

STRING = r'"(?:\\.|[^"\\\n])*"'
COMMENT = re.compile(rf"""({STRING}|'(?:\\.|[^'\\\n])*')|/\*(?s:.*?)\*/|//.*""")
C_SEARCH = re.compile(r"\b(?:strstr|strcasestr|memmem|memcmp|strn?(?:case)?cmp|\w*(?:starts|begins|ends)_with|says)\(")
C_MESSAGE = re.compile(
    r"\b(?:rpcrt_call_message|rpcrt_last_error|common_work_message)\("
    r"|(?:error|why|result|outcome|failure|cut)(?:\.|->)text$"
    r"|(?:^|\.|->)(?:message|why|problem|stopped|tls_reason|line)$"
)
C_CONSTANT = re.compile(rf"{STRING}|\b(?!\w*SAYS_)[A-Z]+_[A-Z_]+\b")
WORDS = re.compile(r'"[^"]*(?:[a-z] \w|\w [a-z])[^"]*"')
JS_SEARCH = re.compile(
    r"[mM]essage\??\.(?:includes|startsWith|endsWith|indexOf|match|search)\((?!SAYS_|`\$\{SAYS_)"
    r"""|[mM]essage [!=]==? ["'`][^"'`]|/\w*\.(?:test|exec)\([\w.?]*[mM]essage\)"""
)
DEFINITION = re.compile(rf"(?:#define \w*?|\b)(SAYS_\w+)(?: =|[\s\\]+?) ?\s*({STRING})")


def arguments(code: str, at: int) -> list[str]:
    """Return the arguments of the call whose opening parenthesis ends at `at`."""
    found, depth = [""], 0
    for token in re.compile(rf"{STRING}|'(?:\\.|[^'\\])'|(?s:.)").finditer(code, at):
        depth += {"(": 1, ")": -1}.get(token[0], 0)
        if depth < 0:
            break
        if depth == 0 and token[0] == ",":
            found.append("")
        else:
            found[-1] += token[0]
    return [argument.strip() for argument in found]


def c_searches(code: str) -> Iterator[tuple[int, str]]:
    """Yield the position and the words of each search in a message."""
    for call in C_SEARCH.finditer(code):
        given = arguments(code, call.end())
        in_message = any(C_MESSAGE.search(argument) for argument in given)
        words = (C_CONSTANT if in_message else WORDS).search(", ".join(given))
        if words:
            yield call.start(), words[0]


def complaints() -> Iterator[str]:
    originals = {name: text for path in PHRASES for name, text in DEFINITION.findall((TOP / path).read_text())}
    for path in sorted(path for part in ("rpcrt", "services", "clients") for path in (TOP / part).rglob("*")):
        if path.suffix not in (".c", ".h", ".js"):
            continue
        name, code = str(path.relative_to(TOP)), path.read_text()
        if path.suffix == ".js":
            searches = [(search.start(), search[0]) for search in JS_SEARCH.finditer(code)]
        else:
            code = COMMENT.sub(lambda found: found[1] or "\n" * found[0].count("\n"), code)
            searches = list(c_searches(code))
        for at, words in searches:
            if not any(name.startswith(place) and allowed in ("", words) for place, allowed in EXEMPT):
                line = code.count("\n", 0, at) + 1
                yield f"{name}:{line}: searches a message: {words}"
        for constant, text in DEFINITION.findall(code):
            if originals.get(constant) != text:
                yield f"{name}: {constant} is {text}, but in rpcrt/text/ it is {originals.get(constant, 'missing')}"


if found := list(complaints()):
    sys.exit("\n".join(found) + "\nSee tests/lint/phrases.py.")
