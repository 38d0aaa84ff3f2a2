"""The rules of REST routes, one request each, over HTTP/1.1 and HTTP/2: cases.py ROUTES_SERVER"""
import base64
import gzip
import http.client
import json
import re
import subprocess
import sys
import tempfile
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from harness import TOP, compile_schema, serve

# The request line, headers and body; then the method and the message that its handler gets, or
# the status and a text in the response.
Case = tuple[str, dict[str, str], Any, int | str, Any]


class Absent(str):
    """A text that the response must not have."""


def message_class(kind: Any) -> Any:
    """Return the class for a message's descriptor. Protobuf 4.22 added one way, and 6 removed the other."""
    factory: Any = message_factory
    if hasattr(factory, "GetMessageClass"):
        return factory.GetMessageClass(kind)
    return factory.MessageFactory(kind.file.pool).GetPrototype(kind)


def pack(*fields: str | bytes) -> bytes:
    """Serialise short texts or messages as fields 1, 2, and so on."""
    values = [field.encode() if isinstance(field, str) else field for field in fields]
    return b"".join(bytes([8 * number + 2, len(value)]) + value for number, value in enumerate(values, 1))


def detail_case(name: str, value: bytes, members: str) -> Case:
    """Make a case whose error has one detail, of the type google.rpc.NAME."""
    url = "type.googleapis.com/google.rpc." + name
    status = b"\x08\x05" + pack("", "", pack(url, value))[2:]
    return ("GET /v1/pets/7", {"x-fail": "5", "x-details-bin": base64.b64encode(status).decode()}, None, 404,
            f'"details":[{{{members}"@type":"{url}"}}]}}}}')


BROKEN = 0  # in place of a status: the response is broken off
JSON = {"content-type": "application/json"}
PROTO = {"content-type": "application/x-protobuf"}
FOREIGN = {"sec-fetch-site": "cross-site"}
CAT = {"x-reply-bin": base64.b64encode(b"\x12\x03Tom\x20\x01").decode()}
NICK = {"x-reply-bin": base64.b64encode(b"\x32\x03Tom").decode()}
PNG = {"x-reply-bin": base64.b64encode(b"\x0a\x09image/png\x12\x03a\0b").decode()}
BIG = "x" * 300000
def preflight(method: str) -> dict[str, str]:
    return {"origin": "https://app.example", "access-control-request-method": method}


