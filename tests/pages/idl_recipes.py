"""Follow the recipes of idl/README.md in a copy of the built tree, and print what each command costs.

    python3 tests/pages/idl_recipes.py

The copy is a new git repository, whose main branch is the release. A command must print the lines
that the page shows below it. Then this tries what the page only says: the corner cases of a freeze,
and each kind of incompatible edit.
"""
import contextlib
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

SHOP = Path('idl/petstore/v1/petstore.proto')
SHAPES = Path('tests/released/shapes')
# A text of the shop's interface, its replacement, and the complaint.
BREAKS = [
    ('price_min = 2', 'lowest = 2', 'ListPetsRequest.price_min was removed or renamed'),
    ('price_min = 2', 'price_min = 2 [json_name = "from"]', 'name in JSON from priceMin to from'),
    ('PetStatus status = 6', 'string status = 6', 'type from petstore.v1.PetStatus to string'),
    ('PetStatus status = 6', 'repeated PetStatus status = 6', 'to repeated petstore.v1.PetStatus'),
    ('PetStatus status = 6;', 'oneof state { PetStatus status = 6; }', 'oneof from none to state'),
    (' AVAILABLE = 1', ' AVAILABLE = 9', 'PetStatus.AVAILABLE has changed its number from 1 to 9'),
    ('rpc GetPet(', 'rpc ReadPet(', 'the method petstore.v1.Petstore.GetPet was removed'),
    ('returns (GetPetReply)', 'returns (stream GetPetReply)', 'to stream petstore.v1.GetPetReply'),
    # The stored descriptors are older than this field.
    ('age_months = 20', 'age_months = 200', 'Pet.age_months has changed its number'),
]


def run(command: str, *expected: str, fails: bool = False) -> str:
    before = os.times()
    result = subprocess.run(command, shell=True, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            check=False)
    after, output = os.times(), result.stdout
    print(f'{after.elapsed - before.elapsed:4.0f} s, {sum(after[2:4]) - sum(before[2:4]):4.0f} s of CPU,'
          f' {output.count("  GEN "):2} generated, {output.count("  CC "):3} compiled: {command}', flush=True)
    if (result.returncode != 0) != fails or not all(line in output for line in expected):
        sys.exit(f'{output}idl_recipes.py: {command}: ended with {result.returncode}; expected {expected}')
    return output


def replace(path: Path, old: str, new: str) -> None:
    text = path.read_text()
    assert text.count(old) == 1, f'update idl/README.md or this script: {path} has this {text.count(old)} times: {old}'
    path.write_text(text.replace(old, new))


@contextlib.contextmanager
def edited(old: str, new: str) -> Iterator[None]:
    text = SHOP.read_text()
    replace(SHOP, old, new)
    yield
    SHOP.write_text(text)


def apply(diff: str) -> None:
    for part in re.split(r'(?m)^--- ', diff)[1:]:
        name, _, hunks = part.partition('\n')
        for hunk in filter(None, re.split(r'@@.*\n', hunks)):
            lines = [f'{line:1}\n' for line in hunk.splitlines()]
            replace(Path(name), ''.join(line[1:] for line in lines if line[0] == ' '),
                    ''.join(line[1:] for line in lines))


def start(command: str, stack: contextlib.ExitStack) -> None:
    server = stack.enter_context(subprocess.Popen(shlex.split(command)))
    stack.callback(server.terminate)
    while not Path(command.partition('ipc://')[2]).exists():
        assert server.poll() is None, command
        time.sleep(0.01)


def type_session(session: str) -> None:
    with contextlib.ExitStack() as stack:
        for step in re.split(r'(?m)^\$ ', session)[1:]:
            command, *expected = step.splitlines()
            if command.endswith(' &'):
                start(command[:-2], stack)
            else:
                output = run(command, *expected, fails='has changed' in step)
                assert not re.search(r'CC +release/obj/(rpcrt|services/kv|gen/kv)/', output), output


