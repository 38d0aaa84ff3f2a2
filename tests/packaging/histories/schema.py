"""Draw a small schema, and edits that protobuf calls compatible.

A type refers only to older types, and a file imports only earlier files, so there are no cycles.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random

SCALARS = ["int32", "int64", "uint32", "double", "bool", "string", "string"]
FOREIGN_TYPES = {
    "google.protobuf.Timestamp": "google/protobuf/timestamp.proto",
    "google.protobuf.Struct": "google/protobuf/struct.proto",
    "google.protobuf.Any": "google/protobuf/any.proto",
    "google.protobuf.SourceContext": "google/protobuf/source_context.proto",
    "google.protobuf.FileDescriptorSet": "google/protobuf/descriptor.proto",
    "google.api.FieldBehavior": "google/api/field_behavior.proto",
    "google.api.HttpBody": "google/api/httpbody.proto",
    "google.rpc.Status": "google/rpc/status.proto",
}
FIELD_OPTIONS = {
    "(google.api.field_behavior) = OPTIONAL": "google/api/field_behavior.proto",
    "(rpcrt.v1.sensitive) = true": "rpcrt/v1/options.proto",
    '(marks.unit) = "m"': "marks/plain.proto",
    "(marks.range).most = 9": "marks/typed.proto",
}
DESCRIPTOR = "google/protobuf/descriptor.proto"
ANNOTATIONS = "google/api/annotations.proto"
EXTEND = f'package marks; import "{DESCRIPTOR}"; extend google.protobuf.FieldOptions'
# Files that a project keeps beside its own while it imports them.
COPIED = {
    "google/rpc/status.proto": 'package google.rpc; import "google/protobuf/any.proto"; '
    "message Status { int32 code = 1; string message = 2; repeated google.protobuf.Any details = 3; }",
    "marks/plain.proto": EXTEND + " { string unit = 50001; }",
    "marks/typed.proto": EXTEND + " { Range range = 50002; } message Range { int32 most = 1; }",
}


@dataclass(eq=False)
class Member:
    """A field, an enum value or a method."""

    name: str
    number: int
    type: Declaration | str = ""
    shape: str = "plain"  # or optional, repeated, map, oneof; stream for a method
    option: str = ""
    deprecated: bool = False
    used: bool = True  # by the user's programs


@dataclass(eq=False)
class Declaration:
    kind: str  # message, enum or service
    name: str
    number: int
    file: File
    members: list[Member] = field(default_factory=list)
    reserved: list[Member] = field(default_factory=list)
    deprecated: bool = False
    outer: str = ""  # the message that it is nested in

    @property
    def full_name(self) -> str:
        return ".".join(filter(None, [self.file.package, self.outer, self.name]))

    def needs(self) -> list[Declaration]:
        return [m.type for m in self.members if isinstance(m.type, Declaration)]


@dataclass(eq=False)
class File:
    path: str
    package: str
    syntax: str  # or an edition
    public: list[File] = field(default_factory=list)
    unused: list[str] = field(default_factory=list)  # imports, each perhaps after "public "
    deprecated: bool = False

    def exported(self) -> list[File]:
        return [f for direct in self.public for f in [direct, *direct.exported()]]


def member_text(owner: Declaration, m: Member) -> str:
    options = [o for o in (m.option, "deprecated = true" * m.deprecated) if o]
    name = m.type if isinstance(m.type, str) else f".{m.type.full_name}"
    if owner.kind == "service":
        body = "".join(f" option {o};" for o in options)
        return f"rpc {m.name}({name}) returns ({'stream ' * (m.shape == 'stream')}{name}) {{{body} }}"
    if m.shape == "map":
        name = f"map<string, {name}>"
    elif m.shape == "repeated" or (m.shape == "optional" and not owner.file.syntax.isdigit()):
        name = f"{m.shape} {name}"
    return f"{name} {m.name} = {m.number}".strip() + (f" [{', '.join(options)}];" if options else ";")


def declaration_text(d: Declaration) -> str:
    lines = ["option deprecated = true;"] * d.deprecated
    lines += [member_text(d, m) for m in d.members if m.shape != "oneof"]
    if choices := [member_text(d, m) for m in d.members if m.shape == "oneof"]:
        lines.append(f"oneof choice {{ {' '.join(choices)} }}")
    quote = "" if d.file.syntax.isdigit() else '"'
    lines += [f"reserved {m.number}; reserved {quote}{m.name}{quote};" for m in d.reserved]
    text = f"{d.kind} {d.name} {{\n" + "".join(f"  {line}\n" for line in lines) + "}"
    return f"message {d.outer} {{ {text} }}" if d.outer else text


class Schema:
    """Each edit returns what it did. One that has nothing to choose from raises IndexError first."""

    def __init__(self, random: Random, editions: bool) -> None:
        self.random = random
        self.syntaxes = ["proto2", "proto3", "proto3"] + ["2023"] * 3 * editions
        self.count = 0
        self.files: list[File] = []
        self.declarations: list[Declaration] = []
        self.paths: set[str] = set()
        for place in range(2):
            file = self.new_file(place)
            self.new_enum(file)
            message = self.new_message(file)
        self.new_field(message, self.all("message")[0])
        self.new_method(self.declare("service", file), message)

    def all(self, *kinds: str) -> list[Declaration]:
        return [d for d in self.declarations if d.kind in kinds]

    def within(self, file: File) -> list[Declaration]:
        return [d for d in self.declarations if d.file is file]

    def has_service(self, file: File) -> bool:
        return any(d.kind == "service" for d in self.within(file))

    def imports(self, file: File) -> dict[str, bool]:
        """Map each import's path to whether it is public."""
        paths = []
        for d in self.within(file):
            for other in (n.file for n in d.needs() if n.file not in [file, *file.exported()]):
                through = [f for f in self.files[: self.files.index(file)] if other in f.exported()]
                paths.append((through or [other])[-1].path)
            for m in d.members:
                paths += [FOREIGN_TYPES[m.type]] if isinstance(m.type, str) and "." in m.type else []
                paths += [FIELD_OPTIONS.get(m.option, ANNOTATIONS)] if m.option else []
        unused = {u.split()[-1]: " " in u for u in file.unused}
        return dict.fromkeys(paths, False) | unused | {f.path: True for f in file.public}

    def draw_options(self) -> list[str]:
        """Draw options for the plugin. Some name a thing that only one of its runs sees."""
        service, message = self.all("service")[0], self.all("message")[1]
        options = ["comments", "openapi", f"no_side_effects={service.full_name}.{service.members[0].name}",
                   f"sensitive={message.full_name}.{next(m.name for m in message.members if m.used)}"]
        return [option for option in options if self.random.random() < 0.5]

    def texts(self) -> dict[str, str]:
        texts = {}
        for file in self.files:
            keyword = "edition" if file.syntax.isdigit() else "syntax"
            lines = [f'{keyword} = "{file.syntax}";', f"package {file.package};"]
            for path, public in sorted(self.imports(file).items()):
                lines.append(f'import {"public " * public}"{path}";')
                if path in COPIED:
                    texts[path] = f'syntax = "proto3"; {COPIED[path]}\n'
            lines += ["option deprecated = true;"] * file.deprecated
            texts[file.path] = "\n".join([*lines, *map(declaration_text, self.within(file)), ""])
        return texts

    # -- parts ------------------------------------------------------------------------

    def next(self) -> int:
        self.count += 1
        return self.count

    def new_path(self, package: str) -> str:
        stem = package.replace(".", "/") + "/" + self.random.choice(["types", "service", "common"])
        stem += str(self.next()) if stem in self.paths else ""
        self.paths.add(stem)
        return stem + ".proto"

    def new_file(self, place: int, like: File | None = None) -> File:
        package = like.package if like else self.random.choice(["shop.v1", "shop.v1", "bank.v1", "base"])
        syntax = like.syntax if like else self.random.choice(self.syntaxes)
        self.files.insert(place, File(self.new_path(package), package, syntax))
        return self.files[place]

    def declare(self, kind: str, file: File) -> Declaration:
        number = self.next()
        outer = f"Outer{number}" * (kind != "service" and self.random.random() < 0.3)
        self.declarations.append(Declaration(kind, f"{kind.title()}{number}", number, file, outer=outer))
        return self.declarations[-1]

    def new_enum(self, file: File) -> None:
        self.declare("enum", file).members = [Member(f"V{self.next()}", n) for n in range(2)]

    def new_message(self, file: File) -> Declaration:
        message = self.declare("message", file)
        for _ in range(3):
            self.new_field(message)
        return message

    def visible(self, file: File) -> list[Declaration]:
        return [
            d for d in self.all("message", "enum")
            if self.files.index(d.file) <= self.files.index(file)
            and (d.kind, d.file.syntax, file.syntax) != ("enum", "proto2", "proto3")
        ]

    def insert(self, owner: Declaration, member: Member, first: int = 0) -> str:
        place = self.random.randint(first, len(owner.members))
        owner.members.insert(place, member)
        return f"{owner.name}[{place}] {member_text(owner, member)}"

    def new_field(self, owner: Declaration, of: Declaration | str = "") -> str:
        pick, number = self.random.choice, self.next()
        types: list[Declaration | str] = [*SCALARS, pick(list(FOREIGN_TYPES))]
        types += [d for d in self.visible(owner.file) if d.number < owner.number]
        shape = pick(["plain" if owner.file.syntax == "proto3" else "optional"] * 2
                     + ["optional", "repeated", "map", "oneof"])
        option = pick(list(FIELD_OPTIONS)) if self.random.random() < 0.12 else ""
        member = Member(f"f{number}", number, of or pick(types), shape, option)
        member.used = member.type not in FOREIGN_TYPES and (bool(of) or self.random.random() < 0.85)
        return self.insert(owner, member)

    def new_method(self, owner: Declaration, message: Declaration) -> str:
        number = self.next()
        route = f'(google.api.http) = {{ post: "/m{number}" body: "*" }}' * (self.random.random() < 0.3)
        shape = self.random.choice(["plain", "plain", "stream"])
        return self.insert(owner, Member(f"Call{number}", number, message, shape, route))

    # -- edits ------------------------------------------------------------------------

    def add_field(self) -> str:
        return self.new_field(self.random.choice(self.all("message")))

    def add_value(self) -> str:
        return self.insert(self.random.choice(self.all("enum")), Member(f"V{self.next()}", self.count), 1)

    def add_method(self) -> str:
        service = self.random.choice(self.all("service"))
        messages = [d for d in self.visible(service.file) if d.kind == "message"]
        return self.new_method(service, self.random.choice(messages))

    def add_service(self) -> str:
        message = self.random.choice(self.all("message"))
        file = message.file if self.random.random() < 0.5 else self.new_file(len(self.files))
        return self.new_method(self.declare("service", file), message)

    def add_file(self) -> str:
        owner = self.random.choice(self.all("message"))
        message = self.new_message(self.new_file(0))
        message.number = -message.number  # it counts as older than all others
        return f"{message.file.path} for {self.new_field(owner, message)}"

    def add_import(self) -> str:
        file = self.random.choice(self.files)
        path = self.random.choice([*FOREIGN_TYPES.values(), *FIELD_OPTIONS.values(), DESCRIPTOR, ANNOTATIONS])
        file.unused.append("public " * (self.random.random() < 0.3) + path)
        return f"{file.unused[-1]} in {file.path}"

    def remove_import(self) -> str:
        if files := [f for f in self.files if f.unused]:
            return self.random.choice(files).unused.pop()
        member = self.random.choice([m for d in self.declarations for m in d.members if m.option])
        option, member.option = member.option, ""
        return f"with {option}"

    def deprecate(self) -> str:
        things: list[File | Declaration | Member] = [*self.files, *self.declarations]
        thing = self.random.choice([*things, *(m for d in self.declarations for m in d.members)])
        thing.deprecated = True
        return thing.path if isinstance(thing, File) else thing.name

    def reorder(self) -> str:
        self.random.shuffle(self.declarations)
        for d in self.all("message", "service"):
            self.random.shuffle(d.members)
        return "all"

    def reserve(self) -> str:
        owner, member = self.random.choice([(d, m) for d in self.all("message") for m in d.members if not m.used])
        owner.members.remove(member)
        owner.reserved.append(member)
        return member_text(owner, member)

    def move_type(self) -> str:
        """Move a type, with those of its file that it needs, to a new file."""
        moved = [self.random.choice(self.all("message", "enum"))]
        old = moved[0].file
        new = self.new_file(self.files.index(old), like=old)
        for d in moved:
            d.file = new
            moved += [n for n in d.needs() if n.file is old]
        if self.random.random() < 0.6 or not any(n.file is new for d in self.within(old) for n in d.needs()):
            old.public.append(new)
        return f"{moved[0].name} to {'public ' * (new in old.public)}{new.path}"

    def rename_file(self) -> str:
        file = self.random.choice(self.files)
        old, file.path = file.path, self.new_path(file.package)
        return f"{old} to {file.path}"

    def delete_file(self) -> str:
        """Merge a file into the next one."""
        old, new = self.random.choice([
            (a, b) for a, b in zip(self.files, self.files[1:]) if (a.package, a.syntax) == (b.package, b.syntax)
        ])
        for d in self.within(old):
            d.file = new
        self.files.remove(old)
        for file in self.files:
            if old in file.public:
                file.public = [f for f in [*file.public, *old.public, new] if f not in (old, file)]
        return f"{old.path} into {new.path}"

    def edit(self) -> str:
        edits: list[Callable[[], str]] = [
            *[self.add_field] * 4, self.add_value, self.add_method, self.add_method, self.add_service,
            self.add_file, self.add_import, self.remove_import, self.deprecate, self.reorder, self.reserve,
            self.move_type, self.rename_file, self.delete_file,
        ]
        while True:
            edit = self.random.choice(edits)
            try:
                return f"{edit.__name__}: {edit()}"
            except IndexError:
                continue
