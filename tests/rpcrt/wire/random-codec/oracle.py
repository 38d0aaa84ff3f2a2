"""Ask Python's protobuf what bytes and JSON mean."""
from __future__ import annotations

import json
import struct
from typing import Any, Iterator

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

FLOAT_MIN = 2.0**-126


def is_map(field: Any) -> bool:
    return bool(field.message_type and field.message_type.GetOptions().map_entry)


def walk(message: Any) -> Iterator[Any]:
    """Yield a message and all messages in it."""
    yield message
    for field, value in message.ListFields():
        if is_map(field):
            inner = [value[key] for key in list(value) if field.message_type.fields[1].message_type]
        elif field.message_type:
            inner = value if field.label == field.LABEL_REPEATED else [value]
        else:
            continue
        for part in inner:
            yield from walk(part)


def load_json(text: bytes) -> Any:
    """Parse JSON, but reject a repeated member and keep the sign of -0."""
    def members(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        if len(dict(pairs)) != len(pairs):
            raise ValueError('a member occurs twice')
        return dict(pairs)

    return json.loads(text, object_pairs_hook=members,
                      parse_int=lambda digits: -0.0 if digits == '-0' else int(digits))


def json_differences(ours: Any, theirs: Any, path: str = '$') -> Iterator[str]:
    """Describe each place where rpcrt's JSON value differs from Python's."""
    if ours == theirs:
        return
    if isinstance(ours, dict) and isinstance(theirs, dict) and ours.keys() == theirs.keys():
        for key in ours:
            yield from json_differences(ours[key], theirs[key], f'{path}.{key}')
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        for index, item in enumerate(ours):
            yield from json_differences(item, theirs[index], f'{path}[{index}]')
    elif not is_same_real(ours, theirs):
        yield f'{path} is {ours!r:.200}, not {theirs!r:.200}'


def is_same_real(ours: Any, theirs: Any) -> bool:
    if not isinstance(ours, (int, float)) or not isinstance(theirs, float):
        return False
    # Compare subnormal floats by their bits, because Python prints more digits than they need.
    if max(abs(ours), abs(theirs)) < FLOAT_MIN:
        return struct.pack('f', ours) == struct.pack('f', theirs)
    return float(ours) == theirs


class Oracle:
    """The types of a FileDescriptorSet. Each `kind` is a message's descriptor."""

    def __init__(self, descriptors: bytes) -> None:
        files = descriptor_pb2.FileDescriptorSet.FromString(descriptors).file
        self.pool = descriptor_pool.DescriptorPool()
        for file in files:
            self.pool.AddSerializedFile(file.SerializeToString())
        self.factory = message_factory.MessageFactory(self.pool)
        self.types = [self.find(f'{files[-1].package}.{message.name}')
                      for message in files[-1].message_type]

    def find(self, name: str) -> Any:
        return self.pool.FindMessageTypeByName(name)

    def parse(self, kind: Any, data: bytes = b'') -> Any:
        return self.factory.GetPrototype(kind).FromString(data)

    def canonical(self, kind: Any, data: bytes) -> bytes:
        """Return bytes that are equal for all encodings of the same message."""
        return bytes(self.parse(kind, data).SerializePartialToString(deterministic=True))

    def known_part(self, kind: Any, data: bytes) -> bytes:
        """Return the canonical bytes of what JSON keeps: no unknown fields, not even in an Any."""
        message = self.parse(kind, data)
        for part in walk(message):  # DiscardUnknownFields() skips maps
            part.DiscardUnknownFields()
            if part.DESCRIPTOR.full_name == 'google.protobuf.Any' and part.type_url:
                part.value = self.known_part(self.find(part.type_url.split('/')[-1]), part.value)
        return bytes(message.SerializePartialToString(deterministic=True))

    def to_json(self, kind: Any, data: bytes, **options: bool) -> Any:
        return json_format.MessageToDict(self.parse(kind, data), descriptor_pool=self.pool, **options)

    def from_json(self, kind: Any, value: Any) -> bytes:
        message = json_format.ParseDict(value, self.parse(kind), descriptor_pool=self.pool)
        return bytes(message.SerializePartialToString(deterministic=True))
