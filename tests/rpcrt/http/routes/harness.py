"""Start routes-server with a schema, nginx and curl, for the tests of this folder."""
import contextlib
import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import IO

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.normpath(HERE + "/../../../..")
NGINX = """
daemon off;
{user}
pid nginx.pid;
error_log stderr error;
events {{}}
http {{
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    {http}
    server {{
        listen 127.0.0.1:{port};
        {server}
    }}
}}
"""


def compile_schema(folder: str, name: str = "shop", source: str = HERE) -> str:
    """Write the descriptor set of NAME.proto, and return its path."""
    path = f"{folder}/{name}.binpb"
    subprocess.run(["protoc", f"-I{source}", f"-I{TOP}/idl", f"-I{TOP}/rpcrt/googleapis",
                    "--include_imports", "-o", path, name + ".proto"], check=True)
    return path


def wait_for_handler(server: subprocess.Popen[str]) -> None:
    """Wait until the server catches SIGTERM. It prints its address before it does."""
    while server.poll() is None:
        with open(f"/proc/{server.pid}/status", encoding="ascii") as status:
            caught = next(line.split()[1] for line in status if line.startswith("SigCgt:"))
        if int(caught, 16) >> (signal.SIGTERM - 1) & 1:
            return
        time.sleep(0.005)


@contextlib.contextmanager
def serve(*command: str, log: IO[str] | None = None) -> Iterator[int]:
    """Run a server, and yield its port."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True) as server:
        try:
            assert server.stdout
            line = server.stdout.readline()
            assert line.startswith("http://127.0.0.1:"), line
            wait_for_handler(server)
            yield int(line.rsplit(":", 1)[1])
        except BaseException:
            subprocess.run([TOP + "/tests/runner/evidence.py"], check=False)
            raise
        finally:
            server.terminate()
    assert server.returncode == 0, f"the server ended with {server.returncode}"


@contextlib.contextmanager
def nginx(folder: Path, http: str, server: str) -> Iterator[int]:
    """Run nginx with these directives in its two blocks, and yield its port.

    It takes no port 0, so it inherits a socket, which needs its master process.
    """
    program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
    assert program, "no nginx: install nginx-light"
    user = "user root;" if os.getuid() == 0 else ""  # root's workers would change to a user who can't enter `folder`
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        listener.setblocking(False)
        (folder / "nginx.conf").write_text(NGINX.format(user=user, port=port, http=http, server=server))
        process = subprocess.Popen([program, "-e", "stderr", "-p", folder, "-c", "nginx.conf"],
                                   env={**os.environ, "NGINX": f"{listener.fileno()};"}, pass_fds=[listener.fileno()])
    try:
        yield port
    finally:
        process.terminate()
        process.wait()


class Curl:
    """A response that curl is receiving. Leaving a `with` block cancels the request."""

    def __init__(self, url: str, *words: str) -> None:
        self.process = subprocess.Popen(["curl", "-sSN", "-D-", "-m120", "--noproxy", "*", *words, url], stdout=subprocess.PIPE)
        assert self.process.stdout
        self.output = self.process.stdout
        self.status = int(self.output.readline().split()[1])
        lines = iter(lambda: self.output.readline().decode().strip(), "")
        self.headers = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines)}

    def __enter__(self) -> "Curl":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()

    def event(self) -> str:
        """Wait for the next server-sent event or comment."""
        text = b""
        while not text.endswith(b"\n\n"):
            line = self.output.readline()
            assert line, f"the response has ended after {text!r}"
            text += line
        return text.decode()

    def rest(self) -> str:
        """Wait for the rest of the body, which must be complete."""
        text = self.output.read().decode()
        assert self.process.wait() == 0, f"the response has broken off after {text!r}"
        return text
