"""The promises about operation hold for other people's clients, at their defaults.

    table.py PROGRAMS [ROW[/CLIENT]]...

Each row of rows.py is a promise, and each column a client. Without WIDE in the environment, only
the rows about shutdowns run, with grpcio, Node's fetch and rpcrt's channel. The arguments are patterns.

A cell prints its failed calls and all its calls. gRPC's own server is the control, in brackets. It
shows what a client can do at best, and decides nothing.
"""
import fnmatch
import os
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from peers import HERE, PEERS, TOP, Broken, Cell
from rows import CERTS, ROWS

WIDE = bool(os.environ.get('WIDE'))
GATE_CLIENTS = ('grpcio', 'fetch', 'channel')
JARS = ('grpc-api grpc-context grpc-core grpc-netty grpc-stub gson guava opencensus-api netty-buffer netty-codec '
        'netty-codec-http netty-codec-http2 netty-codec-socks netty-common netty-handler netty-handler-proxy '
        'netty-resolver netty-transport perfmark-api').split()


def build_peers() -> None:
    """Install the clients for Node.js, and lint and compile those in Go and Java."""
    PEERS.mkdir(parents=True, exist_ok=True)
    for name in JARS:
        shutil.copy(f'/usr/share/java/{name}.jar', PEERS)
    go = {'GO111MODULE': 'off', 'GOPATH': '/usr/share/gocode', 'GOFLAGS': '', 'GOCACHE': f'{PEERS}/cache'}
    for command in (['sh', f'{TOP}/services/run/certs.sh', str(CERTS)],
                    ['sh', f'{HERE}/../clients/setup.sh', 'node'],
                    ['protoc', f'-I{TOP}/tests/idl', f'-o{PEERS}/work.binpb', 'support/work.proto'],
                    ['go', 'build', '-o', f'{PEERS}/peer', f'{HERE}/peer.go'],
                    ['go', 'vet', f'{HERE}/peer.go'],
                    ['javac', '-Xlint:all,-classfile,-path', '-Werror', '-proc:none', '-d', str(PEERS),
                     '-cp', f'{PEERS}/*', f'{HERE}/Client.java']):
        if code := subprocess.run(command, env={**os.environ, **go}).returncode:
            sys.exit(code)


def run_cell(row: str, client: str, server: str) -> tuple[str, str]:
    """Return the cell's figures, and why it has failed, if it has."""
    with tempfile.TemporaryDirectory() as folder:
        cell = Cell(client, server, Path(sys.argv[1]).resolve(), Path(folder))
        try:
            ROWS[row].run(cell)
            cell.stop_clients()
            why = ''
        except Broken as error:
            why = str(error)
        finally:
            cell.close()
        return f'{len(cell.wrong())}/{len(cell.results())}', why


def run_with_control(row: str, client: str) -> bool:
    figures, why = run_cell(row, client, 'rpcrt')
    control = ROWS[row].control
    if control and client != 'fetch' and (WIDE or control == 'grpcio'):
        its_figures, its_why = run_cell(row, client, control)
        figures = f'{figures:8} ({control}: {its_figures}{its_why and ", "}{its_why})'
    print(f'{"FAILED" if why else "ok":6} {row:18} {client:8} {figures} {why}'.rstrip() + '\n', end='', flush=True)
    return not why


def main() -> int:
    patterns = [pattern if '/' in pattern else pattern + '/*' for pattern in sys.argv[2:]] or ['*']
    cells = [(name, client) for name, row in ROWS.items() for client in row.clients
             if (WIDE or row.is_in_gate and client in GATE_CLIENTS)
             and any(fnmatch.fnmatch(f'{name}/{client}', pattern) for pattern in patterns)]
    if not cells:
        sys.exit(f'table: no cell matches {" ".join(patterns)}')
    if shutil.which('node') is None and not os.environ.get('CI'):
        print('table: skipped: no Node.js')
        return 77
    if WIDE:
        build_peers()
    with ThreadPoolExecutor(3) as pool:
        passed = list(pool.map(lambda cell: run_with_control(*cell), cells))
    print(f'table: {passed.count(False)} of {len(cells)} cells have failed')
    return 0 if all(passed) else 1


sys.exit(main())
