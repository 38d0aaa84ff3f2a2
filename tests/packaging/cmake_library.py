"""Ship a library with CMake, and upgrade it under old programs. library.py runs these checks."""

import os
from pathlib import Path

from projects import CMAKE_HEAD, expect, run, write

HEAD = f'{CMAKE_HEAD}find_package(rpcrt REQUIRED)\n'
RPATH = 'set(CMAKE_INSTALL_RPATH "$ORIGIN")\nset(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)\n'

# The project sets its properties late, and from another folder. shop.proto imports money.proto, whose code is from
# another call, and stamp.proto, which the build writes.
SHOP = HEAD + RPATH + '''add_subdirectory(lib)
set_target_properties(api PROPERTIES OUTPUT_NAME shop VERSION 2.3.4 SOVERSION 2)
add_executable(inside main.c)
target_link_libraries(inside api)
add_custom_target(soname ALL COMMAND test -e $<TARGET_SONAME_FILE:api> DEPENDS api VERBATIM)
'''
SHOP_LIB = '''add_library(api SHARED own.c)
add_custom_command(OUTPUT stamp.proto COMMAND cp ${CMAKE_CURRENT_SOURCE_DIR}/stamp.txt stamp.proto VERBATIM)
rpcrt_generate(TARGET api PROTOS shop.proto ${CMAKE_CURRENT_BINARY_DIR}/stamp.proto
  IMPORT_DIRS . ${CMAKE_CURRENT_BINARY_DIR} INSTALL_HEADERS include/shop)
rpcrt_generate(TARGET api PROTOS money.proto)
rpcrt_generate(TARGET api PROTOS tax.proto FOLLOW_IMPORTS INSTALL_HEADERS include/shop)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/rpcrt/api/money.pb-c.h DESTINATION include/shop)
install(TARGETS api EXPORT shopConfig LIBRARY DESTINATION lib COMPONENT runtime NAMELINK_COMPONENT development)
install(EXPORT shopConfig DESTINATION lib/cmake/shop)
'''
USER = HEAD + '''find_package(shop REQUIRED)
add_executable(main ../main.c)
target_link_libraries(main api)
install(IMPORTED_RUNTIME_ARTIFACTS api DESTINATION lib)
'''

OWN = '''#include "shop.pb-c.h"
#include "tax.pb-c.h"

unsigned shop_fields(void) { return item__descriptor.n_fields + money__descriptor.n_fields + tax__descriptor.n_fields; }
'''
MAIN = '''#include "shop.pb-c.h"
#include <stdio.h>

unsigned shop_fields(void);

int main(void) { return printf("%u", shop_fields()) < 0; }
'''
SCHEMA = {'shop.proto': 'import "money.proto"; import "stamp.proto"; message Item { Money price = 1; %s }',
          'money.proto': 'message Money { %s }', 'tax.proto': 'message Tax { %s }'}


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
                       'user/CMakeLists.txt': USER, 'lib/stamp.txt': 'syntax = "proto3";'}.items():
        write(top / name, text)
    for name in SCHEMA:
        write_schema(top / 'lib' / name)
    run(top, f'cmake -G "{generator}" -B out')
    for fields, edited in enumerate([None, *SCHEMA], start=1):
        if edited:
            write_schema(top / 'lib' / edited, 'int32 more = 2;')
        ship()
        if not edited:
            first = libraries(top / 'to/lib')
            run(top, 'cmake out')
            ship()
            expect('the files once stamp.proto exists', libraries(top / 'to/lib'), first)
        expect('an idle build links', 'Linking' in run(top, 'cmake --build out'), False)
        expect('a program in the build tree', run(top, 'out/inside'), str(fields))
        run(top, f'cmake -G "{generator}" -S user -B user/out -Dshop_ROOT="$PWD/to" && cmake --build user/out && '
                 f'cp user/out/main main{fields}')
        for each in range(1, fields + 1):
            expect(f'program {each} after an edit of {edited}', run(top, f'./main{each}'), str(each))

    before = libraries(top / 'to/lib')
    write_schema(top / 'lib/money.proto', 'int32 more=2; /* a; comment */\n')
    write(top / 'lib/own.c', OWN.replace('return', 'return 10 +'))
    ship()
    expect('the files after a new comment', libraries(top / 'to/lib'), before)
    expect('a fix reaches the programs of its schema', run(top, './main4 && ./main3'), '143')

    soname = before['libshop.so']
    runtime = {soname: before[soname], before[soname]: ''}
    run(top, 'DESTDIR=$PWD/staged cmake --install out --prefix /opt --component runtime')
    expect('the runtime component', libraries(top / 'staged/opt/lib'), runtime)
    run(top, 'cmake --install user/out --prefix "$PWD/bundle"')
    expect("another project's bundle", libraries(top / 'bundle/lib'), runtime)
    expect("the version of the library's own symbols",
           f'shop_fields@@ABI_{soname[-8:]}.2\n' in run(top, 'nm -D to/lib/libshop.so; echo end'), True)


