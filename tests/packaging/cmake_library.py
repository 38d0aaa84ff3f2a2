"""Ship a library with CMake, and upgrade it under old programs. library.py runs these checks."""

import os
from pathlib import Path

from projects import CMAKE_HEAD, expect, run, write

HEAD = f'{CMAKE_HEAD}find_package(rpcrt REQUIRED)\n'
RPATH = 'set(CMAKE_INSTALL_RPATH "$ORIGIN")\nset(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)\n'

# The project sets its properties late, and from another folder. The build writes tax.proto.
SHOP = HEAD + RPATH + '''set_property(GLOBAL PROPERTY INSTALL_PARALLEL ON)
add_subdirectory(lib)
set_target_properties(api PROPERTIES OUTPUT_NAME shop VERSION 2.3.4 SOVERSION 2
  C_LINKER_LAUNCHER "sh;${CMAKE_SOURCE_DIR}/launcher.sh")
add_executable(inside main.c)
target_link_libraries(inside api)
'''
SHOP_LIB = '''add_library(api SHARED own.c)
add_custom_command(OUTPUT tax.proto DEPENDS tax.txt COMMAND cp ${CMAKE_CURRENT_SOURCE_DIR}/tax.txt tax.proto VERBATIM)
rpcrt_generate(TARGET api PROTOS shop.proto FOLLOW_IMPORTS INSTALL_HEADERS include/shop)
rpcrt_generate(TARGET api PROTOS ${CMAKE_CURRENT_BINARY_DIR}/tax.proto IMPORT_DIRS ${CMAKE_CURRENT_BINARY_DIR})
install(TARGETS api EXPORT shopConfig DESTINATION lib COMPONENT runtime)
install(EXPORT shopConfig DESTINATION lib/cmake/shop)
'''
USER = HEAD + 'find_package(shop REQUIRED)\nadd_executable(main ../main.c)\ntarget_link_libraries(main api)\n'

OWN = '''#include "shop.pb-c.h"
#include "tax.pb-c.h"

unsigned shop_fields(void) { return item__descriptor.n_fields + money__descriptor.n_fields + tax__descriptor.n_fields; }
'''
MAIN = '''#include "shop.pb-c.h"
#include <stdio.h>

unsigned shop_fields(void);

int main(void) { return printf("%u", shop_fields()) < 0; }
'''
SCHEMA = {'shop.proto': 'import "money.proto"; message Item { Money price = 1; %s }',
          'money.proto': 'message Money { %s }', 'tax.txt': 'message Tax { %s }'}


def write_schema(path: Path, more: str = '') -> None:
    write(path, f'syntax = "proto3"; {SCHEMA[path.name] % more}')


def libraries(folder: Path) -> dict[str, str]:
    """Return the names of the shared libraries in a folder, each with the file that it links to."""
    return {path.name: os.readlink(path) if path.is_symlink() else '' for path in folder.glob('lib*.so*')}


def check_upgrades(top: Path, generator: str) -> None:
    """After each edit of a schema, every earlier program must still run with its own library."""
    def ship() -> None:
        run(top, 'cmake --build out -j2 && cmake --install out -j2 --prefix "$PWD/to"')

    for name, text in {'CMakeLists.txt': SHOP, 'lib/CMakeLists.txt': SHOP_LIB, 'lib/own.c': OWN, 'main.c': MAIN,
                       'user/CMakeLists.txt': USER, 'launcher.sh': 'touch "$0.ran"; exec "$@"'}.items():
        write(top / name, text)
    for name in SCHEMA:
        write_schema(top / 'lib' / name)
    run(top, f'cmake -G "{generator}" -B out')
    for fields, edited in enumerate([None, *SCHEMA], start=1):
        if edited:
            write_schema(top / 'lib' / edited, 'int32 more = 2;')
        ship()
        expect('an idle build links', 'Linking' in run(top, 'cmake --build out'), False)
        expect('a program in the build tree', run(top, 'out/inside'), str(fields))
        expect("the build tree's library and soname", len(libraries(top / 'out/lib')), 2)
        run(top, f'cmake -G "{generator}" -S user -B user/out -Dshop_ROOT="$PWD/to" && cmake --build user/out && '
                 f'cp user/out/main main{fields}')
        for each in range(1, fields + 1):
            expect(f'program {each} after an edit of {edited}', run(top, f'./main{each}'), str(each))
    expect("the project's own launcher", (top / 'launcher.sh.ran').exists(), True)

    before = libraries(top / 'to/lib')
    write_schema(top / 'lib/money.proto', 'int32 more = 2; /* a comment */')
    write(top / 'lib/own.c', OWN.replace('return', 'return 10 +'))
    ship()
    expect('the files after a new comment', libraries(top / 'to/lib'), before)
    expect('a fix reaches the programs of its schema', run(top, './main4 && ./main3'), '143')
    run(top, 'CMAKE_INSTALL_ALWAYS=0 cmake --install out --prefix "$PWD/to" && ./main4')
    expect('the files after an idle installation', libraries(top / 'to/lib'), before)
    write(top / 'CMakeLists.txt', SHOP.replace('$ORIGIN', '/second'))
    # CMake takes two files for the same if their dates are less than a second apart.
    run(top, 'sleep 1 && cmake --build out -j2 && CMAKE_INSTALL_ALWAYS=0 cmake --install out --prefix "$PWD/to"')
    expect('a new rpath', '[/second:' in run(top, 'readelf -d to/lib/libshop.so'), True)

    run(top, 'DESTDIR=$PWD/staged cmake --install out --prefix /opt --component runtime --strip')
    file = before['libshop.so']
    staged = {'libshop.so': file, file.removesuffix('.3.4'): file, file: ''}
    expect('a staged component', libraries(top / 'staged/opt/lib'), staged)
    expect('its manifest', sorted((top / 'out/install_manifest_runtime.txt').read_text().split()),
           sorted(f'/opt/lib/{name}' for name in staged))


