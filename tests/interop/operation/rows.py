"""The promises about operation. Each function is a row of table.py, and its docstring the promise."""
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import time
from dataclasses import dataclass
from functools import partial
from typing import Callable, Sequence

from peers import BUILD, FIRST, NAMES, SECOND, THIRD, TOP, Broken, Cell, Lane, Process, job
from relay import MARK, Relay

BOTH = (FIRST, SECOND)
STEADY = (Lane(), Lane(job(ms=20)))
ROUND_ROBIN: dict[str, object] = {'loadBalancingConfig': [{'round_robin': {}}]}
CERTS = BUILD / 'certs'
BACKOFF_S = 3  # a client that has been refused avoids the address for a second or two


def is_open(host: str, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


def other(host: str) -> str:
    return SECOND if host == FIRST else FIRST


def use_tls(cell: Cell) -> None:
    for name in 'server.pem', 'server.key':
        shutil.copy(CERTS / name, cell.folder)
    cell.env.update(CERT=f'{cell.folder}/server.pem', KEY=f'{cell.folder}/server.key', CA=f'{CERTS}/ca.pem',
                    NODE_EXTRA_CA_CERTS=f'{CERTS}/ca.pem')


# -- shutdowns ------------------------------------------------------------------------------------------

def drain(cell: Cell, **settings: str) -> None:
    """While one of two servers drains, its clients use the other."""
    cell.env.update(settings)
    servers = {host: cell.serve(host) for host in BOTH}
    cell.load(BOTH, STEADY)
    host = cell.serving_host()
    cell.hold(servers[host], host)
    cell.drain(servers[host])
    cell.wait_for(servers[host], 'draining')
    cell.wait_for_calls(host=other(host))
    cell.finish(servers[host])


def drain_tls(cell: Cell) -> None:
    use_tls(cell)
    drain(cell)


def hand_over(cell: Cell, native: bool = False) -> None:
    """With socket activation, clients wait for the next server, which starts after the old one's exit."""
    kept = cell.bind(FIRST, cell.port)
    kept.listen(1024)
    side_port = cell.hold_port() if native else 0  # curl needs HTTP for the held call
    addresses = [f'fd://{kept.fileno()}', f'http://{FIRST}:{side_port}'] if native else []
    old = cell.serve(FIRST, kept, *addresses)
    cell.load([FIRST], STEADY, scheme='tcp' if native else 'grpc')
    cell.hold(old, FIRST, side_port)
    cell.drain(old)
    cell.wait_for(old, 'draining')
    cell.wait('a waiting connection', lambda: select.select([kept], [], [], 0)[0])
    time.sleep(0.3)  # give a server that still accepts the time to fail some calls
    cell.finish(old)
    cell.serve(SECOND, kept, *addresses)
    cell.wait_for_calls(host=SECOND)


def in_transit(cell: Cell) -> None:
    """A call that crosses the server's GOAWAY is served."""
    servers = {host: cell.serve(host) for host in BOTH}
    port = cell.hold_port()
    relays = {host: Relay(cell.bind(host, port), (host, cell.port)) for host in BOTH}
    cell.load(BOTH, [Lane(job(data=MARK))], port)
    host = cell.serving_host()
    cell.hold(servers[host], host)
    relays[host].pause()
    cell.wait('a request', relays[host].has_request.is_set)
    relays[host].refuse()
    cell.drain(servers[host])
    cell.allowed = 0
    cell.wait('a refused connection', lambda: not is_open(host, cell.port))
    relays[host].resume()
    cell.wait_for_calls(host=other(host))
    cell.finish(servers[host])


def roll(cell: Cell) -> None:
    """Both servers restart in turn under load. Each successor takes the port during the drain."""
    servers = {host: cell.serve(host) for host in BOTH}
    cell.load(BOTH, [Lane(pause_ms=1), Lane(job(ms=5, data=bytes(100000)), pause_ms=1)] * 2)
    for _ in BOTH:
        host = cell.serving_host()
        old = servers[host]
        cell.hold(old, host)
        cell.drain(old)
        cell.wait_for_calls(host=other(host))
        servers[host] = cell.serve(host)
        cell.finish(old)
        time.sleep(BACKOFF_S)


def behind(cell: Cell, proxy: str) -> None:
    """With the manual's settings, a server behind a proxy can be stopped."""
    # nginx doesn't check /readyz, and the manual's block for HTTP/1.1 tries no other server.
    cell.env.update(SERVICE='work.Worker', DELAY_MS='0' if proxy == 'nginx' else '3000')
    servers = [cell.serve(host) for host in BOTH]
    port = cell.hold_port()
    checks_ms = '200' if cell.server == 'rpcrt' else '0'  # the control has no /readyz
    front = cell.start(['sh', f'{TOP}/tests/rpcrt/guarantees/proxy.sh', proxy, str(cell.folder),
                        'connect' if cell.client == 'fetch' else 'grpc', str(port), '600000', '1000000', checks_ms,
                        '600000', *(f'{host}:{cell.port}' for host in BOTH)])
    if proxy == 'nginx':
        front.last_signal = signal.SIGTERM  # its worker would survive SIGKILL
    cell.wait('the proxy', lambda: is_open(FIRST, port), front)
    cell.load([FIRST], STEADY, port)
    cell.wait_for_calls(1, FIRST)
    cell.hold(servers[0], FIRST)
    cell.drain(servers[0])
    cell.wait_for(servers[0], 'draining')
    cell.wait_for_calls(30, SECOND)
    cell.finish(servers[0])


# -- the services -----------------------------------------------------------------------------------------

def daemon(cell: Cell, name: str, *flags: str) -> Process:
    process = cell.start([f'{cell.programs}/{name}', *flags])
    cell.wait_for(process, 'listening on')
    return process


def restart_in_turn(cell: Cell, start: Callable[[str], Process], servers: dict[str, Process]) -> None:
    for host, server in servers.items():
        cell.drain(server)
        cell.finish(server)
        start(host)
        cell.wait('a ready server', lambda: subprocess.run(
            ['curl', '-sf', f'http://{host}:{cell.port}/readyz'], capture_output=True, env=cell.env).returncode == 0)
        time.sleep(BACKOFF_S)
        cell.wait_for_calls()


def kvd(cell: Cell) -> None:
    """The three members of a cluster restart in turn."""
    native, peer = cell.hold_port(), cell.hold_port()

    def start(host: str) -> Process:
        return daemon(cell, 'kvd', '--engine=raft', '--no-auth', '--map-size=64M', '--log-size=16M',
                      f'--data={cell.folder}/{NAMES[host]}', f'--listen=tcp://{host}:{native}',
                      f'--listen=http://{host}:{cell.port}', f'--peer-listen=tcp://{host}:{peer}')

    servers = {host: start(host) for host in (FIRST, SECOND, THIRD)}
    for words in ['found'], *(['add', f'tcp://{host}:{native}'] for host in BOTH):
        subprocess.run([f'{cell.programs}/kvctl', f'--address=tcp://{THIRD}:{native}', 'cluster', *words],
                       check=True, capture_output=True)
    cell.load(list(servers), [Lane(b'\x0a\x01k', f'/kv.v1.Kv/{method}', pause_ms=1) for method in ('Put', 'Range')])
    restart_in_turn(cell, start, servers)


def petstored(cell: Cell, model: str) -> None:
    """Two shops with one store restart in turn."""
    store = f'ipc://{cell.folder}/kv.socket'
    token = cell.folder / 'token'
    token.touch(0o600)
    token.write_text('t' * 32)

    def start(host: str) -> Process:
        return daemon(cell, 'petstored', f'--listen=http://{host}:{cell.port}', f'--kv={store}', f'--model={model}',
                      f'--payment=ipc://{cell.folder}/absent.socket', f'--payment-token-file={token}')

    daemon(cell, 'kvd', '--engine=memory', '--no-auth', f'--listen={store}')
    servers = {host: start(host) for host in BOTH}
    cell.load(BOTH, [Lane(path='/petstore.v1.Petstore/ListPets', pause_ms=1)] * 4)
    restart_in_turn(cell, start, servers)


# -- a running server -------------------------------------------------------------------------------------

def steady(cell: Cell, lanes: Sequence[Lane], n_calls: int, **settings: str) -> Process:
    cell.env.update(settings)
    server = cell.serve(FIRST)
    cell.load([FIRST], lanes)
    cell.wait_for_calls(n_calls)
    return server


def age(cell: Cell) -> None:
    """Connections that reach their maximum age are replaced, also under calls that outlast them."""
    steady(cell, [*STEADY, Lane(job(ms=300))], 6, AGE_MS='200')


def idle(cell: Cell) -> None:
    """A call that arrives just as its connection's idle timeout ends is served."""
    steady(cell, [Lane(pause_ms=99)], 20, IDLE_MS='100')


def renew(cell: Cell) -> None:
    """Reloading the certificate disturbs neither old nor new connections."""
    use_tls(cell)
    server = steady(cell, STEADY, 1, AGE_MS='300')
    for n in range(1, 6):
        shutil.copy(CERTS / 'server.pem', cell.folder / 'new.pem')
        os.replace(cell.folder / 'new.pem', cell.env['CERT'])
        server.child.send_signal(signal.SIGHUP)
        cell.wait('a reload', lambda: server.lines().count('signalled') == n, server)
        cell.wait_for_calls()


def deadline(cell: Cell) -> None:
    """A call ends at its deadline, its handler learns of that, and the other calls go on."""
    server = steady(cell, [Lane(), Lane(job(ms=600000), timeout_ms=200, codes=(4,))], 5)
    cell.wait_for(server, 'cancelled')


def large_message(cell: Cell) -> None:
    """A request above the limit gets RESOURCE_EXHAUSTED, and the other calls go on."""
    # Node counts the unsent rest of a rejected request against its limit of 10 MB for a connection.
    # Beyond that, connect-node's later calls fail with NGHTTP2_ENHANCE_YOUR_CALM.
    steady(cell, [Lane(), Lane(job(data=bytes(5 << 20)), codes=(8,))], 5, SESSION_MB='1000')


def slow_beside(cell: Cell) -> None:
    """Slow calls hold up no quick one on their connection."""
    cell.serve(FIRST)
    cell.load([FIRST], [Lane()] + [Lane(job(ms=1000))] * 30)
    cell.wait_for_calls(2)
    n_quick = sum(lane == 0 for _, lane, _ in cell.results())
    if n_quick < 4 * sum(lane == 1 for _, lane, _ in cell.results()):
        raise Broken(f'only {n_quick} quick calls')


def pushback(cell: Cell) -> None:
    """A client retries UNAVAILABLE with details, although the handler has set no message."""
    policy = {'maxAttempts': 3, 'initialBackoff': '0.01s', 'maxBackoff': '1s', 'backoffMultiplier': 2,
              'retryableStatusCodes': ['UNAVAILABLE']}
    config = json.dumps({'methodConfig': [{'name': [{'service': 'work.Worker'}], 'retryPolicy': policy}]})
    server = steady(cell, [Lane(job(retry_after_ms=10), codes=(14,))], 5, CONFIG=config, GRPC_GO_RETRY='on')
    cell.stop_clients()
    if (n := server.lines().count('pushed back')) != 3 * len(cell.results()):
        raise Broken(f'{n} attempts for {len(cell.results())} calls')


def unhealthy(cell: Cell) -> None:
    """A client that checks health leaves a server that reports NOT_SERVING."""
    cell.env['CONFIG'] = json.dumps({**ROUND_ROBIN, 'healthCheckConfig': {'serviceName': ''}})
    servers = [cell.serve(host) for host in BOTH]
    cell.load(BOTH, [Lane()])
    cell.wait_for_calls(1, FIRST)
    servers[0].child.send_signal(signal.SIGUSR1)
    cell.wait('30 calls in a row at the other server',
              lambda: [text for _, _, text in cell.results()[-30:]] == [NAMES[SECOND]] * 30)


# -- the table --------------------------------------------------------------------------------------------

GRPC = ('grpcio', 'grpc-js', 'go', 'java')  # these take a service config
FOREIGN = (*GRPC, 'go-dial', 'connect')
ALL = (*FOREIGN, 'fetch', 'channel')
# Java runs only in plain text here. With TLS, connect-node can crash at any server's GOAWAY.
WITH_TLS = ('grpcio', 'grpc-js', 'go', 'go-dial', 'fetch', 'channel')


@dataclass(frozen=True)
class Row:
    run: Callable[[Cell], None]
    clients: Sequence[str] = ALL
    control: str = 'grpcio'  # gRPC's own server; only Go's can inherit a socket, and serves calls in transit
    is_in_gate: bool = False


ROWS = {
    'drain': Row(drain, is_in_gate=True),
    'hand-over': Row(hand_over, control='grpc-go', is_in_gate=True),
    'hand-over-native': Row(partial(hand_over, native=True), ['channel'], '', is_in_gate=True),
    'in-transit': Row(in_transit, control='grpc-go', is_in_gate=True),
    'drain-tls': Row(drain_tls, WITH_TLS),
    'drain-delay': Row(partial(drain, DELAY_MS='500')),
    'drain-round-robin': Row(partial(drain, CONFIG=json.dumps(ROUND_ROBIN)), GRPC),
    'roll': Row(roll, control='grpc-go'),
    'haproxy': Row(partial(behind, proxy='haproxy'), ['grpcio', 'go', 'fetch', 'channel'], 'grpc-go'),
    'nginx': Row(partial(behind, proxy='nginx'), ['grpcio', 'go', 'channel'], 'grpc-go'),
    'caddy': Row(partial(behind, proxy='caddy'), ['grpcio', 'go', 'fetch', 'channel'], 'grpc-go'),
    'kvd': Row(kvd, GRPC, ''),
    'petstored': Row(partial(petstored, model='calls'), [*GRPC, 'fetch'], ''),
    'petstored-actors': Row(partial(petstored, model='actors'), GRPC, ''),
    'age': Row(age, [*GRPC, 'go-dial', 'fetch', 'channel']),
    'idle': Row(idle, [*GRPC, 'go-dial', 'channel']),
    'renew': Row(renew, WITH_TLS),
    'deadline': Row(deadline),
    'large-message': Row(large_message, FOREIGN),
    'slow-beside': Row(slow_beside),
    'pushback': Row(pushback, GRPC),
    'unhealthy': Row(unhealthy, ['grpcio', 'go']),
}
