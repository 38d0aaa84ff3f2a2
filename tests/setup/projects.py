"""Build projects against an installed rpcrt, with the build files that the pages give.

    projects.py PREFIX [CHECK...]

The checks `make`, `cmake`, `cmake-ninja` and `meson` edit, add and remove imports. After each step,
the result must be that of a clean build, and only the affected files may have been written.
`export` installs a client library, and calls through it from a second project.
To try another CMake or Meson, put it first on the PATH.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple, Optional

TOP = Path(__file__).resolve().parents[2]
SYSTEMS = ['make', 'cmake', 'cmake-ninja', 'meson']
CMAKE_HEAD = 'cmake_minimum_required(VERSION 3.10)\nproject(test C)\n'

MAIN = r'''#include "job.rpc.h"
#include <stdio.h>

int
main(void)
{
    Job job = JOB__INIT;

    return printf("%d %zu\n", (int)job.kind, job_proto.descriptor_size) < 0;
}
'''


def enum(name: str, first: int) -> str:
    return f'enum {name} {{ {name}_{first} = {first}; {name}_9 = 9; }}'


def job(kind: str, *imports: str) -> str:
    """Return a message whose default is the first value of the enum `kind`."""
    lines = ''.join(f'import "{stem}.proto"; ' for stem in imports)
    return lines + f'message Job {{ optional {kind} kind = 1; }}'


class Step(NamedTuple):
    name: str
    edits: dict[str, Optional[str]]  # None deletes a file
    rebuilt: Optional[set[str]]  # None if the build must fail


STEPS = [
    Step('first build', {'mode': enum('Mode', 1), 'level': enum('Level', 1), 'job': job('Mode', 'mode'),
                         'other': ''}, {'mode', 'level', 'job', 'other'}),
    Step('edit an import', {'mode': enum('Mode', 2)}, {'mode', 'job'}),
    Step('add an import', {'job': job('Level', 'mode', 'level')}, {'job'}),
    Step('edit the added import', {'level': enum('Level', 3)}, {'level', 'job'}),
    Step('delete an imported file', {'mode': None}, None),
    Step('remove its import', {'job': job('Level', 'level')}, {'job'}),
]


def run(folder: Path, command: str, fails: bool = False) -> str:
    done = subprocess.run(command, shell=True, cwd=folder, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if (done.returncode != 0) != fails or 'CMake Warning' in done.stdout:
        sys.exit(f"{done.stdout}\nprojects: {folder.name}: '{command}' exits with {done.returncode}")
    return done.stdout


def expect(what: str, got: object, wanted: object) -> None:
    if got != wanted:
        sys.exit(f'projects: {what}: got {got}, expected {wanted}')


def write(path: Path, text: str) -> None:
    """Write a file, unless it has that text already."""
    path.parent.mkdir(parents=True, exist_ok=True)
    if not path.exists() or path.read_text() != text:
        path.write_text(text)


def block(page: str, word: str) -> str:
    """Return a page's first code block that contains `word`."""
    text = (TOP / 'rpcrt/docs' / page).read_text()
    return str(next(code for code in re.findall(r'^```\w*\n(.*?)^```$', text, re.M | re.S) if word in code))


class Project:
    """A folder with .proto files and main.c, which one of SYSTEMS builds."""

    def __init__(self, parent: Path, system: str) -> None:
        self.system = system
        self.folder = parent / system
        self.out = self.folder if system == 'make' else self.folder / 'out'
        self.library = {'mode', 'other'}  # with CMake, these files belong to another target
        write(self.folder / 'main.c', MAIN)

    def stems(self) -> set[str]:
        return {path.stem for path in self.folder.glob('*.proto')}

    def edit(self, edits: dict[str, Optional[str]]) -> None:
        for stem, text in edits.items():
            if text is None:
                (self.folder / f'{stem}.proto').unlink()
            else:
                write(self.folder / f'{stem}.proto', f'syntax = "proto2"; {text}\n')

    def cmake_lists(self) -> str:
        lines = ['find_package(rpcrt REQUIRED)', 'add_executable(main main.c)',
                 'add_library(common STATIC "")', 'target_link_libraries(main common)']
        for target, stems in ('common', self.stems() & self.library), ('main', self.stems() - self.library):
            protos = ' '.join(f'{stem}.proto' for stem in sorted(stems))
            lines.append(f'rpcrt_generate(TARGET {target} PROTOS {protos} OPTIONS openapi)')
        return CMAKE_HEAD + '\n'.join(lines) + '\n'

    def prepare(self) -> str:
        """Write the build file for today's .proto files, and return the command that builds."""
        if self.system == 'make':
            write(self.folder / 'Makefile', block('tutorial.md', 'libshared.a'))
            return 'make -j4 SHARED= main'
        if self.system == 'meson':
            rules = block('building.md', 'custom_target').split('\n', 1)[1].split('executable(')[0]
            rules = rules.replace("['hello.proto']", str(sorted(f'{stem}.proto' for stem in self.stems())))
            write(self.folder / 'meson.build',
                  f"project('test', 'c')\n{rules}executable('main', 'main.c', hello, dependencies: rpcrt)\n")
            return '{ [ -d out ] || meson setup out; } && ninja -j2 -C out'
        write(self.folder / 'CMakeLists.txt', self.cmake_lists())
        generator = 'Ninja' if self.system == 'cmake-ninja' else 'Unix Makefiles'
        return f'([ -d out ] || {{ mkdir out && cd out && cmake -G "{generator}" ..; }}) && cmake --build out -- -j2'

    def times(self) -> dict[Path, int]:
        return {path: path.stat().st_mtime_ns for path in self.out.rglob('*.[cho]')}

    def build(self) -> set[str]:
        """Build, and return the stems of the .proto files whose code was generated or compiled."""
        before = self.times()
        run(self.folder, self.prepare())
        written = {path.name.split('.')[0].split('_')[-1]
                   for path, time in self.times().items() if before.get(path) != time}
        return written & self.stems()

    def result(self) -> tuple[str, dict[str, set[int]]]:
        """Return the program's output, and hashes of the generated headers."""
        return run(self.out, './main'), {
            stem: {hash(path.read_text()) for path in self.out.rglob(f'{stem}.*.h')} for stem in self.stems()}


