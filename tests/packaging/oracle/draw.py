"""Check the comparisons of rpcrt/test.h against a slow and plain one, on drawn pairs of messages.

    draw.py SEED COUNT

Run it beside the program `compare` and tree_pb2.py; see run.sh. A message is drawn as its JSON,
which lists some fields, also with zeros. Python's protobuf encodes it.
"""
import collections
import itertools
import json
import random
import re
import subprocess
import sys

from google.protobuf import json_format
from google.protobuf.descriptor import FieldDescriptor as Field

sys.path.insert(0, "")
from support.tree_pb2 import Leaf, Tree  # noqa: E402

TYPES = {f"x/{t.DESCRIPTOR.full_name}": t.DESCRIPTOR for t in (Tree, Leaf)}
ANY, WRAPPER = "google.protobuf.Any", "google.protobuf.Int32Value"
IGNORED = ("id Tree.id Leaf.id tree.Leaf.x x leaf nums labels one any kids ID eaf.id leaf.id leaves.x "
           "Tree.leaves.id leaves[0].id leaves[1] leaves[some].x kids[0].leaves.nums[0] tree.id tree.leaf.x "
           "tree.kids[1].id any.id any.(test.tree.Leaf).x weights[1] by_name.id tags[0] nums[some] pick").split()
IGNORED += ['labels["a, b"]', 'by_name["a"].x', 'by_name["]"]']
UNORDERED = "leaves kids anys tags nums Leaf.nums leaves.nums kids[0].leaves tree.kids tag".split()
r = random.Random(int(sys.argv[1]))


def is_map(field):
    return field.message_type is not None and field.message_type.GetOptions().map_entry


def values_of(field):
    """List what a field may hold, with its default first."""
    if field.type == Field.TYPE_BYTES:
        return ["", "AA==", "YQ=="]
    if field.cpp_type in (Field.CPPTYPE_DOUBLE, Field.CPPTYPE_FLOAT):
        return [0.0, 1.5, "NaN"]
    return {Field.CPPTYPE_STRING: ["", "a", "a, b", "]"], Field.CPPTYPE_BOOL: [False, True]}.get(field.cpp_type, [0, 1])


# -- drawing ---------------------------------------------------------------------------------------

def draw_value(field, depth):
    kind = field.message_type
    if kind is None:
        return r.choice(values_of(field))
    if kind.full_name == ANY:
        url = r.choice(list(TYPES))
        return {"@type": url, **draw(TYPES[url], depth + 1)}
    return r.choice([0, 1]) if kind.full_name == WRAPPER else draw(kind, depth + 1)


def draw_field(field, depth):
    if is_map(field):
        key, value = field.message_type.fields
        return {str(draw_value(key, depth)): draw_value(value, depth) for _ in range(r.randint(0, 3))}
    if field.label == Field.LABEL_REPEATED:
        items = [draw_value(field, depth) for _ in range(r.randint(0, 3))]
        return items + items[:r.randint(0, 1)]
    return draw_value(field, depth)


def draw(kind, depth):
    fields = r.sample(list(kind.fields), r.randint(0, max(0, 4 - depth)))
    return {f.name: draw_field(f, depth) for f in fields if f.name != "text" or "one" not in [g.name for g in fields]}


def vary(kind, message, risk, omits, depth=0):
    """Copy a message, with the chance `risk` of each change, and `omits` of leaving a field out."""
    def again(field, value):
        if field.message_type is None or field.message_type.full_name == WRAPPER:
            return draw_value(field, depth) if r.random() < risk else value
        return vary(TYPES.get(value.get("@type"), field.message_type), value, risk, omits, depth + 1)

    new = {name: value for name, value in message.items() if name == "@type"}
    for field in kind.fields:
        value = message.get(field.name)
        if r.random() < risk / 4 and (value is not None or field.containing_oneof is None):
            new[field.name] = draw_field(field, depth)
        elif value is None or r.random() < omits:
            continue
        elif is_map(field):
            new[field.name] = {k: again(field.message_type.fields[1], v) for k, v in value.items()}
        elif field.label == Field.LABEL_REPEATED:
            new[field.name] = [again(field, v) for v in (r.sample(value, len(value)) if r.random() < 0.5 else value)]
        else:
            new[field.name] = again(field, value)
    return new


# -- the plain comparison --------------------------------------------------------------------------

