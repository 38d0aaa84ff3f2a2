"""Many clients with one stream each, beside the callback API of gRPC C++, in one run.

usage: crowd.py FOLDER CLIENTS SECONDS     (the folder has the programs of crowd.h, and certs/)

All clients connect at once, and rest while the server's memory is read. Then each sends a
message and waits for the reply, again and again, for three times SECONDS. At last the server
is killed and started again. A fifth as many clients use TLS. The table is in Markdown;
FOLDER/crowd.json has the figures for programs.
"""

import json
import os
import resource
import socket
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

Figures = dict[str, float]

# A run ends after RUN_S. It ends sooner if the bench would otherwise take longer than ALL_S,
# with LATER_RUN_S for each run that follows.
RUN_S = 120
ALL_S = 300
LATER_RUN_S = 30
# A client has up to two file descriptors, so the clients are spread over several processes.
CLIENTS_PER_PROCESS = 2500
# Heading, program, scheme, and the divisor for the number of clients.
SUBJECTS = (
    ("`tcp://`", "crowd_rpcrt", "tcp", 1),
    ("`grpc://`", "crowd_rpcrt", "grpc", 1),
    ("gRPC C++", "crowd_grpc", "grpc", 1),
    ("`tls+tcp://`", "crowd_rpcrt", "tls+tcp", 5),
    ("`tls+tcp://`, OpenSSL", "crowd_rpcrt", "openssl", 5),
    ("`grpcs://`", "crowd_rpcrt", "grpcs", 5),
    ("gRPC C++, TLS", "crowd_grpc", "grpcs", 5),
)
# The same curve for all. gRPC C++ and mbedTLS choose P-256 themselves. With OpenSSL, rpcrt follows
# this configuration, and without any (/dev/null) it would use X25519.
OPENSSL_CONF = """openssl_conf = init
[init]
ssl_conf = ssl
[ssl]
system_default = defaults
[defaults]
Groups = P-256
"""


class Program:
    """A server, or a process with clients. It is killed at the end of the block."""

    def __init__(self, *command: object) -> None:
        self.command = [str(word) for word in command]
        self.process = subprocess.Popen(
            self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )

    def __enter__(self) -> "Program":
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def check(self) -> None:
        if self.process.poll() is not None:
            sys.exit(f"crowd: {' '.join(self.command)} ended with {self.process.returncode}")

    def write(self, line: str) -> None:
        assert self.process.stdin is not None
        self.check()
        print(line, file=self.process.stdin, flush=True)

    def read(self) -> str:
        assert self.process.stdout is not None
        line: str = self.process.stdout.readline()
        if not line:
            self.process.wait()
            self.check()
        return line

    def status(self, name: str) -> int:
        text = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(text.split(f"\n{name}:")[1].split()[0])

    def cpu_s(self) -> float:
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Run:
    """One server and its clients, until a time of time.monotonic()."""

    def __init__(self, stack: ExitStack, program: Path, scheme: str, n: int, end: float) -> None:
        self.stack, self.program, self.scheme, self.n, self.end = stack, program, scheme, n, end
        self.threads_max = 0
        # This keeps the port while no server has it. Otherwise a client could get it for its
        # own end, and connect to itself.
        holder = stack.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        self.port = holder.getsockname()[1]
        self.server = self.start("server", n)
        self.clients = [
            self.start("client", min(CLIENTS_PER_PROCESS, n - before))
            for before in range(0, n, CLIENTS_PER_PROCESS)
        ]
        for each in (self.server, *self.clients):
            each.read()

    def start(self, role: str, n: int) -> Program:
        certs = self.program.parent / "certs"
        return self.stack.enter_context(
            Program(self.program, role, self.scheme, self.port, n, certs)
        )

    def command(self, line: str) -> None:
        for each in self.clients:
            each.write(line)

    def count(self) -> tuple[int, int]:
        """The server's open streams, and its messages so far."""
        for each in self.clients:
            each.check()
        self.server.write("count")
        streams, messages = self.server.read().split()
        self.threads_max = max(self.threads_max, self.server.status("Threads"))
        return int(streams), int(messages)

    def wait_for_all(self) -> int:
        """Return how many clients are in: all of them, unless the time is up."""
        while (streams := self.count()[0]) < self.n and time.monotonic() < self.end:
            time.sleep(0.02)
        return streams

    def wait_for_quiet(self) -> None:
        before = -1
        while (messages := self.count()[1]) != before and time.monotonic() < self.end:
            before = messages
            time.sleep(1)

    def connect(self) -> Figures:
        empty_kib = self.server.status("RssAnon")
        began = time.monotonic()
        self.command("connect")
        n_in = self.wait_for_all()
        figures = {"connected": n_in, "connected_s": time.monotonic() - began}
        self.wait_for_quiet()
        kib = self.server.status("RssAnon")
        figures["memory_mib"] = kib / 1024
        if n_in == self.n:
            figures["client_kib"] = (kib - empty_kib) / self.n
        return figures

    def talk(self, seconds: float) -> Figures:
        self.command("talk")
        time.sleep(1)
        before, began, cpu_s = self.count()[1], time.monotonic(), self.server.cpu_s()
        time.sleep(seconds)
        messages = self.count()[1] - before
        figures = {"messages_per_s": messages / (time.monotonic() - began)}
        if messages > 0:
            figures["message_cpu_us"] = (self.server.cpu_s() - cpu_s) / messages * 1e6
        self.command("rest")
        self.wait_for_quiet()
        return figures | {"memory_after_mib": self.server.status("RssAnon") / 1024}

    def restart(self) -> Figures:
        began = time.monotonic()
        self.server.kill()
        self.server = self.start("server", self.n)
        self.server.read()
        return {"back": self.wait_for_all(), "back_s": time.monotonic() - began}


