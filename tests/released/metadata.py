"""Exchange metadata between today's peer, a released peer and grpcio: see peers.sh.

    metadata.py TODAY RELEASED

Keys with several values must reach grpcio apart, and af71b57d joined. That release closes its
connection if a native frame repeats a key.
"""
import contextlib
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import grpc  # type: ignore

TIMEOUT_S = 120
OPTIONS = [("grpc.max_metadata_size", 64 << 10), ("grpc.enable_http_proxy", 0)]
SEPARATORS = {"text": ", ", "bytes-bin": ","}
VALUES = ["1", "2, 3", ",4"]


@contextlib.contextmanager
def peer_server(program: str) -> Iterator[dict[str, str]]:
    """Start a peer, and yield its address for each protocol."""
    with subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as peer:
        assert peer.stdout is not None
        native, http = peer.stdout.readline().split()
        yield {"native": native} | {name: http.replace("http", name) for name in ("grpc", "connect")}
    assert peer.returncode == 0, f"{program} ended with {peer.returncode}"


def peer_call(program: str, address: str, key: str, values: list[str]) -> list[str]:
    return subprocess.check_output([program, address, key, *values], text=True).splitlines()


@contextlib.contextmanager
def grpcio_server() -> Iterator[str]:
    def echo(_request: bytes, context: Any) -> bytes:
        pairs = [(key, value) for key, value in context.invocation_metadata() if key in SEPARATORS]
        context.send_initial_metadata(pairs)
        context.set_trailing_metadata(pairs)
        return b""

    methods = {"Check": grpc.unary_unary_rpc_method_handler(echo)}
    service = grpc.method_handlers_generic_handler("grpc.health.v1.Health", methods)
    server = grpc.server(ThreadPoolExecutor(1), [service], options=OPTIONS)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        yield f"grpc://127.0.0.1:{port}"
    finally:
        server.stop(None)


def grpcio_call(address: str, key: str, values: list[str]) -> list[str]:
    binary = key.endswith("-bin")
    with grpc.insecure_channel(address.removeprefix("grpc://"), OPTIONS) as channel:
        _, call = channel.unary_unary("/grpc.health.v1.Health/Check").with_call(
            b"", TIMEOUT_S, [(key, value.encode() if binary else value) for value in values])
        pairs = [*call.initial_metadata(), *call.trailing_metadata()]
    return [value.decode() if binary else value for name, value in pairs if name == key]


def expect(what: str, got: list[str], values: list[str]) -> None:
    """Expect the values twice: as headers, and as trailers."""
    if got != 2 * values:
        sys.exit(f"metadata: {what}: expected {values!r:.200} twice, got {got!r:.400}")
    print(f"metadata: {what}", flush=True)


def main(today: str, released: str) -> None:
    with peer_server(today) as new, peer_server(released) as old, grpcio_server() as grpcio:
        for key, separator in SEPARATORS.items():
            for protocol in new:
                expect(f"{key}, {protocol}: a released client gets the values joined",
                       peer_call(released, new[protocol], key, ["1"]), [f"1{separator}more"])
                # In native frames, it passes on their ends like any other key.
                expect(f"{key}, {protocol}: a released server returns the values",
                       peer_call(today, old[protocol], key, VALUES),
                       VALUES if protocol == "native" else [separator.join(VALUES)])
            for name, values in ("several values", VALUES), ("a large value", ["x" * 40000]):
                expect(f"{key}: grpcio calls with {name}",
                       grpcio_call(new["grpc"], key, values), [*values, "more"])
                expect(f"{key}: grpcio returns {name}", peer_call(today, grpcio, key, values), values)


if __name__ == "__main__":
    main(*sys.argv[1:3])