class Oracle:
    """A path is a regular expression for all names of the value that it leads to."""

    def __init__(self, ignored, unordered, listing):
        self.ignored, self.unordered, self.listing = ignored, unordered, listing

    @staticmethod
    def is_named(names, path):
        return any(re.fullmatch(path, name) for name in names)

    def lists(self, field, b):
        if self.listing == "json":
            return field.name in b
        if self.listing == "struct" and field.name in b:
            is_plain = field.label != Field.LABEL_REPEATED and not field.has_presence
            return b[field.name] != values_of(field)[0] if is_plain else b[field.name] not in ([], {}) or field.has_presence
        return self.listing is None

    def same_values(self, field, a, b, path):
        kind = field.message_type
        if a is None or b is None or kind is None or kind.full_name == WRAPPER:
            return a == b
        if kind.full_name == ANY:
            if a["@type"] != b["@type"]:
                return False
            kind = TYPES[a["@type"]]
            path += f"(?:{re.escape(f'.({kind.full_name})')})?"
        return self.same(kind, a, b, path)

    def same_items(self, field, pairs, path):
        return all(self.is_named(self.ignored, path + re.escape(step)) or
                   self.same_values(field, a, b, f"{path}(?:{re.escape(step)})?") for step, a, b in pairs)

    def same_fields(self, field, a, b, path):
        if is_map(field):
            key, value = field.message_type.fields
            a, b, form = a or {}, b or {}, '["{}"]' if key.type == Field.TYPE_STRING else "[{}]"
            return self.same_items(value, [(form.format(k), a.get(k), b.get(k)) for k in {*a, *b}], path)
        if field.label != Field.LABEL_REPEATED:
            default = None if field.has_presence else values_of(field)[0]
            return self.same_values(field, default if a is None else a, default if b is None else b, path)
        a, b = a or [], b or []
        if not self.is_named(self.unordered, path):
            return self.same_items(field, [(f"[{i}]", *both) for i, both in enumerate(itertools.zip_longest(a, b))], path)
        if self.is_named(self.ignored, path + r"\[some\]"):
            return True
        fits = [[self.same_values(field, x, y, path + r"(?:\[some\])?") for y in b] for x in a]
        return len(a) == len(b) and any(all(row[j] for row, j in zip(fits, order))
                                        for order in itertools.permutations(range(len(b))))

    def same(self, kind, a, b, outer):
        for field in kind.fields:
            path = rf"(?:(?:{outer}|(?:(?:test\.)?tree\.)?{kind.name})\.)?{field.name}"
            if (self.lists(field, b) and not self.is_named(self.ignored, path) and
                    not self.same_fields(field, a.get(field.name), b.get(field.name), path)):
                return False
        return True


# -- running ---------------------------------------------------------------------------------------

def encode(message):
    return json_format.ParseDict(message, Tree()).SerializeToString().hex()


def run(cases):
    with open("cases", "w") as file:
        for oracle, as_json, a, b in cases:
            print(int(oracle.listing is not None), r.choice([" ", ",", ", "]).join(oracle.ignored),
                  " ".join(oracle.unordered), encode(a), json.dumps(b) if as_json else encode(b), sep="|", file=file)
    subprocess.run(["./compare"], check=True)
    with open("reports") as file:
        return file.read().splitlines()


def draw_case():
    listing = r.choice([None, None, "json", "json", "struct"])
    oracle = Oracle(r.sample(IGNORED, r.randint(0, 5)), r.sample(UNORDERED, r.randint(0, len(UNORDERED))), listing)
    a = draw(Tree.DESCRIPTOR, 0)
    if r.random() < 0.3:  # many similar items, so that the first partner that fits may be the wrong one
        a["leaves"] = [{"id": r.choice("ab"), "x": r.choice([0.0, 1.5])} for _ in range(4)]
    b = vary(Tree.DESCRIPTOR, a, r.choice([0, 0.05, 0.2]), 0.3 if listing else 0)
    return oracle, listing == "json" or (listing is None and r.random() < 0.5), a, b


def main():
    cases = [draw_case() for _ in range(int(sys.argv[2]))]
    tally, again, paths = collections.Counter(), [], []
    for (oracle, as_json, a, b), report in zip(cases, run(cases), strict=True):
        is_same = oracle.same(Tree.DESCRIPTOR, a, b, "tree")
        tally[oracle.listing, is_same] += 1
        if is_same != (report == ""):
            sys.exit(f"the oracle says {is_same}, and rpcrt '{report}':\n{vars(oracle)}\n{json.dumps(a)}\n{json.dumps(b)}")
        path = report.partition(" is ")[0]
        if report:
            again.append((Oracle([*oracle.ignored, path], oracle.unordered, oracle.listing), as_json, a, b))
            paths.append(path)
    for path, report in zip(paths, run(again), strict=True):
        if report.startswith(f"{path} is "):
            sys.exit(f"ignoring the path of this failure has no effect: {report}")
    print(f"the oracle agrees, by listing and verdict: {dict(tally)}")
    if len(tally) < 6:
        sys.exit("some kind of case was never drawn")


main()
