"""Check what each path of the codec makes of one random message."""
from __future__ import annotations

import contextlib
import json
from dataclasses import dataclass
from random import Random
from typing import Any

from google.protobuf.message import DecodeError

from driver import Driver, Failure, Results
from oracle import Oracle, json_differences, load_json
from wire import Writer

DAMAGED_SIZE_MAX = 5000


def expect(condition: bool, complaint: str) -> None:
    if not condition:
        raise Failure(complaint)


def shuffled(rng: Random, value: Any) -> Any:
    if isinstance(value, dict):
        return {key: shuffled(rng, value[key]) for key in rng.sample(sorted(value), len(value))}
    return [shuffled(rng, item) for item in value] if isinstance(value, list) else value


def damaged(rng: Random, data: bytes) -> bytes:
    for _ in range(rng.choice([1, 1, 3])):
        start = rng.randrange(len(data) + 1)
        end = start + rng.choice([0, 1, 1, 4, len(data)])
        patch = rng.choice([b'', rng.randbytes(1), b'\x80', b'\xff' * 9, b'"', b'\\'])
        data = data[:start] + patch + data[end:]
    return data


@dataclass
class Case:
    rng: Random
    oracle: Oracle
    driver: Driver
    kind: Any
    proto_names: bool  # JSON with the .proto's own field names is unambiguous

    def run_binary(self, data: bytes) -> Results:
        """Run any bytes, and check that rpcrt's paths agree with each other."""
        results = self.driver.run('binary', self.kind, data)
        expect(results.get('raw-call') == results.get('pack'),
               f'a server and rpcrt_unpack_message() read differently: {results.errors}')
        if 'edited-call' in results:
            expect(results['edited-call'] == results['edited-pack'],
                   'a call changes an edited message')
        return results

    def check_binary(self, data: bytes, results: Results) -> None:
        expected = self.oracle.canonical(self.kind, data)
        for path in ('pack', 'copy'):
            expect(self.oracle.canonical(self.kind, results[path]) == expected,
                   f'{path} changes the message')
        expect(results['call'] == results['pack'], 'a call changes the message')

    def expect_known(self, path: str, output: bytes, known: bytes) -> None:
        expect(output == known or self.oracle.known_part(self.kind, output) == known,
               f'{path} changes the message')

    def check_printing(self, known: bytes, results: Results) -> None:
        expected = self.oracle.to_json(self.kind, known)
        for difference in json_differences(load_json(results['print']), expected):
            raise Failure(f'print: {difference}')
        for path in ['print'] + ['print-verbose'] * self.proto_names:
            self.expect_known(path, self.oracle.from_json(self.kind, load_json(results[path])), known)

    def pythons_json(self, known: bytes) -> bytes:
        """Return the message as JSON, in a random one of the spellings that a parser must accept."""
        rng = self.rng
        value = self.oracle.to_json(
            self.kind, known, use_integers_for_enums=rng.random() < 0.2,
            preserving_proto_field_name=self.proto_names and rng.random() < 0.3)
        # Sort what isn't shuffled, because Python orders a map differently in each run.
        shuffles = rng.random() < 0.5
        return json.dumps(shuffled(rng, value) if shuffles else value, sort_keys=not shuffles,
                          ensure_ascii=rng.random() < 0.5, indent=rng.choice([None, None, None, 1]),
                          separators=rng.choice([None, (',', ':')])).encode()

    def check_parsing(self, known: bytes, text: bytes) -> None:
        self.expect_known('parse', self.driver.run('json', self.kind, text)['parse'], known)
        if len(text) < DAMAGED_SIZE_MAX:  # any result is right, but a crash isn't
            self.driver.run('json', self.kind, damaged(self.rng, text))

    def check_damaged(self, data: bytes) -> None:
        results = self.run_binary(data)
        expected = None
        # Skip proto2, where only rpcrt keeps an unknown enum number in its field.
        if 'pack' in results and self.kind.file.syntax == 'proto3':
            # Let Python reject more: rpcrt doesn't check a value that a later one replaces.
            with contextlib.suppress(DecodeError):
                expected = self.oracle.canonical(self.kind, data)
        expect(expected is None or self.oracle.canonical(self.kind, results['pack']) == expected,
               'Python reads the damaged message differently')

    def check(self) -> None:
        data = Writer(self.rng, self.oracle).message(self.kind)
        known = self.oracle.known_part(self.kind, data)
        results = self.run_binary(data)
        self.check_binary(data, results)
        self.check_printing(known, results)
        self.check_parsing(known, results['print'])
        self.check_parsing(known, self.pythons_json(known))
        # Keep the fields' order but change the spacing, for the parser's guess of the next member.
        self.check_parsing(known, json.dumps(load_json(results['print'])).encode())
        if len(data) < DAMAGED_SIZE_MAX:
            self.check_damaged(damaged(self.rng, data))
