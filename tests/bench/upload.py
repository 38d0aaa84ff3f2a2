"""Send 1 GB up to the example document service and down again: upload.py DOCUMENTS RPCPROXY

Fails if the bytes change, or if the server's peak memory reaches 32 MiB."""
import contextlib
import random
import subprocess
import sys
import time
from collections.abc import Iterator

BLOCK = random.Random(1).randbytes(1_000_000)
N_BLOCKS = 1000
MEMORY_MAX_MIB = 32
CURL = ["curl", "-sSf", "--noproxy", "*"]
VERSIONS = {"HTTP/1.1": "--http1.1", "HTTP/2": "--http2-prior-knowledge"}


def blocks() -> Iterator[bytes]:
    """Yield the file's blocks, each with its number, so that their order is checked too."""
    for number in range(N_BLOCKS):
        yield number.to_bytes(4, "big") + BLOCK[4:]


def upload(command: list[str]) -> None:
    with subprocess.Popen([*command, "-T", "-"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as curl:
        assert curl.stdin
        curl.stdin.writelines(blocks())
    assert curl.returncode == 0, "the upload failed"


def download(command: list[str]) -> None:
    with subprocess.Popen(command, stdout=subprocess.PIPE) as curl:
        assert curl.stdout
        same = all(curl.stdout.read(len(block)) == block for block in blocks()) and not curl.stdout.read(1)
    assert same and curl.returncode == 0, "the download differs from the upload"


def peak_mib(pid: int) -> float:
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM:")) / 1024


@contextlib.contextmanager
def start(*command: str) -> Iterator[tuple[int, int]]:
    """Run a server, and yield its process id and port."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout
            yield server.pid, int(server.stdout.readline().rsplit(":", 1)[1])
        finally:
            server.terminate()


def measure(name: str, flag: str, pid: int, port: int) -> None:
    address = f"http://127.0.0.1:{port}"
    subprocess.run([*CURL, "--json", '{"name": "big"}', address + "/v1/docs"], stdout=subprocess.DEVNULL, check=True)
    idle = peak_mib(pid)
    rates = []
    for transfer in (upload, download):
        began = time.monotonic()
        transfer([*CURL, flag, address + "/v1/docs/big/content"])
        rates.append(N_BLOCKS / (time.monotonic() - began))
    peak = peak_mib(pid)
    print(f"{name:20}{rates[0]:10.0f}{rates[1]:12.0f}{idle:12.1f}{peak:10.1f}", flush=True)
    assert peak < MEMORY_MAX_MIB, f"the server may use {MEMORY_MAX_MIB} MiB"


def main() -> None:
    documents, rpcproxy = sys.argv[1:]
    print(f"{'1 GB':20}{'up MB/s':>10}{'down MB/s':>12}{'MiB before':>12}{'peak MiB':>10}")
    for name, flag in VERSIONS.items():
        with start(documents) as (pid, port):
            measure(name, flag, pid, port)
        # HTTP/2 gives a distant client a larger window, which costs memory.
        with (start(documents) as (pid, port),
              start(rpcproxy, "--listen", "tcp://127.0.0.1:0", "--target", f"tcp://127.0.0.1:{port}",
                    "--both", "latency-ms=5") as (_, distant)):
            measure(name + ", 10 ms away", flag, pid, distant)


main()