CASES: list[Case] = [
    ("GET /v1/pets/7", {}, None, "GetPet", {"id": "7"}),
    ("HEAD /v1/pets/7", {}, None, "GetPet", {"id": "7"}),
    ("GET /v1/pets/search?", {}, None, "Search", {}),
    ("GET /v1/pets/7?kinds=CAT&kinds=2&sold=false&since=2026-01-31T09:30:00Z&like.parent.name=a+b%2B&page=x", {}, None, "GetPet",
     {"id": "7", "kinds": ["CAT", "DOG"], "sold": False, "since": "2026-01-31T09:30:00Z", "like": {"parent": {"name": "a b+"}}, "page": "x"}),
    ("GET /v1/pets/7?page_token=%22%5C%0A&like.id=1&like.name=", {}, None, "GetPet", {"id": "7", "page": '"\\\n', "like": {"id": "1"}}),
    ("GET /v1/pets/7?sold=True", {}, None, "GetPet", {"id": "7", "sold": True}),
    ("PATCH /v1/pets/7?update_mask=a_b,cD", JSON, "{}", "Update", {"pet": {"id": "7"}, "updateMask": "aB,cD"}),
    ("POST /shop.Shop/Update", JSON, '{"updateMask": "a_b"}', 400, "lowerCamelCase"),
    ("GET /v1/names/a%2Fb+c%20d:e", {}, None, "File", {"name": "a/b+c d:e"}),
    ("GET /v1/files/a%2Fb/c%20d", {}, None, "File", {"name": "a%2Fb/c d"}),
    ("GET /v1/files", {}, None, "Files", {}),
    ("POST /v1/pets/7:feed", JSON, '""', "Feed", {"id": "7"}),
    ("PUT /v1/pets/0", JSON, '{"id": 5, "name": "Tom"}', "Put", {"name": "Tom"}),
    ("PUT /v1/pets/7", {}, None, "Put", {"id": "7"}),
    ("PUT /v1/pets/7", {**JSON, "content-encoding": "gzip"}, gzip.compress(b'{"name": "Tom"}'), "Put", {"id": "7", "name": "Tom"}),
    ("PUT /v1/pets/7", JSON, [b'{"name"', b': "Tom"}'], "Put", {"id": "7", "name": "Tom"}),
    ("PUT /v1/pets/7", JSON, json.dumps({"name": BIG}), 200, "{}"),
    ("PATCH /v1/pets/7?updateMask=name,parent.id", JSON, '{"id": 5, "parent": {"id": 1}}', "Update",
     {"pet": {"id": "7", "parent": {"id": "1"}}, "updateMask": "name,parent.id"}),
    ("PATCH /v1/pets/7", JSON, "", "Update", {"pet": {"id": "7"}, "updateMask": ""}),
    ("PATCH /v1/pets/7?updateMask=", JSON, '{"name": "Tom"}', "Update", {"pet": {"id": "7", "name": "Tom"}, "updateMask": ""}),
    ("PATCH /v1/pets/7", JSON, "null", 400, "pet"),
    ("POST /v1/pets/7/tags", JSON, '["a", "b"]', "Tag", {"id": "7", "tags": ["a", "b"]}),
    ("POST /v1/pets/7/tags", CAT, None, 200, '"Tom"'),
    ("GET /v1/pets/search", {}, None, 200, "[]"),
    ("POST /v1/pets/7:order", {"x-count": "1"}, None, 202, "[{}\n]\n"),
    ("POST /v1/pets/7:order", {}, None, 202, "[]"),
    ("POST /v1/pets/7:release", CAT, None, 204, Absent("content-")),
    ("POST /v1/pets/7:release", {"x-fail": "5"}, None, 404, "as asked"),
    ("POST /v1/pets/7:release", {**CAT, "x-status": "200"}, None, 200, '"Tom"'),
    ("POST /shop.Shop/Release", {**CAT, **JSON}, "{}", 200, '"Tom"'),
    ("GET /v1/pets/7", CAT, None, 200, '"kind":"CAT"'),
    ("GET /v1/pets/7?$alt=json%3Benum-encoding=int", CAT, None, 200, '"kind":1'),
    ("GET /v1/pets:watch", {"x-count": "2"}, None, 200, "[{}\n,{}\n]\n"),
    ("GET /v1/pets:watch", {"x-count": "2", "accept": "application/x-ndjson"}, None, 200, "{}\n{}\n"),
    ("GET /v1/pets:watch", {"x-count": "1", "x-fail": "5"}, None, BROKEN, ',{"error":{"code":404'),
    ("GET /v1/pets:watch", {"x-fail": "5"}, None, 404, "NOT_FOUND"),
    ("GET /v1/pets/abc", {}, None, 400, "in the URL: id: not an integer"),
    ("GET /v1/pets/7?id=8", {}, None, 400, "given twice"),
    ("GET /v1/pets/7?nmae=x", {}, None, 400, "unknown field"),
    ("GET /v1/pets/7?kinds=FISH", {}, None, 400, "no such name"),
    ("GET /v1/pets/7?colour=red&age=1", {}, None, 400, "oneof"),
    ("GET /v1/pets/7?password=x", {}, None, 400, "sensitive"),
    ("GET /v1/pets/7?like=x", {}, None, 400, "like"),
    ("GET /v1/pets/7?since.hours=1", {}, None, 400, "unknown field"),
    ("GET /v1/pets/7?labels.a=b", {}, None, 400, "labels"),
    ("GET /v1/pets/7?like." + "parent." * 200 + "id=1", {}, None, 400, "too deeply"),
    ("GET /v1/pets/7?" + "kinds=1&" * 3500, {}, None, 200, "{}"),
    ("GET /v1/names/%ff", {}, None, 400, "UTF-8"),
    ("GET /v1/names/a%00", {}, None, 400, "%00"),
    ("GET /v1/names/a%2", {}, None, 400, "hex"),
    ("GET /v1/files/a/%2e%2E/b", {}, None, 400, "segment"),
    ("GET /v1/files/a//b", {}, None, 400, "segment"),
    ("GET /v1/pets/7/", {}, None, 404, "NOT_FOUND"),
    ("GET /v1/pets/7:feed", {}, None, 405, "allow: POST"),
    ("GET /v1/pets/7:feed", {}, None, 405, Absent("HEAD")),
    ("POST /v1/pets/7", {}, "", 405, "allow: HEAD"),
    ("PUT /v1/pets/7", {**JSON, "content-encoding": "zstd"}, "{}", 415, "accept-encoding: gzip"),
    ("POST /v1/pets/7", {"x-http-method-override": "PUT"}, "", 405, "allow: PATCH"),
    ("PUT /v1/pets/7?name=x", JSON, "{}", 400, "belongs in the body"),
    ("PATCH /v1/pets/7?pet.name=x", JSON, "{}", 400, "belongs in the body"),
    ("PATCH /v1/pets/7", JSON, '{\n "nmae": 1}', 400, "line 2, column 2: pet: unknown field"),
    ("PATCH /v1/pets/7", JSON, '{}, "updateMask": "name"', 400, "line 1, column 3"),
    ("PUT /v1/pets/7", {"content-type": "application/x-www-form-urlencoded"}, "name=x", 415, "must be JSON"),
    ("PUT /v1/pets/7", {"content-type": "application/json; charset=latin1"}, "{}", 415, "charset UTF-8"),
    ("POST /v1/photos/7", {"content-type": "application/json; charset=latin1"}, "{}", 200, ""),
    ("PUT /v1/pets/7", JSON, json.dumps({"name": BIG * 15}), 413, "RESOURCE_EXHAUSTED"),
    ("POST /v1/photos/7", {}, [BIG.encode()] * 15, 413, "message_size_max"),
    ("POST /v1/photos/7", {"content-encoding": "gzip"}, gzip.compress(BIG.encode() * 15), 413, "message_size_max"),
    # Only the URL takes this request beyond the limit.
    ("POST /v1/photos/7", {}, bytes(4 << 20), 413, "message_size_max"),
    ("GET /v1/pets/7", {"x-fail": "8"}, None, 429, "RESOURCE_EXHAUSTED"),
    ("GET /v1/pets/search", {"sec-fetch-site": "cross-site"}, None, 403, "side effects"),
    ("GET /v1/pets/7", {"sec-fetch-site": "cross-site"}, None, "GetPet", {"id": "7"}),
    ("GET /v1/pets/search", {"sec-fetch-site": "cross-site", "origin": "https://app.example"}, None, "Search", {}),
    ("POST /v1/pets/7:feed", {"origin": "https://other.example"}, "", 403, "CORS"),
    ("OPTIONS /v1/pets/7", {"origin": "https://app.example", "access-control-request-method": "PATCH"}, None, 204, "PATCH"),
    ("GET /v1/pets/7", {"host": "other.example"}, None, 421, "PERMISSION_DENIED"),
    ("GET /metrics", {}, None, 200, "a page"),
    ("GET /metrics", {"via": "proxy"}, None, 200, "x-method: /shop.Shop/File"),
    ("GET /openapi.json", {}, None, 200, "openapi"),
    ("GET /site/a", {}, None, 200, "a page"),
    ("GET /site/api/a", {}, None, "File", {"name": "a"}),
    ("GET /other", {}, None, "File", {"name": "other"}),
    ("POST /shop.Shop/GetPet", JSON, '{"id": 7}', "GetPet", {"id": "7"}),
    ("GET /v1/pets/7?labels%5Ba.b%5D=c", {}, None, "GetPet", {"id": "7", "labels": {"a.b": "c"}}),
    ("GET /v1/pets/7?$alt=proto", {}, None, 400, "$alt"),
    ("GET /v1/pets/7", {"x-fail": "5"}, None, 404, '"reason":"AS_ASKED"'),
    ("GET /v1/pets:watch", {}, None, 200, "[]\n"),
    ("GET /v1/pets:watch", {"x-count": "1", "x-fail": "5", "accept": "application/x-ndjson"}, None, BROKEN, '{}\n{"error"'),
    ("PUT /v1/pets/0", PROTO, b"\x08\x05\x12\x03Tom", "Put", {"name": "Tom"}),
    ("PATCH /v1/pets/7", {**PROTO, "content-encoding": "gzip"}, gzip.compress(b"\x12\x03Tom"), "Update", {"pet": {"id": "7", "name": "Tom"}}),
    ("PUT /v1/pets/7", {**PROTO, **CAT}, b"", 200, "\x12\x03Tom\x20\x01"),
    ("PUT /v1/pets/7", PROTO, b"\x08\x05\x12\x02", 400, "\x08\x03\x12\x1fin the body: malformed"),
    ("POST /v1/pets/7/tags", PROTO, b"x", 415, "must be JSON"),
    ("GET /v1/pets/7", {**FOREIGN, "accept": "application/x-protobuf"}, None, 403, "another site"),
    ("POST /v1/photos/7", {"content-type": "text/csv"}, "a,b", "Upload", {"id": "7", "file": {"contentType": "text/csv", "data": "YSxi"}}),
    ("POST /v1/photos/7", {"content-type": "text/csv", "content-range": "bytes 6-8/9"}, "a,b", 400, "Content-Range"),
    ("POST /v1/photos/7", {"content-type": "text/plain", "origin": "https://other.example"}, "a", 403, "CORS"),
    ("GET /v1/photos/7", PNG, None, 200, "content-type: image/png"),
    ("GET /v1/photos/7", PNG, None, 200, "content-length: 3"),
    ("GET /v1/photos/7", PNG, None, 200, "nosniff"),
    ("GET /v1/photos/7", {"x-reply-bin": base64.b64encode(b"\x0a\x03a\r\n").decode()}, None, 500, "content_type"),
    ("GET /v1/photos/7", FOREIGN, None, 403, "another site"),
    ("POST /v1/photos/7", {"content-digest": "a", "x-echo": "content-digest"}, "a", 200, "x-echo: a"),
    ("POST /v1/photos/7", {"content-disposition": "a", "x-echo": "content-disposition"}, "a", 200, "x-echo: a"),
    ("POST /v1/photos/7", {"content-digest": "a", **{f"x-{i}": "a" for i in range(64)}}, "a", 200, "x-method"),
    ("HEAD /v1/films/7", {**PNG, "x-count": "2"}, None, 200, "content-type: image/png"),
    ("GET /v1/films/7", {**PNG, "x-count": "2"}, None, 200, "a\0ba\0b"),
    ("GET /v1/films/7", {**PNG, "x-count": "1", "x-fail": "5"}, None, BROKEN, "a\0b"),
    # A page at http://HOST is another site for https://HOST, although its Origin matches Host.
    ("POST /v1/photos/7", {**FOREIGN, "host": "localhost", "origin": "http://localhost"}, "a", 403, "another site"),
    ("GET /v1/pets/7", {"cookie": "a=b"}, None, 200, "x-cookie: a=b"),
    ("GET /v1/pets/7", {"cookie": "a=b"}, None, 200, "cache-control: private"),
    ("GET /v1/pets/7", {**FOREIGN, "cookie": "a=b", "origin": "https://app.example"}, None, 200, Absent("x-cookie")),
    ("GET /v1/pets/7", {}, None, 200, "vary: accept, accept-encoding, origin\n"),
    ("POST /v1/pets/7:feed", {**JSON, "content-encoding": "gzip"}, gzip.compress(b'""'), "Feed", {"id": "7"}),
    ("PUT /v1/pets/7", PROTO, b"\x12\x01\xff", 400, "UTF-8"),
    detail_case("LocalizedMessage", pack("de", 'a"b'), '"locale":"de","message":"a\\"b",'),
    detail_case("RequestInfo", pack("a", "b"), '"requestId":"a","servingData":"b",'),
    detail_case("ResourceInfo", pack("a", "b", "c", "d"), '"resourceType":"a","resourceName":"b","owner":"c","description":"d",'),
    detail_case("Help", pack(pack("a", "b")) + pack(pack("", "c")), '"links":[{"description":"a","url":"b"},{"url":"c"}],'),
    detail_case("Help", b"", ""),
    detail_case("QuotaFailure", pack(pack("a", "b")), '"violations":[{"subject":"a","description":"b"}],'),
    detail_case("PreconditionFailure", pack(pack("a", "b", "c")), '"violations":[{"type":"a","subject":"b","description":"c"}],'),
]
# Servers with other arguments, and their cases.
OTHERS: list[tuple[list[str], list[Case]]] = [
    (["off", "Put", "* /any/{id}", "*", "Files", "GET /", "", "Watch", "* /watch", "", "File", "GET /{name}/Gone", ""], [
        ("GET /v1/pets/7", {}, None, 404, "no such method"),
        ("DELETE /any/7", JSON, '{"name": "Tom"}', "Put", {"id": "7", "name": "Tom"}),
        ("OPTIONS /any/7", preflight("PURGE"), None, 204, "DELETE, PURGE\n"),
        ("GET /any/7", {"authorization": "Bearer a"}, None, 200, "cache-control: private"),
        ("HEAD /watch", {"x-count": "1"}, None, 405, "allow"),
        ("POST /shop.Shop/Gone", {"content-type": "application/grpc-web"}, b"", 200, "grpc-status: 12"),
        ("GET /", {}, None, "Files", {})]),
    (["secret"], [
        ("GET /0123456789abcdef/v1/pets/7", {}, None, "GetPet", {"id": "7"}),
        ("GET /0123456789abcdef/metrics", {}, None, 200, "a page"),
        ("GET /v1/pets/7", {}, None, 403, "secret")]),
    (["snake"], [
        ("GET /v1/pets/7", NICK, None, 200, '{"pet_name":"Tom"}'),
        ("GET /v1/pets:watch", {**NICK, "x-count": "1"}, None, 200, '{"pet_name":"Tom"}'),
        ("POST /shop.Shop/GetPet", {**JSON, **NICK}, "{}", 200, '{"petName":"Tom"}'),
        ("PUT /v1/pets/7", JSON, '{"petName": "Tom"}', "Put", {"id": "7", "petName": "Tom"}),
        ("GET /openapi.json", {}, None, 200, '"pet_name"'),
        ("GET /openapi.json", {}, None, 200, Absent('"petName"'))]),
    (["lax", "Put", "POST /v1/logs", "*", "Feed", "PURGE /v1/logs", ""], [
        ("OPTIONS /v1/logs", preflight("PURGE"), None, 204, "DELETE, PURGE\n"),
        ("OPTIONS /v1/logs", preflight("LOCK"), None, 204, Absent("LOCK")),
        ("GET /v1/pets/7?nmae=x&like.x=1", {}, None, "GetPet", {"id": "7"}),
        ("GET /v1/pets/7", {}, None, 200, '"tags":[]'),
        ("POST /v1/logs", JSON, '{"new": 1, "id": 2}', "Put", {"id": "2"}),
        ("PUT /v1/pets/7", JSON, "{}", 405, "allow")]),
]
# Declarations that keep a server from starting, and a text in its error.
MISTAKES = [("GET v1", "", "begin with /"), ("GET /a/{id", "", "{field}"), ("GET /a/{x}", "", "no field"),
            ("GET /a/{password}", "", "sensitive"), ("GET /a", "*", "can't have a body"),
            ("POST /a", "x", "body names no field"), ("GET /v1/pets/{name}", "", "one route"),
            ("HEAD /a", "", "stream can't have a HEAD")]


