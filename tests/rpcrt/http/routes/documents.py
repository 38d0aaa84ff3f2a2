"""Check what rest.md doesn't show of the example document service: documents.py DOCUMENTS"""
import http.client
import json
import random
import socket
import sys
from pathlib import Path
from typing import Any

from harness import TOP, serve

DOC = "/v1/docs/a.bin"
CONTENT = DOC + "/content"
PROTOBUF = "application/x-protobuf"
# More than message_size_max.
DATA = random.Random(1).randbytes(5_000_000)


def ask(port: int, line: str, status: int, body: Any = None, **headers: str) -> tuple[http.client.HTTPMessage, bytes]:
    """Send a request, check its status, and return the response's headers and body."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    method, path = line.split()
    connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                       {name.replace("_", "-"): value for name, value in headers.items()})
    response = connection.getresponse()
    content = response.read()
    connection.close()
    assert response.status == status, (line, headers, response.status, content[:200])
    return response.headers, content


def check_fields(port: int) -> None:
    head, _ = ask(port, "POST /v1/docs", 201, {"name": "a.bin", "labels": {"a": "1"}, "size": 7})
    assert head["location"] == DOC
    ask(port, "POST /v1/docs", 409, {"name": "a.bin"})
    ask(port, "POST /v1/docs", 400, {"name": 'a"b'})
    ask(port, f"GET {DOC}", 304, if_none_match=head["etag"])
    binary, _ = ask(port, f"GET {DOC}", 200, if_none_match=head["etag"], accept=PROTOBUF)
    assert ask(port, f"GET {DOC}", 304, if_none_match=binary["etag"], accept=PROTOBUF)[0]["vary"] == binary["vary"]
    ask(port, f"GET {DOC}", 200, if_none_match=binary["etag"], if_match=binary["etag"])
    ask(port, f"GET {DOC}", 200, if_match=head["etag"], accept=PROTOBUF)
    ask(port, f"PATCH {DOC}", 200, {"labels": {"b": "2"}, "size": 7}, if_match=head["etag"])
    ask(port, f"PATCH {DOC}", 412, {"draft": True}, if_match=head["etag"])
    ask(port, f"PATCH {DOC}?updateMask=colour", 400, {})
    assert b"leave the mask out" in ask(port, f"PATCH {DOC}?updateMask=", 400, {"draft": True})[1]
    _, body = ask(port, f"GET {DOC}", 200, if_none_match=head["etag"])
    assert json.loads(body) == {"name": "a.bin", "labels": {"a": "1", "b": "2"}}, body


def check_content(port: int) -> None:
    ask(port, f"GET {CONTENT}", 404)
    for data in (b"", DATA):
        ask(port, f"PUT {CONTENT}", 200, data, content_type="image/png")
        head, body = ask(port, f"GET {CONTENT}", 200)
        assert body == data and head["content-type"] == "image/png"
    assert head["content-length"] == ask(port, f"HEAD {CONTENT}", 200)[0]["content-length"] == str(len(DATA))
    assert head["content-security-policy"] == "sandbox"
    ask(port, f"GET {CONTENT}", 304, if_none_match=head["etag"])
    head, body = ask(port, f"GET {CONTENT}", 206, range="bytes=4900000-", if_range=head["etag"])
    assert body == DATA[4900000:] and head["content-range"] == "bytes 4900000-4999999/5000000"
    assert ask(port, f"GET {CONTENT}", 200, range="bytes=1-", if_range='"0"')[0]["accept-ranges"] == "bytes"
    for count in (5, 6_000_000):
        assert ask(port, f"GET {CONTENT}", 206, range=f"bytes=-{count}")[1] == DATA[-count:]
    for empty in ("bytes=5000000-", "bytes=-0"):
        assert ask(port, f"GET {CONTENT}", 416, range=empty)[0]["content-range"] == "bytes */5000000"


def check_failed_uploads(port: int) -> None:
    with socket.create_connection(("127.0.0.1", port), timeout=60) as client:
        client.sendall(f"PUT {CONTENT} HTTP/1.1\r\nhost: localhost\r\ncontent-length: 9\r\n\r\nhalf".encode())
        client.shutdown(socket.SHUT_WR)
        assert client.recv(100) == b""
    ask(port, f"PUT {CONTENT}", 413, content_length="2000000001", expect="100-continue")
    ask(port, "PUT /v1/docs/missing/content", 404, DATA)
    ask(port, f"PUT {CONTENT}", 412, b"new", if_match='"0"')
    ask(port, f"PUT {CONTENT}", 412, b"new", if_none_match="*")
    ask(port, f"PUT {CONTENT}", 400, b"new", content_range="bytes 6-8/9")
    ask(port, f"PUT {CONTENT}", 415, b"--x\r\n\r\nnew\r\n--x--\r\n", content_type="Multipart/Form-Data; boundary=x")
    for bad_type in ("text/ä".encode().decode("latin-1"), "text/" + "x" * 251):
        ask(port, f"PUT {CONTENT}", 400, b"new", content_type=bad_type)
    assert ask(port, f"GET {CONTENT}", 200)[1] == DATA


def check_openapi(port: int) -> None:
    paths = json.loads(ask(port, "GET /openapi.json", 200)[1])["paths"]
    created, deleted = paths["/v1/docs"]["post"]["responses"], paths["/v1/docs/{name}"]["delete"]["responses"]
    assert list(created) == ["201", "400", "default"] and "application/json" in created["201"]["content"]
    assert list(deleted) == ["204", "400", "default"] and "content" not in deleted["204"]
    assert list(paths["/v1/docs/{name}/content"]["get"]["responses"]["200"]["content"]) == ["*/*"]
    upload = paths["/v1/docs/{name}/content"]["put"]
    assert [parameter["name"] for parameter in upload["parameters"]] == ["name"]
    assert upload["requestBody"]["content"] == {
        "application/octet-stream": {"schema": {"type": "string", "format": "binary"}}}
    assert upload["responses"]["200"]["content"]["application/json"]["schema"] == {
        "$ref": "#/components/schemas/docs.Document"}


def check_excerpt() -> None:
    """Compare the page's parts of the .proto with the file. readme.sh does that only for C."""
    proto = Path(TOP, "rpcrt/examples/documents.proto").read_bytes()
    blocks = Path(TOP, "rpcrt/docs/rest.md").read_bytes().split(b"```proto\n")[1:]
    assert blocks, "rest.md doesn't quote documents.proto"
    for block in blocks:
        assert block.split(b"```")[0] in proto, "rest.md misquotes documents.proto"


def main() -> None:
    check_excerpt()
    with serve(sys.argv[1]) as port:
        for check in (check_fields, check_content, check_failed_uploads, check_openapi):
            check(port)
        ask(port, f"DELETE {DOC}", 204)
        ask(port, f"GET {CONTENT}", 404)
    print("documents: the example keeps its fields, conditions and bytes")


main()