def check_imported(top: Path) -> None:
    """A library gets a new soname when a file changes that it imports from another shipped library."""
    def ship(name: str, uses: str, schema: str) -> str:
        write(top / name / f'{name}.proto', f'syntax = "proto3"; {schema}')
        write(top / name / 'CMakeLists.txt', HEAD + f'find_package({uses} REQUIRED)\n' * bool(uses) +
              f'add_library({name} SHARED)\ntarget_link_libraries({name} {uses})\n'
              f'set_target_properties({name} PROPERTIES SOVERSION 0)\n'
              f'rpcrt_generate(TARGET {name} PROTOS {name}.proto FOLLOW_IMPORTS INSTALL_HEADERS include/{name})\n'
              f'install(TARGETS {name} EXPORT {name}Config DESTINATION lib)\n'
              f'install(EXPORT {name}Config DESTINATION lib/cmake/{name})\n')
        run(top / name, f'cmake -GNinja -B out --install-prefix {top} && ninja -j2 -C out install')
        return libraries(top / 'lib')[f'lib{name}.so']

    sonames = set()
    for fields in '', 'int32 more = 1;':
        ship('inner', '', f'message Inner {{ {fields} }}')
        sonames.add(ship('outer', 'inner', 'import "inner.proto"; message Outer { Inner inner = 1; }'))
    expect("the importer's sonames", len(sonames), 2)


def check_properties(top: Path) -> None:
    """Only a shipped, shared library with a version gets a checksum. Its own version script wins."""
    shipped = 'a.proto INSTALL_HEADERS include'
    script = '-Wl,--version-script=../own.map'
    targets = {
        'plain': ('SHARED', 'FOLDER none', shipped),
        'private': ('SHARED', 'SOVERSION 1', 'a.proto'),
        'nameless': ('SHARED', 'SOVERSION 1 NO_SONAME ON', shipped),
        'module': ('MODULE', 'SOVERSION 1', shipped),
        'whole': ('SHARED', 'VERSION 1.2-rc', shipped),
        'scripted': ('SHARED', f'SOVERSION 1 LINK_OPTIONS {script}', shipped),
        'flagged': ('SHARED', f'SOVERSION 1 LINK_FLAGS_RELEASE {script}', shipped),
        'heir': ('SHARED', 'SOVERSION 1 LINK_LIBRARIES exports', shipped),
        'renamed': ('SHARED', 'SOVERSION 1', f'{shipped} OPTIONS c_package=a.proto:other'),
    }
    write(top / 'own.map', '{ global: *; };')
    write(top / 'targets/a.proto', 'syntax = "proto3"; message A {}')
    write(top / 'targets/CMakeLists.txt', ''.join(
        f'add_library({name} {kind})\nset_target_properties({name} PROPERTIES {properties})\n'
        f'rpcrt_generate(TARGET {name} PROTOS {arguments})\n'
        for name, (kind, properties, arguments) in targets.items()))
    write(top / 'CMakeLists.txt', HEAD + f'add_library(exports INTERFACE)\ntarget_link_options(exports INTERFACE {script})\n'
          f'add_subdirectory(targets)\ninstall(TARGETS {" ".join(targets)} DESTINATION lib)\n')
    run(top, 'cmake -GNinja -B out -DCMAKE_BUILD_TYPE=Release --install-prefix "$PWD/to" && ninja -j2 -C out install')
    found = libraries(top / 'to/lib')
    checksum, other = found['libwhole.so'][-8:], found['librenamed.so'][-8:]
    expect('an option changes the checksum', other != checksum, True)
    expect('the installed files', set(found), {f'lib{name}.so' for name in targets} |
           {f'lib{name}.so.1.{checksum}' for name in ('scripted', 'flagged', 'heir')} |
           {'libprivate.so.1', f'libwhole.so.1.2-rc.{checksum}', f'librenamed.so.1.{other}'})


def check_shipping(top: Path) -> None:
    os.environ['CMAKE_INSTALL_ALWAYS'] = '1'  # or CMake skips a file that has changed within a second
    for generator in 'Ninja', 'Unix Makefiles':
        check_upgrades(top / f'with {generator}', generator)
    check_imported(top / 'imported')
    check_properties(top / 'properties')
    print('library: with CMake, old programs survive an upgrade, and bundles are complete')
