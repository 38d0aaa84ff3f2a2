"""What a client sends to a route takes effect, or somebody is told: inputs.py ROUTES_SERVER"""
import base64
import gzip
import json
import re
import sys
import tempfile
from typing import Any, NamedTuple

from cases import JSON, PROTO, ask_http1, ask_http2, message_class
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, text_format
from harness import compile_schema, serve


class Rejected(str):
    """A text in the error of status 400."""


class Case(NamedTuple):
    line: str
    body: Any
    wanted: str  # the handler's request in protobuf's text format, or a Rejected
    headers: dict[str, str] = JSON


def lost(field: str) -> Rejected:
    return Rejected(f"in the body: {field}{': ' if field else ''}this route has no body")


FORM = {"content-type": "application/x-www-form-urlencoded"}
MERGE = {"content-type": "application/merge-patch+json; charset=utf-8"}
GZIP = {**JSON, "content-encoding": "gzip"}
HUGE = b"x" * (5 << 20)
PIECES = " " * (1 << 20)  # more than the port reads at once
IGNORED = "ignored a body that may have fields, because the route has none: "
STRAY_BODIES = [
    Case("POST /purge", '{"filter": "age>30", "validateOnly": true}', lost("filter")),
    Case("POST /purge", '{"x": [1], "validate_only": true}', lost("validate_only"), FORM),
    Case("POST /purge", [b'\xef\xbb\xbf {"fil', b'ter": "a"}'], lost("filter"), {}),
    Case("POST /purge", gzip.compress(b'{"filter": "a"}'), lost("filter"), GZIP),
    Case("POST /purge", b'{"filter": "' + HUGE + b'"}', lost("filter")),
    Case("POST /purge", '{"validateOnly": "yes"}', lost("validate_only")),
    Case("POST /purge", '{"sold": false}', lost("sold")),
    Case("POST /purge", '{"plain": {}}', lost("plain")),
    Case("POST /purge", "x=1&filter=a", lost("filter"), FORM),
    Case("POST /purge", "id=a", lost(""), FORM),
    Case("POST /purge", b"\x18\x01", lost("validate_only"), PROTO),
    Case("POST /purge", b"\x12\x01\xff", lost(""), PROTO),
    Case("POST /purge?validateOnly=1", '{"validateOnly": false}', lost("validate_only")),
    Case("POST /purge?tags=a", '{"tags": ["b"]}', lost("tags")),
    Case("POST /purge?flags[1]=1", '{"flags": {"1": false}}', lost("flags")),
    Case("POST /purge?flags[1]=1", '{"flags": {"2": true}}', lost("flags")),
    Case("POST /purge?owner.name=a", '{"owner": {"email": "b"}}', lost("owner")),
    Case("DELETE /ids/7", '{"id": 8}', lost("id")),
    Case("GET /watch", '{"tags": ["a"]}', lost("tags")),
    Case("POST /names", '"Ada"', lost("value")),
    *(Case("DELETE /ids/7", body, "id: 7") for body in (
        "", '""', "{}", "null", "[1]", "text", "{text", '{"x": 1}', '{"id": "7"}', HUGE,
        '{"filter": "", "validateOnly": false, "tags": [], "owner": null}')),
    *(Case("DELETE /ids/7", body, "id: 7", GZIP) for body in (b"text", b"\x1f\x8b", gzip.compress(HUGE))),
    Case("DELETE /ids/7", "id=07&&x=%&y=1&filter", "id: 7", FORM),
    Case("DELETE /ids/7", b"\x08\x07\xf8\x01\x01\xff", "id: 7", PROTO),
    Case("POST /purge?tags=a&tags=b", '{"tags": ["a", "b"]}', 'tags: ["a", "b"]'),
    Case("POST /purge?flags[1]=1&flags[2]=0", '{"flags": {"2": false}}', "flags {key: 1 value: true} flags {key: 2}"),
    Case("POST /purge?flags[3]=1&flags[1]=0&flags[2]=1", '{"flags": {"2": true, "3": true, "1": false}}',
         "flags {key: 1} flags {key: 2 value: true} flags {key: 3 value: true}"),
    Case("POST /purge?owner.name=a", '{"owner": {"name": "a", "x": 1}}', 'owner {name: "a"}'),
    Case("POST /names?value=a", '""', 'value: "a"'),
]
URLS = [Case(line, None, wanted) for line, wanted in [
    ("GET /find?validateOnly=1&sold=0", "validate_only: true sold {}"),
    ("GET /find?validateOnly=2", Rejected("validateOnly: neither")),
    ("DELETE /ids/010?filter=07&kind=01&width=-00.5", 'id: 10 filter: "07" kind: CAT width: -0.5'),
    ("DELETE /ids/-07?flags[00]=TRUE", "id: -7 flags {value: true}"),
    *((f"DELETE /ids/{text}", Rejected("id: not an integer")) for text in ("0x7", "--7", "0-7", "-")),
    ("GET /find?ts.seconds=5&ts.nanos=6&age.seconds=-1&sold.value=1",
     "ts {seconds: 5 nanos: 6} age {seconds: -1} sold {value: true}"),
    ("GET /times/5", "ts {seconds: 5}"),
    ("GET /find?ts.nanos=-1", Rejected("out of range")),
    ("GET /find?age.seconds=1e12", Rejected("out of range")),
    ("GET /times/5?ts=2026-01-31T09:30:00Z", Rejected("twice")),
    ("GET /find?mask=a&mask.paths=b", Rejected("twice")),
    ("GET /find?mask.paths=a&mask.paths=b_c", 'mask {paths: ["a", "b_c"]}'),
    ("GET /find?mask=aB.%60cD,e_%60,f", 'mask {paths: ["a_b.`cD,e_`", "f"]}'),
    ("GET /find?plain=", "plain {}"),
    ("GET /find?none", "none {}"),
    ("GET /find?plain=x", Rejected("plain")),
    ("GET /find?owner=", Rejected("owner")),
    ("GET /names/Ada", 'value: "Ada"'),
    ("DELETE /kinds/cat", Rejected("kind: ")),
    *((f"GET /find?{name}=cat", Rejected(name + ": ")) for name in (
        "kind", "kinds", "tags[]", "tags.0", "filter.x", "owner[name]", "extra.a")),
]]
STRICT = [
    Case("GET /find?ts.x=1", None, Rejected("unknown field")),
    Case("POST /purge", '{"kind": "cat"}', lost("kind")),
    # The variable makes the body's length cross 127 bytes.
    *(Case("PUT /tasks/1?readMask=a", json.dumps({"id": "2", "code": "x" * n}),
           f'task {{id: "1" code: "{"x" * n}"}} read_mask {{paths: "a"}}') for n in range(118, 125)),
    Case("PUT /names", '"Ada"', 'value: "Ada"'),
    Case("PATCH /tasks/1", '{"done": false}', 'task {id: "1"} update_mask {paths: "done"}'),
]
# These need routes_ignore_unknown.
LAX = [
    *(Case("DELETE /ids/7", case.body, "id: 7", case.headers) for case in STRAY_BODIES),
    Case("DELETE /ids/7", '{"extra": {"a": [' + "0," * 2000000 + "0]}}", "id: 7"),
    Case("GET /find?x=1&owner.x=1&ts.x=1&y[]=1&id=1", None, "id: 1"),
    Case("PUT /tasks/1", '{"kind": "cat", "done": true}', 'task {id: "1" done: true}'),
    Case("PATCH /tasks/1", b"\x20\x01", 'task {id: "1" done: true}', PROTO),
    Case("PATCH /flat", '{"owner": {"name": "a"}}', 'owner {name: "a"}'),
    Case("PATCH /tasks/1", '{"x": null, "kind": "cat", "done": null}', 'task {id: "1"} update_mask {paths: "done"}', MERGE),
]
# A PATCH's URL and body, and the paths of the handler's mask.
MASKS = [
    ("/tasks/1", '{"done": false, "longTitle": "", "parts": [], "owner": null}', "done long_title parts owner"),
    ("/tasks/1", '\ufeff { "owner" : { "n\\u0061me": "Bob" }, "kind": "CAT"}', "owner.name kind"),
    ("/tasks/1", '{"plain": {}, "labels": { }, "extra": {"a": 1}, "parts": [{"id": "2"}]}', "plain labels extra parts"),
    ("/tasks/1", '{"labels": {"env": "", "a_b": "", "a.b": "", "aB": "", "`": "", "": "", "*": ""}}',
     "labels.env labels.a_b labels.`a.b` labels.`aB` labels.```` labels.`` labels.`*`"),
    ("/tasks/1", '{"helpers": {"-7": {"name": "a"}, "8": {}}}', "helpers.-7.name helpers.8"),
    ("/tasks/1", '{"x": {"id": 1}, "kind": "cat", "kinds": {"a": "cat", "b": "CAT"}}', "kinds.b"),
    ("/tasks/1", "{}", ""),
    ("/tasks/1", "", ""),
    ("/owners/Bob", "{}", ""),
    ("/tasks/1", '{"owner": {"x": 1}}', ""),
    ("/tasks/1", '{"price": {"units": 5}}', "price"),
    ("/tasks/1?updateMask=code", '{"done": true}', "code"),
    ("/tasks/1?update_mask.paths=code", '{"done": true}', "code"),
    ("/tasks/1?updateMask=&readMask=code", '{"done": true}', ""),
    ("/tasks", '{"readMask": "code", "task": {"done": false}}', "done"),
    ("/tasks", '{"task": {"done": false}, "updateMask": "code"}', "code"),
    ("/tasks", "", ""),
    ("/cards/1", '{"readMask": "id", "updateMask": null, "done": false, "back": {"readMask": ""}}', "done back.read_mask"),
    ("/cards/1", '{"done": false, "updateMask": "title"}', "title"),
    ("/switches", '{"done": false}', "done"),
    ("/wrappers/1", '{"owner": {"name": "a"}, "etag": "1"}', ""),
    ("/batches", '{"tasks": [{"done": true}]}', ""),
]
STORED = {"id": "1", "longTitle": "t", "done": True, "owner": {"name": "n", "email": "e"},
          "labels": {"env": "x", "a_b": "y", "aB": "z", "": "w"}, "helpers": {"7": {"name": "n", "email": "e"}},
          "kinds": {"a": "CAT"}, "parts": [{"id": "2"}, {"id": "3"}], "note": {"a": 1},
          "extra": {"a": {"b": "c", "d": [1]}, "e": "f", "g": None}, "person": {"name": "p"},
          "deputy": {"name": "d"}, "price": {"currencyCode": "EUR", "units": "3", "nanos": 500000000}}
