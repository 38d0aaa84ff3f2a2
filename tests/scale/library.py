"""Build, install and upgrade a library of many files, against an installed rpcrt.

    library.py PREFIX SYSTEM:FILES...

SYSTEM is make, cmake, cmake-make or meson. The upgrade adds a field, and removes three files in four.
So the two versions also show how the build's plan and an idle build grow with the schema.
To save time, a stand-in compiles the many files, and only the service in till.proto has real code.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import schema

MANUAL = (Path(__file__).resolve().parents[2] / 'rpcrt/docs/building.md').read_text()
# Ninja and CMake may write these in any build.
RECORDS = {'.ninja_deps', '.ninja_log', 'compiler_depend.internal', 'compiler_depend.make'}

# It writes an empty object, and lists the headers that most objects depend on.
COMPILER = r'''#!/bin/sh
for word; do
    case ${before:-} in -o) object=$word ;; -MF) rules=$word ;; esac
    case $word in *_setting_*.c | *root.*.c) source=$word ;; esac
    before=$word
done
[ -n "${source:-}" ] || exec cc "$@"
stem=${source%.*.c}
case $source in *.in.c) stem=api.stamp.p/${stem#*.p/} stem=${stem%.*} ;; esac
common=${stem%%acme/*} headers="$stem.rpc.h $stem.pb-c.h"
case $stem in *root) ;; *) headers="$headers ${common}common.pb-c.h" ;; esac
echo "$object: $source $headers" >"$rules"
case " $* " in *" -MP "*) printf '%s:\n' $headers >>"$rules" ;; esac
exec cp "${0%/*}/empty.o" "$object"
'''

# It rejects a command that has a word for each of 120 files. Linux only does so at 128 KiB.
SHELL = '''#!/bin/sh
[ "${#2}" -lt 7000 ] || { printf 'this command is too long: %.300s\\n' "$2" >&2; exit 1; }
exec /bin/sh "$@"
'''

MAIN = r'''#include "till.client.h"
#include "till.server.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
ring(void *self, struct rpcrt_ctx *ctx, const S__Common *request, S__Common *reply)
{
    reply->f1 = request->f1 + 1;
    return RPCRT_OK;
}

int
main(void)
{
    static const struct s_till_service service = {.ring = ring};
    S__Common request = S__COMMON__INIT;
    const S__Common *reply;
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    request.f1 = 41;
    return rpcrt_server_new(NULL, &server) || s_till_serve(server, &service, NULL) ||
           rpcrt_server_listen(server, "inproc://till", NULL) || rpcrt_channel_new("inproc://till", NULL, &channel) ||
           rpcrt_call_new(channel, 60000, &call) || s_till_ring(call, &request, &reply) ||
           printf("%d %u\n", reply->f1, s__common__descriptor.n_fields) < 0;
}
'''


def expect(what: str, got: object, wanted: object) -> None:
    if got != wanted:
        sys.exit(f'scale: {what}: got {str(got)[:1000]}, expected {str(wanted)[:1000]}')


def block(word: str) -> str:
    """Return the manual's first code block that contains `word`."""
    return str(next(code for code in re.findall(r'^```\w*\n(.*?)^```$', MANUAL, re.M | re.S) if word in code))


def times_of(folder: Path) -> dict[Path, int]:
    return {path: path.lstat().st_mtime_ns for path in folder.rglob('*') if not path.is_dir()}


class Project:
    """A folder with the schema, which installs libapi in to/."""

    configure = ''
    build = 'make -j2'
    install = 'make install PREFIX="$PWD/to"'
    headers = 'to/include/api'

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.protos: list[str] = []
        self.seconds = 0.0
        folder.mkdir()
        for name, text in ('stand-in', COMPILER), ('strict-sh', SHELL), ('main.c', MAIN):
            (folder / name).write_text(text)
            (folder / name).chmod(0o755)
        schema.write(folder / 'till.proto', 'service Till { rpc Ring(Common) returns (Common); }', ['common.proto'])
        self.run('cc -c -o empty.o -xc /dev/null')

    def run(self, command: str) -> str:
        """Return a command's output, and keep its CPU time. It prints a dot now and then, to look alive."""
        before = sum(os.times()[2:4])
        with tempfile.TemporaryFile('w+') as log:
            child = subprocess.Popen(command, shell=True, cwd=self.folder, stdout=log, stderr=log,
                                     env={**os.environ, 'STAND_IN': str(self.folder / 'stand-in')})
            size = 0
            while child.returncode is None:
                try:
                    child.wait(60)
                except subprocess.TimeoutExpired:
                    if size < (size := os.fstat(log.fileno()).st_size):
                        print('.', flush=True)
            log.seek(0)
            output = log.read()
        self.seconds = sum(os.times()[2:4]) - before
        if child.returncode != 0 or re.search('^(rpcrt(.mk)?: warning|CMake Warning)', output, re.M):
            sys.exit(f"{output[-3000:]}\nscale: '{command}' warns, or fails with {child.returncode}")
        return output

    def step(self, name: str, command: str) -> None:
        self.run(command)
        print(f'scale: {self.folder.name}, {len(self.protos)} files: {name}: {self.seconds:.2f} s of CPU', flush=True)

    def describe(self, version: int) -> None:
        """Write the build file."""
        (self.folder / 'Makefile').write_text(
            f'CLIENT_LIBRARY := api\nLIBRARY_VERSION := {version}\nPROTOS := {" ".join(self.protos)}\n'
            f'CC := $(STAND_IN)\nCFLAGS := -O0\n{"SHELL := ./strict-sh" if len(self.protos) < 200 else ""}\n'
            'include $(shell pkg-config --print-errors --variable=makefile rpcrt)\n')

    def plan_size(self) -> int:
        """Return the bytes of all rules and their prerequisites."""
        return int(self.run('make -pq libapi.a | wc -c'))

    def check_dry_run(self) -> None:
        before = times_of(self.folder)
        self.run('make -n all install && ! make -q')
        expect('files that a dry run writes', times_of(self.folder).items() - before.items(), set())

    def check_installation(self) -> None:
        installed = self.folder / self.headers
        expect('headers that are not installed', {name.replace('.proto', '.client.h') for name in self.protos} -
               {str(path.relative_to(installed)) for path in installed.rglob('*.client.h')}, set())

    def release(self, version: int, files: int) -> tuple[int, float]:
        """Build, install and use a version. Return the plan's size, and an idle build's CPU time."""
        shutil.rmtree(self.folder / 'acme', ignore_errors=True)
        schema.long_files(self.folder, files - 3)
        schema.write(self.folder / 'common.proto', schema.message('Common', count=7 + version))
        self.protos = ['root.proto', 'common.proto', 'till.proto'] + [f'{schema.LONG}{i}.proto' for i in range(files - 3)]
        self.describe(version)
        if self.configure:
            self.step('configure', self.configure)
        else:
            self.check_dry_run()
        self.step('build', self.build)
        before = times_of(self.folder)
        self.step('idle build', self.build)
        idle = self.seconds
        written = {path.name for path, _ in times_of(self.folder).items() - before.items()}
        expect('files that an idle build writes', written - RECORDS, set())
        self.step('install', self.install)
        self.check_installation()
        self.run(f'cc -o main{version} main.c -I{self.headers} -Lto/lib -lapi $(pkg-config --cflags --libs rpcrt)')
        for each in range(1, version + 1):
            expect(f'the program for version {each}', self.run(f'LD_LIBRARY_PATH=to/lib:$LD_LIBRARY_PATH ./main{each}'),
                   f'42 {7 + each}\n')
        return self.plan_size(), idle


