"""Start routes-server with a schema, for the tests of this folder."""
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from typing import IO

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.normpath(HERE + "/../../../..")


def compile_schema(folder: str, name: str = "shop") -> str:
    """Write the descriptor set of NAME.proto, and return its path."""
    path = f"{folder}/{name}.binpb"
    subprocess.run(["protoc", f"-I{HERE}", f"-I{TOP}/idl", f"-I{TOP}/rpcrt/googleapis",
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
