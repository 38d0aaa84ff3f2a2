"""Run the example nginx module, which nginx_module.sh has built in the current folder."""

import getpass
import os
import re
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PATIENCE_S = 300
ADDRESS = 'ipc://admit.socket'
GUARDED = 'location = /guarded { satisfy any; deny all; empty_gif; }'
CONF = Path('nginx.conf').read_text().replace('location / {', GUARDED + ' location / {')
LOG = Path('error.log')


def wait_until(condition: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < end and count('fatal code') == 0, LOG.read_text()[-4000:]
        time.sleep(0.01)


def count(pattern: str) -> int:
    return len(re.findall(pattern, LOG.read_text(errors='replace')))


def send(path: str) -> socket.socket:
    client = socket.socket(socket.AF_UNIX)
    client.settimeout(PATIENCE_S)
    client.connect('web.socket')
    client.sendall(f'GET {path} HTTP/1.0\r\n\r\n'.encode())
    return client


def status_of(client: socket.socket) -> int:
    with client, client.makefile('rb') as reply:
        words = reply.read().split()
    assert words, 'nginx closed a connection without a reply'
    return int(words[1])


def get(path: str) -> int:
    return status_of(send(path))


def start_service() -> 'subprocess.Popen[bytes]':
    service = subprocess.Popen(['./admitd', ADDRESS], stdout=subprocess.PIPE)
    assert service.stdout is not None and service.stdout.readline()
    return service


def freeze(service: 'subprocess.Popen[bytes]') -> None:
    service.send_signal(signal.SIGSTOP)
    os.waitpid(service.pid, os.WUNTRACED)


class Nginx:
    def __init__(self, address: str = ADDRESS, preload: str = '') -> None:
        self.conf = CONF.replace(ADDRESS, address)
        self.configure(2)
        self.process = subprocess.Popen(['/usr/sbin/nginx', '-p', '.', '-c', 'nginx.conf', '-e', LOG,
                                         '-g', f'user {getpass.getuser()};'],
                                        env={**os.environ, 'LD_PRELOAD': preload})

    def configure(self, n_workers: int) -> None:
        self.n_workers = n_workers
        Path('nginx.conf').write_text(self.conf.replace('worker_processes 2', f'worker_processes {n_workers}'))

    def reload(self, n_workers: int) -> None:
        """Return when the old workers have begun to shut down."""
        n_expected = count('gracefully shutting down') + self.n_workers
        self.configure(n_workers)
        self.process.send_signal(signal.SIGHUP)
        wait_until(lambda: count('gracefully shutting down') == n_expected)


def bad_address_fails_config_test(address: str) -> None:
    Path('typo.conf').write_text(CONF.replace(ADDRESS, address))
    test = subprocess.run(['/usr/sbin/nginx', '-t', '-p', '.', '-c', 'typo.conf', '-e', 'stderr'],
                          capture_output=True, text=True, check=False)
    assert test.returncode != 0 and 'admit_address: ' in test.stderr, test.stderr


def reloads_fail_no_request(nginx: Nginx) -> None:
    stop = threading.Event()
    answered = threading.Semaphore(0)

    def load() -> None:
        while not stop.is_set():
            assert (get('/public'), get('/private')) == (200, 403)
            send('/leaves').close()
            answered.release()

    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(load) for _ in range(4)]
        try:
            for _ in range(10):
                nginx.reload(2)
                assert all(answered.acquire(timeout=PATIENCE_S) for _ in range(20))
        finally:
            stop.set()
            for client in clients:
                client.result()


def waiting_blocks_no_worker(nginx: Nginx, service: 'subprocess.Popen[bytes]') -> None:
    nginx.reload(1)
    assert get('/public') == 200
    freeze(service)
    waiting = [send('/public') for _ in range(10)]
    # The worker accepts in order. By the second reply, it has read the requests above.
    assert get('/alive') == 204 and get('/alive') == 204
    nginx.reload(1)
    service.send_signal(signal.SIGCONT)
    assert [status_of(client) for client in waiting] == [200] * 10


def stuck_lookup_ends_no_worker(address: str) -> None:
    """A trial channel doesn't always get as far as its lookup, so reload several times."""
    LOG.write_text('')
    nginx = Nginx(address, os.path.abspath('stuck_lookup.so'))
    try:
        for n_started in range(2, 22, 2):
            wait_until(lambda: count(r'start worker process \d') == n_started)
            nginx.reload(2)
        assert get('/public') == 200
    finally:
        nginx.process.terminate()
        nginx.process.wait()


def survives_slow_name_server() -> None:
    with subprocess.Popen(['./admitd', 'tcp://127.0.0.1:0'], stdout=subprocess.PIPE, text=True) as service:
        try:
            assert service.stdout is not None
            name = f'dns:///admit.test:{int(service.stdout.readline().rpartition(":")[2])}'
            Path('servers').write_text(name + '\n')
            for address in name, 'file://' + os.path.abspath('servers'):
                stuck_lookup_ends_no_worker(address)
        finally:
            service.kill()


def main() -> None:
    for typo in 'icp://admit.socket', 'dns:///icp://127.0.0.1:1', 'file://servers':
        bad_address_fails_config_test(typo)
    print('a name server that hangs during a start or a reload ends no worker', flush=True)
    survives_slow_name_server()
    LOG.write_text('')
    service = start_service()
    nginx = Nginx()
    try:
        wait_until(lambda: count(r'start worker process \d') == 2)
        assert [get(path) for path in ('/public', '/private/a', '/%70rivate', '/%ff')] == [200, 403, 403, 200]
        assert get('/guarded') == 403
        print('reloads under load fail no request', flush=True)
        reloads_fail_no_request(nginx)
        print('requests that wait block no worker, and survive a reload', flush=True)
        waiting_blocks_no_worker(nginx, service)

        print('requests fail only while the service is away', flush=True)
        assert get('/public') == 200
        service.kill()
        service.wait()
        assert get('/public') == 503 and count('admit: ') == 1
        service = start_service()
        wait_until(lambda: get('/public') == 200)

        print('nginx stops while a request waits', flush=True)
        freeze(service)
        with send('/public'):
            assert get('/alive') == 204 and get('/alive') == 204
            nginx.process.terminate()
            assert nginx.process.wait(PATIENCE_S) == 0
        assert count(r'\[(alert|crit|emerg)\]|exited on signal|exited with code [^0]|rpcrt:') == 0, LOG.read_text()
    finally:
        nginx.process.terminate()
        service.kill()
        nginx.process.wait()
        service.wait()


main()