# An update without a mask, and the fields of STORED that it changes.
UPDATES: list[tuple[dict[str, Any], dict[str, Any]]] = [
    ({}, {}),
    ({"done": True, "owner": {"name": "n"}, "labels": {"env": "x"}, "price": STORED["price"]}, {}),
    ({"owner": {"name": "Bob"}}, {"owner": {"name": "Bob", "email": "e"}}),
    ({"labels": {"env": "", "new": "v"}}, {"labels": {"env": "", "new": "v", "a_b": "y", "aB": "z", "": "w"}}),
    ({"helpers": {"7": {"name": "Bob"}, "8": {}}}, {"helpers": {"7": {"name": "Bob", "email": "e"}, "8": {}}}),
    ({"price": {"currencyCode": "EUR", "units": "5"}}, {"price": {"currencyCode": "EUR", "units": "5"}}),
    ({"parts": [{"id": "4"}], "extra": {"e": "g"}}, {"parts": [{"id": "4"}], "extra": {"e": "g"}}),
    ({"plain": {}}, {"plain": {}}),
]
CARD = {"id": "1", "done": True, "count": 5, "title": "t", "owner": {"name": "n", "email": "e"}}
# Each must change STORED as RFC 7396 says.
MERGE_PATCHES: list[dict[str, Any]] = [
    {}, {"owner": {}}, {"labels": {}}, {"extra": {}}, {"owner": {}, "helpers": {}, "code": "c"}, {"plain": {}},
    {"done": None, "owner": None, "code": "c", "parts": None, "note": None, "extra": None, "attachment": None},
    {"owner": {"name": None}}, {"owner": {"email": "f"}}, {"labels": None},
    {"labels": {"env": None, "new": "v", "absent": None, "": None, "a_b": None}}, {"labels": {"aB": None}},
    {"kinds": {"a": None, "b": "CAT"}}, {"helpers": {"7": None, "8": {"name": None}}},
    {"helpers": {"7": {"name": None}, "-8": {"email": "f"}}},
    {"parts": [{"code": "c", "extra": {"a": None}}]}, {"person": {"email": "f"}}, {"person": None, "team": "t"},
    {"extra": {"a": {"b": None, "x.y": {"z": None}}, "g": None}}, {"extra": {"a": [None], "e": {"h": 1}}},
    {"extra": {"a": "b", "e": None}}, {"note": {"b": 2}}, {"note": "text"}, {"note": {"a": None}},
    {"deputy": {}, "code": "c"}, {"price": {"units": "5"}},
]
BAD_MERGE_PATCHES = [Case("PATCH /tasks/1" + query, body, Rejected(text), MERGE) for query, body, text in [
    ("", '{"helpers": {"8": {}}}', "in the merge patch: helpers.8: an empty object can't be merged"),
    ("", '{"person": {}}', "person: an empty object"),
    ("", '{"extra": {"a": {}}}', "extra.fields.a.struct_value: an empty object"),
    ("", '{"attachment": {}}', "attachment: an Any can't be merged"),
    ("", '{"owner": {"nmae": null}}', "owner.nmae: unknown field"),
    ("", '{"parts": [{"labels": {"a": null}}]}', "null is not allowed"),
    ("", '{"labels": {"a\\u0000b": null}}', "paths"),
    ("", '{"code":\nnull,\n"done": 1}', "line 3, column 9"),
    ("", '{"labels": {"a": null,}}', "line 1, column 23"),
    ("", '{"done": null} x', "something follows"),
    ("", '{"extra":' + '{"a":' * 100000, "nested deeper"),
    *(("", body, "not an object") for body in ("null", "[]")),
    *((query, '{"done": true}', "has an update mask too") for query in ("?updateMask=done", "?updateMask=")),
]]


