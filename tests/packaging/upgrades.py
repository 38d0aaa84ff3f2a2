"""Try the changes of a user's project that the drawn histories lack.

    upgrades.py PREFIX
"""

import os
import sys
import tempfile
from pathlib import Path

from projects import CMAKE_HEAD, expect, run, write

OLD = 'message Item { int32 cents = 1; }'
NEW = 'message Item { int32 discount = 2; int32 cents = 1; }'
GOOGLE = ('import "google/protobuf/descriptor.proto"; import "google/api/field_behavior.proto"; message Item {'
          ' google.protobuf.DescriptorProto.ReservedRange range = 1; map<string, .google.api.FieldBehavior> rules = 2; }')
MAIN = ('#include "item.client.h"\n#include <stdio.h>\nint main(void) { printf("%u", item__descriptor.n_fields);'
        ' return item__descriptor.sizeof_message != sizeof(Item); }\n')
INCLUDE = 'include $(shell pkg-config --variable=makefile rpcrt)\n'
# Projects that count their versions by hand have this recipe.
COUNTED = '''set(abi 1)
add_library(hello)
set_target_properties(hello PROPERTIES SOVERSION ${abi})
rpcrt_generate(TARGET hello PROTOS hello.proto FOLLOW_IMPORTS OPTIONS abi_version=${abi} INSTALL_HEADERS include/hello)
install(TARGETS hello EXPORT helloTargets DESTINATION lib)
install(EXPORT helloTargets NAMESPACE hello:: DESTINATION lib/cmake/hello)
install(FILES helloConfig.cmake DESTINATION lib/cmake/hello)
'''


def proto(path: Path, text: str) -> None:
    write(path, f'syntax = "proto3";\n{text}\n')


def install(top: Path, stem: str, text: str, name: str = 'api', rules: str = '') -> str:
    proto(top / name / f'{stem}.proto', text)
    write(top / name / 'Makefile', f'PROTOS := {stem}.proto\nCLIENT_LIBRARY := {name}\nLIBRARY_VERSION := 1\n{INCLUDE}{rules}')
    return run(top / name, f'make -s install PREFIX={top}/to')


def stems(folder: Path) -> set[str]:
    return {path.name.split('.')[0] for path in folder.rglob('*.*') if path.suffix in ('.h', '.proto')}


def check_sources(top: Path) -> None:
    """A schema comes from an edited copy, then from upstream, and then from a library that hides its symbols."""
    proto(top / 'upstream/item.proto', OLD)
    proto(top / 'copy/item.proto', NEW)
    write(top / 'main.c', MAIN)
    write(top / 'Makefile', f'PROTOS := item.proto\nIMPORT_DIRS := copy upstream\n{INCLUDE}')
    expect('fields of the copy', run(top, 'make -s main && ./main'), '2')
    expect("upstream's fields", run(top, 'rm copy/item.proto && make -s main && ./main'), '1')
    install(top, 'item', NEW, rules='CFLAGS := -fvisibility=hidden\ngen/%.o: CFLAGS += -fvisibility=default\n')
    write(top / 'Makefile', f'RPCRT_PACKAGES := api\n{INCLUDE}')
    expect("the library's fields", run(top, f'PKG_CONFIG_PATH=$PKG_CONFIG_PATH:{top}/to/lib/pkgconfig make -s main && ./main'), '2')


def check_record(top: Path) -> None:
    headers = top / 'to/include/api'
    write(headers / 'mine.h', '')
    expect('warnings', install(top, 'a', OLD) + install(top, 'b', NEW), '')
    expect('files after a rename', (stems(headers), stems(top / 'api/gen')), ({'mine', 'b'}, {'b'}))
    write(headers / 'b.client.h', '/* edited */')
    expect('an edited file is named', 'b.client.h is no longer' in install(top, 'c', NEW), True)
    expect('an edited file', [path.name for path in headers.glob('b.*')], ['b.client.h'])
    run(headers, 'rm -r .rpcrt')
    expect('a header without a record is named', 'c.pb-c.h has other copies' in install(top, 'd', NEW), True)
    run(headers, 'rm b.* c.* && ln -s api ../other')
    install(top, 'd', NEW, name='other')
    expect("another's header is named", 'd.pb-c.h is no longer' in install(top, 'e', NEW), True)
    expect('files in a shared folder', stems(headers), {'mine', 'd', 'e'})


