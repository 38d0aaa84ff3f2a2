"""Write random messages straight to the wire, in any form that a peer may send."""
from __future__ import annotations

import struct
import sys
from math import inf, nan
from random import Random
from typing import Any, Iterator

from google.protobuf.descriptor import FieldDescriptor as F

from oracle import Oracle, is_map

VARINT, FIXED64, SIZED, GROUP, GROUP_END, FIXED32 = range(6)
WIRE_TYPES = {F.TYPE_FIXED32: FIXED32, F.TYPE_SFIXED32: FIXED32, F.TYPE_FLOAT: FIXED32,
              F.TYPE_FIXED64: FIXED64, F.TYPE_SFIXED64: FIXED64, F.TYPE_DOUBLE: FIXED64}
# Sizes and counts near the ends of a vector register, a block, a length's byte or a buffer.
SIZES = [0, 0, 1, 2, 3, 4, 7, 8, 9, 15, 16, 17, 31, 32, 33, 64, 127, 128, 200, 511, 512, 513]
LARGE_SIZES = [4090, 16383, 16384, 16400, 33000, 70000]
COUNTS = [1, 2, 3, 31, 32, 33, 64, 65, 72, 73, 97, 130, 300]
LARGE_COUNTS = [2048, 4096, 5000]
LARGE_BUDGET = 15000
DEPTH_MAX = 8
ALPHABETS = ['abc xyZ_', 'abc xyZ_', 'a' * 38 + 'b\n', 'ab"\\\n\t/<\'', 'é',
             'a"\x01\x1f\x7f\x85é€\U0001f600\u2028']
REALS = [0.0, -0.0, 1.0, 0.1, -2.5, 1e20, 1e21, 1e-7, 1e-37, 3.4e38, 123456789.0, inf, -inf, nan]
NANOS = [0, 1, 123000, 500000000, 999999999]
TIMESTAMP_RANGE = (-62135596800, 253402300799)
DURATION_MAX = 315575999999


def varint(value: int, padding: int = 0) -> bytes:
    """Encode a varint. Padding adds needless bytes, up to a length of five."""
    value &= 2**64 - 1
    data = bytearray()
    while value >= 128 or (padding > 0 and len(data) < 4):
        padding -= value < 128
        data.append(value & 127 | 128)
        value >>= 7
    data.append(value)
    return bytes(data)


def can_merge(kind: Any, seen: set[str]) -> bool:
    """Return false if two merged messages may have no JSON form, as with a repeated map key."""
    if kind is None or kind.full_name in seen:
        return True
    seen.add(kind.full_name)
    return (not kind.GetOptions().map_entry and kind.name not in ('Any', 'Duration')
            and all(can_merge(field.message_type, seen) for field in kind.fields))


def can_be_empty(kind: Any) -> bool:
    return kind is None or (kind.name != 'Value'
                            and all(field.label != F.LABEL_REQUIRED for field in kind.fields))


