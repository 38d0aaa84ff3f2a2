"""The rules of server-sent events, over HTTP/1.1 and HTTP/2: events.py ROUTES_SERVER"""
import base64
import http.client
import json
import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable

from harness import Curl, compile_schema, serve

EVENTS, LINES, JSON = "text/event-stream", "application/x-ndjson", "application/json"
END = "id: end\nevent: end\ndata: [DONE]\n\n"
COMMENT = ":\n\n"
FOREVER = "600000"

Ask = Callable[..., Curl]


def client(port: int, version: str) -> Ask:
    """Return a function that asks for events. Its keywords are headers, with "_" for "-"."""
    def ask(path: str, *words: str, **headers: str) -> Curl:
        lines = [f"-H{name.replace('_', '-')}: {value}" for name, value in {"accept": EVENTS, **headers}.items()]
        body = ["-Hcontent-type: " + JSON, "-d{}"] if path == "/chat" else []
        return Curl(f"http://127.0.0.1:{port}{path}", version, *lines, *body, *words)
    return ask


def packed(text: str) -> str:
    """Return a Note of under 16 kB for x-reply-bin."""
    size = len(text)
    length = [size] if size < 128 else [size & 127 | 128, size >> 7]
    return base64.b64encode(bytes([10, *length]) + text.encode()).decode()


def check_events(ask: Ask) -> None:
    response = ask("/watch", x_count="2")
    assert response.rest() == "data: {}\n\n" * 2 + END
    assert response.headers["content-type"] == EVENTS
    assert response.headers["x-accel-buffering"] == "no"
    assert response.headers["cache-control"] == "no-store"
    assert "accept" in response.headers["vary"].split(", ")
    assert ask("/watch").rest() == END
    assert ask("/watch", x_flush="1").rest() == END
    assert ask("/texts", x_count="1", x_reply_bin=packed("a\r\n\nb")).rest() == 'data: "a\\r\\n\\nb"\n\n' + END
    # These replies overflow the response's buffer, so some arrive in pieces.
    text = "x" * 3000
    assert ask("/texts", x_count="500", x_reply_bin=packed(text)).rest() == f'data: "{text}"\n\n' * 500 + END
    response = ask("/watch", x_status="204", x_flush="1", x_count="1")
    assert (response.status, response.rest()) == (204, "")


def check_formats(ask: Ask) -> None:
    """Each row has a header, and the type without and with the method's option."""
    for accept, *types in [
            (EVENTS, EVENTS, EVENTS), (JSON, JSON, EVENTS), ("*/*", JSON, EVENTS), (LINES, LINES, LINES),
            ("text/*", EVENTS, EVENTS), ("text/html, */*;q=0.8", JSON, EVENTS), (f"{JSON}, {EVENTS}", EVENTS, EVENTS),
            (f"{JSON}, {EVENTS};q=0.5", JSON, EVENTS), (f"{LINES}, {EVENTS};q=0.5", LINES, LINES),
            (f"{LINES}, TEXT/Event-Stream", EVENTS, EVENTS)]:
        for path, wanted in zip(("/watch", "/chat"), types):
            response = ask(path, accept=accept, x_count="1")
            body = {EVENTS: "data: {}\n\n" + END, LINES: "{}\n", JSON: "[{}\n]\n"}[wanted]
            assert (response.headers["content-type"], response.rest()) == (wanted, body), (path, accept)
    assert ask("/one").rest() == "{}"
    assert ask("/film", x_count="2", x_reply_bin=base64.b64encode(b"\x12\x02ab").decode()).rest() == "abab"


def check_failures(ask: Ask) -> None:
    """A failure is a status before the first event, and the last event afterwards."""
    for code, status in ("5", 404), ("14", 503):
        early = ask("/watch", x_fail=code)
        assert (early.status, early.headers["content-type"]) == (status, JSON)
        event = f"id: end\nevent: error\ndata: {early.rest()}\n\n"
        assert ask("/watch", x_fail=code, x_count="1").rest() == "data: {}\n\n" + event
        assert ask("/watch", x_fail=code, x_flush="1").rest() == event


def check_last_id(ask: Ask) -> None:
    for path in "/watch", "/chat":
        response = ask(path, last_event_id="end", x_count="1")
        assert (response.status, response.rest()) == (204, "")
        assert "x-method" not in response.headers and response.headers["cache-control"] == "no-store"
    assert ask("/watch", last_event_id="end", accept=JSON).rest() == "[]\n"
    response = ask("/watch", last_event_id="end7", x_echo="last-event-id")
    assert (response.headers["x-echo"], response.rest()) == ("end7", END)
    origin = "https://app.example"
    response = ask("/watch", "-XOPTIONS", origin=origin, access_control_request_method="GET",
                   access_control_request_headers="last-event-id")
    assert (response.headers["access-control-allow-headers"], response.rest()) == ("last-event-id", "")
    response = ask("/watch", origin=origin, last_event_id="end")
    assert (response.headers["access-control-allow-origin"], response.rest()) == (origin, "")


