"""Hold the example connection of a page against a server.

    python3 tests/pages/wire_example.py PAGE SOCKET

The page has a block of lines in hexadecimal, with texts in quotes and comments
after two spaces. "->" begins what the client sends, "<-" what the server answers.
SOCKET is that of an ipc:// listener, which has one byte more before each message
than the TCP connection on the page.
"""
import re
import socket
import sys

HANDSHAKE_SIZE = 8
# The server makes it up: bytes of its HELLO, in message 0.
INSTANCE = slice(12 + 24 + 16 + 8, 12 + 24 + 16 + 16)


def parts(page):
    """Pairs of direction and bytes."""
    found = []
    for line in page.splitlines():
        match = re.match(r"(->|<-|  ) (\S.*?)(  |$)", line)
        if not match or not (found or match[1] == "->"):
            continue
        if match[1] != "  ":
            found.append([match[1], b""])
        for text, digits in re.findall(r'"([^"]*)"|([0-9a-f]+)', match[2]):
            found[-1][1] += text.encode() or bytes.fromhex(digits)
    return found


def main():
    with open(sys.argv[1], encoding="utf-8") as file:
        example = parts(file.read())
    if len(example) < 3:
        sys.exit(f"wire_example: no connection in {sys.argv[1]}")
    server = socket.socket(socket.AF_UNIX)
    server.settimeout(10)
    server.connect(sys.argv[2])
    stream = server.makefile("rb")
    for direction, expected in example:
        before = b"\1" if len(expected) > HANDSHAKE_SIZE else b""
        if direction == "->":
            server.sendall(before + expected)
            continue
        got = stream.read(len(before) + len(expected))[len(before):]
        if len(expected) > INSTANCE.stop and expected[28:36] == bytes(8):
            got = got[:INSTANCE.start] + expected[INSTANCE] + got[INSTANCE.stop:]
        if got != expected:
            sys.exit(f"wire_example: {sys.argv[1]}: the server answers\n"
                     f"{got.hex()}, not\n{expected.hex()}")


main()
