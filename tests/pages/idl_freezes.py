"""Try what idl/README.md says about freezes, merges, imports and incompatible edits.

    python3 tests/pages/idl_freezes.py
"""
from pathlib import Path

from idl_tree import OPTION, SHOP, Program, add, commit, copied_tree, copies, edited, interface, replace, run, write

CHECK = 'sh clients/frozen/freeze.sh --check'
KEPT = 'sh tests/released/kept.sh'
SHAPES = 'sh tests/released/shapes.sh build/release'
LAND = 'git branch -f main'
# A text of the shop's interface, its replacement, and the complaint.
BREAKS = [
    ('price_min = 2', 'lowest = 2', 'ListPetsRequest.price_min was removed or renamed'),
    ('price_min = 2', 'price_min = 2 [json_name = "from"]', 'name in JSON from priceMin to from'),
    ('PetStatus status = 6', 'string status = 6', 'type from petstore.v1.PetStatus to string'),
    ('PetStatus status = 6', 'repeated PetStatus status = 6', 'to repeated petstore.v1.PetStatus'),
    ('PetStatus status = 6;', 'oneof state { PetStatus status = 6; }', 'oneof from none to state'),
    (' AVAILABLE = 1', ' AVAILABLE = 999', 'PetStatus.AVAILABLE has changed its number from 1 to 999'),
    ('rpc GetPet(', 'rpc ReadThePet(', 'the method petstore.v1.Petstore.GetPet was removed'),
    ('returns (GetPetReply)', 'returns (stream GetPetReply)', 'to stream petstore.v1.GetPetReply'),
    ('c_prefix) = "petstore"', 'c_prefix) = "pets"', 'c_prefix from petstore to pets'),
]


def check_edits(crates: Path) -> None:
    run('make freeze')
    commit()
    run(LAND)
    released, kept = Program('crates', 'Crate'), copies('crates')
    add(crates, 'Crate', '// A comment needs no freeze.')
    released.check()
    run(CHECK)
    add(crates, 'Crate', 'string typo = 2;')
    released.check()
    run(CHECK, str(crates), fails=True)
    text = crates.read_text()
    run(f'make freeze && {CHECK}')
    assert crates.read_text() == text

    # An unreleased field may change or go, even after a commit.
    commit()
    replace(crates, 'string typo = 2;', 'bytes label = 2;')
    run('make freeze && git stash -q', 'incompatible')
    released.check()
    replace(crates, 'string typo = 2;', '')
    run('make freeze', 'incompatible', 'never committed')
    assert len(copies('crates')) == len(kept) + 1
    commit()
    run(f'{LAND} && {KEPT}')


def check_merge(crates: Path) -> None:
    add(crates, 'Lid', 'string colour = 2;')
    run('make freeze')
    commit()
    landed, before = Program('crates', 'Crate'), copies('crates')
    run(f'{LAND} && git reset -q --hard HEAD~')
    [theirs] = set(before) - set(copies('crates'))
    add(crates, 'Crate', 'string label = 2;')
    run('make freeze')
    commit()
    run('git merge --no-commit main')
    landed.check()
    run(CHECK, str(crates), fails=True)
    with edited(theirs, 'colour', 'color'):
        run('make freeze', str(theirs), fails=True)
    run('make freeze')
    assert len(copies('crates')) == len(before) + 2

    # The gate sees a loss that has landed too.
    theirs.unlink()
    commit()
    run(f'{LAND} && {KEPT}', str(theirs), fails=True)
    run(f'git checkout HEAD^2 {theirs} && sed -i 1d tests/released/shapes')
    commit()
    run(f'{LAND} && {KEPT}', 'tests/released/shapes: ', fails=True)
    run('git checkout HEAD~ tests/released/shapes')
    commit()
    run(f'{LAND} && {KEPT}')
    landed.check()


def check_imports(crates: Path) -> None:
    trucks = interface('trucks', f'{OPTION}\nmessage Truck {{\n}}')
    run('make freeze')
    commit()
    run(LAND)

    # A program's rpath still serves when its library begins to need another.
    released = Program('trucks', 'Truck')
    replace(trucks, OPTION, f'import "crates/v1/crates.proto";\n{OPTION}')
    add(trucks, 'Truck', 'crates.v1.Crate load = 1;')
    run('make freeze')
    released.check()
    commit()
    run(LAND)
    released = Program('trucks', 'Truck')
    # The page's command links it too, with no rpath.
    run(f'cc -o build/plain {released.path}.c -Irpcrt/include -Ibuild/gen -Lbuild/release/lib -lrpcrt-trucks -lrpcrt')
    add(crates, 'Crate', 'string owner = 3;')
    run('mv .git build/git && make freeze && mv build/git .git')
    assert len(copies('trucks')) == 3
    released.check()
    commit()
    run(LAND)

    # A copy keeps its symbols, even if its checksum comes out differently.
    run(f'sed -i "s/load = 1/cargo = 1/" {" ".join(map(str, copies("trucks")))}')
    released.check()
    circle = write('idl/crates/v1/circle.proto', 'syntax = "proto3";\nimport "trucks/v1/trucks.proto";\n')
    run('make build/release/lib/librpcrt-crates.so', f'{circle}:2:', 'in a circle', fails=True)
    run(f'rm {circle} && git checkout -q clients')


def check_numbered() -> None:
    """A service from before abi_checksum has only its lines in `shapes`."""
    sacks = interface('sacks', 'message Sack {\n  uint32 grams = 1;\n}')
    released = Program('sacks', 'Sack')
    run(f'{SHAPES} --all', 'sacks__v1__sack__descriptor', fails=True)
    run('echo "sacks__v1__sack__descriptor size=32 grams=1:3,6@24,0" >>tests/released/shapes')
    commit()
    run(f'{LAND} && make freeze && {CHECK} && {SHAPES} --all && test -z "$(git status -s)"', OPTION)
    add(sacks, 'Sack', 'string label = 2;')
    run('mv .git build/git && make freeze', 'sacks__v1__sack__descriptor has changed', 'without git', fails=True)
    run(f'mv build/git .git && make freeze && {CHECK} && {SHAPES} --all')
    released.check()
    commit()
    run(LAND)


def check_breaks(crates: Path) -> None:
    for old, new, complaint in BREAKS:
        with edited(SHOP, old, new):
            run('sh clients/frozen/freeze.sh', complaint, fails=True)
    with edited(SHOP, *BREAKS[0][:2]):
        run('make quick', BREAKS[0][2], fails=True)
    # A break that has landed is still one, and undoing it is none.
    with edited(crates, 'owner = 3', 'owner = 4'):
        commit()
        run(f'{LAND} && make test ONLY=released-idl', 'Crate.owner has changed', fails=True)
    run('make test ONLY=released-idl')


def main() -> None:
    with copied_tree():
        crates = interface('crates', f'{OPTION}\nmessage Crate {{\n  Lid lid = 1;\n}}\n\nmessage Lid {{\n}}')
        check_edits(crates)
        check_merge(crates)
        check_imports(crates)
        check_numbered()
        check_breaks(crates)


if __name__ == '__main__':
    main()
