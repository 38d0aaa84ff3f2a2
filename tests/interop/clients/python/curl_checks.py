"""curl: what a person with a shell gets."""

import base64
import gzip
import json
from urllib.parse import quote

from curl import curl
from suite import Suite, expect

MEBIBYTE = 1 << 20
# As browsers, proxies and people add them; a byte of Latin-1, which is not UTF-8, among them.
ODD_HEADERS = [
    *("x-city: Z\udcfcrich", "x-tab: a\tb", "x-edge: a \t", "x~y!z: yes", "x-empty;"),
    *("cookie: a=1", "cookie: b=2", "user-agent: Some/1.0 (a; b)", "x-twice: 1", "x-twice: 2"),
]
JSON_TYPE = {"content-type": "application/json"}

# Connect's names and HTTP statuses for gRPC's codes 1 to 16.
CODES = [
    ("canceled", 499),
    ("unknown", 500),
    ("invalid_argument", 400),
    ("deadline_exceeded", 504),
    ("not_found", 404),
    ("already_exists", 409),
    ("permission_denied", 403),
    ("resource_exhausted", 429),
    ("failed_precondition", 400),
    ("aborted", 409),
    ("out_of_range", 400),
    ("unimplemented", 501),
    ("internal", 500),
    ("unavailable", 503),
    ("data_loss", 500),
    ("unauthenticated", 401),
]


def add_curl_checks(suite: Suite, origin: str) -> None:
    for version in ("1.1", "2"):
        add_for_version(suite, origin, version)


def add_for_version(suite: Suite, origin: str, version: str) -> None:
    unary = f"{origin}/grpc.testing.TestService/UnaryCall"

    def check(title):
        return suite.check("connect", f"curl {version}", title)

    def post(request, headers=JSON_TYPE, flags=()):
        body = request if isinstance(request, bytes) else json.dumps(request).encode()
        return curl(version, [unary], headers, body, flags)[0]

    @check("JSON call")
    def _():
        reply = post({"responseSize": 3})
        expect(reply.status, 200)
        expect(reply.version, version)
        expect(reply.header("content-type"), "application/json")
        expect(reply.json(), {"payload": {"body": "AAAA"}})

    # Over HTTP/1.1 curl first waits for "100 Continue".
    @check("JSON call, more than 1 MiB each way")
    def _():
        payload = {"body": base64.b64encode(bytes(MEBIBYTE)).decode()}
        reply = post({"payload": payload, "responseSize": MEBIBYTE})
        expect(reply.status, 200)
        expect(len(base64.b64decode(reply.json()["payload"]["body"])), MEBIBYTE)

    @check("metadata as headers")
    def _():
        binary = "x-grpc-test-echo-trailing-bin"
        sent = {"x-grpc-test-echo-initial": "hello", binary: "++//AAqrzQ"}
        reply = post({}, {**JSON_TYPE, **sent})
        expect(reply.header("x-grpc-test-echo-initial"), "hello")
        expect((reply.header(f"trailer-{binary}") or "").rstrip("="), "++//AAqrzQ")

    @check("odd headers")
    def _():
        flags = [word for header in ODD_HEADERS for word in ("--header", header)]
        expect(post({"responseSize": 3}, flags=flags).status, 200)

    @check("64 headers")
    def _():
        many = {f"x-many-{at}": f"{at}" for at in range(60)}
        expect(post({"responseSize": 3}, {**JSON_TYPE, **many}).status, 200)

    @check("gzip both ways")
    def _():
        request = {"responseSize": 100_000, "responseCompressed": {"value": True}}
        packed = gzip.compress(json.dumps(request).encode())
        reply = post(packed, {**JSON_TYPE, "content-encoding": "gzip", "accept-encoding": "gzip"}, ["--compressed"])
        expect(reply.status, 200)
        expect(reply.header("content-encoding"), "gzip")
        expect(len(base64.b64decode(reply.json()["payload"]["body"])), 100_000)

    @check("zstd for a client that accepts both")
    def _():
        request = json.dumps({"responseSize": 100_000}).encode()
        reply = post(request, {**JSON_TYPE, "accept-encoding": "gzip, zstd"}, ["--compressed"])
        expect(reply.header("content-encoding"), "zstd")
        expect(len(base64.b64decode(reply.json()["payload"]["body"])), 100_000)

    @check("each status with its HTTP status")
    def _():
        got = []
        for code in range(1, len(CODES) + 1):
            reply = post({"responseStatus": {"code": code, "message": "as asked"}})
            expect(reply.header("content-type"), "application/json")
            expect(reply.json()["message"], "as asked")
            got.append((reply.json()["code"], reply.status))
        expect(got, CODES)

    @check("GET of a method without side effects")
    def _():
        query = "connect=v1&encoding=json&message=" + quote('{"responseSize":3}')
        reply = curl(version, [f"{origin}/interop.Extra/Look?{query}"])[0]
        expect(reply.status, 200)
        expect(reply.json(), {"payload": {"body": "AAAA"}})

    # curl 7.88 cannot use a connection without TLS again over HTTP/2.
    if version == "2":
        return

    @check("five calls on one connection")
    def _():
        replies = curl(version, [unary] * 5, JSON_TYPE, b'{"responseSize": 3}')
        expect([reply.status for reply in replies], [200] * 5)
        expect([reply.connects for reply in replies], [1, 0, 0, 0, 0])
