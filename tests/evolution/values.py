"""Random messages, and other valid encodings of them."""
from __future__ import annotations

import random
import struct
from typing import Any

from google.protobuf.descriptor import FieldDescriptor

from edits import LEAF, TEXT
from schema import STRANGER

VARINT, FIXED64, LENGTH, GROUP_START, GROUP_END, FIXED32 = range(6)
RANGES = {FieldDescriptor.CPPTYPE_INT32: (-2**31, 2**31 - 1),
          FieldDescriptor.CPPTYPE_INT64: (-2**63, 2**63 - 1),
          FieldDescriptor.CPPTYPE_UINT32: (0, 2**32 - 1),
          FieldDescriptor.CPPTYPE_UINT64: (0, 2**64 - 1)}


def is_map(field: Any) -> bool:
    return field.message_type is not None and bool(field.message_type.GetOptions().map_entry)


def varint(number: int) -> bytes:
    encoded = bytearray()
    while number >= 0x80:
        encoded.append(number & 0x7f | 0x80)
        number >>= 7
    return bytes([*encoded, number])


def scalar(rng: random.Random, field: Any, name: str) -> Any:
    """Return a value for a field, or for the key or value of the map with that name."""
    if field.cpp_type in RANGES:
        low, high = RANGES[field.cpp_type]
        return rng.choice([0, 1, low, high, rng.randint(0, 300), rng.randint(low, high)])
    if field.enum_type is not None:
        return rng.choice(field.enum_type.values).number
    if field.type == field.TYPE_BOOL:
        return rng.random() < 0.7
    if field.type in (field.TYPE_FLOAT, field.TYPE_DOUBLE):
        single = struct.unpack('f', struct.pack('f', rng.uniform(-1e9, 1e9)))[0]
        return rng.choice([0.0, 0.1, single, float('inf')])
    text = ''.join(rng.choices('ab "\\\n\u00e9\u20ac\U0001f408', k=rng.choice([0, 1, 5, 70])))
    if field.type == field.TYPE_STRING:
        return text
    if name.startswith(LEAF):
        return rng.choice([b'', b'\x08' + varint(rng.randint(1, 999))])
    return text.encode() if name.startswith(TEXT) else rng.randbytes(len(text))


def fill(rng: random.Random, message: Any, depth: int) -> Any:
    """Set random fields, and return the message. At depth 0, set only those that must be set."""
    for field in message.DESCRIPTOR.fields:
        name = field.name
        if name.startswith('always_'):
            setattr(message, name, True)
        elif not name.startswith('required_') and (depth == 0 or rng.random() < 0.4):
            continue
        elif is_map(field):
            key, value = field.message_type.fields
            for _ in range(rng.randint(1, 3)):
                if value.message_type is not None:
                    fill(rng, getattr(message, name)[scalar(rng, key, name)], depth - 1)
                else:
                    getattr(message, name)[scalar(rng, key, name)] = scalar(rng, value, name)
        elif field.label == field.LABEL_REPEATED:
            for _ in range(rng.randint(1, 3)):
                if field.message_type is not None:
                    fill(rng, getattr(message, name).add(), depth - 1)
                else:
                    getattr(message, name).append(scalar(rng, field, name))
        elif field.message_type is not None:
            getattr(message, name).SetInParent()
            fill(rng, getattr(message, name), depth - 1)
        else:
            setattr(message, name, scalar(rng, field, name))
    return message


def read_varint(data: bytes, at: int) -> tuple[int, int]:
    """Return a varint's value and the offset after it."""
    number = shift = 0
    while True:
        number |= (data[at] & 0x7f) << shift
        at, shift = at + 1, shift + 7
        if data[at - 1] < 0x80:
            return number, at


def split(data: bytes) -> list[tuple[int, bytes]]:
    """Return the tag and the payload of each field. A payload doesn't include its length."""
    fields, at = [], 0
    while at < len(data):
        tag, at = read_varint(data, at)
        if tag & 7 == LENGTH:
            size, at = read_varint(data, at)
        elif tag & 7 == VARINT:
            size = read_varint(data, at)[1] - at
        else:
            size = 8 if tag & 7 == FIXED64 else 4
        fields.append((tag, data[at:at + size]))
        at += size
    return fields


def shuffle(rng: random.Random, descriptor: Any, data: bytes, groups: bool) -> bytes:
    """Reorder the fields at every depth. With groups, also add some that no schema has."""
    pieces = []
    for tag, payload in split(data):
        inner = descriptor.fields_by_number[tag >> 3].message_type
        # A Leaf is bytes to the other version, and bytes must not depend on the encoder.
        if inner is not None and inner.name != 'Leaf':
            payload = shuffle(rng, inner, payload, groups)
        pieces.append(varint(tag) + (varint(len(payload)) if tag & 7 == LENGTH else b'') + payload)
    if groups and not descriptor.GetOptions().map_entry and rng.random() < 0.3:
        start, end = varint(STRANGER << 3 | GROUP_START), varint(STRANGER << 3 | GROUP_END)
        pieces.append(start + b'\x08\x01' + rng.choice([b'', start + end]) + end)
    rng.shuffle(pieces)
    return b''.join(pieces)
