"""Compare generated code with Python's protobuf, on random schemas and messages.

  run.py DRIVER     SEEDS=N runs N seeds, which TEST_SEED chooses, and SEED=N only one

Each seed gives a schema, in proto3 if it is odd and in proto2 if it is even. Every seventh seed
takes tests/idl/support/json.proto instead, which has each special case of JSON.
"""
from __future__ import annotations

import os
import shutil
import sys
import tempfile
from pathlib import Path
from random import Random

from google.protobuf import json_format
from google.protobuf.message import DecodeError

import driver
from checks import Case
from driver import Failure
from oracle import Oracle
from schema import Schema

N_SEEDS = 7
N_MESSAGES = 150
N_FIXED_MESSAGES = 600


def run_seed(seed: int, program: Path, folder: Path) -> int:
    """Check one schema, and return the number of messages."""
    fixed = seed % N_SEEDS == 0
    if not fixed:
        (folder / 'drawn.proto').write_text(Schema(seed).text(), encoding='utf-8')
    stems = ['support/sample', 'support/json'] if fixed else ['drawn']
    oracle = Oracle(driver.build(program, folder, stems))
    count = N_FIXED_MESSAGES if fixed else N_MESSAGES
    with driver.start(program, folder) as running:
        for index in range(count):
            rng = Random(f'{seed} {index}')
            kind = rng.choice(oracle.types)
            try:
                # In json.proto, two fields have each other's name as their JSON name.
                Case(rng, oracle, running, kind, proto_names=not fixed).check()
            except (Failure, OSError, ValueError, DecodeError, json_format.Error) as error:
                raise Failure(f'message {index}, a {kind.name}: {error!s:.600}') from error
    return count


def chosen_seeds() -> range:
    def setting(name: str, default: int) -> int:
        return int(os.environ.get(name) or default)

    count = setting('SEEDS', N_SEEDS * (10 if os.environ.get('ALL') else 1))
    first = setting('SEED', (setting('TEST_SEED', 1) - 1) * count + 1)
    return range(first, first + (1 if os.environ.get('SEED') else count))


def report(seed: int, failure: Failure, folder: Path) -> None:
    variant = os.environ.get('VARIANT', 'release')
    print(f'run.py: {failure}')
    print(f'run.py: repeat with: make test ONLY=random-codec VARIANT={variant} SEED={seed}')
    if evidence := os.environ.get('TEST_EVIDENCE'):
        shutil.copytree(folder, Path(evidence, f'seed-{seed}'))
        print(f'The schema and the input are beside the logs, in seed-{seed}.')


def main() -> int:
    program = Path(sys.argv[1]).resolve()
    passed = failed = 0
    for seed in chosen_seeds():
        print(f'SEED={seed}', flush=True)
        # Avoid /tmp, where loading a library may be forbidden.
        with tempfile.TemporaryDirectory(prefix='random-codec.', dir=program.parents[1]) as folder:
            try:
                passed += run_seed(seed, program, Path(folder))
            except Failure as failure:
                report(seed, failure, Path(folder))
                failed += 1
    print(f'{passed} passed, {failed} failed')
    return int(failed > 0)


if __name__ == '__main__':
    sys.exit(main())
