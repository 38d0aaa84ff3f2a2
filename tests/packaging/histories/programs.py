"""Write a user's client and echo server for a schema. Both print each field that they receive."""

from schema import Declaration, Member, Schema

ROUNDS = 4  # each sets another member of a oneof
PRELUDE = """#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
/* As on a stack, what follows a struct isn't zero. */
#define NEW(p) ((p) = memset(malloc(sizeof *(p) + 256), 0x55, sizeof *(p) + 256))
"""


def lower(d: Declaration) -> str:
    return d.full_name.replace(".", "_" if d.kind == "service" else "__").lower()


def has_helper(d: Declaration, m: Member) -> bool:
    if m.shape == "optional" and d.file.syntax.isdigit():
        return isinstance(m.type, str) or m.type.kind == "enum"
    return m.shape == "map" or (m.shape, d.file.syntax) == ("optional", "proto3")


def methods(schema: Schema) -> list[tuple[Declaration, Member, Declaration]]:
    return [(s, m, m.type) for s in schema.all("service") for m in s.members if isinstance(m.type, Declaration)]


def used_types(schema: Schema) -> list[Declaration]:
    found = [message for _, _, message in methods(schema)]
    for d in found:
        found += [m.type for m in d.members if m.used and isinstance(m.type, Declaration) and m.type not in found]
    return sorted(set(found), key=lambda d: d.number)


def used_fields(d: Declaration) -> list[Member]:
    return sorted((m for m in d.members if m.used), key=lambda m: m.number)


def includes(schema: Schema, side: str) -> str:
    """As the manual says: a service's header, and the .rpc.h of each other file whose helpers are used."""
    parts = {d.file.path: "rpc" for d in used_types(schema)
             if d.kind == "enum" or any(has_helper(d, m) for m in used_fields(d))}
    parts |= {d.file.path: side for d in schema.all("service")}
    return "".join(f'#include "{p.removesuffix(".proto")}.{part}.h"\n' for p, part in sorted(parts.items())) + PRELUDE


def fill(d: Declaration, m: Member) -> str:
    x, at = lower(d), f"m->{m.name}"
    if isinstance(m.type, Declaration):
        is_pointer = m.type.kind == "message"
        value = f"new_{m.type.name}(turn)" if is_pointer else "1"
    else:
        is_pointer = m.type == "string"
        value = {"string": f'"s{m.number}"', "bool": "1"}.get(m.type, str(m.number))
    if m.shape == "repeated":
        return f"m->n_{m.name} = 1; NEW({at}); {at}[0] = {value};"
    flag = d.file.syntax == "proto2" and not is_pointer
    if m.shape == "map":
        return (f"m->n_{m.name} = 1; NEW({at}); {x}__{m.name}_entry__init(NEW({at}[0])); "
                f'{at}[0]->key = "k"; {at}[0]->value = {value};' + f" {at}[0]->has_value = 1;" * flag)
    if m.shape == "oneof":
        turn = [o for o in used_fields(d) if o.shape == "oneof"].index(m)
        return f"if (turn == {turn}) {{ m->choice_case = {x.upper()}__CHOICE_{m.name.upper()}; {at} = {value}; }}"
    if has_helper(d, m):
        return f"{x}__set_{m.name}(m, {value});"
    return f"{at} = {value};" + f" m->has_{m.name} = 1;" * flag


def show(d: Declaration, m: Member) -> str:
    at, present = f"m->{m.name}", "1"
    if m.shape in ("repeated", "map"):
        present, at = f"m->n_{m.name}", at + "[0]" + "->value" * (m.shape == "map")
    if m.shape == "oneof":
        present = f"m->choice_case == {m.number}"
    elif has_helper(d, m):
        present = f'{lower(d)}__find_{m.name}(m, "k")' if m.shape == "map" else f"{lower(d)}__has_{m.name}(m)"
    start = f"if ({present} && {at})"
    if m.type == "string":
        return f'{start} if (*{at}) printf("%s {m.name}=%s\\n", in, {at});'
    if isinstance(m.type, str):
        return f'{start} printf("%s {m.name}=%g\\n", in, (double){at});'
    if m.type.kind == "enum":
        return f'{start} printf("%s {m.name}=%s\\n", in, {lower(m.type)}__name({at}));'
    return f"{start} show_{m.type.name}(in, {at});"