def check_like_make(top: Path) -> None:
    """Both build systems install the same names and symbol versions, also for a library that uses another."""
    def ship(system: str, name: str, uses: str) -> None:
        folder = top / system / name
        write(folder / f'{name}.proto', 'syntax = "proto3";' +
              (f'import "{uses}.proto"; message Outer {{ Inner inner = 1; }}' if uses else 'message Inner {}'))
        write(folder / 'own.c', f'int {name}_own(void) {{ return 0; }}')
        write(folder / 'Makefile', f'CLIENT_LIBRARY := {name}\nLIBRARY_VERSION := 0.2.0\nLIBRARY_SOURCES := own.c\n'
              f'PROTOS := {name}.proto\nRPCRT_PACKAGES := rpcrt {uses}\ninclude $(shell pkg-config --variable=makefile rpcrt)\n')
        write(folder / 'CMakeLists.txt', HEAD + f'find_package({uses} REQUIRED)\n' * bool(uses) +
              f'add_library({name} SHARED own.c)\ntarget_link_libraries({name} {uses})\n'
              f'set_target_properties({name} PROPERTIES VERSION 0.2.0 SOVERSION 0)\n'
              f'rpcrt_generate(TARGET {name} PROTOS {name}.proto FOLLOW_IMPORTS INSTALL_HEADERS include/{name})\n'
              f'install(TARGETS {name} EXPORT {name}Config DESTINATION lib)\n'
              f'install(EXPORT {name}Config DESTINATION lib/cmake/{name})\n')
        run(folder, f'PKG_CONFIG_PATH=$PKG_CONFIG_PATH:{top}/make/lib/pkgconfig make -j2 install PREFIX={top}/make'
            if system == 'make' else f'cmake -GNinja -B out --install-prefix {top}/cmake && ninja -j2 -C out install')

    def symbols(system: str) -> str:
        return run(top / system, 'nm -D -j --defined-only lib/libouter.so | grep -e _own -e __abi')

    for system in 'make', 'cmake':
        ship(system, 'inner', '')
        ship(system, 'outer', 'inner')
    expect("CMake's files, beside make's", libraries(top / 'cmake/lib'), libraries(top / 'make/lib'))
    expect("CMake's symbols, beside make's", symbols('cmake'), symbols('make'))


def check_properties(top: Path) -> None:
    """Only a shipped, shared library with a version gets a checksum. Its own version script wins."""
    shipped = 'INSTALL_HEADERS include'
    targets = {
        'plain': ('SHARED', 'FOLDER none', shipped),
        'private': ('SHARED', 'SOVERSION 1', ''),
        'nameless': ('SHARED', 'SOVERSION 1 NO_SONAME ON', shipped),
        'module': ('MODULE', 'SOVERSION 1', shipped),
        'whole': ('SHARED', 'VERSION 1.2-rc', shipped),
        'scripted': ('SHARED', 'SOVERSION 1 LINK_OPTIONS LINKER:--version-script=../own.map', shipped),
    }
    write(top / 'own.map', '{ global: *; };')
    write(top / 'targets/a.proto', 'syntax = "proto3"; message A {}')
    write(top / 'targets/CMakeLists.txt', ''.join(
        f'add_library({name} {kind})\nset_target_properties({name} PROPERTIES {properties})\n'
        f'rpcrt_generate(TARGET {name} PROTOS a.proto {arguments})\n'
        for name, (kind, properties, arguments) in targets.items()))
    write(top / 'rules/CMakeLists.txt', f'install(TARGETS {" ".join(targets)} DESTINATION lib)')
    write(top / 'CMakeLists.txt', HEAD + 'add_subdirectory(targets)\nadd_subdirectory(rules)\n')
    run(top, 'cmake -GNinja -B out --install-prefix "$PWD/to" && ninja -j2 -C out install')
    found = libraries(top / 'to/lib')
    checksum = found['libwhole.so'].removeprefix('libwhole-')[:8]
    expect('the installed files', set(found), {f'lib{name}.so' for name in targets} |
           {'libprivate.so.1', f'libwhole-{checksum}.so.1.2-rc', f'libscripted-{checksum}.so.1'})


def check_shipping(top: Path) -> None:
    os.environ['CMAKE_INSTALL_ALWAYS'] = '1'  # or CMake skips a file that has changed within a second
    for generator in 'Ninja', 'Unix Makefiles':
        check_upgrades(top / f'with {generator}', generator)
    check_like_make(top)
    check_properties(top / 'properties')
    print('library: CMake names a shipped library as make does, and an upgrade is safe')
