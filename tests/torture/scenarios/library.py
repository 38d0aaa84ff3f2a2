"""A server and a client on each transport. Neither may leak memory or descriptors."""
import contextlib
import errno
import os
from collections import Counter
from functools import partial

from calls import CODES, PATIENT, failed, own, request
from leaks import LEAK_CHECK, descriptors, expect_descriptors, expect_no_lost_memory
from run import Process, Run, Scenario, Wrong, expect

TCP, HTTP, TLS, HTTPS = (f'{scheme}://127.0.0.1:0' for scheme in ('tcp', 'http', 'tls+tcp', 'https'))
# The server's address and the client's scheme.
TRANSPORTS = {'tcp': (TCP, 'tcp'), 'grpc': (HTTP, 'grpc'), 'connect': (HTTP, 'connect'),
              'tls': (TLS, 'tls+tcp'), 'grpcs': (HTTPS, 'grpcs')}
# For these errors, a message may name the resource in its own words.
SHORT_OF = {errno.ENOMEM: 'memory', errno.EAGAIN: 'thread'}
# nng's poller lives as long as the process.
POLLER = Counter(eventpoll=1, eventfd=1, timerfd=1)


def certificate(run: Run, name: str) -> bytes:
    """Return a key and its self-signed certificate."""
    return run.once(f'certificate {name}', lambda: run.tool(
        'openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes',
        '-subj', f'/CN={name}', '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', '-')[1])


def install(run: Run, name: str, *files: str) -> None:
    """Write a certificate or its key to some of key.pem, cert.pem and ca.pem."""
    key, begin, rest = certificate(run, name).partition(b'-----BEGIN CERTIFICATE')
    for file in files:
        (run.folder / f'{file}.pem').write_bytes(key if file == 'key' else begin + rest)


def setup_failed(run: Run, message: str) -> None:
    """Check that the error of a start or a reload gives the system's reason."""
    run.errors.append(message)
    if run.fault and run.fault.error and run.struck():
        reason = SHORT_OF.get(run.fault.error, os.strerror(run.fault.error))
        if reason.lower() not in message.lower():
            run.remarks.append(('message', f'no "{reason}" in: {message}'))


def command(run: Run, process: Process, letter: str) -> list[str] | None:
    """Send a command to server.c or client.c. Return its lines, or None after an error."""
    assert process.stdin
    with contextlib.suppress(BrokenPipeError):
        process.stdin.write(letter.encode())
    lines: list[str] = []
    while 'end' not in lines:
        if (line := run.line(process)) is None:
            raise Wrong('crash', f'exit {run.end(process)}: {process.log()[-300:]}')
        expect(not line.startswith('wrong'), line)
        lines.append(line)
    errors = [line.split(' ', 3) for line in lines if line.startswith('error')]
    for _, what, code, message in errors:
        if what == 'setup':
            setup_failed(run, message)
        else:
            failed(run, what, CODES[int(code)], message)
        if run.fault and run.fault.error == errno.EMFILE and 'memory' in message:
            run.remarks.append(('message', f'descriptors are short, but: {message}'))
    return None if errors else lines


def start_server(run: Run, listen: str, victim: bool = False) -> tuple[Process, str]:
    """Return a server and its address. After a failed start, the same process tries again."""
    server = run.start('torture-server', listen, victim=victim, env=LEAK_CHECK if victim else None)
    return server, own(run.retry(lambda: command(run, server, 's'))[0].removeprefix('ok '))


def start_client(run: Run, scheme: str, address: str, victim: bool = False) -> Process:
    client = run.start('torture-client', scheme + address[address.index(':'):], victim=victim,
                       env=LEAK_CHECK if victim else None)
    run.retry(lambda: command(run, client, 's'))
    return client


def finish(run: Run, victim: Process) -> None:
    """Free the server or the channel, and look for leaks."""
    command(run, victim, 'f')
    run.lift()
    expect_descriptors(run, victim, POLLER)
    expect_no_lost_memory(run, victim)


def calls(side: str, listen: str, scheme: str, run: Run) -> None:
    if listen in (TLS, HTTPS):
        install(run, 'old', 'key', 'cert', 'ca')
    server, address = start_server(run, listen, side == 'server')
    listeners = descriptors(server)['socket']
    client = start_client(run, scheme, address, side == 'client')
    run.survive(lambda: command(run, client, 'c'))
    if side == 'server':
        command(run, client, 'f')
        run.until(lambda: descriptors(server)['socket'] <= listeners, 'leak')
    finish(run, server if side == 'server' else client)


def openssl_engine(run: Run) -> None:
    run.env['USE_OPENSSL'] = '1'
    calls('server', *TRANSPORTS['tls'], run)


def system_cas(run: Run) -> None:
    """The process caches the system's CAs, so it must not keep a damaged copy."""
    run.env['SSL_CERT_FILE'] = 'ca.pem'
    calls('client', *TRANSPORTS['grpcs'], run)


def json_and_rest(run: Run) -> None:
    def work() -> bool:
        name = 'Adé' * 9000
        body = {'name': name, 'titles': ['Dr', 'Countess'], 'scores': {'a': 1, 'b': 2}}
        posted = request(run, address, '/Hello/Greet', body, {'mood': 'glad'})
        expect(posted in (None, {'text': f'Hello, {name}! 2 2 glad'}), posted)
        got = request(run, address, '/v1/hello/Ada%20L?titles=a&titles=b')
        expect(got in (None, {'text': 'Hello, Ada L! 2 0 -'}), got)
        if (described := request(run, address, '/openapi.json')) is not None:
            run.expect_usual('openapi.json', described)
        return bool(posted and got and described)

    server, address = start_server(run, HTTP, True)
    run.survive(work)
    finish(run, server)


def reflection(run: Run) -> None:
    def work() -> bool:
        code, output = run.tool('rpcctl', address, *PATIENT, 'describe', 'Greet')
        if code == 0:
            run.expect_usual('reflection', output)
        return code == 0

    server, address = start_server(run, 'ipc://hello.socket', True)
    run.survive(work)
    finish(run, server)


SCENARIOS = {
    **{f'{side}-{name}': Scenario(f'torture-{side}', partial(calls, side, *transport))
       for side in ('server', 'client') for name, transport in TRANSPORTS.items()},
    'server-openssl': Scenario('torture-server', openssl_engine),
    'client-system-cas': Scenario('torture-client', system_cas),
    'server-json': Scenario('torture-server', json_and_rest),
    'server-reflection': Scenario('torture-server', reflection),
}