def ask_http1(port: int, line: str, headers: dict[str, str], body: Any) -> tuple[int, str, bytes]:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    method, path = line.split()
    connection.request(method, path, body, headers)
    response = connection.getresponse()
    head = "".join(f"{name}: {value}\n" for name, value in response.getheaders())
    try:
        return response.status, head, response.read()
    except http.client.IncompleteRead as error:
        return BROKEN, head, error.partial


def ask_http2(port: int, line: str, headers: dict[str, str], body: Any) -> tuple[int, str, bytes]:
    method, path = line.split()
    words = ["curl", "-sig", "--noproxy", "*", "--http2-prior-knowledge", "--path-as-is", "-Hcontent-type:"]
    words += ["-I"] if method == "HEAD" else ["-X", method]
    words += [f"-H{name}: {value}" for name, value in headers.items()]
    words += [] if body is None else ["--data-binary", "@-"]
    data = body.encode() if isinstance(body, str) else b"".join(body) if isinstance(body, list) else body
    done = subprocess.run([*words, f"http://127.0.0.1:{port}{path}"], input=data or b"",
                          capture_output=True, timeout=60, check=False)
    head, _, rest = done.stdout.partition(b"\r\n\r\n")
    return BROKEN if done.returncode else int(head.split()[1]), head.decode().replace("\r", ""), rest