def check_no_compression(ask: Ask) -> None:
    text = "x" * 3000
    with ask("/texts", accept_encoding="gzip, zstd", x_count="1", x_reply_bin=packed(text), x_linger_ms=FOREVER) as response:
        assert "content-encoding" not in response.headers
        assert response.event() == f'data: "{text}"\n\n'


def check_comments(ask: Ask) -> None:
    with ask("/watch", x_sleep_ms=FOREVER) as response:
        assert (response.status, response.headers["content-type"]) == (200, EVENTS)
        assert [response.event(), response.event()] == [COMMENT, COMMENT]
    with ask("/chat", x_count="1", x_linger_ms=FOREVER) as response:
        while response.event() == COMMENT:
            pass
        assert [response.event(), response.event()] == [COMMENT, COMMENT]
    # After a comment, it is too late for a status. Sleep longer until there is one.
    for more, last in ({"x_fail": "5"}, "event: error"), ({"x_status": "204", "x_count": "1"}, "data: {}\n\n" + END):
        ms = 100
        while not (body := ask("/watch", x_sleep_ms=str(ms), **more).rest()).startswith(COMMENT):
            ms *= 2
            assert ms < 60000, body
        assert last in body, body
    assert ask("/watch", accept=LINES, x_sleep_ms="100", x_count="1").rest() == "{}\n"
    while (response := ask("/watch", x_status="204", x_flush="1", x_sleep_ms="100")).status != 204:
        assert response.rest().startswith(COMMENT)  # the handler started late
    assert response.rest() == ""


def check_slow_request(port: int, last_id: str, status: bytes) -> None:
    """Neither a comment nor a 204 begins the response before the request has arrived."""
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
        connection.sendall(f"POST /chat HTTP/1.1\r\nhost: localhost\r\nlast-event-id: {last_id}\r\n"
                           "content-length: 2\r\n\r\n{".encode())
        with client(port, "--http1.1")("/watch", x_sleep_ms=FOREVER) as clock:
            assert [clock.event(), clock.event()] == [COMMENT, COMMENT]
        connection.settimeout(0)
        try:
            raise AssertionError(connection.recv(100))
        except BlockingIOError:
            connection.settimeout(60)
        connection.sendall(b"}")
        assert connection.recv(100).split()[1] == status


def check_drain(program: str, schema: str, version: str) -> None:
    """A drain's event has no id. Any other failure in a drain has."""
    with serve(program, schema) as port:
        ask = client(port, version)
        responses = [ask("/watch", x_count="1", x_linger_ms=FOREVER, x_fail=code) for code in ("0", "5")]
        assert [response.event() for response in responses] == ["data: {}\n\n"] * 2
    drained, failed = (response.rest() for response in responses)
    assert drained.startswith('event: error\ndata: {"error":{"code":503,"status":"UNAVAILABLE"'), drained
    assert failed.startswith('id: end\nevent: error\ndata: {"error":{"code":404'), failed


def check_openapi(port: int) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    connection.request("GET", "/openapi.json")
    contents = {path: operation["responses"]["200"]["content"]
                for path, item in json.load(connection.getresponse())["paths"].items() for operation in item.values()}
    assert {path: list(content) for path, content in contents.items()} == {
        "/watch": [JSON, EVENTS], "/texts": [JSON, EVENTS], "/chat": [EVENTS], "/one": [JSON], "/film": ["*/*"]}
    assert contents["/chat"][EVENTS]["schema"] == contents["/watch"][JSON]["schema"]["items"]


def main() -> None:
    program, versions = sys.argv[1], ("--http1.1", "--http2-prior-knowledge")
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+") as log:
        schema = compile_schema(folder, "events")
        os.environ["KEEPALIVE_MS"] = FOREVER
        with serve(program, schema) as port:
            check_openapi(port)
            for version in versions:
                for check in check_events, check_formats, check_failures, check_last_id, check_no_compression:
                    check(client(port, version))
        for version in versions:
            check_drain(program, schema, version)
        os.environ["KEEPALIVE_MS"] = "20"
        with serve(program, schema, log=log) as port:
            check_slow_request(port, "7", b"200")
            check_slow_request(port, "end", b"204")
            for version in versions:
                check_comments(client(port, version))
        log.seek(0)
        assert log.read().count("/events.Events/Watch: its headers and HTTP status are not sent") == 1
        done = subprocess.run([program, compile_schema(folder, "bad_events")], capture_output=True, text=True,
                              timeout=60, check=False)
        assert done.returncode == 1 and "/Bad/One: (rpcrt.v1.server_sent_events) is for" in done.stdout, done
    print("route-events: streams arrive as server-sent events")


main()
