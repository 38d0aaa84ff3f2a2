"""grpcio as a client, and as the control server. peers.py says how they behave.

    peer.py client LANE...
    peer.py server NAME HOST:PORT
"""
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc  # type: ignore[import]

ENV = os.environ


def say(line: str) -> None:
    os.write(1, f'{line}\n'.encode())


def run_lane(channel: Any, number: int, lane: str, stops: threading.Event) -> None:
    path, file, timeout_ms, pause_ms = lane.split(',')
    method, request = channel.unary_unary(path), Path(file).read_bytes()
    while not stops.wait(int(pause_ms) / 1000):
        try:
            reply = method(request, int(timeout_ms) / 1000)
            say(f'{number} 0 {reply[2:].decode() if len(reply) == 3 else "-"}')
        except grpc.RpcError as error:
            say(f'{number} {error.code().value[0]} {error.details()!r}')


def client(lanes: list[str]) -> None:
    target = 'ipv4:' + ','.join(f'{host}:{ENV["PORT"]}' for host in ENV['HOSTS'].split(','))
    options = [('grpc.default_authority', 'localhost')]
    options += [('grpc.service_config', ENV['CONFIG'])] if 'CONFIG' in ENV else []
    if 'CA' in ENV:
        channel = grpc.secure_channel(target, grpc.ssl_channel_credentials(Path(ENV['CA']).read_bytes()), options)
    else:
        channel = grpc.insecure_channel(target, options)
    stops = threading.Event()
    for number, lane in enumerate(lanes):
        threading.Thread(target=run_lane, args=(channel, number, lane, stops)).start()
    sys.stdin.read()
    stops.set()


def server(name: str, address: str) -> None:
    result = b'\x0a\x01' + name.encode()
    healthy = threading.Event()

    def number(job: bytes, field: int) -> int:
        return int.from_bytes(job[1:5], 'little') if job[:1] == bytes([field << 3 | 5]) else 0

    def do(job: bytes, context: Any) -> bytes:
        if number(job, 2):
            say('pushed back')
            context.set_trailing_metadata([('grpc-retry-pushback-ms', str(number(job, 2)))])
            context.abort(grpc.StatusCode.UNAVAILABLE, '')
        for _ in range(number(job, 1)):
            if not context.is_active():
                say('cancelled')
                break
            time.sleep(0.001)
        return result

    def hold(job: bytes, context: Any) -> bytes:
        say('holding')
        sys.stdin.read()
        return result

    def watch(request: bytes, context: Any) -> Any:
        yield b'\x08\x01'
        while healthy.is_set() and context.is_active():
            time.sleep(0.01)
        yield b'\x08\x02'
        while context.is_active():
            time.sleep(0.01)

    unary = grpc.unary_unary_rpc_method_handler
    settings = {'AGE_MS': 'grpc.max_connection_age_ms', 'IDLE_MS': 'grpc.max_connection_idle_ms'}
    signals = {signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1}
    signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    running = grpc.server(ThreadPoolExecutor(100), [
        grpc.method_handlers_generic_handler('work.Worker', {'Do': unary(do), 'Hold': unary(hold)}),
        grpc.method_handlers_generic_handler('grpc.health.v1.Health',
                                             {'Watch': grpc.unary_stream_rpc_method_handler(watch)})],
        options=[(option, int(ENV[key])) for key, option in settings.items() if key in ENV] + [('grpc.so_reuseport', 0)])
    if 'CERT' in ENV:
        pair = Path(ENV['KEY']).read_bytes(), Path(ENV['CERT']).read_bytes()
        running.add_secure_port(address, grpc.ssl_server_credentials([pair]))
    else:
        running.add_insecure_port(address)
    healthy.set()
    running.start()
    say('listening')
    while (taken := signal.sigwait(signals)) != signal.SIGTERM:
        if taken == signal.SIGUSR1:
            healthy.clear()
        say('signalled')
    time.sleep(int(ENV.get('DELAY_MS', 0)) / 1000)
    say('draining')
    running.stop(600).wait()


if sys.argv[1] == 'client':
    client(sys.argv[2:])
else:
    server(*sys.argv[2:])