def received(port: int, pool: Any, case: Case, http2: bool = False) -> Any:
    """Return the request that the handler got, or the text of an error 400."""
    body = case.body.encode() if isinstance(case.body, str) else case.body
    status, head, content = (ask_http2 if http2 else ask_http1)(port, case.line, case.headers, body)
    fields = dict(row.partition(": ")[::2] for row in head.splitlines())
    if status == 400 and "x-method" not in fields:
        return content.decode("latin-1")
    assert status == 200, (case.line, status, content)
    kind = pool.FindServiceByName("tasks.Tasks").FindMethodByName(fields["x-method"].split("/")[2]).input_type
    return message_class(kind).FromString(
        base64.b64decode(fields.get("x-seen-bin", "") + "=="))


def check_cases(port: int, pool: Any, cases: list[Case], http2: bool = False) -> None:
    for case in cases:
        got = received(port, pool, case, http2)
        if isinstance(case.wanted, Rejected):
            good = isinstance(got, str) and case.wanted in got
        else:
            good = not isinstance(got, str) and got == text_format.Parse(case.wanted, type(got)())
        assert good, (case.line, str(case.body)[:100], got)


def check_masks(port: int, pool: Any) -> None:
    for path, body, paths in MASKS:
        got = received(port, pool, Case("PATCH " + path, body, ""))
        assert list(got.update_mask.paths) == paths.split(), (path, body, got)


