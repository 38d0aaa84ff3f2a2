"""Run calls.py with the installed binding.py, also after the schema has grown.

    example.py PREFIX

The server keeps the first schema, as a deployed one would.
"""

import shutil
import sys
from pathlib import Path

from lab import HERE, expect, run, serving, workplace

FIELD = 'string text = 1;'


def main() -> None:
    with workplace(Path(sys.argv[1]).resolve()):
        shutil.copy(HERE / 'calls.py', '.')
        run('make -j2 && cp server first-server')
        with serving('./first-server') as addresses:
            calls = f'timeout 300 {sys.executable} -B calls.py {" ".join(addresses)}'
            run(f'{calls} all')
            print('example: all kinds of call, metadata, errors, TLS, Ctrl-C and the exit work', flush=True)
            schema, seen = Path('lab.proto'), set()
            for field, options in [('map<string, int32> counts = 2;', ''), ('Note next = 3;', 'abi_checksum'),
                                   ('bool more = 4;', 'abi_checksum')]:
                schema.write_text(schema.read_text().replace(FIELD, f'{field} {FIELD}'))
                run(f'make -j2 liblab.so RPCRT_OPTIONS={options}')
                seen.add(run('nm -Dj liblab.so | grep -o "^lab_lab_rpc[^@]*"'))
                run(f'{calls} grown')
            expect("the number of names that the service's table has had", len(seen), 3)
            print('example: it survives new fields, also with abi_checksum')


if __name__ == '__main__':
    main()
