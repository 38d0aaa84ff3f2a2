"""Run calls.py with the installed binding.py, also after the schema has grown.

    example.py PREFIX

The server keeps the first schema, as a deployed one would.
"""

import re
import shutil
import sys
from pathlib import Path

from lab import HERE, expect, run, serving, workplace

FIELD = 'string text = 1;'


CHOICE = """from binding import Client
with Client('./libboth.so', '{}', '{}') as lab:
    print(sorted(lab.call('Echo', {{'text': 'hi', 'extra': 1}}, timeout_ms=60000)))
"""


def check_versions(address: str) -> None:
    """Of two versions in one library, binding.py takes only the one whose whole name it gets."""
    small = Path('lab.proto').read_text()
    names = []
    for folder, text in ('small', small), ('large', small.replace(FIELD, f'{FIELD} int32 extra = 9;')):
        Path(folder).mkdir()
        Path(folder, 'lab.proto').write_text(text)
        run(f'cd {folder} && protoc -I. -I$(pkg-config --variable=protodir rpcrt) --rpcrt_out=. '
            '--plugin=$(pkg-config --variable=prefix rpcrt)/bin/protoc-gen-rpcrt lab.proto')
        names += re.findall(r'lab_lab_rpc__abi\d+', Path(folder, 'lab.rpc.h').read_text())
    run('cc -shared -fPIC -o libboth.so small/*.c large/*.c $(pkg-config --cflags --libs rpcrt)')
    Path('choice.py').write_text(CHOICE.format('lab_lab_rpc', address))
    said = run(f'! {sys.executable} -B choice.py 2>&1')
    expect(f'the names in "{said}"', re.findall(r'lab_lab_rpc__abi\d+', said), sorted(names))
    Path('choice.py').write_text(CHOICE.format(names[1], address))
    expect('the reply', "'text'" in run(f'{sys.executable} -B choice.py'), True)


def check_abi() -> None:
    """binding.py's structs are as large as the library's, and it refuses a library with another ABI."""
    sizes = run(f'{sys.executable} -Bc "import binding as b, ctypes; '
                'print(*map(ctypes.sizeof, (b.Tls, b.JsonError, b.Method, b.Service, b.ChannelOptions)))"').split()
    tests = ['rpcrt_tls) ==', 'rpcrt_json_error) ==', 'rpcrt_method) ==', 'rpcrt_service) ==',
             'rpcrt_channel_options) <=']
    Path('sizes.c').write_text('#include <rpcrt/rpcrt.h>\n#include <rpcrt/json.h>\n' + ''.join(
        f'_Static_assert(sizeof(struct {test} {size}, "{test} {size}");\n' for test, size in zip(tests, sizes)))
    run('cc -fsyntax-only sizes.c $(pkg-config --cflags rpcrt)')
    Path('other.py').write_text(Path('binding.py').read_text().replace('rpcrt_abi_', 'rpcrt_abi_1'))
    said = run(f"""! {sys.executable} -Bc "import other; other.Client('liblab.so', 'lab_lab_rpc', 'inproc://x')" 2>&1""")
    expect(f'whether "{said}" has the step', 'copy it again' in said, True)


def main() -> None:
    with workplace(Path(sys.argv[1]).resolve()):
        shutil.copy(HERE / 'calls.py', '.')
        run('make -j2 && cp server first-server')
        check_abi()
        with serving('./first-server') as addresses:
            calls = f'timeout 300 {sys.executable} -B calls.py {" ".join(addresses)}'
            run(f'{calls} all')
            print('example: all kinds of call, metadata, errors, TLS, Ctrl-C and the exit work', flush=True)
            schema, seen = Path('lab.proto'), set()
            for field, options in [('map<string, int32> counts = 2;', 'abi_checksum=false'), ('Note next = 3;', ''),
                                   ('bool more = 4;', '')]:
                schema.write_text(schema.read_text().replace(FIELD, f'{field} {FIELD}'))
                run(f'make -j2 liblab.so RPCRT_OPTIONS={options}')
                seen.add(run('nm -Dj liblab.so | grep -o "^lab_lab_rpc[^@]*"'))
                run(f'{calls} grown')
            expect("the number of names that the service's table has had", len(seen), 3)
            print('example: it survives new fields, with and without checksums', flush=True)
            check_versions(addresses[0])
            print('example: it takes no older schema in silence')


if __name__ == '__main__':
    main()
