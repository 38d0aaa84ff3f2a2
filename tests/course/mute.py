"""Explain a server that has answered no call, with the start of its reply and of its log.

rpcrt-contract only says that a reply isn't one of the protocol, and shows the end of a log. But PHP puts its
fatal errors into the reply, and most languages name the cause before a long trace.
"""

import contextlib
import socket
import subprocess
import time
from collections.abc import Callable

import logs

SHOWN_SIZE = 1000  # bytes
PATIENCE_S = 10
CALLS = {"payment": ("payment.v1.Payment/GetBalance", "{}"),
         "kv": ("kv.v1.Kv/Range", '{"key": "AA=="}'),
         "petstore": ("petstore.v1.Petstore/GetPet", '{"petId": "none"}')}


def first_reply(part: str, port: int, may_wait: Callable[[], bool]) -> bytes:
    """Call the server as soon as it listens, and return the start of whatever it sends."""
    method, body = CALLS[part]
    reply = b""
    while may_wait():
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", port), 1) as link:
            link.sendall(f"POST /{method} HTTP/1.1\r\nhost: 127.0.0.1:{port}\r\nauthorization: Bearer shop\r\n"
                         f"content-type: application/json\r\ncontent-length: {len(body)}\r\n"
                         f"connection: close\r\n\r\n{body}".encode())
            while len(reply) < SHOWN_SIZE and may_wait():
                try:
                    chunk = link.recv(SHOWN_SIZE - len(reply))
                except TimeoutError:
                    continue
                except OSError:
                    break
                if not chunk:
                    break
                reply += chunk
            break
        time.sleep(0.1)
    return reply


def quoted(title: str, text: bytes) -> str:
    lines = logs.harmless(text.decode(errors="replace").replace("\r\n", "\n")).strip().splitlines()
    return "".join([f"{title}\n", *(f"    {line}".rstrip() + "\n" for line in lines), "\n"]) if lines else ""


def start_of_reply(part: str, port: int, start: str, env: dict[str, str], is_within_limits: Callable[[], bool]) -> str:
    """Run the shell command `start` once more, since the judge has ended the server."""
    end = time.monotonic() + PATIENCE_S
    reply = b""
    # The group may have used up the processes or the disk.
    with contextlib.suppress(OSError), subprocess.Popen(
            start, shell=True, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL) as server:
        try:
            reply = first_reply(part, port,
                                lambda: server.poll() is None and time.monotonic() < end and is_within_limits())
        finally:
            server.kill()
    return quoted(f"No call has succeeded. The server's reply to {' '.join(CALLS[part])} begins:", reply)


def start_of_log(folder: str) -> str:
    """Quote the log that the judge has kept of the first server."""
    for path in logs.paths(folder)[:1]:
        with contextlib.suppress(OSError), open(path, "rb") as log:
            return quoted("No call has succeeded. The server's log begins:", log.read(SHOWN_SIZE))
    return ""