def merged(target: Any, patch: Any) -> Any:
    """Return the result of RFC 7396's function MergePatch."""
    if not isinstance(patch, dict):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name), value)
    return result


def pack(pool: Any, name: str, value: dict[str, Any]) -> bytes:
    kind = message_class(pool.FindMessageTypeByName("tasks." + name))
    return bytes(json_format.ParseDict(value, kind()).SerializeToString())


def updated(port: int, pool: Any, stored: dict[str, Any], line: str, body: Any, headers: dict[str, str] = JSON) -> Any:
    """Return `stored` after the handler has applied the request, or None if it rejects an empty mask."""
    name, field = ("Card", "*") if "/cards/" in line else ("Task", "task")
    headers = {**headers, "accept": "application/json", "x-apply": field,
               "x-reply-bin": base64.b64encode(pack(pool, name, stored)).decode()}
    status, _, reply = ask_http1(port, line, headers, json.dumps(body) if isinstance(body, dict) else body)
    if status == 400 and b"name them, or leave the mask out" in reply:
        return None
    assert status == 200, (line, body, status, reply)
    return json.loads(reply)


def check_updates(port: int, pool: Any) -> None:
    """Check that every protocol gives the same result, without a mask and with an empty one."""
    for update, changes in UPDATES:
        for query, change in ("", {"task": update}), ("?updateMask=", {"task": update, "updateMask": ""}):
            wanted = None if query and changes else {**STORED, **changes}
            for way in (("PATCH /tasks/1" + query, update, JSON), ("PATCH /tasks/1" + query, pack(pool, "Task", update), PROTO),
                        ("PATCH /tasks", change, JSON), ("POST /tasks.Tasks/Update", change, JSON)):
                assert updated(port, pool, STORED, *way) == wanted, way
    # Only the route sees these values, and an empty mask must not drop them.
    for body in '{"done": false}', '{"owner": null}', '{"parts": []}', '{"helpers": {"7": {"name": ""}}}':
        assert updated(port, pool, STORED, "PATCH /tasks/1?updateMask=", body) is None, body
    same = {"code": "", "plain": None, "labels": {"x" * 200: "v"}}
    assert updated(port, pool, {"labels": same["labels"]}, "PATCH /tasks/1?updateMask=", same) is not None
    # A store needn't keep the URL's fields in its messages, or may know them by another name.
    for stored in dict[str, Any](), {"id": "2", "owner": {"name": "Robert"}}:
        for line, body, headers in (("PATCH /tasks/1", "{}", JSON), ("PATCH /tasks/1", "", JSON), ("PATCH /owners/Bob", "{}", JSON),
                                    ("PATCH /tasks/1", '{"deputy": {}}', MERGE), ("PATCH /cards/1", "{}", JSON)):
            assert updated(port, pool, stored, line, body, headers) == stored, (stored, line, body)


