"""No git history makes a freeze lose a copy that may have been released.

    python3 tests/pages/idl_histories.py [HISTORY...]

Each history gets a repository with only the scripts and one small interface, and compiles nothing.
idl_freezes.py shows that a copy keeps its programs running.
"""
import os
import shutil
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from idl_tree import OPTION, add, clean_environment, commit, copies, interface, replace, run, write

TOP = Path(__file__).absolute().parents[2]
PLUGIN = Path(os.environ.get('BUILD', TOP / 'build'), 'host/protoc-gen-rpcrt').absolute()
FILES = ('.gitattributes .gitignore clients/frozen/dropped clients/frozen/freeze.sh idl/rpcrt/v1/options.proto'
         ' tests/released/idl.py tests/released/kept.sh tests/released/last.sh tests/runner/quick.sh')
MAKEFILE = f'''build/gen/%.rpc.h: idl/%.proto FORCE
\tmkdir -p build/gen && protoc -Iidl --plugin={PLUGIN} --rpcrt_out=build/gen $<
	sed -n 's|^import "\\(.*\\)";|0:0:idl/\\1|p' $< >build/gen/$*.inputs
FORCE:
'''
CRATES = Path('idl/crates/v1/crates.proto')
DROPPED = Path('clients/frozen/dropped')
FREEZE = 'sh clients/frozen/freeze.sh'
GATE = 'sh tests/released/kept.sh && /usr/bin/python3 -B tests/released/idl.py'
KEPT = 'which may have been released'


def begin(branch: str) -> None:
    run(f'tar -cC {TOP} {FILES} | tar -x && touch tests/released/shapes && git init -qb {branch}')
    write('Makefile', MAKEFILE)
    interface('crates', f'{OPTION}\nmessage Crate {{\n}}\n\n// Far enough for a clean merge.\n\nmessage Lid {{\n}}')
    run(FREEZE)
    commit()


def remote(name: str, branch: str) -> None:
    run(f'git init -q --bare -b {branch} ../{name} && git remote add {name} ../{name} && git push -q {name} HEAD:{branch}')


def freeze(message: str, field: str, *expected: str) -> Path:
    """Add a field, freeze and commit. Return the new copy's folder."""
    before = copies('crates')
    add(CRATES, message, field)
    run(FREEZE, *expected)
    commit()
    [copy] = set(copies('crates')) - set(before)
    return copy.parents[2]


def listed() -> list[Path]:
    return [DROPPED.parent / line for line in DROPPED.read_text().splitlines() if not line.startswith('#')]


def land(branch: str = 'main') -> None:
    """Commit and push, and run the gate in a fresh clone."""
    run(f'git add -A && git commit -q --allow-empty -m freeze && git push -q origin HEAD:{branch}')
    run(f'rm -rf ../gate && git clone -q ../origin ../gate && cd ../gate && {GATE}')


def fork_upgrade() -> None:
    """A fork and its original have both released an edit of one file."""
    begin('main')
    remote('origin', 'main')
    theirs = freeze('Lid', 'string theirs = 1;')
    remote('upstream', 'main')
    run('git reset -q --hard HEAD~')
    ours = freeze('Crate', 'string ours = 1;')
    run('git push -q origin main && git merge -q --no-edit upstream/main')
    for copy, field in (ours, 'ours'), (theirs, 'theirs'):
        replace(CRATES, field, 'renamed')
        run(FREEZE, f'.{field} was removed', fails=True)
        run(f'git checkout -q idl && git rm -qr {copy} && ! ({GATE})', str(copy))
        run(FREEZE, f'restored {copy}')
    assert ours.exists() and theirs.exists() and not listed()
    land()


def fork_default(branch: str, is_known: bool) -> None:
    """A fork's default branch has another name than the original's."""
    begin(branch)
    remote('upstream', 'main')
    remote('origin', branch)
    first = freeze('Crate', 'string first = 1;')
    land(branch)
    if is_known and branch != 'master':
        run('git remote set-head origin -a')
    freeze('Crate', 'string second = 2;', *([] if is_known else [f'kept {first}, {KEPT}']))
    land(branch)
    replace(CRATES, 'first', 'renamed')
    run(FREEZE, 'Crate.first was removed' if is_known else f'kept {first}, but', fails=is_known)
    assert first.exists()