def measure(program: Path, scheme: str, n: int, seconds: float, end: float) -> Figures:
    with ExitStack() as stack:
        run = Run(stack, program, scheme, n, end)
        figures = {"clients": n} | run.connect()
        if time.monotonic() + seconds + 2 < end:
            figures |= run.talk(seconds) | run.restart()
    return figures | {"threads": run.threads_max}


def arrival(figures: Figures, key: str) -> str:
    """The time that all clients took, or how many were in when the run ended."""
    if key not in figures:
        return ""
    if figures[key] < figures["clients"]:
        return f"{figures[key]:,.0f} in {figures[key + '_s']:.0f} s"
    return f"{figures[key + '_s']:.1f} s"


def column(figures: Figures) -> dict[str, str]:
    def cell(key: str, form: str, divisor: int = 1) -> str:
        return form.format(figures[key] / divisor) if key in figures else ""

    return {
        "clients": cell("clients", "{:,.0f}"),
        "all connected after": arrival(figures, "connected"),
        "threads, at most": cell("threads", "{:.0f}"),
        "memory, all idle": cell("memory_mib", "{:.0f} MiB"),
        "for each client": cell("client_kib", "{:.1f} KiB"),
        "messages/s": cell("messages_per_s", "{:.1f} k", 1000),
        "CPU time per message": cell("message_cpu_us", "{:.0f} µs"),
        "memory afterwards": cell("memory_after_mib", "{:.0f} MiB"),
        "all back after `kill -9`": arrival(figures, "back"),
    }


def print_table(results: dict[str, Figures]) -> None:
    columns = [column(figures) for figures in results.values()]
    print("\n| |", " | ".join(results), "|")
    print("|---" * (len(columns) + 1) + "|")
    for row in columns[0]:
        print(f"| {row} |", " | ".join(each[row] for each in columns), "|")


def allow_files(n_clients: int) -> None:
    """Raise the limit for all programs: gRPC's server doesn't do that itself."""
    needed = max(n_clients * 9 // 8, 2 * min(n_clients, CLIENTS_PER_PROCESS)) + 256
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < needed:
        sys.exit(f"crowd: needs {needed} open files, but ulimit -Hn is {hard}: set BENCH_CLIENTS")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def main() -> None:
    folder, n_clients, seconds = Path(sys.argv[1]).resolve(), int(sys.argv[2]), float(sys.argv[3])
    last_end = time.monotonic() + ALL_S
    results: dict[str, Figures] = {}
    allow_files(n_clients)
    (folder / "crowd.cnf").write_text(OPENSSL_CONF)
    os.environ["OPENSSL_CONF"] = str(folder / "crowd.cnf")
    for i, (heading, program, scheme, divisor) in enumerate(SUBJECTS, 1):
        n = max(1, n_clients // divisor)
        end = min(time.monotonic() + RUN_S, last_end - LATER_RUN_S * (len(SUBJECTS) - i))
        print(f"crowd: {heading.replace('`', '')}, {n:,} clients", file=sys.stderr)
        results[heading] = measure(folder / program, scheme, n, 3 * seconds, end)
    print_table(results)
    plain = {heading.replace("`", ""): figures for heading, figures in results.items()}
    (folder / "crowd.json").write_text(json.dumps(plain, indent=2) + "\n")


if __name__ == "__main__":
    main()