def clean_result(parent: Path, steps: list[Step]) -> object:
    """Return the result of one build in an empty folder, after all these steps."""
    project = Project(parent / 'clean', 'make')
    for step in steps:
        project.edit(step.edits)
    project.build()
    result = project.result()
    shutil.rmtree(project.folder)
    return result


def check_steps(parent: Path, projects: list[Project]) -> None:
    for done, step in enumerate(STEPS, 1):
        print(f'projects: {step.name}', flush=True)
        wanted = clean_result(parent, STEPS[:done]) if step.rebuilt else None
        for project in projects:
            what = f'{project.system}: {step.name}'
            project.edit(step.edits)
            if step.rebuilt is None:
                output = run(project.folder, project.prepare(), fails=True)
                expect(f'{what}: protoc complains', 'mode.proto: File not found' in output, True)
                continue
            rebuilt = project.build()
            expect(f'{what}: the result', project.result(), wanted)
            expect(f'{what}: the rebuilt files', rebuilt, step.rebuilt)
            expect(f'{what}: a second build', project.build(), set())


def check_move(project: Project) -> None:
    """A file that moves to another CMake target leaves no headers behind that hide its current ones."""
    if tuple(map(int, re.findall(r'\d+', run(project.folder, 'cmake --version'))[:2])) >= (3, 19):
        project.library.add('level')
        project.edit({'level': enum('Level', 4)})
        project.build()
        expect(f'{project.system}: the default after a move', project.result()[0].split()[0], '4')
        expect(f'{project.system}: copies of a moved header', len(list(project.out.rglob('level.pb-c.h'))), 1)


def check_export(parent: Path) -> None:
    """Build the page's library as one C99 unit, with rpcrt_generate() in a subfolder, and use it."""
    library, user = parent / 'library', parent / 'user'
    lists = block('building.md', 'install(EXPORT')
    generate = next(line for line in lists.splitlines() if line.startswith('rpcrt_generate'))
    write(library / 'CMakeLists.txt',
          CMAKE_HEAD + 'find_package(rpcrt REQUIRED)\nadd_compile_options(-std=c99 -Wall -Werror)\n'
          'set(CMAKE_UNITY_BUILD ON)\nset(CMAKE_UNITY_BUILD_BATCH_SIZE 0)\n' +
          lists.replace(generate, 'add_subdirectory(idl)').replace('(hello)', '(hello "")'))
    write(library / 'helloConfig.cmake', block('building.md', 'find_dependency'))
    write(library / 'idl/CMakeLists.txt', generate.replace('hello.proto', 'hello.proto bench/echo.proto'))
    write(library / 'idl/hello.proto', block('tutorial.md', 'package hello;'))
    write(library / 'idl/bench/echo.proto', (TOP / 'tests/bench/echo.proto').read_text())
    run(library, 'mkdir out && cd out && cmake -DCMAKE_INSTALL_PREFIX="$PWD/installed" .. && make -j2 install')
    # Nothing that is installed may refer to where it was built or installed.
    (library / 'out/installed').rename(parent / 'moved')
    shutil.rmtree(library)

    write(user / 'call.c', (TOP / 'tests/setup/call.c').read_text())
    write(user / 'CMakeLists.txt', CMAKE_HEAD + 'find_package(hello REQUIRED)\n'
          'add_executable(call call.c)\ntarget_link_libraries(call hello::hello)\n')
    run(user, 'cmake -DCMAKE_PREFIX_PATH="$PWD/../moved" . && make')
    expect('a call through the installed library', run(user, './call inproc://call'), 'hello\n')
    print('projects: a second project calls through an installed library')


def main() -> None:
    prefix = Path(sys.argv[1]).resolve()
    checks = sys.argv[2:] or SYSTEMS + ['export']
    expect('unknown checks', set(checks) - {*SYSTEMS, 'export'}, set())
    for name in 'MAKEFLAGS', 'MFLAGS', 'MAKELEVEL':
        os.environ.pop(name, None)
    os.environ.update(PATH=f"{prefix}/bin:{os.environ['PATH']}", PKG_CONFIG_PATH=f'{prefix}/lib/pkgconfig',
                      CMAKE_PREFIX_PATH=str(prefix))
    # The folder's name has a space, which protoc doesn't escape in dependency files.
    with tempfile.TemporaryDirectory(prefix='rpcrt projects ') as folder:
        projects = [Project(Path(folder), system) for system in SYSTEMS if system in checks]
        if projects:
            check_steps(Path(folder), projects)
        for project in projects:
            if project.system.startswith('cmake'):
                check_move(project)
        if 'export' in checks:
            check_export(Path(folder))


if __name__ == '__main__':
    main()
