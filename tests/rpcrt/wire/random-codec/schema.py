"""Write random .proto files, with the shapes for which the codec has special paths."""
from __future__ import annotations

from random import Random

INTEGERS = 'int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64'.split()
PACKABLE = INTEGERS + ['bool', 'float', 'double', 'E']
SCALARS = PACKABLE + ['string', 'bytes']
KEYS = INTEGERS + ['bool'] + ['string'] * 4
KNOWN = ('Any Duration Empty FieldMask Timestamp Struct Value ListValue '
         'Int64Value StringValue BytesValue DoubleValue').split()
IMPORTS = 'any duration empty field_mask struct timestamp wrappers'.split()
DEFAULTS = {'float': ['1.5', '-0.0', 'inf', 'nan'], 'double': ['-2.25', '0', '-inf'],
            'string': ['"text"', '""'], 'bytes': ['"a\\000b"', '""'], 'bool': ['true'], 'E': ['E_B']}
NUMBER_MAX = 2**29 - 1
RESERVED = range(19000, 20000)
# Field numbers near which a tag gets longer, or a table ends.
EDGES = [15, 16, 63, 64, 127, 2047, 2048, 18990, 20000, 2**18 - 2, 2**21, 2**25 - 2, 2**28,
         NUMBER_MAX - 2000]
FORMS = ('single', 'repeated', 'oneof', 'map')
# The weights of FORMS in each shape of message. A pair looks like a map's entry, but isn't one.
SHAPES = {'numbers': (1, 0, 0, 0), 'pair': (1, 0, 0, 0), 'mixed': (4, 2, 1, 1),
          'lists': (4, 8, 1, 1), 'oneofs': (4, 2, 30, 1), 'row': (20, 1, 2, 1)}
# The chance that a single field of proto3 is `optional`, if it isn't 0.25.
OPTIONAL = {'numbers': 0.03, 'row': 0.85}


def field_numbers(rng: Random, count: int) -> list[int]:
    gap_chance = rng.choice([0, 0, 0.05, 0.3])
    numbers = []
    number = 0
    for _ in range(count):
        if rng.random() < gap_chance:
            edges = [edge for edge in EDGES if edge > number][:rng.randrange(1, 15)]
            number = rng.choice([number + rng.randrange(1, 9)] * 3 + edges)
        number = RESERVED.stop if number + 1 in RESERVED else number + 1
        numbers.append(number)
    if numbers and rng.random() < 0.1:
        numbers[-1] = NUMBER_MAX
    if rng.random() < 0.3:
        rng.shuffle(numbers)
    return numbers


class Schema:
    def __init__(self, seed: int) -> None:
        self.rng = Random(seed)
        self.proto2 = seed % 2 == 0
        self.types = [f'M{i}' for i in range(self.rng.randrange(6, 14))]

    def field_name(self, shape: str, index: int) -> str:
        if shape == 'pair':
            return ('key', 'value')[index]
        letters = self.rng.choices('abcxyz', k=self.rng.choice([1, 1, 2, 4, 6, 12, 26, 27, 28, 40]))
        return ''.join(letters) + self.rng.choice(['', '_q']) + str(index)

    def field_type(self, shape: str) -> str:
        rng = self.rng
        if shape == 'numbers' or rng.random() < 0.45:
            return rng.choice(PACKABLE)
        return rng.choice(['string', 'string', 'bytes', f'google.protobuf.{rng.choice(KNOWN)}',
                           *rng.choices(self.types, k=3)])

    def field(self, shape: str, form: str, index: int, number: int) -> str:
        rng = self.rng
        kind, label, options = self.field_type(shape), '', []
        if form == 'repeated':
            label = 'repeated '
            if kind in PACKABLE and rng.random() < 0.6:
                options.append('packed = ' + rng.choice(['true', 'false']))
        elif form == 'map':
            kind = f'map<{rng.choice(KEYS)}, {kind}>'
        elif form == 'single' and self.proto2:
            label = 'required ' if kind in SCALARS and rng.random() < 0.08 else 'optional '
        elif form == 'single' and rng.random() < OPTIONAL.get(shape, 0.25):
            label = 'optional '
        if self.proto2 and kind in SCALARS and label in ('', 'optional ') and rng.random() < 0.3:
            options.append('default = ' + rng.choice(DEFAULTS.get(kind, ['0', '1', '7'])))
        if rng.random() < 0.05:
            options.append(f'json_name = "{rng.choice(["J", "j n", "é", "@j"])}{index}"')
        suffix = f' [{", ".join(options)}]' if options else ''
        return f'{label}{kind} {self.field_name(shape, index)} = {number}{suffix};'

    def message(self, name: str) -> list[str]:
        rng = self.rng
        shape = rng.choice([*SHAPES, 'numbers', 'mixed', 'mixed'])
        count = rng.choice([0, 1, 2, 3, 5, 8, 9, 12, 20, 40, 70, 150 if name == 'M0' else 4])
        if shape == 'row':
            count = rng.choice([12, 20, 64])
        lines: list[str] = []
        oneofs: dict[int, list[str]] = {}
        for index, number in enumerate(field_numbers(rng, 2 if shape == 'pair' else count)):
            form, = rng.choices(FORMS, SHAPES[shape])
            group = oneofs.setdefault(rng.choice([0, 0, 0, 1]), []) if form == 'oneof' else lines
            group.append(self.field(shape, form, index, number))
        for index, members in oneofs.items():
            lines += block(f'oneof o{index}', members)
        return block(f'message {name}', lines)

    def text(self) -> str:
        lines = [f'syntax = "proto{2 if self.proto2 else 3}";', 'package drawn;',
                 *(f'import "google/protobuf/{name}.proto";' for name in IMPORTS),
                 'enum E { E_A = 0; E_B = 1; E_C = 200; E_D = -5; E_E = 2147483647; }']
        for name in self.types:
            lines += self.message(name)
        return '\n'.join(lines) + '\n'


def block(head: str, lines: list[str]) -> list[str]:
    return [head + ' {', *('  ' + line for line in lines), '}']