def check_flat_updates(port: int, pool: Any) -> None:
    line, zeros = "PATCH /cards/1", {"done": False, "count": 0, "title": "", "owner": {"name": ""}}
    assert updated(port, pool, CARD, line, zeros) == {"id": "1", "owner": {"email": "e"}}
    assert updated(port, pool, CARD, line, {**zeros, "updateMask": ""}) is None
    same = {"done": True, "updateMask": ""}
    assert updated(port, pool, CARD, line, same) == updated(port, pool, CARD, line, pack(pool, "Card", same), PROTO) == CARD


def check_merge_patches(port: int, pool: Any) -> None:
    for patch in MERGE_PATCHES:
        for text in (json.dumps(patch, separators=(",", ":")), json.dumps(patch, indent=1, separators=(" , ", " : "))):
            assert updated(port, pool, STORED, "PATCH /tasks/1", text, MERGE) == merged(STORED, patch), patch
    check_cases(port, pool, [
        *BAD_MERGE_PATCHES, Case("PATCH /tasks/1", '{"labels": {"a": null}}', Rejected("null is not allowed"))])


def check_merge_routes(port: int, wanted: list[str]) -> None:
    """Check that only these routes take a merge patch, and that OpenAPI says so."""
    paths = json.loads(ask_http1(port, "GET /openapi.json", {}, None)[2])["paths"]
    for path, operations in paths.items():
        for method, operation in operations.items():
            if "requestBody" in operation:
                line = f"{method.upper()} {path}"
                url, content = re.sub("{.*}", "1", line), operation["requestBody"]["content"]
                status = ask_http1(port, url, MERGE, "{}")[0]
                assert status == (200 if line in wanted else 415), (line, status)
                assert list(content) == ["application/json", *["application/merge-patch+json"] * (line in wanted)], line
                if line in wanted:  # any rule for a member would forbid its null
                    schema = content["application/merge-patch+json"]["schema"]
                    assert schema["additionalProperties"] is True and not {"$ref", "properties"} & set(schema), schema
                head = ask_http1(port, url, {"content-type": "application/json-patch+json"}, "[]")[1]
                assert (f"accept-patch: {', '.join(content)}\n" in head) == (method == "patch"), (line, head)


