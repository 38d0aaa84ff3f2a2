"""Start daemons, call them with JSON, and judge their errors."""
import http.client
import json
import re
import select
import socket
from typing import Any

from run import Process, Run, Wrong, expect

Json = dict[str, Any]
CODES = ('ok canceled unknown invalid_argument deadline_exceeded not_found already_exists '
         'permission_denied resource_exhausted failed_precondition aborted out_of_range '
         'unimplemented internal unavailable data_loss unauthenticated').split()
# These codes blame the request or the data, so the caller won't try again.
BLAMING = {'invalid_argument', 'not_found', 'already_exists', 'permission_denied', 'out_of_range',
           'failed_precondition', 'unimplemented', 'data_loss', 'unauthenticated'}
# Give this to each tool, and leave it to the run's clock to find a hang.
PATIENT = ('--timeout', '60m')


def failed(run: Run, what: str, code: str, message: str) -> None:
    """Record the error of a valid call."""
    run.errors.append(f'{what}: {code}: {message}')
    if code in BLAMING:
        run.remarks.append(('message', run.errors[-1]))


def own(address: str) -> str:
    """Check an address that a victim has printed, so that no client dials out of the run."""
    expect(re.fullmatch(r'[a-z+]+://127\.0\.0\.1:[1-9]\d*|ipc://\w+\.socket', address), 'listens on', address)
    return address


class Socket(socket.socket):
    """A socket for http.client that waits on the run's clock."""
    run: Run

    def sendall(self, data: Any, flags: int = 0) -> None:
        while data:
            self.run.wait_ready(self.fileno(), 'room for the request', select.POLLOUT)
            data = data[self.send(data, flags | socket.MSG_DONTWAIT):]

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        self.run.wait_ready(self.fileno(), 'reply')
        return super().recv_into(buffer, nbytes, flags)


def exchange(run: Run, address: str, path: str, body: Json | None, headers: dict[str, str]) -> tuple[int, bytes]:
    connection = http.client.HTTPConnection(own(address).partition('//')[2])
    with Socket() as sock:
        sock.run = run
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.connect((connection.host, connection.port))
        connection.sock = sock
        connection.request('GET' if body is None else 'POST', path, None if body is None else json.dumps(body),
                           {'content-type': 'application/json', **headers})
        with connection.getresponse() as response:
            return response.status, response.read()


def request(run: Run, address: str, path: str, body: Json | None = None,
            headers: dict[str, str] | None = None) -> Json | None:
    """Make one call on a new connection. Return the reply, or None after an error."""
    try:
        status, text = exchange(run, address, path, body, headers or {})
    except (OSError, http.client.HTTPException) as error:
        failed(run, path, 'connection', type(error).__name__)
        return None
    try:
        reply: Json = json.loads(text)
    except ValueError:
        expect(status >= 429, status, text)
        failed(run, path, str(status), repr(text[:100]))
        return None
    if status == 200:
        return reply
    code = reply.get('code', '')
    failed(run, path, CODES[code] if isinstance(code, int) else code, reply.get('message', ''))
    return None


def try_daemon(run: Run, *argv: str, victim: bool = False, env: dict[str, str] | None = None) -> Process | None:
    """Start a service on http:// and ipc://. Return None if it exits with an error instead."""
    ipc = f'ipc://{argv[0]}{len(run.processes)}.socket'
    process = run.start(*argv, '--listen', 'http://127.0.0.1:0', '--listen', ipc, victim=victim, env=env)
    process.ipc = ipc
    while (line := run.line(process)) is not None:
        if found := re.search(r'http://\S*', line):
            process.http = own(found[0])
        if ipc.removeprefix('ipc://') in line:
            return process
    log_is_full = victim and run.fault and run.fault.kind == 'file-write' and run.fault.lasting_ms
    if run.end(process) == 0 or not (process.log() or log_is_full):
        raise Wrong('message', f"{argv[0]} didn't start, and doesn't say why")
    return None


def daemon(run: Run, *argv: str, victim: bool = False, env: dict[str, str] | None = None) -> Process:
    """Start a service that has no reason to fail."""
    if not (process := try_daemon(run, *argv, victim=victim, env=env)):
        raise Wrong('dead', f"{argv[0]} doesn't start: {run.errors[-1]}")
    return process
