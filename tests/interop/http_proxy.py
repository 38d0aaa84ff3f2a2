"""Call gRPC's own server and kvd through tinyproxy, with keys from pipes: http_proxy.py PROGRAMS

Only the proxy's own host, localhost, is ever a target.
"""

import contextlib
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from concurrent import futures
from pathlib import Path
from signal import SIGHUP

import grpc

TOP = Path(__file__).resolve().parents[2]
PROGRAMS = Path(sys.argv[1]).resolve()
PASSWORD = "open-sesame"
ENVIRONMENT = {name: value for name, value in os.environ.items() if "proxy" not in name.lower()}
ENVIRONMENT["PATH"] = f"{PROGRAMS}:{os.environ['PATH']}"


def run(command, **variables):
    """Run a line of bash, and return its exit code and all of its output."""
    done = subprocess.run(["bash", "-c", command], env={**ENVIRONMENT, **variables}, text=True, timeout=60,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert PASSWORD not in done.stdout, done.stdout
    return done.returncode, done.stdout


def expect(command, succeeds, *texts, **variables):
    code, output = run(command, **variables)
    assert (code == 0) == succeeds and all(text in output for text in texts), f"{command}: {code}: {output}"


def await_line(log, pattern):
    end = time.monotonic() + 60
    while not (found := re.search(pattern, Path(log).read_text())):
        assert time.monotonic() < end, f"{log} lacks {pattern}: {Path(log).read_text()}"
        time.sleep(0.02)
    return found


@contextlib.contextmanager
def running(command, log):
    with open(log, "w") as file:
        process = subprocess.Popen(["bash", "-c", f"exec {command}"], env=ENVIRONMENT, stdout=file, stderr=file)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def tinyproxy(*ports):
    """Yield the address of a proxy that wants a password, and allows only these ports."""
    with socket.socket() as holder:  # tinyproxy can't choose a port, but can share one that is only bound.
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        lines = [f"Port {port}", "Listen 127.0.0.1", "Timeout 60", f"BasicAuth ada {PASSWORD}"]
        Path("proxy.conf").write_text("\n".join([*lines, *(f"ConnectPort {one}" for one in ports), ""]))
        with running("tinyproxy -d -c proxy.conf", "proxy.log"):
            await_line("proxy.log", "Accepting connections")
            yield f"127.0.0.1:{port}"


@contextlib.contextmanager
def grpcio():
    """Yield the port of a server with TLS, whose health is SERVING."""
    server = grpc.server(futures.ThreadPoolExecutor(2))
    methods = {"Check": grpc.unary_unary_rpc_method_handler(lambda request, context: b"\x08\x01")}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("grpc.health.v1.Health", methods)])
    pair = (Path("server.key").read_bytes(), Path("server.pem").read_bytes())
    port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([pair]))
    server.start()
    try:
        yield port
    finally:
        server.stop(0)


@contextlib.contextmanager
def kvd():
    """Yield two ports of a server that has read its key from a pipe, and then reloaded."""
    listen = "--listen tls+tcp://127.0.0.1:0 --listen https://127.0.0.1:0"
    pipes = "--tls-cert <(cat server.pem) --tls-key <(cat server.key)"
    with running(f"kvd --engine memory --no-auth {listen} {pipes}", "kvd.log") as process:
        ports = [await_line("kvd.log", rf"listening on {scheme}://127.0.0.1:(\d+)")[1] for scheme in (r"tls\+tcp", "https")]
        process.send_signal(SIGHUP)
        assert "stays as it was" not in await_line("kvd.log", "SIGHUP.*")[0], Path("kvd.log").read_text()
        yield ports


def check_proxy(proxy, grpc_port, native_port, https_port):
    Path("password").write_text(f"{PASSWORD}\r\n")
    through = f"--tls-ca <(cat ca.pem) --proxy http://ada@{proxy} --proxy-password-file password"
    health = f"rpcctl grpcs://localhost:{grpc_port} health"
    expect(f"{health} {through}", True, "SERVING")
    await_line("proxy.log", f"CONNECT localhost:{grpc_port}")
    expect(f"{health} --tls-ca ca.pem", True, "SERVING", RPCCTL_PROXY=f"http://ada:{PASSWORD}@{proxy}")
    for address in (f"tls+tcp://localhost:{native_port}", f"connects://localhost:{https_port}"):
        expect(f"kvctl --address {address} {through} put a 1", True, "revision")
    await_line("proxy.log", f"(?s)CONNECT localhost:{native_port}.*CONNECT localhost:{https_port}")

    expect(f"{health} --proxy {proxy}", False, f"proxy {proxy}", "407")
    expect(health, False, f"proxy {proxy}", "status 40", RPCCTL_PROXY=f"http://ada:{PASSWORD}2@{proxy}")
    expect(f"rpcctl grpcs://localhost:{proxy.partition(':')[2]} health {through}", False, f"proxy {proxy}", "403")
    expect(f"{health} --proxy http://ada:{PASSWORD}@{proxy}", False, "--proxy-password-file")
    expect(f"{health} --tls-ca ca.pem --proxy env", True, "SERVING", https_proxy=f"http://nobody@{proxy}")


def check_secrets(port):
    """Pass a secret in place of each file's name, as a flag and as a variable."""
    key = Path("server.key").read_text()
    token = "q7Vx2LmA9sKd4TzR1bYh6NwE3cJu8GpF"
    address = f"tls+tcp://localhost:{port}"
    for words in ('-key "$S"', '--tls-key="$S"', f"--proxy http://ada:{PASSWORD}@localhost:1"):
        output = run(f"rpcctl {words} -cert server.pem localhost:{port} list", S=key)[1]
        assert "..." in output and key.splitlines()[2] not in output, output
    expect(f"rpcctl {address} health --tls-ca <(true)", False, "--tls-ca", "pipe")
    expect(f"rpcctl {address} health --tls-ca ca-3f9a1c7e2b.pem", False, "ca-3f9a1c7e2b.pem")
    for program in ("kvd", "paymentd", "petstored", "kvctl", "payctl", "petctl", "rpcctl"):
        flags = set(re.findall(r"--([\w-]*(?:key|token-file|tokens|secrets|password-file|session-file)) FILE", run(f"{program} --help")[1]))
        assert flags, program
        rest = "--listen inproc://a" if program.endswith("d") else f"--address {address} " + {
            "kvctl": "status", "payctl": "list", "petctl": "cart", "rpcctl": "health"}[program]
        for flag in flags:
            secret = key if flag.endswith("key") else token
            variable = f"{program}_{flag}".upper().replace("-", "_")
            for words, variables in ((f'--{flag}="$S"', {"S": secret}), ("", {variable: secret})):
                output = run(f"timeout 2 {program} {rest} {words}", **variables)[1]
                assert token not in output and key.splitlines()[2] not in output, f"{program} --{flag}: {output}"


def main():
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        expect(f"sh {TOP}/services/run/certs.sh .", True)
        with grpcio() as grpc_port, kvd() as ports, tinyproxy(grpc_port, *ports) as proxy:
            check_proxy(proxy, grpc_port, *ports)
            check_secrets(ports[0])
    print("http-proxy: calls pass tinyproxy, and no message shows a secret")


main()
