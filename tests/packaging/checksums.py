"""Ship two libraries that share an import, as rpcrt/docs/foreign.md says.

    checksums.py PREFIX SYSTEM...       a SYSTEM is make, cmake or meson

The import grows, and nobody raises a soname. No program may then pack the memory behind a struct.
"""

import os
import re
import sys
import tempfile
from pathlib import Path

from projects import CMAKE_HEAD, block, expect, run, write

# Only money.proto changes. The well-known type must keep the symbols of librpcrt-wkt.
MONEY = ('syntax = "proto3"; import "google/protobuf/timestamp.proto";'
         'message Money { google.protobuf.Timestamp at = 1; fixed64 cents = 2; %s }')
OLD, NEW = MONEY % '', MONEY % 'fixed64 tip = 3;'
OWN = 'syntax = "proto3"; import "money.proto"; message Name { Money price = 1; } service Till { rpc Ring(Name) returns (Money); }'

# It packs 11 bytes. With a newer descriptor it would pack 20, because the secret would be the tip.
SIZE = '''#include "name.client.h"

size_t name_size(void);

size_t
name_size(void)
{
    struct { Money money; uint64_t secret; } mine = {MONEY__INIT, 4711};
    Name outer = NAME__INIT;

    mine.money.cents = 1;
    outer.price = &mine.money;
    return name__get_packed_size(&outer);
}
'''

HOST = '''#include <stdio.h>

size_t order_size(void), bill_size(void);

int
main(void)
{
    return printf("%zu %zu", bill_size(), order_size()) < 0;
}
'''

# While the import is the same, both libraries use one descriptor for it.
SHARER = '''#include "bill.pb-c.h"
#include "order.pb-c.h"

int
main(void)
{
    Bill *bill = bill__unpack(NULL, 2, (const uint8_t *)"\\x0a\\0");
    Order *order = order__unpack(NULL, 2, (const uint8_t *)"\\x0a\\0");

    return bill->price->base.descriptor != order->price->base.descriptor;
}
'''


def named(text: str, name: str) -> str:
    return text.replace('name', name).replace('Name', name.title()).replace('NAME', name.upper()).replace('Till', f'{name}Till')


def ship(top: Path, system: str, name: str, money: str) -> None:
    """Build a shared library, and install it in `top`."""
    folder = top / name
    write(folder / 'money.proto', money)
    write(folder / f'{name}.proto', named(OWN, name))
    write(folder / 'size.c', named(SIZE, name))
    if system == 'make':
        write(folder / 'Makefile', f'CLIENT_LIBRARY := {name}\nLIBRARY_VERSION := 1\nLIBRARY_SOURCES := size.c\n'
              f'PROTOS := {name}.proto\n'
              'include $(shell pkg-config --variable=makefile rpcrt)\n')
        run(folder, f'make -j2 install PREFIX={top}')
    elif system == 'cmake':
        recipe = block('foreign.md', 'SOVERSION').replace('(hello)', '(hello size.c)').replace('hello', name)
        write(folder / f'{name}Config.cmake', '')
        write(folder / 'CMakeLists.txt', f'{CMAKE_HEAD}find_package(rpcrt REQUIRED)\n{recipe}')
        run(folder, f'cmake -GNinja -B b -DBUILD_SHARED_LIBS=ON && ninja -j2 -C b && cmake --install b --prefix {top}')
    else:
        generator = block('building.md', 'generator(').split('\n', 1)[1].split('hello = ')[0]
        recipe = block('foreign.md', 'soversion').replace("hello, ", "hello, 'size.c', ").replace('hello', name)
        write(folder / 'meson.build', f"project('{name}', 'c')\n{generator}{recipe}")
        run(folder, f'{{ [ -d b ] || meson setup b --prefix {top} --libdir lib; }} && ninja -j2 -C b install && '
                    f'mkdir -p ../include/{name} && cp b/*.p/*.h ../include/{name}')


def versions(top: Path, name: str) -> list[str]:
    """Return the checksums of a library's own file and of the import."""
    return [re.findall(r'_proto__abi(\d+)', (top / f'include/{name}/{stem}.rpc.h').read_text())[0] for stem in (name, 'money')]


def check(top: Path, system: str) -> list[str]:
    def link(output: str, inputs: str) -> None:
        run(top, f'cc -o {output} -Iinclude/bill -Iinclude/order -Llib {inputs} $(pkg-config --cflags --libs rpcrt)')

    def start(program: str, fails: bool = False) -> str:
        return run(top, f'LD_LIBRARY_PATH=lib:$LD_LIBRARY_PATH ./{program}', fails)

    write(top / 'host.c', HOST)
    write(top / 'sharer.c', SHARER)
    ship(top, system, 'order', OLD)
    ship(top, system, 'bill', OLD)
    before = versions(top, 'bill')
    link('sharer', 'sharer.c -lbill -lorder')
    start('sharer')

    ship(top, system, 'bill', NEW)
    link('host', 'host.c -lbill -lorder')
    expect(f'{system}: what a new and an old library pack', start('host'), '11 11')
    run(top / 'bill', 'mkdir own && protoc --rpcrt_out=own bill.proto money.proto')
    link('host', '-Ibill/own host.c bill/size.c bill/own/*.c -lorder')
    expect(f'{system}: what an old library packs in a program with new code', start('host'), '11 11')
    if system != 'meson':  # It has given the new library another soname.
        start('sharer')
    else:
        # The linker's order decides which of the library's symbols the loader misses first.
        missed = re.search(r'undefined symbol: (rpcrt_schema_)?bill__', start('sharer', fails=True))
        expect(f'{system}: an old program stops', missed is not None, True)
    after = versions(top, 'bill')
    expect(f'{system}: the versions that stay', set(before) & set(after), set())
    return before + after


def main() -> None:
    prefix = Path(sys.argv[1]).resolve()
    for name in 'MAKEFLAGS', 'MFLAGS', 'MAKELEVEL':
        os.environ.pop(name, None)
    os.environ.update(PATH=f"{prefix}/bin:{os.environ['PATH']}", PKG_CONFIG_PATH=f'{prefix}/lib/pkgconfig',
                      CMAKE_PREFIX_PATH=str(prefix), LD_LIBRARY_PATH=f'{prefix}/lib')
    os.environ['CMAKE_INSTALL_ALWAYS'] = '1'  # or CMake skips a file that has changed within a second
    first: list[str] = []
    for system in sys.argv[2:]:
        with tempfile.TemporaryDirectory() as folder:
            found = check(Path(folder), system)
        first = first or found
        expect(f'{system}: the versions, beside those of {sys.argv[2]}', found, first)
        print(f'checksums: with {system}, no library packs more than its own struct', flush=True)


if __name__ == '__main__':
    main()
