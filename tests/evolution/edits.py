"""The edits that rpcrt/docs/schemas.md calls safe or compatible.

Each edit changes the new version of a family. An edit that needs a certain kind of field first adds
one to both versions, so that it applies to every schema.
"""
from __future__ import annotations

import copy
import random
from typing import Callable

from schema import NUMBERS, Family, Field, Message, add_enum_value, add_field, entry_name

COMPATIBLE = [['int32', 'int64', 'uint32', 'uint64', 'bool'], ['sint32', 'sint64'],
              ['fixed32', 'sfixed32'], ['fixed64', 'sfixed64']]
# Values of a bytes field with such a name must suit the field's type in the other version.
TEXT, LEAF = 'text_n', 'leaf_n'


class Editor:
    def __init__(self, rng: random.Random, old: Family) -> None:
        self.rng = rng
        self.old = old
        self.new = copy.deepcopy(old)
        self.new.serial += 1000  # so that both versions can make names

    def message(self) -> Message:
        return self.rng.choice(self.new.messages)

    def shared_field(self, type_name: str = '', shape: str = '') -> tuple[Field, Field]:
        """Add a field to both versions, and return both. Other edits leave it alone."""
        index = self.rng.randrange(len(self.old.messages))
        before, after = self.old.messages[index], self.new.messages[index]
        item = add_field(self.rng, self.new, after, type_name, shape)
        item.options.pop('default', None)
        item.fixed = True
        before.fields.append(copy.deepcopy(item))
        return before.fields[-1], item

    def editable_fields(self, message: Message) -> list[Field]:
        return [item for item in message.fields if not item.fixed]

    # -- safe in binary and in JSON --

    def add_fields(self) -> None:
        for _ in range(4):
            add_field(self.rng, self.new, self.message())
        # A long list must have many unknown fields for either version.
        for family, other in ((self.new, self.old), (self.old, self.new)):
            item = add_field(self.rng, family, family.messages[1], 'bool', 'singular')
            item.name, item.fixed = family.new_name('always_n'), True
            other.messages[1].reserved.append(item.number)

    def remove_fields(self) -> None:
        for _ in range(3):
            message = self.message()
            for item in self.rng.sample(self.editable_fields(message),
                                        min(1, len(self.editable_fields(message)))):
                message.fields.remove(item)
                message.reserved.append(item.number)

    def reorder_fields(self) -> None:
        for message in self.new.messages:
            self.rng.shuffle(message.fields)

    def add_enum_values(self) -> None:
        for enum in self.new.enums:
            for _ in range(self.rng.randint(1, 2)):
                add_enum_value(self.rng, self.new, enum)

    def rename_with_json_name(self) -> None:
        before, after = self.shared_field()
        after.name = self.new.new_name('renamed_n')
        after.options['json_name'] = '"f' + entry_name(before)[1:-len('Entry')] + '"'

    def move_into_new_oneof(self) -> None:
        _, after = self.shared_field(shape=self.rng.choice(['singular', 'optional']))
        after.label, after.oneof = '', self.new.new_name('choice_n')
        message = next(m for m in self.new.messages if any(f is after for f in m.fields))
        add_field(self.rng, self.new, message, shape='oneof').oneof = after.oneof

    def toggle_packed(self) -> None:
        fields = self.shared_field(self.rng.choice([*NUMBERS, *self.new.enums]), 'repeated')
        for item, packed in zip(fields, self.rng.sample(['true', 'false'], 2)):
            item.options['packed'] = packed

    def add_optional(self) -> None:
        self.shared_field(shape='singular')[1].label = 'optional'

    # -- safe in binary only --

    def rename_fields(self) -> None:
        for item in self.editable_fields(self.message()):
            item.name = self.new.new_name('renamed_n')

    def rename_enum_values(self) -> None:
        enum = self.rng.choice(list(self.new.enums))
        self.new.enums[enum] = {f'{name}_X': n for name, n in self.new.enums[enum].items()}

    def change_integer_type(self) -> None:
        for types in (COMPATIBLE[0], self.rng.choice(COMPATIBLE)):
            first, second = self.rng.sample(types, 2)
            self.shared_field(first)[1].type = second

    def enum_to_integer(self) -> None:
        _, after = self.shared_field(self.rng.choice(list(self.new.enums)),
                                     self.rng.choice(['singular', 'repeated', 'oneof']))
        after.type = 'int32'

    def string_to_bytes(self) -> None:
        before, after = self.shared_field('string')
        before.name = after.name = self.new.new_name(TEXT)
        after.type = 'bytes'

    def message_to_bytes(self) -> None:
        before, after = self.shared_field('Leaf')
        before.name = after.name = self.new.new_name(LEAF)
        after.type = 'bytes'

    def singular_to_repeated(self) -> None:
        for type_name in (self.rng.choice(['string', 'bytes']), self.new.messages[3].name):
            self.shared_field(type_name, 'singular')[1].label = 'repeated'

    def map_to_list_of_entries(self) -> None:
        self.shared_field(shape='map')[1].as_entries = True


Edit = Callable[[Editor], None]
# In this order, no edit gives a new field the number or the name of another.
JSON_SAFE: list[Edit] = [
    Editor.rename_with_json_name, Editor.move_into_new_oneof, Editor.toggle_packed,
    Editor.add_optional, Editor.add_enum_values, Editor.remove_fields, Editor.add_fields,
    Editor.reorder_fields]
BINARY_SAFE: list[Edit] = [
    Editor.change_integer_type, Editor.enum_to_integer, Editor.string_to_bytes,
    Editor.message_to_bytes, Editor.singular_to_repeated, Editor.map_to_list_of_entries,
    Editor.rename_fields, Editor.rename_enum_values]


def evolve(rng: random.Random, old: Family, json_safe: bool) -> Family:
    """Apply all edits, or those that are safe in JSON, and return the new version."""
    editor = Editor(rng, old)
    for edit in JSON_SAFE if json_safe else BINARY_SAFE + JSON_SAFE:
        edit(editor)
    return editor.new
