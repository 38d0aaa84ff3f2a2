"""The codec benchmark for real schemas, whose types are filled with seeded data.

usage: seeded.py FOLDER RPCRT PEER...     (as for codec.py, built with real/shapes.proto)
"""

import random
from dataclasses import dataclass
from functools import cache
from typing import Any

import codec
from google.protobuf import duration_pb2  # type: ignore[import]
from inputs import Inputs, encode, time_ms, words

ROW_BYTES = 32_000
# About how many messages one element of a row may hold. This ends recursive types.
BUDGET = 200


@dataclass(frozen=True)
class Habit:
    """How a field is used. Real data is regular, so that is the same in every message."""

    share: float  # of the messages that set the field
    bits: int  # of an integer
    words: int  # in a string, at most
    elements: int  # in a list, at most


@cache
def habit_of(field: Any) -> Habit:
    rng = random.Random(field.full_name)
    # The wider a type is, the more of its fields are rare.
    is_usual = rng.random() < 0.2 + 4 / len(field.containing_type.fields)
    is_wide = field.cpp_type in (field.CPPTYPE_INT64, field.CPPTYPE_UINT64)
    is_number = field.cpp_type not in (field.CPPTYPE_MESSAGE, field.CPPTYPE_STRING)
    return Habit(
        share=1 if is_usual or field.label == field.LABEL_REQUIRED else rng.choice((0.05, 0.3)),
        bits=rng.choice((4, 7, 12, 41 if is_wide else 20)),
        words=rng.choice((1, 2, 3, 10)),
        elements=rng.choice((4, 16, 100) if is_number else (2, 4, 12)),
    )


def scalar(rng: random.Random, field: Any) -> object:
    habit = habit_of(field)
    if field.type == field.TYPE_STRING:
        return words(rng, 1, habit.words)
    if field.type == field.TYPE_BYTES:
        return rng.randbytes(16 * rng.randint(1, habit.words))
    if field.type == field.TYPE_BOOL:
        return rng.random() < 0.7
    if field.type == field.TYPE_ENUM:
        return rng.choice(field.enum_type.values).number
    if field.type in (field.TYPE_FLOAT, field.TYPE_DOUBLE):
        return round(rng.uniform(0, 1000), habit.bits - 4)
    is_signed = field.type in (field.TYPE_SINT32, field.TYPE_SINT64)
    return rng.getrandbits(habit.bits) * (rng.choice((-1, 1)) if is_signed else 1)


def chosen_fields(rng: random.Random, descriptor: Any, may_nest: bool) -> list[Any]:
    """Return the fields that one message sets, with one case of each oneof."""
    allowed = [f for f in descriptor.fields if may_nest or not f.message_type]
    fields = [f for f in allowed if not f.containing_oneof and rng.random() < habit_of(f).share]
    for oneof in descriptor.oneofs:
        cases = [f for f in allowed if f.containing_oneof is oneof] or list(oneof.fields)
        # A few cases are far more frequent than the rest, as words are in a text.
        fields += rng.choices(cases, [1 / rank for rank in range(1, len(cases) + 1)])
    return fields


def fill_field(rng: random.Random, message: Any, field: Any, budget: float) -> None:
    member = getattr(message, field.name)
    if field.label != field.LABEL_REPEATED:
        if field.message_type:
            fill(rng, member, budget)
        else:
            setattr(message, field.name, scalar(rng, field))
        return
    n = rng.randint(1, habit_of(field).elements)
    for _ in range(n):
        if not field.message_type:
            member.append(scalar(rng, field))
        elif not field.message_type.GetOptions().map_entry:
            fill(rng, member.add(), budget / n)
        else:
            key, value = field.message_type.fields
            if value.message_type:
                fill(rng, member[scalar(rng, key)], budget / n)
            else:
                member[scalar(rng, key)] = scalar(rng, value)


def fill(rng: random.Random, message: Any, budget: float) -> None:
    """Fill a message. The well-known types get only values that JSON can express."""
    message.SetInParent()
    name = message.DESCRIPTOR.full_name
    if name == "google.protobuf.Timestamp":
        message.FromMilliseconds(time_ms(rng))
    elif name == "google.protobuf.Duration":
        message.FromMilliseconds(rng.randrange(60_000))
    elif name == "google.protobuf.Any":
        # Results are compared by these bytes, so no field is zero: a writer may omit that or not.
        message.Pack(duration_pb2.Duration(seconds=rng.randint(1, 60), nanos=500_000_000))
    else:
        fields = chosen_fields(rng, message.DESCRIPTOR, may_nest=budget > 1)
        nested = sum(1 for field in fields if field.message_type)
        for field in fields:
            fill_field(rng, message, field, (budget - 1) / max(nested, 1.5))


class SeededInputs(Inputs):
    """Each field of the Box is a shape: a list of about ROW_BYTES."""

    def titles(self) -> dict[str, str]:
        return {field.name: field.message_type.name for field in self.box.DESCRIPTOR.fields}

    def binary(self, shape: str) -> bytes:
        rng, box, size = random.Random(1), self.box(), 0
        while size < ROW_BYTES:
            element = getattr(box, shape).add()
            fill(rng, element, BUDGET)
            size += element.ByteSize() + 2
        return encode(box)


if __name__ == "__main__":
    codec.main(SeededInputs)
