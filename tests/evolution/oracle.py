"""What a program with one version of a schema must read and send, as Python predicts it."""
from __future__ import annotations

import difflib
import itertools
from pathlib import Path
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from google.protobuf import text_format

from values import is_map


def open_enums(message: Any) -> None:
    """Rewrite a proto2 message as proto3 with the same presence and packing.

    rpcrt keeps an unknown enum number in its field in proto2 too; Python does that only in proto3.
    """
    for field in message.field:
        field.ClearField('default_value')
        if field.label == field.LABEL_REPEATED:
            if not field.options.packed:
                field.options.packed = False
        elif not field.HasField('oneof_index') and not message.options.map_entry:
            field.label, field.proto3_optional = field.LABEL_OPTIONAL, True
            field.oneof_index = len(message.oneof_decl)
            message.oneof_decl.add(name=f'_{field.name}')


def load_types(path: Path) -> dict[str, Any]:
    """Return the message classes of a descriptor set, by name."""
    file = descriptor_pb2.FileDescriptorSet.FromString(path.read_bytes()).file[0]
    waiting = list(file.message_type)
    while waiting:
        message = waiting.pop()
        waiting += message.nested_type
        # Treat a list of entries as a map, because a program that has it as a map may reorder it.
        if message.name.endswith('Entry'):
            message.options.map_entry = True
        if file.syntax != 'proto3':
            open_enums(message)
    file.syntax = 'proto3'
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    factory = message_factory.MessageFactory(pool)
    return {message.name: factory.GetPrototype(pool.FindMessageTypeByName(f'evolve.{message.name}'))
            for message in file.message_type}


def visit_maps(message: Any) -> list[Any]:
    """Return the messages that are values of maps, at any depth."""
    found = []
    for field, value in message.ListFields():
        if field.message_type is None:
            continue
        if not is_map(field):
            for inner in value if field.label == field.LABEL_REPEATED else [value]:
                found += visit_maps(inner)
            continue
        for key in list(value):
            inner = value[key]
            if hasattr(inner, 'ListFields'):
                found += [inner, *visit_maps(inner)]
    return found


def parse(reader: Any, data: bytes) -> Any:
    message = reader.FromString(data)
    visit_maps(message)  # Debian's protobuf keeps duplicate keys until a map is first used
    return message


def discard_unknown_fields(message: Any) -> None:
    for part in [message, *visit_maps(message)]:  # DiscardUnknownFields() skips maps
        part.DiscardUnknownFields()


def drop_unknown_names(descriptor: Any, value: dict[str, Any]) -> dict[str, Any]:
    """Drop unknown fields from JSON, and replace unknown enum names by a number that the enum lacks."""
    def clean(field: Any, item: Any) -> Any:
        if field.message_type is not None:
            return drop_unknown_names(field.message_type, item)
        if field.enum_type is None or isinstance(item, int) or item in field.enum_type.values_by_name:
            return item
        return next(n for n in range(2**31 - 1, 0, -1) if n not in field.enum_type.values_by_number)

    known: dict[str, Any] = {}
    for field in descriptor.fields:
        item = value.get(field.json_name)
        if item is None:
            continue
        if is_map(field):
            inner = field.message_type.fields_by_name['value']
            known[field.json_name] = {k: clean(inner, v) for k, v in item.items()}
        elif field.label == field.LABEL_REPEATED:
            known[field.json_name] = [clean(field, v) for v in item]
        else:
            known[field.json_name] = clean(field, item)
    return known


def through_json(message: Any, reader: Any) -> Any:
    """Return what a program with the class `reader` makes of a message's JSON."""
    known = drop_unknown_names(reader.DESCRIPTOR, json_format.MessageToDict(message))
    return json_format.ParseDict(known, reader())


def difference(expected: Any, times: int, data: bytes) -> str:
    """Return how data differs from `times` copies of a message, concatenated; empty if not."""
    part = data[:len(data) // times]  # Python needs seconds to parse all of a long list
    if part * times != data:
        return f'the {len(data)} bytes are not {times} copies of one list'
    found = parse(type(expected), part)
    encodings = [m.SerializePartialToString(deterministic=True) for m in (expected, found)]
    if encodings[0] == encodings[1]:
        return ''
    texts = [text_format.MessageToString(m, print_unknown_fields=True).splitlines()
             for m in (expected, found)]
    lines = difflib.unified_diff(texts[0], texts[1], 'Python', 'rpcrt', n=8, lineterm='')
    return '\n'.join(itertools.islice(lines, 60)) or 'the encodings differ'