def check_conditions(port: int) -> None:
    """Check that the handler of a route or a Connect call gets these headers."""
    for name in ("if-match", "if-none-match", "if-modified-since", "if-unmodified-since", "if-range",
                 "range", "accept-language"):
        headers = {**JSON, name.title(): '"a"', name: '"b"', "x-echo": name}
        for line in ("DELETE /ids/7", "GET /watch", "POST /tasks.Tasks/Purge"):
            head = ask_http1(port, line, headers, "{}")[1]
            assert 'x-echo: "a", "b"\n' in head, (line, name, head)
    # If the metadata is full, a request doesn't run without its condition.
    for full, status in (({f"x-{i}": "" for i in range(64)}, 429), ({"x": "a" * 8180}, 431)):
        assert ask_http1(port, "GET /find", {"if-match": "*", **full}, None)[0] == status


def check_etags(port: int) -> None:
    """Check that a handler gets its own tags, and for a 304 only those of the reply's format."""
    tags = 'W/"a,b+protobuf", "c",d+protobuf, "e+protobuf'
    own = 'W/"a,b", "c",d, "e'
    for line, accept, name, sent, wanted in (
            ("DELETE /ids/7", "json", "if-match", tags, own),
            ("DELETE /ids/7", "x-protobuf", "if-match", tags, own),
            ("DELETE /ids/7", "x-protobuf", "if-none-match", tags, own),
            ("GET /find", "json", "if-none-match", tags, tags),
            ("GET /find", "x-protobuf", "if-none-match", '"z", ' + tags, 'W/"a,b",d, "e'),
            ("GET /find", "x-protobuf", "if-none-match", "*", "*"),
            ("GET /find", "x-protobuf", "if-none-match", '"c"', None),
            ("GET /find", "x-protobuf", "if-modified-since", "today", None)):
        headers = {"accept": "application/" + accept, "x-echo": name, "if-none-match": '"c"', name: sent}
        head = ask_http1(port, line, headers, None)[1]
        assert f"x-echo: {wanted}\n" in head if wanted else "x-echo" not in head, (line, headers, head)


def check_accept(port: int) -> None:
    """Check the reply's type. J stands for JSON, and O for the route's other type."""
    for line, other in (("GET /find", "application/x-protobuf"), ("GET /watch", "application/x-ndjson")):
        types = {ord("J"): "application/json", ord("O"): other}
        for accept, wanted in [
                ("J, O;q=0.1", "J"), ("J;q=0.45, O ; Q=0.5", "O"), ("J, O", "O"), ("*/*", "J"), ("O, */*", "O"),
                ("O;q=0.9, */*", "J"), ("J;q=0.1, application/*", "O"), ("O;q=0", "J"), ("text/html", "J"),
                ("O;q=0.5, */*; q=.2", "O"), ('J;q=0.5, O;a="\\",;q=0";seq=0', "O")]:
            head = ask_http1(port, line, {"accept": accept.translate(types)}, None)[1]
            assert f"content-type: {wanted.translate(types)}\n" in head, (accept, head)
    for accept, wanted in [("*/*", "x-protobuf"), ("application/json, */*", "json"), ("application/x-protobuf;q=0", "json")]:
        head = ask_http1(port, "PUT /tasks/1", {**PROTO, "accept": accept}, b"")[1]
        assert f"content-type: application/{wanted}\n" in head, (accept, head)


def check_openapi(port: int) -> None:
    document = json.loads(ask_http1(port, "GET /openapi.json", {}, None)[2])
    paths, schemas = document["paths"], document["components"]["schemas"]

    def required(part: Any) -> set[str]:
        """Return the required fields of every schema that `part` leads to."""
        parts = [part]
        for one in parts:
            names = set(re.findall(r'#/components/schemas/([^"]+)', json.dumps(one)))
            parts += [schemas[name] for name in names if schemas[name] not in parts]
        return {name for one in parts for name in one.get("required", [])}

    for path in ("/tasks/{task.id}", "/tasks", "/flat"):
        assert required(paths[path]["patch"]["requestBody"]["content"]) == set(), path
    patch, put = (paths["/tasks/{task.id}"][method] for method in ("patch", "put"))
    assert required(put["requestBody"]["content"]) == required(patch["responses"]["200"]) == {"longTitle", "email"}
    assert [one["name"] for one in patch["parameters"] if one.get("required")] == ["task.id"]
    assert [one["name"] for one in put["parameters"] if one.get("required")] == ["task.id", "updateMask"]
    assert "tasks.Plain-partial" not in schemas
    for name in ("tasks.Task", "tasks.Task-partial"):
        assert [(field, key) for field, schema in schemas[name]["properties"].items() for key in schema
                if key.endswith("Only")] == [("id", "readOnly"), ("code", "writeOnly")]
    assert [one["name"] for one in paths["/names"]["post"]["parameters"]] == ["value"]