def check_cmake(top: Path) -> None:
    def ship(stem: str, text: str, abi: int) -> str:
        recipe = COUNTED.replace('hello.proto', f'{stem}.proto').replace('abi 1', f'abi {abi}')
        proto(top / f'{stem}.proto', text)
        write(top / 'helloConfig.cmake', '')
        write(top / 'CMakeLists.txt', f'{CMAKE_HEAD}find_package(rpcrt REQUIRED)\n{recipe}')
        return run(top, 'cmake -GNinja -B b -DBUILD_SHARED_LIBS=ON && ninja -C b && cmake --install b --prefix "$PWD/t o"')

    for stem, text, abi, warns in [('a', OLD, 1, False), ('a', f'// A comment.\n{OLD}', 1, False), ('a', NEW, 1, True),
                                   ('b', OLD, 1, True), ('c', NEW, 2, False)]:
        expect(f'a warning for {stem}: {text}', 'rpcrt: warning' in ship(stem, text, abi), warns)
        expect('the headers', stems(top / 't o/include'), {stem})


def check_google_types(top: Path) -> None:
    proto(top / 'item.proto', GOOGLE)
    write(top / 'main.c', MAIN)
    write(top / 'CMakeLists.txt', f'{CMAKE_HEAD}find_package(rpcrt REQUIRED)\nadd_executable(main main.c)\n'
          'rpcrt_generate(TARGET main PROTOS item.proto FOLLOW_IMPORTS)\ntarget_link_libraries(main -static)\n')
    run(top, 'cmake -GNinja -B b -Drpcrt_USE_STATIC_LIBS=ON && ninja -C b && b/main')
    install(top, 'item', GOOGLE)
    expect('the files with code', stems(top / 'api/gen'), {'item', 'descriptor', 'field_behavior'})
    # A project's own copy of the code must remain the only one.
    run(top / 'api', 'cp -R gen own')
    install(top, 'item', GOOGLE, rules='CPPFLAGS += -Iown\n'
            'libapi.so: own/google/protobuf/descriptor.pb-c.o own/google/protobuf/descriptor.rpc.o\nCFLAGS += -fPIC\n')
    install(top, 'item', 'import "google/protobuf/descriptor.proto";'
            ' extend google.protobuf.FieldOptions { google.protobuf.FileOptions more = 50001; }')
    expect('the files with code, for an option', stems(top / 'api/gen'), {'item'})


def check_helpers(top: Path) -> None:
    """A public import's helpers and a deprecated map's are declared, but don't count for the library's versions."""
    proto(top / 'api/mood.proto', 'enum Mood { CALM = 0; }')
    install(top, 'item', 'import public "mood.proto"; message Item { map<string, Mood> old = 1 [deprecated = true]; }')
    write(top / 'api/main.c', '#include "item.client.h"\nint main(void) { (void)item__find_old; return !mood__name(0); }\n')
    versions = 'make -s main all && cat gen/.rpcrt/versions'
    expect('the versions', run(top / 'api', versions),
           run(top / 'api', f"sed -i '/^#ifndef RPCRT_NO_/,/^#endif/d' gen/*.h && {versions.replace('main ', '')}"))


def main() -> None:
    prefix = Path(sys.argv[1]).resolve()
    os.environ.update(PATH=f"{prefix}/bin:{os.environ['PATH']}", PKG_CONFIG_PATH=f'{prefix}/lib/pkgconfig',
                      CMAKE_PREFIX_PATH=str(prefix), CFLAGS='-Wno-deprecated-declarations')
    os.environ['CMAKE_INSTALL_ALWAYS'] = '1'  # or CMake skips a file that has changed within a second
    for check in check_sources, check_record, check_cmake, check_google_types, check_helpers:
        print(f'upgrades: {check.__name__}', flush=True)
        with tempfile.TemporaryDirectory() as folder:
            check(Path(folder))


if __name__ == '__main__':
    main()