class CMakeProject(Project):
    configure = 'CC=$STAND_IN cmake -GNinja -B out -DCMAKE_INSTALL_PREFIX="$PWD/to"'
    build = 'cmake --build out -j2'
    install = 'cmake --install out'

    def describe(self, version: int) -> None:
        (self.folder / 'CMakeLists.txt').write_text(
            'cmake_minimum_required(VERSION 4.4)\nproject(api C)\nfind_package(rpcrt REQUIRED)\n'
            f'add_library(api SHARED)\nset_target_properties(api PROPERTIES SOVERSION {version})\n'
            'rpcrt_generate(TARGET api FOLLOW_IMPORTS INSTALL_HEADERS include/api\n'
            f'  PROTOS {" ".join(self.protos)})\ninstall(TARGETS api DESTINATION lib)\n')

    def plan_size(self) -> int:
        return (self.folder / 'out/build.ninja').stat().st_size


class CMakeMakeProject(CMakeProject):
    configure = CMakeProject.configure.replace(' -GNinja', '')

    def plan_size(self) -> int:
        return (self.folder / 'out/CMakeFiles/api.dir/build.make').stat().st_size


class MesonProject(CMakeProject):
    configure = '[ -d out ] || CC=$STAND_IN meson setup out --prefix="$PWD/to" --libdir=lib'
    build = 'ninja -C out -j2'
    install = 'meson install -C out'
    headers = 'out/api.stamp.p'

    def describe(self, version: int) -> None:
        generator = block('generator(').split('hello = ')[0].replace(" 'cpp',", '').replace(", 'cpp_std=c++17'", '')
        library = block('custom_target(').replace('soversion: 1', f'soversion: {version}')
        (self.folder / 'meson.build').write_text(
            f"{generator}protos = {self.protos}\n{library}executable('main', 'main.c', dependencies: api)\n")

    def check_installation(self) -> None:
        """Meson can't install a generator's headers, so the project has a program that uses them."""
        expect("the project's own program", self.run('out/main').split()[0], '42')


SYSTEMS = {'make': Project, 'cmake': CMakeProject, 'cmake-make': CMakeMakeProject, 'meson': MesonProject}


def check(project: Project, files: int) -> None:
    large_plan, large_idle = project.release(1, files)
    small_plan, small_idle = project.release(2, files // 4)
    # Four times the files would take 16 times as much if a cost were quadratic.
    growth = (files - 3) / (files // 4 - 3)
    expect(f'plans of {small_plan} and {large_plan} bytes are linear', large_plan < 1.15 * growth * small_plan, True)
    if files >= 1000:
        expect('an idle build is linear', large_idle < 10 * small_idle, True)
    if not project.configure:
        project.run('make clean && [ ! -e gen ]')


def main() -> None:
    prefix = Path(sys.argv[1]).resolve()
    for name in 'MAKEFLAGS', 'MFLAGS', 'MAKELEVEL', 'DESTDIR', 'LIBDIR', 'INCLUDEDIR':
        os.environ.pop(name, None)
    os.environ.update(PATH=f"{prefix}/bin:{os.environ['PATH']}", PKG_CONFIG_PATH=f'{prefix}/lib/pkgconfig',
                      CMAKE_PREFIX_PATH=str(prefix), LD_LIBRARY_PATH=f'{prefix}/lib')
    for case in sys.argv[2:]:
        system, files = case.split(':')
        with tempfile.TemporaryDirectory() as folder:
            check(SYSTEMS[system](Path(folder) / system), int(files))


if __name__ == '__main__':
    main()