def alone(branch: str) -> None:
    """Without a branch called main, a field that hasn't landed can still be renamed."""
    begin(branch)
    run('git checkout -qb edit')
    typo = freeze('Crate', 'string typo = 1;')
    replace(CRATES, 'typo', 'label')
    if branch != 'master':
        run(FREEZE, 'every commit counts as released', 'SINCE=', fails=True)
        run(f'git init -q --bare ../origin && git remote add origin ../origin && git push -q origin {branch}')
    run(FREEZE, f'kept {typo}, but')
    assert listed() == [typo]


def stacked() -> None:
    """Branch b begins at branch a. Both land by merges that no checkout tests."""
    begin('main')
    remote('origin', 'main')
    run('git checkout -qb a')
    a = freeze('Crate', 'string a = 1;')
    run('git branch -m b')  # Nothing shows that a will land by itself.
    freeze('Lid', 'string b = 1;', f'kept {a}, {KEPT}')
    run('git checkout -q main && git merge -q --no-ff --no-edit b~ && git merge -q --no-ff --no-edit b')
    land()
    assert a.exists()
    run(f'git rm -qr {a} && git commit -qm loss && git push -q origin main && {GATE}', str(a), fails=True)


def revert(is_pushed: bool) -> None:
    """An experiment is reverted. Once pushed, it may have landed."""
    begin('main')
    remote('origin', 'main')
    run('git checkout -qb experiment')
    trial = freeze('Crate', 'string trial = 1;')
    if is_pushed:
        run('git push -q origin experiment')
    run('git revert --no-edit HEAD')
    run(GATE, "Run 'make freeze'", fails=True)
    run(FREEZE, str(trial))
    assert trial.exists() == is_pushed and listed() == [trial]
    if is_pushed:
        run(f'git rm -qrf {trial} && {FREEZE} && test ! -e {trial} && git checkout -q HEAD~ {trial}')
    land()

    # The experiment returns and lands, so its copy is guarded again.
    add(CRATES, 'Crate', 'string trial = 1;')
    run(FREEZE)
    assert trial.exists() and not listed()
    land()
    run('git checkout -q main -- idl && git commit -qam break && git push -q origin HEAD:main')
    run(f'git rm -qr {trial} && git commit -qm loss && git push -q origin HEAD:main')
    run(FREEZE, f'restored {trial}', 'Crate.trial was removed', fails=True)


def step_back() -> None:
    """An edit is undone by hand, back to a version that has a copy."""
    begin('main')
    remote('origin', 'main')
    run('git checkout -qb edit')
    freeze('Crate', 'string first = 1;')
    second = freeze('Crate', 'string second = 2;')
    replace(CRATES, 'string second = 2;', '')
    run(f'{GATE} && make -s build/gen/crates/v1/crates.rpc.h && {FREEZE} --check', f'{second}; run', fails=True)
    run(f'{FREEZE} && {FREEZE} --check')
    land()


def revert_import() -> None:
    """A restored copy can't be linked without the folder that it imports."""
    begin('main')
    remote('origin', 'main')
    run('git checkout -qb experiment')
    interface('places', f'{OPTION}\nmessage Place {{}}')
    replace(CRATES, OPTION, f'import "places/v1/places.proto";\n{OPTION}')
    trial = freeze('Crate', 'places.v1.Place place = 1;')
    run('git push -q origin experiment && git revert --no-edit HEAD')
    run(FREEZE, f'{trial} imports idl/places, which is gone', fails=True)
    run(f'git rm -qrf {trial} && {FREEZE} && {FREEZE} --check')
    land()


def dropped_import() -> None:
    """A copy is listed with the one that it imports, and can't stay without it."""
    begin('main')
    interface('trucks', f'import "crates/v1/crates.proto";\n{OPTION}\nmessage Truck {{ crates.v1.Crate load = 1; }}')
    run(FREEZE)
    commit()
    remote('origin', 'main')
    run('git checkout -qb edit')
    before = copies('trucks')
    typo = freeze('Crate', 'string typo = 1;')
    [importer] = [copy.parents[2] for copy in copies('trucks') if copy not in before]
    replace(CRATES, 'typo', 'label')
    for _ in range(2):
        run(FREEZE, f'{importer} imports a copy in')
        assert listed() == [typo, importer]
    commit()
    run(f'git rm -qr {typo}')
    for flag in '', '--check':
        run(f'{FREEZE} {flag}', f'{importer} imports {typo}, which is gone', fails=True)
    run(f'git rm -qr {importer} && {FREEZE} && {FREEZE} --check && test ! -e {importer}')
    land()


