"""Build projects against an installed rpcrt, with the build files that the pages give.

    projects.py PREFIX [CHECK...]

The checks `make`, `cmake`, `cmake-ninja` and `meson` edit, add and remove imports. After each step,
the result must be that of a clean build, and only the affected files may have been written.
`export` installs a client library, and calls through it from a second project.
`rpcrt.mk` tries that file's variables, goals and errors.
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
CMAKE_HEAD = 'cmake_minimum_required(VERSION 4.4)\nproject(test C)\n'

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
            write(self.folder / 'Makefile', block('tutorial.md', 'PROTOS'))
            return 'make -j4 SHARED= main'
        if self.system == 'meson':
            rules = block('building.md', 'generator(').split('\n', 1)[1].split('executable(')[0]
            rules = rules.replace("'hello.proto'", str(sorted(f'{stem}.proto' for stem in self.stems())))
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
    project.library.add('level')
    project.edit({'level': enum('Level', 4)})
    project.build()
    expect(f'{project.system}: the default after a move', project.result()[0].split()[0], '4')
    expect(f'{project.system}: copies of a moved header', len(list(project.out.rglob('level.pb-c.h'))), 1)


def check_names(parent: Path, system: str) -> None:
    """Options that rename types reach the plugin. It warns only of a file that no run reads."""
    project = Project(parent / 'names', system)
    project.edit({'job': 'package long.name; message Job {}', 'other': 'message Other {}'})
    command = project.prepare()
    options = 'short_name=long.name:s c_package=other.proto:o c_package=absent.proto:a'
    if system == 'make':
        command = f'make RPCRT_OPTIONS="{options}" gen/job.rpc.h gen/other.rpc.h'
    else:
        write(project.folder / 'CMakeLists.txt', project.cmake_lists().replace('openapi', options))
        write(project.folder / 'main.c', 'int main(void) { return 0; }\n')
    output = run(project.folder, command)
    expect(f'{system}: warnings', set(re.findall("reads no file '(.*)'", output)), {'absent.proto'})
    headers = ''.join(path.read_text() for path in project.out.rglob('*.pb-c.h'))
    expect(f'{system}: the names', set(re.findall(r'typedef struct \w+ (\w+);', headers)), {'S__Job', 'O__Other'})


def check_export(parent: Path) -> None:
    """Build the page's library as one C99 unit, with rpcrt_generate() in a subfolder, and use it."""
    library, user = parent / 'library', parent / 'user'
    lists = block('foreign.md', 'install(EXPORT')
    generate = next(line for line in lists.splitlines() if line.startswith('rpcrt_generate'))
    write(library / 'CMakeLists.txt',
          CMAKE_HEAD + 'find_package(rpcrt REQUIRED)\nadd_compile_options(-std=c99 -Wall -Werror)\n'
          'set(CMAKE_UNITY_BUILD ON)\nset(CMAKE_UNITY_BUILD_BATCH_SIZE 0)\n' +
          lists.replace(generate, 'add_subdirectory(idl)').replace('(hello)', '(hello "")'))
    write(library / 'helloConfig.cmake', block('foreign.md', 'find_dependency'))
    write(library / 'idl/CMakeLists.txt', generate.replace('hello.proto', 'hello.proto bench/echo.proto'))
    write(library / 'idl/hello.proto', block('tutorial.md', 'package hello;'))
    write(library / 'idl/bench/echo.proto', (TOP / 'tests/bench/echo.proto').read_text())
    run(library, 'mkdir out && cd out && cmake -DCMAKE_INSTALL_PREFIX="$PWD/installed" .. && make -j2 install')
    # Nothing that is installed may refer to where it was built or installed.
    (library / 'out/installed').rename(parent / 'moved')
    shutil.rmtree(library)

    write(user / 'call.c', (TOP / 'tests/platforms/call.c').read_text())
    write(user / 'CMakeLists.txt', CMAKE_HEAD + 'find_package(hello REQUIRED)\n'
          'add_executable(call call.c)\ntarget_link_libraries(call hello::hello)\n')
    run(user, 'cmake -DCMAKE_PREFIX_PATH="$PWD/../moved" . && make')
    expect('a call through the installed library', run(user, './call inproc://call'), 'hello\n')
    print('projects: a second project calls through an installed library')


# Only shop.proto is listed. It reaches two files with one name, and files that need no code.
SHOP = {
    'idl/shop.proto': """syntax = "proto3"; package corp.shop; // import "line.proto";
        /* import "block.proto"; */ import /* ; */ public
          'v1/item.proto'; import "google/protobuf/empty.proto"; import "rpcrt/v1/options.proto";
        import "google/api/annotations.proto"; option java_package = "; import \\"text.proto\\" /*";
        service Till { rpc Ring(Item) returns (google.protobuf.Empty); }""",
    'idl/v1/item.proto': 'syntax = "proto3"; package corp.shop; import "v2/item.proto"; message Item { Part p = 1; }',
    'vendor/v2/item.proto': 'syntax = "proto3"; package corp.shop; message Part { int32 n = 1; }',
    'idl/unused.proto': 'not even valid',
    'gen/mine.txt': '',
    'src/answer.h': 'int answer(void);\n',
    'src/answer.c': '#include "answer.h"\nint answer(void) { return ANSWER; }\n',
    'src/main.c': r"""#include "shop.client.h"
        #include "answer.h"
        #include <math.h>
        #include <stdio.h>
        int main(int argc, char **argv) {
            return printf("%s %d %g\n", part__part__descriptor.name, answer(), cbrt(8 * argc)) < 0; }""",
    'user.c': '#include "shop.client.h"\n'
              'int main(int argc, char **argv) { return argc > 1 && sh_till_ring(NULL, NULL, NULL); }\n',
    'check.c': '#include <criterion/criterion.h>\nint answer(void);\nTest(a, b) { cr_assert(answer() == 2); }\n',
}
SHOP_SETTINGS = """PROGRAMS := src/main
TESTS := check
SHARED := src/answer.c
CLIENT_LIBRARY := shop
PROTOS := idl/shop.proto
IMPORT_DIRS := idl vendor
RPCRT_OPTIONS := short_name=corp.shop:sh c_package=v2/item.proto:part,c_package=shop.proto:own
"""