class Writer:
    """The state of one message."""

    def __init__(self, rng: Random, oracle: Oracle) -> None:
        self.rng, self.oracle = rng, oracle
        self.is_unusual = rng.random() < 0.5
        self.budget = rng.choice([200, 200, 200, 2000, 2000, 2000, 2000, 20000, 40000])  # bytes

    def unusual(self, chance: float) -> bool:
        """Decide whether to use a valid form that ordinary encoders never write."""
        return self.is_unusual and self.rng.random() < chance

    def padding(self) -> int:
        return self.rng.randrange(3) if self.unusual(0.05) else 0

    def tagged(self, number: int, wire_type: int, value: bytes) -> bytes:
        self.budget -= 10
        length = varint(len(value), self.padding()) if wire_type == SIZED else b''
        return varint(number << 3 | wire_type, self.padding()) + length + value

    # -- values ------------------------------------------------------------------------------------

    def size(self) -> int:
        large = self.budget > LARGE_BUDGET and self.rng.random() < 0.15
        size = self.rng.choice(LARGE_SIZES if large else SIZES if self.budget > 0 else SIZES[:6])
        self.budget -= size
        return size

    def text(self) -> str:
        size = self.size()
        letters = self.rng.choices(self.rng.choice(ALPHABETS), k=size)
        return ''.join(letters).encode()[:size].decode(errors='ignore')

    def real(self, field: Any) -> bytes:
        rng = self.rng
        value = rng.choice([rng.choice(REALS), rng.uniform(-1, 1), rng.randint(-1000, 1000) / 8,
                            rng.uniform(-9, 9) * 10.0**rng.randrange(-44, 37)])
        if field.type == F.TYPE_FLOAT:
            return struct.pack('<f', value)
        return struct.pack('<d', rng.choice([value] * 20 + [5e-324, sys.float_info.max]))

    def number(self, field: Any, bits: int = 0) -> bytes:
        """Return a value without a tag. `bits` limits an integer, to make runs of equal length."""
        rng = self.rng
        if field.type in (F.TYPE_FLOAT, F.TYPE_DOUBLE):
            return self.real(field)
        if field.type == F.TYPE_ENUM:
            numbers = [value.number for value in field.enum_type.values]
            if field.file.syntax == 'proto3' and field.enum_type.name != 'NullValue':
                numbers += [77, -9]
            return varint(rng.choice(numbers[:2] if bits else numbers), self.padding())
        if field.type == F.TYPE_BOOL:
            return varint(rng.choice([2, 256] if not bits and self.unusual(0.5) else [0, 1]))
        width = 64 if field.cpp_type in (F.CPPTYPE_INT64, F.CPPTYPE_UINT64) else 32
        if not bits and rng.random() < 0.3:
            value = rng.choice([0, 1, 2**(width - 1) - 1, 2**(width - 1), 2**width - 2, 2**width - 1])
        else:
            used = min(bits or rng.randrange(width + 1), width)
            value = rng.getrandbits(used) if rng.random() < 0.7 else 2**used - 1
        if field.type in WIRE_TYPES:
            return int.to_bytes(value, width // 8, 'little')
        if field.type == F.TYPE_INT32 and value >= 2**31:
            value -= 2**32
        return varint(value, 0 if bits else self.padding())

    # -- well-known types --------------------------------------------------------------------------

    def json_value(self, kind: str, depth: int) -> Any:
        rng = self.rng
        if kind == 'Value' and depth < 6:
            kind = rng.choice(['Struct', 'ListValue'] + ['Value'] * 4)
        if kind == 'Value':
            return rng.choice([None, None, False, True, 0, 1.5, -7, 1e300] + [self.text()] * 3)
        items = [self.json_value('Value', depth + 1) for _ in range(rng.randrange(4))]
        return items if kind == 'ListValue' else {self.text()[:9]: item for item in items}

    def well_known(self, kind: Any, depth: int) -> bytes:
        """Return a value that has a JSON form."""
        rng, message = self.rng, self.oracle.parse(kind)
        if kind.name in ('Struct', 'Value', 'ListValue'):
            return self.oracle.from_json(kind, self.json_value(kind.name, depth))
        if kind.name == 'Timestamp':
            message.seconds = rng.choice([*TIMESTAMP_RANGE, 0, -1, rng.randint(*TIMESTAMP_RANGE)])
            message.nanos = rng.choice(NANOS)
        elif kind.name == 'Duration':
            sign = rng.choice([1, -1])
            message.seconds = sign * rng.choice([0, 1, DURATION_MAX, rng.randrange(2**33)])
            message.nanos = sign * rng.choice(NANOS)
        elif kind.name == 'FieldMask':
            message.paths.extend(rng.choices(['a', 'foo_bar', 'a.b_c.d', 'x1'], k=rng.randrange(4)))
        elif kind.name != 'Any':
            return b''.join(self.single(field, depth) for field in kind.fields if rng.random() < 0.8)
        elif depth < DEPTH_MAX and rng.random() < 0.9:
            name = rng.choice(['Any', 'Duration', 'Empty', 'Int64Value', 'Value'])
            inner = rng.choice([self.oracle.find(f'google.protobuf.{name}'),
                                rng.choice(self.oracle.types)])
            message.type_url = f'type.googleapis.com/{inner.full_name}'
            message.value = self.message(inner, depth + 1)
        return bytes(message.SerializeToString())

    # -- fields ------------------------------------------------------------------------------------

    def single(self, field: Any, depth: int) -> bytes:
        if field.type == F.TYPE_MESSAGE:
            return self.tagged(field.number, SIZED, self.message(field.message_type, depth + 1))
        if field.type == F.TYPE_STRING:
            return self.tagged(field.number, SIZED, self.text().encode())
        if field.type == F.TYPE_BYTES:
            return self.tagged(field.number, SIZED, self.rng.randbytes(self.size()))
        return self.tagged(field.number, WIRE_TYPES.get(field.type, VARINT), self.number(field))

    def entries(self, field: Any, depth: int) -> Iterator[bytes]:
        key_field, value_field = field.message_type.fields
        seen = set()
        for _ in range(self.rng.choice([1, 2, 5, 20]) if self.budget > 0 else 1):
            key = b'' if self.unusual(0.1) else self.single(key_field, depth)
            parsed = self.oracle.parse(field.message_type, key).key
            if parsed in seen:
                continue
            seen.add(parsed)
            omitted = self.unusual(0.1) and can_be_empty(value_field.message_type)
            value = b'' if omitted else self.single(value_field, depth)
            yield self.tagged(field.number, SIZED, value + key if self.unusual(0.5) else key + value)

    def repeated(self, field: Any, depth: int) -> list[bytes]:
        rng = self.rng
        count = rng.choice(COUNTS + LARGE_COUNTS * (self.budget > LARGE_BUDGET))
        if field.type in (F.TYPE_MESSAGE, F.TYPE_STRING, F.TYPE_BYTES):
            return [self.single(field, depth) for i in range(count) if i == 0 or self.budget > 0]
        count = min(count, max(self.budget // 2, 1))
        self.budget -= 3 * count
        bits = rng.choice([0, 0, 7, 7, 14, 64])
        values = [self.number(field, 0 if bits == 7 and rng.random() < 0.01 else bits)
                  for _ in range(count)]
        options = field.GetOptions()
        packed = options.packed if options.HasField('packed') else field.file.syntax == 'proto3'
        if self.unusual(0.3):
            packed = not packed
        if not packed:
            return [self.tagged(field.number, WIRE_TYPES.get(field.type, VARINT), value)
                    for value in values]
        cuts = sorted(rng.choice([0, count, rng.randrange(count)])
                      for _ in range(2) if self.unusual(0.3))
        return [self.tagged(field.number, SIZED, b''.join(values[start:end]))
                for start, end in zip([0] + cuts, cuts + [count])]

    def occurrences(self, field: Any, depth: int) -> list[bytes]:
        if is_map(field):
            return list(self.entries(field, depth))
        if field.label != F.LABEL_REPEATED:
            twice = self.unusual(0.1) and can_merge(field.message_type, set())
            return [self.single(field, depth) for _ in range(1 + twice)]
        if field.enum_type and field.enum_type.name == 'NullValue':
            return []  # Python prints such a list, but can't parse it
        return self.repeated(field, depth)

    def unknown(self, kind: Any) -> bytes:
        rng = self.rng
        number = rng.randrange(1, rng.choice([300, 2**29]))
        wire_type, value = rng.choice([
            (VARINT, varint(rng.getrandbits(rng.randrange(1, 65)))),
            (FIXED64, rng.randbytes(8)), (FIXED32, rng.randbytes(4)),
            (SIZED, rng.randbytes(self.size())),
            (GROUP, b'\x08\x01' + varint(number << 3 | GROUP_END))])
        return b'' if number in kind.fields_by_number else self.tagged(number, wire_type, value)

    def message(self, kind: Any, depth: int = 0) -> bytes:
        if kind.file.package == 'google.protobuf':
            return self.well_known(kind, depth)
        rng, parts = self.rng, []
        share = rng.choice([0.05, 0.3, 0.7, 1]) if self.budget > 0 and depth < DEPTH_MAX else 0
        cases = {rng.choice(oneof.fields).number for oneof in kind.oneofs}
        for _, field in sorted(kind.fields_by_number.items()):
            if field.label != F.LABEL_REQUIRED and rng.random() >= share:
                continue
            if not field.containing_oneof or field.number in cases or self.unusual(0.05):
                parts += self.occurrences(field, depth)
        if self.unusual(0.2):
            parts += [self.unknown(kind) for _ in range(rng.choice([1, 1, 5]))]
        if self.unusual(0.3):
            rng.shuffle(parts)
        return b''.join(parts)