def uncommitted() -> None:
    """Of the copies that git has never seen, only the freeze's own are deleted."""
    begin('main')
    [released] = copies('crates')
    add(CRATES, 'Crate', 'string theirs = 1;')
    run(f'{FREEZE} && rm -r build')  # As if it had come with the archive of a later release.
    [theirs] = set(copies('crates')) - {released}
    add(CRATES, 'Crate', 'string typo = 2;')
    run(FREEZE, KEPT)
    replace(CRATES, 'typo', 'label')
    run(FREEZE, KEPT, 'never committed')
    assert theirs.exists() and len(copies('crates')) == 3 and not listed()


def earlier_loss() -> None:
    """An earlier freeze has deleted and listed a released copy. upgrading.md has the remedy."""
    begin('main')
    remote('origin', 'main')
    lost = freeze('Crate', 'string first = 1;')
    freeze('Crate', 'string second = 2;')
    run(f'git rm -qr {lost} && echo crates/{lost.name} >>{DROPPED}')
    land()
    run(f'{FREEZE} && test ! -e {lost}')
    run(f'sed -i /{lost.name}/d {DROPPED} && {FREEZE}', f'restored {lost}')
    land()


def without_git() -> None:
    begin('main')
    typo = freeze('Crate', 'string typo = 1;')
    shutil.rmtree('.git')
    replace(CRATES, 'typo', 'label')
    run(FREEZE, f'{typo} counts as released. If it never was, delete it', fails=True)
    run(f'rm -r {typo} && {FREEZE}')
    run('sh tests/runner/quick.sh', "run 'make test'", fails=True)


def misplaced() -> None:
    """idl/rpcrt is never frozen, so it takes options but no new messages."""
    begin('main')
    own = write('idl/rpcrt/v1/own.proto', 'syntax = "proto3";\npackage own;\n')
    assert str(own) not in run(FREEZE)
    write('idl/rpcrt/v1/quota.proto', 'syntax = "proto3";\nimport "google/protobuf/descriptor.proto";\n'
          'message Quota {}\nextend google.protobuf.MethodOptions { Quota quota = 50001; }\n')
    assert 'quota' not in run(FREEZE)
    replace(own, 'own;', 'own;\nmessage Own {}')
    for flag in '', '--check', '--remind':
        run(f'{FREEZE} {flag}', f'{own} is never frozen', fails=flag != '--remind')
    commit()
    run(FREEZE, f'{own} is never frozen')


HISTORIES: dict[str, Callable[[], None]] = {
    'fork-upgrade': fork_upgrade,
    'fork-master': partial(fork_default, 'master', True),
    'fork-trunk': partial(fork_default, 'trunk', True),
    'fork-unknown': partial(fork_default, 'trunk', False),
    'alone-master': partial(alone, 'master'),
    'alone-trunk': partial(alone, 'trunk'),
    'stacked': stacked,
    'revert': partial(revert, False),
    'revert-pushed': partial(revert, True),
    'revert-import': revert_import,
    'dropped-import': dropped_import,
    'step-back': step_back,
    'uncommitted': uncommitted,
    'earlier-loss': earlier_loss,
    'without-git': without_git,
    'misplaced': misplaced,
}


def main() -> None:
    clean_environment()
    for role in 'AUTHOR', 'COMMITTER':
        os.environ.update({f'GIT_{role}_NAME': 'test', f'GIT_{role}_EMAIL': 'test@example.org'})
    for name in sys.argv[1:] or HISTORIES:
        print(f'== {name}', flush=True)
        with tempfile.TemporaryDirectory() as folder:
            os.mkdir(f'{folder}/tree')
            os.chdir(f'{folder}/tree')
            HISTORIES[name]()


if __name__ == '__main__':
    main()