def write_makefile(folder: Path, settings: str) -> None:
    write(folder / 'Makefile', settings + block('tutorial.md', 'PROTOS').splitlines()[-1] + '\n')


def check_make_goals(folder: Path) -> None:
    def files() -> dict[str, int]:
        return {str(path.relative_to(folder)): path.stat().st_mtime_ns
                for path in folder.rglob('*') if path.is_file()}

    def make(arguments: str) -> set[str]:
        """Return the files that make writes, without its own records. Only unused imports may warn."""
        before = files()
        output = run(folder, f'make -j4 LDLIBS=-lm CFLAGS=-DANSWER=1 {arguments}')
        expect(f'make {arguments}: warnings', re.findall('.*warning(?!: Import).*', output), [])
        return {name for name, time in files().items() if before.get(name) != time and '.rpcrt' not in name}

    for name, text in SHOP.items():
        write(folder / name, text)
    write_makefile(folder, SHOP_SETTINGS)
    sources = set(files())
    expect('make -n', (make('-n'), set(files())), (set(), sources))
    expect('the generated files', {name for name in make('') if name.endswith('.rpc.c')},
           {'gen/shop.rpc.c', 'gen/v1/item.rpc.c', 'gen/v2/item.rpc.c'})
    expect('the program', run(folder, 'src/main'), 'corp.shop.Part 1 2\n')
    expect('a second build', make('-q'), set())
    for library in 'libshop.a', '-L. -lshop':
        run(folder, f'cc -Igen -o user user.c {library} $(pkg-config --cflags --libs rpcrt) && '
                    'LD_LIBRARY_PATH=.:$(pkg-config --variable=libdir rpcrt) ./user && rm user')
    expect('server code in the client library', '_serve' in run(folder, 'nm libshop.a libshop.so'), False)

    write(folder / 'src/answer.h', 'int answer(void); /* edited */\n')
    expect('an edited header', make(''), {'src/answer.o', 'src/main.o', 'libshared.a', 'src/main'})
    expect('other LDFLAGS', make('LDFLAGS=-Wl,-rpath,/marked'), {'src/main', 'libshop.so'})
    expect('their effect', run(folder, 'readelf -d src/main libshop.so').count('/marked'), 2)
    output = run(folder, 'make -j4 CFLAGS=-DANSWER=1 test', fails=True)
    expect('a failing test', 'Failing: 1' in output, True)
    run(folder, 'make -j4 CC="cc -DANSWER=2" CFLAGS= test')
    expect('other options', 'gen/shop.actor.c' in make('RPCRT_OPTIONS=actors gen/shop.rpc.h'), True)
    make('clean')
    expect('make clean', set(files()), sources)
    print('projects: rpcrt.mk builds programs, tests and a client library')


def check_make_errors(folder: Path) -> None:
    for name in 'a.proto', 'idl/a.proto':
        write(folder / name, 'syntax = "proto3";')
    write(folder / 'spaced.proto', 'import "a b.proto";')
    write_makefile(folder, 'PROTOS := a.proto\n')
    for arguments, message in [
        ('PROTOS=', 'PROTOS is empty'),
        ('PROTOS=b.proto', 'b.proto is neither here nor in IMPORT_DIRS'),
        ('PROTOS=idl', "idl doesn't end with .proto"),
        ('PROTOS=spaced.proto', "can't handle the file name 'a b.proto'"),
        ('PROTOS=../errors/a.proto', 'add its folder to IMPORT_DIRS'),
        ('PROTOS=idl/a.proto IMPORT_DIRS="idl/.. idl"', 'idl/../a.proto hides idl/a.proto'),
        ('IMPORT_DIRS=nowhere', 'nowhere is not a folder'),
        ('PROGRAMS=absent', "'absent.c'"),
        ('TESTS=test', 'rename the program test'),
        ('SHARED=a.o', 'a.o is not a C or C++ source'),
        ('CLIENT_LIBRARY=shared', 'other than `shared`'),
        ('RPCRT_PACKAGES=rpcrt-absent', 'Check RPCRT_PACKAGES'),
        ('RPCRT_STATIC=1', 'write yes or no'),
        ('RPCRT_OPTIONS=absent', "unknown parameter 'absent'"),
        ('PROTOC=absent', 'absent was not found'),
    ]:
        output = run(folder, f'make {arguments}', fails=True)
        expect(f'make {arguments}', message if message in output else output, message)


def main() -> None:
    prefix = Path(sys.argv[1]).resolve()
    checks = sys.argv[2:] or SYSTEMS + ['export', 'rpcrt.mk']
    expect('unknown checks', set(checks) - {*SYSTEMS, 'export', 'rpcrt.mk'}, set())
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
            if project.system in ('make', 'cmake-ninja'):
                check_names(Path(folder), project.system)
        if 'export' in checks:
            check_export(Path(folder))
        if 'rpcrt.mk' in checks:
            check_make_goals(Path(folder) / 'goals')
            check_make_errors(Path(folder) / 'errors')


if __name__ == '__main__':
    main()