def follow(page: str) -> None:
    for name, language, text in re.findall(r'(?ms)(?:`([\w/.]+)`:\n\n)?^```(\w*)\n(.*?)^```$', page):
        if language == 'diff':
            apply(text)
        elif language:
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_text(text)
        else:
            type_session(text)


def check_service() -> None:
    for file in 'idl/shipping/v1/shipping.proto', 'services/shipping/handlers.c':
        run(f'sh tests/runner/quick.sh --suites {file}', 'contract-shipping')
    run('make format-check LINT_ONLY="$(git status -su | cut -c 4- | xargs)" && sh tests/lint/links.sh')
    Path('services/shipping/README.md').write_text('# Shipping\n\nParcels go by bicycle.\n')
    run('make install PREFIX=$PWD/build/usr && cat build/usr/share/man/man8/shippingd.8', 'by bicycle')
    run('cc -o build/quote build/quote.c'
        ' $(PKG_CONFIG_PATH=build/usr/lib/pkgconfig pkg-config --cflags --libs rpcrt-shipping)')


def frozen() -> list[Path]:
    return sorted(Path('clients/frozen/petstore').iterdir(), key=lambda folder: int(folder.name))


def check_freezes() -> None:
    """Edit again before the release, and after it."""
    versions = frozen()
    run('git add -A && git commit -qm recipes')
    replace(SHOP, 'age_months = 20;', 'age_months = 20; uint32 legs = 21;')
    run('make freeze', 'idl/petstore needs no freeze')
    assert frozen() == versions
    assert SHAPES.read_text().startswith(run(f'git show main:{SHAPES}')) and ' legs=21' in SHAPES.read_text()

    run('git commit -qam legs && git checkout -qB main')
    released = SHOP.read_text()
    replace(SHOP, 'legs = 21;', 'legs = 21; uint32 wings = 22;')
    run('git commit -qam wings')
    run('mv .git build/git && make freeze', 'without git', fails=True)
    run('mv build/git .git && git rev-parse HEAD >.git/shallow && make freeze', 'no commit has', fails=True)
    assert run('rm .git/shallow && git status -s') == ''
    run('make freeze')
    assert frozen()[:-1] == versions
    assert (frozen()[-1] / SHOP.relative_to('idl')).read_text() == released


def check_breaks() -> None:
    for old, new, complaint in BREAKS:
        with edited(old, new):
            run('sh clients/frozen/freeze.sh petstore', complaint, fails=True)
    with edited(*BREAKS[0][:2]):
        run('make quick', BREAKS[0][2], fails=True)

    # A break that was committed is still one, and undoing it is none.
    run('git add -A && git commit -qm frozen')
    with edited('wings = 22', 'wings = 23'):
        run('git commit -qam break && make test ONLY=released-idl', 'Pet.wings has changed', fails=True)
    run('make test ONLY=released-idl')
    with edited('c_prefix) = "petstore"', 'c_prefix) = "pets"'):
        run('make freeze', 'such as a new c_prefix', fails=True)
    run(f'git diff --exit-code {SHAPES}')


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        run(f'sh tests/runner/copy.sh {folder}')
        os.chdir(folder)
        for name in 'BUILD', 'VARIANT', 'O', 'SINCE', 'MATRIX', 'ALL', 'WIDE':
            os.environ.pop(name, None)
        os.environ.update(PACKAGES='no', WERROR='1', GIT_CONFIG_GLOBAL=os.devnull)
        run('git init -qb main && git config user.name test && git config user.email test@example.org')
        run('git add -A && git commit -qm release && git checkout -qb edit')
        run('make -j$(nproc) build-all build/release/tests/contract-petstore build/release/tests/contract-payment')
        follow(Path('idl/README.md').read_text())
        check_service()
        check_freezes()
        check_breaks()


if __name__ == '__main__':
    main()
