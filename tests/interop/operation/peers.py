"""The processes of one cell of table.py.

A server gets its name, one letter, and its address. It serves support/work.proto with the settings
DELAY_MS, AGE_MS, IDLE_MS, CERT and KEY from its environment. SIGTERM makes it drain, SIGHUP reload
its certificate, and SIGUSR1 report NOT_SERVING. It prints a line for each event: "listening",
"holding", "draining", "signalled", "cancelled" and "pushed back".

A client calls HOSTS at PORT, through one channel with its library's defaults. CA turns on TLS, and
CONFIG is a service config. SESSION_MB is connect-node's maxSessionMemory. Each argument is a lane,
"PATH,REQUEST_FILE,TIMEOUT_MS,PAUSE_MS", which repeats one call. It prints "LANE 0 SERVER" or
"LANE CODE MESSAGE" for each. When its input ends, the client finishes its calls and exits.
"""
import os
import signal
import socket
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Callable, Optional, Sequence

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
BUILD = Path(os.environ.get('BUILD', 'build')).resolve()
PEERS = BUILD / 'interop/operation'
# Both servers have one port, as the addresses of a DNS name do. A proxy or a relay has another.
FIRST, SECOND, THIRD = '127.0.0.1', '127.0.0.2', '127.0.0.3'
NAMES = {FIRST: 'a', SECOND: 'b', THIRD: 'c'}
PATIENCE_S = 120


class Broken(Exception):
    """A cell has broken its row's promise."""


@dataclass(frozen=True)
class Lane:
    request: bytes = b''
    path: str = '/work.Worker/Do'
    timeout_ms: int = PATIENCE_S * 1000
    pause_ms: int = 10
    codes: tuple[int, ...] = (0,)  # the right results: gRPC's codes, or HTTP's statuses for fetch


def job(ms: int = 0, retry_after_ms: int = 0, data: bytes = b'') -> bytes:
    """Serialize a Job."""
    numbers = b''.join(bytes([field << 3 | 5]) + n.to_bytes(4, 'little')
                       for field, n in ((1, ms), (2, retry_after_ms)) if n)
    size = bytes(len(data) >> 7 * i & 127 | 128 * (i < 3) for i in range(4))
    return numbers + (b'\x1a' + size + data if data else b'')


def client_command(client: str, programs: Path, folder: Path) -> list[str]:
    node = ['node', '--preserve-symlinks', '--preserve-symlinks-main']
    return {
        'grpcio': ['/usr/bin/python3', '-B', f'{HERE}/peer.py', 'client'],
        'fetch': ['node', f'{HERE}/../clients/node/operation.js', 'fetch'],
        'channel': [f'{programs}/worker-client'],
        'grpc-js': [*node, f'{BUILD}/interop/node/operation.js', 'grpc-js'],
        'connect': [*node, f'{BUILD}/interop/node/operation.js', 'connect'],
        'go': [f'{PEERS}/peer', 'client'],
        'go-dial': [f'{PEERS}/peer', 'dialer'],
        'java': ['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', f'-Djdk.net.hosts.file={folder}/hosts',
                 '-cp', f'{PEERS}:{PEERS}/*', 'Client']}[client]


class Process:
    def __init__(self, command: Sequence[str], log: Path, env: dict[str, str], fds: Sequence[int] = ()) -> None:
        self.log = log
        self.last_signal = signal.SIGKILL  # ends it when the cell closes
        with log.open('wb') as out, log.with_suffix('.errors').open('wb') as errors:
            self.child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, stderr=errors, pass_fds=fds,
                                          cwd=TOP, env=env)

    def lines(self) -> list[str]:
        return self.log.read_text(errors='replace').split('\n')[:-1]

    def has_said(self, word: str) -> bool:
        return any(word in line for line in self.lines())

    def end_input(self) -> None:
        assert self.child.stdin is not None
        self.child.stdin.close()