def check_warnings(command: list[str], steps: list[Case]) -> None:
    """Send each request twice. Check that the log gains one line with `wanted`, or none."""
    with tempfile.NamedTemporaryFile("w") as log, open(log.name, encoding="utf-8") as reader:
        with serve(*command, log=log) as port:
            for step in steps:
                for _ in range(2):
                    assert ask_http1(port, step.line, step.headers, step.body)[0] == 200, step
                text = reader.read()
                assert step.wanted in text and text.count("\n") == bool(step.wanted), (step, text)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        plain = [sys.argv[1], compile_schema(folder, "tasks")]
        lax = [*plain, "lax"]
        pool = descriptor_pool.DescriptorPool()
        with open(plain[1], "rb") as file:
            for proto in descriptor_pb2.FileDescriptorSet.FromString(file.read()).file:
                pool.Add(proto)
        with serve(*plain) as port:
            check_cases(port, pool, STRAY_BODIES + URLS + STRICT)
            check_cases(port, pool, STRAY_BODIES, http2=True)
            check_conditions(port)
            check_etags(port)
            check_accept(port)
            check_openapi(port)
            check_updates(port, pool)
            check_flat_updates(port, pool)
            check_merge_patches(port, pool)
            check_merge_routes(port, ["PATCH /tasks/{task.id}", "PATCH /owners/{task.owner.name}"])
        with serve("env", "PLAIN_MAPS=1", *plain) as port:
            check_cases(port, pool, [case for case in STRAY_BODIES if "?flags" in case.line])
        with serve(*lax) as port:
            check_cases(port, pool, URLS + LAX)
            check_masks(port, pool)
        check_warnings(plain, [
            *(Case("PATCH /tasks/1?" + name + "=done", "{}", "") for name in ("updateMask", "update_mask.paths")),
            Case("PUT /tasks/1", "{}", ""),
            Case("PATCH /maskless", "{}", ""),
            Case("PATCH /tasks", '{"task": {}, "updateMask": "done"}', ""),
            Case("PATCH /tasks", b"\x1a\x03\x0a\x01a", "", PROTO),
            Case("PATCH /tasks/1?readMask=a", '{"done": false}', ""),
            Case("PATCH /tasks", PIECES + '{"update\\u004dask": "done"}', ""),
            Case("PATCH /tasks", PIECES + '{"task": {"done": false}}', ""),
            Case("POST /purge", '""', ""),
            Case("POST /purge", gzip.compress(HUGE), IGNORED + "POST /purge of /tasks.Tasks/Purge", GZIP),
            Case("DELETE /ids/7", b'{"x": "\xe9", "filter": "a"}', IGNORED + "DELETE /ids/{id} of")])
        check_warnings(lax, [
            Case("PATCH /tasks/1", '{"done": false}', ""),
            Case("PATCH /cards/1", '{"done": false}', ""),
            Case("PATCH /wrappers/1", '{"etag": ""}', "can't be derived"),
            Case("PATCH /flat", '{"fields": "id"}', ""),
            Case("PATCH /flat", '{"id": 0, "fields": ""}', "can't be derived"),
            Case("DELETE /ids/7", '{"id": 7, "x": 1}', ""),
            Case("DELETE /ids/7", '{"validateOnly": true}', IGNORED + "DELETE /ids/{id} of"),
            Case("GET /watch", PIECES + '{"id": 7}', IGNORED + "GET /watch of"),
            Case("PATCH /tasks/1", b"\x20\x01", "can't be derived", PROTO)])
    print("route-inputs: bodies, URLs, headers, masks and OpenAPI are right")


main()