def function(head: str, lines: list[str]) -> str:
    return head + "\n{\n" + "".join(f"    {line}\n" for line in lines) + "}\n"


def printers(schema: Schema) -> str:
    return "".join(
        function(f"static void show_{d.name}(const char *in, const {lower(d).title()} *m)",
                 [show(d, m) for m in used_fields(d)])
        for d in used_types(schema) if d.kind == "message")


def client(schema: Schema, init_macro: bool) -> str:
    text = includes(schema, "client") + printers(schema)
    for d in (d for d in used_types(schema) if d.kind == "message"):
        x = lower(d)
        init = f"*m = ({x.title()}){x.upper()}__INIT;" if init_macro else f"{x}__init(m);"
        text += function(f"static {x.title()} *new_{d.name}(int turn)",
                         [f"{x.title()} *m;", "NEW(m);", init, *(fill(d, m) for m in used_fields(d)), "return m;"])
    lines = ["struct rpcrt_channel *channel;", "struct rpcrt_call *call;", 'puts("started"); fflush(stdout);',
             "if (argc != 2 || rpcrt_http_enable_clients() || rpcrt_channel_new(argv[1], NULL, &channel)) return 2;"]
    for service, m, d in methods(schema):
        stub, request = f"{lower(service)}_{m.name.lower()}", f"new_{d.name}(turn)"
        call = f"code = {stub}(call, {request}, &reply);"
        if m.shape == "stream":
            call = f"{stub}_open(call, {request}); code = {stub}_next(call, &reply) ? 0 : {stub}_finish(call);"
        lines += [f"for (int code, turn = 0; turn < {ROUNDS}; turn++) {{",
                  f"    const {lower(d).title()} *reply = NULL;",
                  "    if (rpcrt_call_new(channel, 20000, &call)) return 2;", "    " + call,
                  f'    if (reply) show_{d.name}("{m.name}", reply); else printf("{m.name} failed %d\\n", code);',
                  "    rpcrt_call_free(call);", "}"]
    return text + function("int main(int argc, char **argv)", [*lines, "rpcrt_channel_free(channel);"])


def server(schema: Schema) -> str:
    text = includes(schema, "server") + printers(schema)
    for service, m, d in methods(schema):
        x, name = lower(d).title(), m.name.lower()
        reply, end = f", {x} *reply", "*reply = *request; return RPCRT_OK;"
        if m.shape == "stream":
            reply, end = "", f"return {lower(service)}_{name}_reply(ctx, request);"
        text += function(f"static enum rpcrt_code {name}(void *self, struct rpcrt_ctx *ctx, const {x} *request{reply})",
                         [f'show_{d.name}("{m.name}", request); fflush(stdout);', end])
    lines = ["struct rpcrt_server *s;", "if (rpcrt_server_new(NULL, &s)) return 2;"]
    for d in schema.all("service"):
        handlers = ", ".join(f".{m.name} = {m.name}".lower() for m in d.members)
        lines += [f"static const struct {lower(d)}_service {d.name} = {{{handlers}}};",
                  f"if ({lower(d)}_serve(s, &{d.name}, NULL)) return 2;"]
    return text + function("int main(void)", [
        *lines, 'if (rpcrt_http_enable(s, NULL) || rpcrt_server_listen(s, "tcp://127.0.0.1:0", NULL) ||',
        '    rpcrt_server_listen(s, "http://127.0.0.1:0", NULL)) return 2;',
        'printf("%s %s\\n", rpcrt_server_address(s, 0), rpcrt_server_address(s, 1)); fflush(stdout);',
        "return rpcrt_server_run(s);"])