class Cell:
    """One client and one kind of server, with the settings of a row."""

    def __init__(self, client: str, server: str, programs: Path, folder: Path) -> None:
        self.client, self.server, self.programs, self.folder = client, server, programs, folder
        self.env = {key: value for key, value in os.environ.items() if not key.lower().endswith('_proxy')}
        self.env.update(GRPC_VERBOSITY='NONE', SCHEMA=f'{PEERS}/work.binpb')
        self.processes: list[Process] = []
        self.sockets: list[socket.socket] = []
        self.clients: list[tuple[Process, Sequence[Lane]]] = []
        self.allowed = 0  # wrong results that the promise allows
        self.port = self.hold_port()

    def close(self) -> None:
        for process in self.processes:
            process.end_input()
            process.child.send_signal(process.last_signal)
            process.child.wait()
        for each in self.sockets:
            each.close()

    def hold_port(self) -> int:
        """Reserve a port on all addresses, as tests/support/port.h does."""
        return int(self.bind('0.0.0.0', 0).getsockname()[1])

    def bind(self, host: str, port: int) -> socket.socket:
        bound = socket.socket()
        self.sockets.append(bound)
        bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        bound.bind((host, port))
        return bound

    def start(self, command: Sequence[str], fds: Sequence[int] = (), **env: str) -> Process:
        log = self.folder / f'{len(self.processes)}-{Path(command[0]).name}.out'
        self.processes.append(Process(command, log, {**self.env, **env}, fds))
        return self.processes[-1]

    # -- results ------------------------------------------------------------------------------------

    def results(self) -> list[tuple[bool, int, str]]:
        """Return whether each call's result is right, its lane, and its server or message."""
        return [(int(code) in lanes[int(lane)].codes, int(lane), text) for process, lanes in self.clients
                for lane, code, text in (line.split(' ', 2) for line in process.lines())]

    def wrong(self) -> list[str]:
        return [text for is_right, _, text in self.results() if not is_right]

    def check(self) -> None:
        """Fail if too many calls have. A control's failures are only counted."""
        if self.server == 'rpcrt' and len(wrong := self.wrong()) > self.allowed:
            raise Broken(f'{len(wrong)} failed, such as: {wrong[-1][:200]}')

    def wait(self, event: str, has_happened: Callable[[], object], process: Optional[Process] = None) -> None:
        end = time.monotonic() + PATIENCE_S
        while not has_happened():
            self.check()
            if process is not None and process.child.poll() is not None and not has_happened():
                errors = process.log.with_suffix('.errors').read_text()[-300:]
                raise Broken(f'{process.log.stem} ended before {event}: {errors}')
            if time.monotonic() > end:
                raise Broken(f'waited in vain for {event}')
            time.sleep(0.01)

    def wait_for(self, process: Process, word: str) -> None:
        self.wait(f'"{word}"', lambda: process.has_said(word), process)

    def wait_for_calls(self, n: int = 10, host: str = '') -> None:
        """Wait until each lane has had `n` more right results, from `host` if that is given."""
        def counts() -> list[int]:
            lanes = [lane for is_right, lane, text in self.results() if is_right and text == NAMES.get(host, text)]
            return [lanes.count(lane) for lane in range(len(self.clients[0][1]))]

        before = counts()
        self.wait(f'{n} calls {host}', lambda: all(now >= then + n for now, then in zip(counts(), before)),
                  self.clients[0][0])

    def serving_host(self) -> str:
        name = [text for is_right, _, text in self.results() if is_right][-1]
        return next(host for host in NAMES if NAMES[host] == name)

    # -- servers ------------------------------------------------------------------------------------

    def serve(self, host: str, inherited: Optional[socket.socket] = None, *addresses: str) -> Process:
        """Start a server. rpcrt's listens at `addresses` instead, if there are any."""
        fds = [inherited.fileno()] if inherited is not None else []
        address = str(fds[0]) if fds else f'{host}:{self.port}'
        scheme = ('https' if 'CERT' in self.env else 'http') + ('+fd' if fds else '')
        command = {'rpcrt': [f'{self.programs}/worker', NAMES[host], *(addresses or [f'{scheme}://{address}'])],
                   'grpcio': ['/usr/bin/python3', '-B', f'{HERE}/peer.py', 'server', NAMES[host], address],
                   'grpc-go': [f'{PEERS}/peer', 'server', NAMES[host], address]}[self.server]
        server = self.start(command, fds)
        self.wait_for(server, 'listening')
        return server

    def hold(self, server: Process, host: str, port: int = 0) -> None:
        """Let another client start a call that lasts until finish()."""
        (self.folder / 'empty').write_bytes(bytes(5))
        url = f'{"https" if "CA" in self.env else "http"}://localhost:{port or self.port}/work.Worker/Hold'
        self.start(['curl', '-s', '--http2-prior-knowledge', '--connect-to', f'::{host}:', '-Hte: trailers',
                    '-Hcontent-type: application/grpc', '--data-binary', f'@{self.folder}/empty', url,
                    *(['--http2', '--cacert', self.env['CA']] if 'CA' in self.env else [])])
        self.wait_for(server, 'holding')

    def drain(self, server: Process) -> None:
        # The README excepts HTTP/1.1, where a close may cross a request. And Node's HTTP/2 fails the
        # calls that it hasn't yet sent when GOAWAY arrives, which connect-node doesn't repeat.
        if self.client in ('fetch', 'connect'):
            self.allowed += len(self.clients[0][1])
        server.child.terminate()

    def finish(self, server: Process) -> None:
        """End a draining server's held call, and wait for its exit."""
        server.end_input()
        self.wait("the server's exit", lambda: server.child.poll() is not None)
        if server.child.returncode != 0:
            raise Broken(f'the server ended with {server.child.returncode}')

    # -- clients ------------------------------------------------------------------------------------

    def load(self, hosts: Sequence[str], lanes: Sequence[Lane], port: int = 0, scheme: str = 'grpc') -> None:
        """Start the client, and wait for its first results."""
        port = port or self.port
        for number, lane in enumerate(lanes):
            (self.folder / f'request{number}').write_bytes(lane.request)
        (self.folder / 'hosts').write_text(''.join(f'{host} localhost\n' for host in hosts))
        texts = [f'{lane.path},{self.folder}/request{number},{lane.timeout_ms},{lane.pause_ms}'
                 for number, lane in enumerate(lanes)]
        scheme += 's' if 'CA' in self.env else ''
        self.clients.append((self.start(
            client_command(self.client, self.programs, self.folder) + texts, HOSTS=','.join(hosts), PORT=str(port),
            LIST=','.join(f'{scheme}://{host}:{port}' for host in hosts)), lanes))
        self.wait_for_calls(1)

    def stop_clients(self) -> None:
        """Do this before the servers end, which would fail the last calls."""
        for client, _ in self.clients:
            client.end_input()
        self.wait("the client's exit", lambda: all(client.child.poll() is not None for client, _ in self.clients))
        if any(client.child.returncode != 0 for client, _ in self.clients):
            raise Broken('the client has crashed')
        self.check()
