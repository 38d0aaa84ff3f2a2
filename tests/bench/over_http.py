"""Calls a second over HTTP, beside gRPC C++ and nginx, in turns of one run.

usage: over_http.py FOLDER SECONDS ROUNDS     (the folder has the subjects grpc and rpcrt)

Servers are called by h2load, those of JSON by wrk; nginx gives a file as large as the
reply in JSON. Then the clients of both call either server. Each figure is the median of
the rounds. FOLDER/http.json has them for programs.
"""

import json
import re
import resource
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

PAYLOAD = b"x" * 64
# One field of 64 bytes, behind the 5 bytes that gRPC puts before a message.
MESSAGE = b"\0\0\0\0\x42" + b"\x0a\x40" + PAYLOAD
JSON_REQUEST = json.dumps({"payload": "eHh4" * 21 + "eA=="})
CONNECTIONS_AND_STREAMS = ((1, 1), (1, 64), (4, 64), (16, 16))
IN_FLIGHT_MAX = max(connections * streams for connections, streams in CONNECTIONS_AND_STREAMS)
METHOD = "/bench.Echo/Here"
CLIENTS = (("rpcrt", "rpcrt", "rpcrt-http"), ("gRPC C++", "grpc", "grpc"))


class Subject:
    """A server of the benchmark: it prints its port, and ends with its input."""

    def __init__(self, program: Path, name: str) -> None:
        self.process = subprocess.Popen(
            [program, "server", name, str(IN_FLIGHT_MAX)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        assert self.process.stdout is not None
        self.port = int(self.process.stdout.readline())

    def end(self) -> None:
        assert self.process.stdin is not None
        self.process.stdin.close()
        self.process.wait()


class Nginx:
    """nginx with one file, on a port that was free a moment ago."""

    CONF = """
daemon off; master_process off; pid {folder}/pid; error_log {folder}/log;
events {{ worker_connections 256; }}
http {{
    access_log off; keepalive_requests 1000000000;
    client_body_temp_path {folder}; proxy_temp_path {folder};
    fastcgi_temp_path {folder}; uwsgi_temp_path {folder}; scgi_temp_path {folder};
    open_file_cache max=10;
    server {{ listen 127.0.0.1:{port}; root {folder}; }}
}}
"""

    def __init__(self, folder: Path, text: bytes) -> None:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = probe.getsockname()[1]
        folder.chmod(0o755)
        (folder / "reply").write_bytes(text)
        (folder / "conf").write_text(self.CONF.format(folder=folder, port=self.port))
        program = shutil.which("nginx") or "/usr/sbin/nginx"
        self.process = subprocess.Popen([program, "-c", folder / "conf", "-p", folder])

    def end(self) -> None:
        self.process.terminate()
        self.process.wait()


def run(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def h2load(port: int, connections: int, streams: int, seconds: float, body: Path) -> float:
    output = run(
        "h2load", f"-c{connections}", f"-m{streams}", f"-D{seconds:.0f}", "-t1",
        "-H", "content-type: application/grpc", "-H", "te: trailers",
        "-d", str(body), f"http://127.0.0.1:{port}{METHOD}",
    )  # fmt: skip
    done = re.search(r"(\d+) succeeded, (\d+) failed, (\d+) errored", output)
    if done is None or int(done[1]) == 0 or int(done[2]) + int(done[3]) > 0:
        sys.exit(f"http: calls failed:\n{output}")
    return int(done[1]) / seconds


def client(program: Path, name: str, port: int, depth: int, seconds: float) -> tuple[float, float]:
    """Calls a second, and calls for each second of the client's processor time."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    output = run(str(program), "client", name, str(port), str(depth), str(seconds))
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    figures = dict(line.split() for line in output.splitlines())
    used = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return float(figures["calls_per_s"]), float(figures["calls"]) / used


def wrk(url: str, seconds: float, script: Path | None) -> float:
    arguments = ["-s", str(script)] if script else []
    output = run("wrk", "-t1", "-c64", f"-d{seconds:.0f}", *arguments, url)
    rate = re.search(r"Requests/sec: +([\d.]+)", output)
    if rate is None or "Non-2xx" in output:
        sys.exit(f"http: requests failed:\n{output}")
    return float(rate[1])


def measure(
    folder: Path, seconds: float, rounds: int, scratch: Path
) -> dict[str, dict[str, float]]:
    """The medians, by what was measured and by server."""
    body = scratch / "body"
    body.write_bytes(MESSAGE)
    script = scratch / "post.lua"
    script.write_text(
        f"wrk.method = 'POST'\nwrk.body = '{JSON_REQUEST}'\n"
        "wrk.headers['content-type'] = 'application/json'\n"
    )
    subjects = {
        "rpcrt": Subject(folder / "rpcrt", "rpcrt-http"),
        "gRPC C++": Subject(folder / "grpc", "grpc"),
    }
    nginx = Nginx(scratch, JSON_REQUEST.encode())
    own = f"http://127.0.0.1:{subjects['rpcrt'].port}{METHOD}"
    file = f"http://127.0.0.1:{nginx.port}/reply"
    samples: dict[str, dict[str, list[float]]] = {}

    def take(what: str, who: str, sample: Callable[[], float]) -> None:
        samples.setdefault(what, {}).setdefault(who, []).append(sample())

    try:
        for _ in range(rounds):
            for connections, streams in CONNECTIONS_AND_STREAMS:
                for name, subject in subjects.items():
                    take(
                        f"gRPC, {connections} x {streams}",
                        name,
                        partial(
                            h2load, subject.port, connections, streams, seconds, body
                        ),
                    )
            for depth in (1, 64):
                pairs = {
                    who: client(folder / program, name, subjects["rpcrt"].port, depth, seconds)
                    for who, program, name in CLIENTS
                }
                for who, (rate, _) in pairs.items():
                    take(f"clients, {depth} in flight", who, partial(float, rate))
            for who, program, name in CLIENTS:
                port = subjects["gRPC C++"].port
                _, rate = client(folder / program, name, port, 64, seconds)
                take("clients, a CPU second", who, partial(float, rate))
            take("JSON, 64 connections", "rpcrt", lambda: wrk(own, seconds, script))
            take("JSON, 64 connections", "nginx, a file", lambda: wrk(file, seconds, None))
    finally:
        nginx.end()
        for subject in subjects.values():
            subject.end()
    return {
        what: {who: statistics.median(rates) for who, rates in each.items()}
        for what, each in samples.items()
    }


def main() -> None:
    # h2load and wrk know no parts of seconds.
    folder, seconds, rounds = Path(sys.argv[1]), max(1.0, float(sys.argv[2])), int(sys.argv[3])
    with tempfile.TemporaryDirectory() as scratch:
        results = measure(folder.resolve(), seconds, rounds, Path(scratch))
    print("\ncalls/s over HTTP, connections x streams")
    for what, each in results.items():
        (own, rate), (other, other_rate) = each.items()
        print(
            f"  {what:22} {own} {rate:9,.0f}   {other} {other_rate:9,.0f}"
            f"   {rate / other_rate:5.2f} times"
        )
    (folder / "http.json").write_text(json.dumps(results, indent=2) + "\n")


if __name__ == "__main__":
    main()
