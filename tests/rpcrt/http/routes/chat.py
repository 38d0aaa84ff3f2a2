"""Call the example chat.c with other people's clients: chat.py CHAT ROUTES_SERVER NPM_FOLDER

curl, grpcio and OpenAI's SDK read tokens, see failures, cancel, and finish through a restart. WIDE=1 adds
Chromium's EventSource, and repeats it all through nginx and Caddy with their default settings. gRPC
needs HTTP/2, so it goes through a Caddy that has h2c on both sides.
`tests/interop/clients/setup.sh chat` makes NPM_FOLDER.
"""
import contextlib
import json
import os
import queue
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Generator, Iterator, Sequence
from pathlib import Path
from typing import Any

import grpc
from cases import message_class
from google.protobuf import descriptor_pb2, descriptor_pool
from harness import TOP, Curl, compile_schema, nginx, serve, wait_for_handler

WIDE = bool(os.environ.get("WIDE"))
ENDLESS = "a " * 1500  # 75 s of tokens

# A client takes a port and a prompt. It yields the tokens, then "[end]" or a failure's "[CODE]". Closing it cancels.
Tokens = Generator[str, None, None]
Client = Callable[[int, str], Tokens]


def hold_port(stack: contextlib.ExitStack) -> int:
    """Return a port that is ours even while no server listens there, as tests/support/port.h does."""
    holder = stack.enter_context(socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return int(holder.getsockname()[1])


def wait_until_listening(port: int, wanted: bool) -> None:
    for _ in range(6000):
        with socket.socket() as probe:
            if (probe.connect_ex(("127.0.0.1", port)) == 0) == wanted:
                return
        time.sleep(0.01)
    raise AssertionError(f"port {port}: listening is still {not wanted}")


class Server:
    """The example, which can restart at its port."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        self.port = hold_port(stack)
        self.stops: queue.Queue[str] = queue.Queue()
        self.process = self.start()

    def start(self) -> subprocess.Popen[str]:
        process = self.stack.enter_context(subprocess.Popen(
            [sys.argv[1], f"http://127.0.0.1:{self.port}"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.stack.callback(process.terminate)
        threading.Thread(target=self.read_log, args=[process], daemon=True).start()
        assert process.stdout and process.stdout.readline()
        wait_for_handler(process)
        return process

    def read_log(self, process: subprocess.Popen[str]) -> None:
        for line in process.stderr or []:
            if line.startswith("chat: stopped: "):
                self.stops.put(line.split()[-1])
            else:
                sys.stderr.write(line)

    def restart(self) -> subprocess.Popen[str]:
        """Start a successor while the old process drains, and return the old one."""
        old = self.process
        old.terminate()
        wait_until_listening(self.port, False)
        self.process = self.start()
        return old


@contextlib.contextmanager
def caddy(upstream: int, h2c: bool = False) -> Iterator[int]:
    with contextlib.ExitStack() as stack:
        folder, port = Path(stack.enter_context(tempfile.TemporaryDirectory())), hold_port(stack)
        (folder / "Caddyfile").write_text("\n".join([
            "{", "admin off", "auto_https off", *["servers {", "protocols h1 h2c", "}"] * h2c, "}",
            f"http://127.0.0.1:{port} {{", "bind 127.0.0.1", f"reverse_proxy {'h2c://' * h2c}127.0.0.1:{upstream}", "}"]))
        homes = dict.fromkeys(("HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"), str(folder))
        process = stack.enter_context(subprocess.Popen(["caddy", "run"], cwd=folder, env={**os.environ, **homes},
                                                       stderr=subprocess.DEVNULL))
        stack.callback(process.kill)
        wait_until_listening(port, True)
        yield port


def start_proxies(stack: contextlib.ExitStack, upstream: int) -> dict[str, int]:
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    return {"nginx": stack.enter_context(nginx(folder, "", f"location / {{ proxy_pass http://127.0.0.1:{upstream}; }}")),
            "Caddy": stack.enter_context(caddy(upstream))}


# -- the clients -----------------------------------------------------------------

def curl(port: int, prompt: str) -> Tokens:
    with Curl(f"http://127.0.0.1:{port}/v1/chat", "-G", "--data-urlencode", "prompt=" + prompt) as response:
        while (event := response.event()).startswith((":", "data: ")):
            if event[0] != ":":
                yield json.loads(event[6:])["choices"][0]["delta"]["content"]
        assert event.startswith("id: end\n") and response.rest() == "", event
        yield "[end]" if "event: end\n" in event else f"[{json.loads(event.split('data: ')[1])['error']['status']}]"


def grpcio(port: int, prompt: str) -> Tokens:
    with tempfile.TemporaryDirectory() as folder:
        files = descriptor_pb2.FileDescriptorSet.FromString(
            Path(compile_schema(folder, "chat", TOP + "/rpcrt/examples")).read_bytes())
    pool = descriptor_pool.DescriptorPool()
    for file in files.file:
        pool.Add(file)
    request, chunk = (message_class(pool.FindMessageTypeByName(name)) for name in ("chat.Request", "chat.Chunk"))
    options: Any = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
    with grpc.insecure_channel(f"127.0.0.1:{port}", options) as channel:
        method = channel.unary_stream("/chat.Chat/Complete", request.SerializeToString, chunk.FromString)
        try:
            for reply in method(request(prompt=prompt), timeout=300):
                yield reply.choices[0].delta.content
            yield "[end]"
        except grpc.RpcError as error:
            yield f"[{error.code().name}]"


def node(script: str, port: int, prompt: str) -> Tokens:
    """Run a client of tests/interop/chat. It prints JSON lines, and cancels when its input ends."""
    chromium = shutil.which("chromium-headless-shell") or shutil.which("chromium") or ""
    with subprocess.Popen(["node", "--preserve-symlinks", "--preserve-symlinks-main", f"{sys.argv[3]}/tests/{script}",
                           f"http://127.0.0.1:{port}", prompt], env={**os.environ, "CHROMIUM": chromium},
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin and process.stdout
        try:
            for line in process.stdout:
                yield json.loads(line)
        finally:
            process.communicate(timeout=120)
            assert process.returncode == 0, script


def sdk(port: int, prompt: str) -> Tokens:
    return node("sdk.js", port, prompt)


def browser(port: int, prompt: str) -> Tokens:
    return node("browser.js", port, prompt)


# -- the checks ------------------------------------------------------------------

def check_calls(server: Server, client: Client, port: int) -> None:
    for prompt, wanted in (("grüß dich,\nWelt", ["grüß", " dich,\nWelt", "", "[end]"]),
                           ("a " + "x" * 40, ["a", "[OUT_OF_RANGE]"])):
        got = list(client(port, prompt))
        assert got == wanted, got
    with contextlib.closing(client(port, ENDLESS)) as tokens:
        assert next(tokens) == "a"
    assert server.stops.get(timeout=60) == "CANCELLED"


def check_restart(server: Server, client: Client, port: int) -> None:
    """A running generation finishes, and the next goes to the new process."""
    tokens = client(port, "a" + " b" * 20)
    assert next(tokens) == "a"
    old = server.restart()
    assert list(tokens) == [" b"] * 20 + ["", "[end]"]
    assert old.wait(60) == 0
    assert list(curl(port, "c")) == ["c", "", "[end]"]


def check_clients(server: Server, way: str, port: int, clients: Sequence[Client]) -> None:
    for client in clients:
        check_calls(server, client, port)
        check_restart(server, client, port)
        print(f"chat: {client.__name__}, {way}: tokens, a failure, a cancel and a restart", flush=True)


def check_reconnect(server: Server, ports: list[int]) -> None:
    """A browser whose stream outlasts the drain calls the new process."""
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(contextlib.closing(browser(port, "first " + ENDLESS))) for port in ports]
        assert [next(tokens) for tokens in streams] == ["first"] * len(ports)
        old = server.restart()
        for tokens in streams:
            assert next(token for token in tokens if token != " a") == "[UNAVAILABLE]"
            assert next(tokens) == "first"
        assert old.wait(60) == 0


def check_no_buffering(stack: contextlib.ExitStack) -> None:
    """An event, and a comment, pass a proxy although nothing follows that would push them out."""
    schema = compile_schema(stack.enter_context(tempfile.TemporaryDirectory()), "events")
    for keepalive_ms, count, wanted in ("600000", 1, "data: {}\n\n"), ("500", 0, ":\n\n"):
        os.environ["KEEPALIVE_MS"] = keepalive_ms
        with serve(sys.argv[2], schema) as upstream, contextlib.ExitStack() as proxies:
            for port in start_proxies(proxies, upstream).values():
                with Curl(f"http://127.0.0.1:{port}/watch", "-Haccept: text/event-stream", f"-Hx-count: {count}",
                          "-Hx-linger-ms: 600000") as response:
                    assert response.event() == wanted


def main() -> None:
    with contextlib.ExitStack() as stack:
        server = Server(stack)
        check_clients(server, "no proxy", server.port, [curl, sdk, grpcio] + [browser] * WIDE)
        if WIDE:
            proxies = start_proxies(stack, server.port)
            for way, port in proxies.items():
                check_clients(server, way, port, [curl, sdk, browser])
            check_clients(server, "Caddy with h2c", stack.enter_context(caddy(server.port, True)), [curl, sdk, grpcio])
            check_reconnect(server, [server.port, *proxies.values()])
            check_no_buffering(stack)
            print("chat: a browser reconnects after a drain, and no proxy buffers")


main()