def check(port: int, case: Case, pool: Any, http2: bool) -> bool:
    line, headers, body, first, second = case
    status, head, content = (ask_http2 if http2 else ask_http1)(port, line, headers, body)
    fields = dict(row.partition(": ")[::2] for row in head.splitlines())
    if isinstance(first, int):
        found = second in head + content.decode("latin-1")
        # curl may drop what came just before a reset.
        good = status == first and (found != isinstance(second, Absent) or http2 and status == BROKEN)
    else:
        kind = pool.FindServiceByName("shop.Shop").FindMethodByName(first).input_type
        packed = base64.b64decode(fields.get("x-seen-bin", "") + "==")
        good = fields.get("x-method") == "/shop.Shop/" + first and second == json_format.MessageToDict(
            message_class(kind).FromString(packed))
    if not good:
        print(f"WRONG over HTTP/{1 + http2}:", line[:100], status, repr(head), content[:300])
    return good


def check_warnings(program: str, schema: str) -> None:
    """Check that the log names the routes that pages hide, and no others."""
    hidden = {"Feed": "GET /metrics", "Files": "GET /{name=site/*}", "Search": "POST /rpc/a", "GetPet": "* /site/{id}"}
    local = {"Feed", "Search"}
    routes = {**hidden, "Watch": "GET /ready", "Put": "PUT /site/{id}", "Tag": "GET /site/tags/{id}"}
    words = [word for method, route in routes.items() for word in (method, route, "")]
    with tempfile.TemporaryFile("w+") as log:
        with serve(program, schema, "off", *words, log=log):
            pass
        log.seek(0)
        warned = re.findall(r"a page hides the route (.*) of /shop.Shop/(\w+)( from local clients)?:", log.read())
    assert {method: route for route, method, _ in warned} == hidden, warned
    assert {method for _, method, is_local in warned if is_local} == local, warned


