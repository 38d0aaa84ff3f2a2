"""Random schemas, and their text as a .proto file.

A schema has several families. A family is a set of types that use only each other, with two
methods. One file holds all families, because the compiler's start costs more than its work.
"""
from __future__ import annotations

import random
from dataclasses import dataclass, field

INTEGERS = ['int32', 'int64', 'uint32', 'uint64', 'sint32', 'sint64',
            'fixed32', 'fixed64', 'sfixed32', 'sfixed64']
NUMBERS = INTEGERS + ['bool', 'float', 'double']
SCALARS = NUMBERS + ['string', 'bytes']
KEYS = INTEGERS + ['bool', 'string']
DEFAULTS = {'bool': 'true', 'float': '1.5', 'double': '-2.5', 'string': '"none"', 'bytes': '"a"'}
# No schema has a field with this number.
STRANGER = 18999


@dataclass
class Field:
    name: str
    number: int
    type: str  # a scalar type, or the name of an enum or message
    label: str = ''  # optional, required, repeated; empty in a oneof or map, or without presence
    oneof: str = ''
    key: str = ''  # a map's key type
    as_entries: bool = False  # declare the map as a list of messages with a key and a value
    options: dict[str, str] = field(default_factory=dict)
    fixed: bool = False  # the test sets this field by name, so no edit may touch it


@dataclass
class Message:
    name: str  # with dots, if nested
    fields: list[Field] = field(default_factory=list)
    reserved: list[int] = field(default_factory=list)


@dataclass
class Family:
    """Types named after the family: Root has a list of Item. All families share Leaf."""
    name: str
    proto3: bool
    messages: list[Message] = field(default_factory=list)  # without Leaf
    enums: dict[str, dict[str, int]] = field(default_factory=dict)
    serial: int = 0

    def new_name(self, prefix: str) -> str:
        self.serial += 1
        return f'{prefix}{self.serial}'

    def is_packable(self, item: Field) -> bool:
        return item.label == 'repeated' and (item.type in NUMBERS or item.type in self.enums)

    def singular(self) -> str:
        return '' if self.proto3 else 'optional'


def new_number(rng: random.Random, message: Message) -> int:
    """Return an unused field number, with a tag of one to five bytes."""
    used = {item.number for item in message.fields} | set(message.reserved)
    while True:
        number = rng.choice([rng.randint(1, 15), rng.randint(1, 40), rng.randint(16, 3000),
                             rng.randint(20000, 2**29 - 1)])
        if number not in used:
            return number


def add_enum_value(rng: random.Random, family: Family, enum: str) -> None:
    values = family.enums[enum]
    free = [n for n in [*range(1, 30), -1, -2**31, 300, 2**31 - 1] if n not in values.values()]
    values[family.new_name(f'{family.name.upper()}_V')] = rng.choice(free) if values else 0


def add_field(rng: random.Random, family: Family, message: Message, type_name: str = '',
              shape: str = '') -> Field:
    """Add a field. Its type and shape are random unless given."""
    type_name = type_name or rng.choice(rng.choice(
        [SCALARS, SCALARS, list(family.enums), [m.name for m in family.messages[1:]]]))
    shape = shape or rng.choice(['singular', 'singular', 'optional', 'repeated', 'repeated',
                                 'map', 'oneof', 'oneof'])
    item = Field(family.new_name('field_n'), new_number(rng, message), type_name)
    if shape == 'map':
        item.key = rng.choice(KEYS)
    elif shape == 'oneof':
        item.oneof = rng.choice(['either', 'other'])
    else:
        item.label = family.singular() if shape == 'singular' else shape
    if family.is_packable(item) and rng.random() < 0.5:
        item.options['packed'] = rng.choice(['true', 'false'])
    if item.label == 'optional' and not family.proto3 and type_name in SCALARS:
        if rng.random() < 0.3:
            item.options['default'] = DEFAULTS.get(type_name, '7')
    message.fields.append(item)
    return item


def new_family(rng: random.Random, name: str, proto3: bool) -> Family:
    family = Family(name, proto3)
    root, item = Message(f'{name}Root'), Message(f'{name}Item')
    family.messages = [root, item, Message(f'{name}Node'), Message(f'{name}Node.Inner')]
    for enum in (f'{name}Kind', f'{name}Node.Mode'):
        family.enums[enum] = {}
        for _ in range(rng.randint(1, 4)):
            add_enum_value(rng, family, enum)
    root.fields.append(Field('items', 1, item.name, 'repeated', fixed=True))
    item.fields.append(Field('padding', 2, 'bytes', family.singular(), fixed=True))
    for message in family.messages[2:]:
        add_field(rng, family, root, message.name, rng.choice(['singular', 'oneof']))
        if not proto3 and rng.random() < 0.5:
            required = add_field(rng, family, message, rng.choice(SCALARS), 'required')
            required.name, required.fixed = family.new_name('required_n'), True
    for enum in family.enums:
        add_field(rng, family, rng.choice(family.messages), enum)
    for message in family.messages:
        for _ in range(rng.randint(2, 3 if message is item else 7)):
            add_field(rng, family, message)
    return family


def entry_name(item: Field) -> str:
    """Return the name that protoc gives to the entries of a map."""
    return ''.join(word.capitalize() for word in item.name.split('_')) + 'Entry'


def field_text(family: Family, item: Field) -> str:
    options = ', '.join(f'{name} = {value}' for name, value in item.options.items())
    end = f'{item.name} = {item.number}' + (f' [{options}];' if options else ';')
    if item.as_entries:
        label = family.singular()
        return (f'message {entry_name(item)} {{ {label} {item.key} key = 1; '
                f'{label} {item.type} value = 2; }} repeated {entry_name(item)} {end}')
    if item.key:
        return f'map<{item.key}, {item.type}> {end}'
    return f'{item.label} {item.type} {end}'.strip()


def types_text(family: Family, parent: str) -> list[str]:
    """Return the lines of the types that are declared directly in a message, or in the file."""
    lines = []
    for name, values in family.enums.items():
        if name.rpartition('.')[0] == parent:
            body = ' '.join(f'{value} = {number};' for value, number in values.items())
            lines.append(f'enum {name.rpartition(".")[2]} {{ {body} }}')
    for message in family.messages:
        if message.name.rpartition('.')[0] != parent:
            continue
        inside = types_text(family, message.name)
        inside += [f'reserved {number};' for number in message.reserved]
        for item in message.fields:
            members = [other for other in message.fields if other.oneof == item.oneof]
            if not item.oneof:
                inside.append(field_text(family, item))
            elif item is members[0]:
                body = ' '.join(field_text(family, member) for member in members)
                inside.append(f'oneof {item.oneof} {{ {body} }}')
        lines += [f'message {message.name.rpartition(".")[2]} {{',
                  *(f'  {line}' for line in inside), '}']
    return lines


def file_text(families: list[Family]) -> str:
    lines = [f'syntax = "proto{3 if families[0].proto3 else 2}";', 'package evolve;',
             'service Relay {']
    for family in families:
        root = family.messages[0].name
        lines += [f'  rpc {family.name}Call({root}) returns ({root});',
                  f'  rpc {family.name}Stream(stream {root}) returns (stream {root});']
    lines += ['}', f'message Leaf {{ {families[0].singular()} sint32 n = 1; }}']
    for family in families:
        lines += types_text(family, '')
    return '\n'.join(lines) + '\n'