def check_crossed_names(program: str, folder: str) -> None:
    """Check that the log names a field that takes another's name, if replies use that name."""
    for mode in "snake", "lax":
        with tempfile.TemporaryFile("w+") as log:
            with serve(program, compile_schema(folder, "crossed"), mode, log=log):
                pass
            log.seek(0)
            assert ('"pet_name" in a request fills Pet.nick' in log.read()) == (mode == "snake"), mode


def check_bad_status(program: str, folder: str) -> None:
    """Check that a server rejects a status that the plugin hasn't seen."""
    done = subprocess.run([program, compile_schema(folder, "bad_status")], capture_output=True,
                          text=True, timeout=60, check=False)
    assert done.returncode == 1 and "/Bad/Move: (rpcrt.v1.http_status) must be" in done.stdout, done


def check_enum_names(program: str) -> None:
    """Check that a URL takes an enum value's JSON name, even one that looks like a number."""
    with serve(program, TOP + "/tests/codegen/editions/2026.binpb", "Sew", "GET /shirts", "") as port:
        for name, number in ("large", 7), ("SIZE_LARGE", 7), ("1.0", 4), ("1", 1):
            _, head, _ = ask_http1(port, f"GET /shirts?size={name}", {}, None)
            assert "x-seen-bin: " + base64.b64encode(bytes([8, number])).decode().rstrip("=") in head, (name, head)


def main() -> None:
    results = []
    with tempfile.TemporaryDirectory() as folder:
        schema = compile_schema(folder)
        pool = descriptor_pool.DescriptorPool()
        with open(schema, "rb") as file:
            for proto in descriptor_pb2.FileDescriptorSet.FromString(file.read()).file:
                pool.Add(proto)
        servers: list[tuple[list[str], list[Case]]] = [([], CASES), *OTHERS]
        for words, cases in servers:
            with serve(sys.argv[1], schema, *words) as port:
                results += [check(port, case, pool, False) for case in cases]
                # curl fails when a response comes before it has sent a large body.
                results += [check(port, case, pool, True) for case in cases if case[3] != 413]
        check_warnings(sys.argv[1], schema)
        check_crossed_names(sys.argv[1], folder)
        check_bad_status(sys.argv[1], folder)
        check_enum_names(sys.argv[1])
        for route, body, text in MISTAKES:
            done = subprocess.run([sys.argv[1], schema, "Watch", route, body], capture_output=True,
                                  text=True, timeout=60, check=False)
            assert done.returncode == 1 and text in done.stdout, (route, done)
    print(f"routes: {len(results)} requests, {results.count(False)} wrong")
    sys.exit(not all(results))


if __name__ == "__main__":
    main()
