"""Servers on this machine, to which things happen, and what they tell of it.

All is in a folder of its own. Servers listen on socket files, and on a port of
127.0.0.1 for HTTP, which they keep when they are started again.
"""

import base64
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

DAEMONS = ("kvd", "paymentd", "petstored")
PATIENCE_S = 60.0
EVIDENCE = Path(__file__).resolve().parents[2] / "runner" / "evidence.py"
REPORT = re.compile(r"(ERROR|WARNING): \w+Sanitizer.*|: runtime error: .*")
CURRENT = threading.local()  # .ground is the thread's open Ground
LATE: list[str] = []  # the missed time limits of grounds that had no other failure


def say(text: str) -> None:
    print(text, flush=True)


def comes_true(is_so: Callable[[], object], patience_s: float) -> bool:
    """Poll a condition. The last look is at the end of the time."""
    until = time.monotonic() + patience_s
    while not is_so():
        if time.monotonic() > until:
            return False
        time.sleep(0.05)
    return True


def send_signal(process: subprocess.Popen[Any], number: signal.Signals) -> None:
    """After SIGSTOP, wait for all threads: on a busy machine they could still serve a call."""
    process.send_signal(number)
    if number == signal.SIGSTOP and process.returncode is None:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def wait_for(what: str, is_so: Callable[[], object], patience_s: float = PATIENCE_S) -> None:
    """Wait for a condition. After the time limit, wait on to tell a late result from a wrong one."""
    if not comes_true(is_so, patience_s):
        CURRENT.ground.save_evidence()
        if not comes_true(is_so, PATIENCE_S):
            raise AssertionError(f"in vain for {patience_s + PATIENCE_S:.0f} s: {what}")
        CURRENT.ground.late.append(f"more than {patience_s:.0f} s until {what}")


def clock() -> dict[str, str]:
    """The environment of a process whose clock can be set, by FAKETIME or a file."""
    return {
        "LD_PRELOAD": str(next(Path("/usr/lib").glob("*/faketime/libfaketime.so.1"))),
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "FAKETIME_CACHE_DURATION": "1",
        "FAKETIME_FORCE_MONOTONIC_FIX": "0",
    }


def certificate(stem: Path, life_s: int, left_s: int | None = None) -> None:
    """Write STEM.pem and STEM.key, for this machine, of whose life so much is left."""
    made_s = 0 if left_s is None else left_s - life_s
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    command += ["-nodes", "-subj", "/CN=localhost", "-days", str(life_s // 86400)]
    command += ["-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"]
    command += ["-addext", "basicConstraints=CA:FALSE"]
    command += ["-keyout", f"{stem}.key", "-out", f"{stem}.pem"]
    environment = {**os.environ, **clock(), "FAKETIME": f"{made_s:+d}"}
    subprocess.run(command, env=environment, check=True, capture_output=True)


@dataclass
class Program:
    """A daemon that may be ended and started again, with the same flags."""

    ground: "Ground"
    name: str
    command: Sequence[str]
    environment: dict[str, str] = field(default_factory=dict)
    http: str = ""
    admin: str = ""  # where a daemon with an `http` has its metrics
    max_age_ms: int = 0  # of what it is asked for
    process: subprocess.Popen[str] | None = None

    def start(self) -> None:
        command = [self.ground.program(self.command[0]), *self.command[1:]]
        if self.command[0] in DAEMONS and any(
            flag == "--listen" and value.startswith("http://") for flag, value in zip(command, command[1:])
        ):
            self.admin = self.admin or f"http://127.0.0.1:{self.ground.hold_port()}"
            command += ["--admin-listen", self.admin]
        with self.log_file().open("a") as log:
            self.process = subprocess.Popen(
                command,
                cwd=self.ground.homes.get(self.name, self.ground.folder),
                env={**os.environ, **self.environment},
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        assert self.process.stdout is not None
        n_listens = command.count("--listen") + command.count("--admin-listen")
        while n_listens > 0 and (line := self.process.stdout.readline()):
            n_listens -= " on " in line
            found = re.search(r"http://\S+", line)
            if found is not None and found.group() != self.admin:
                self.http = found.group()
        if n_listens > 0:
            raise AssertionError(f"{self.name} did not start:\n{self.log()[-2000:]}")

    def send(self, number: signal.Signals) -> None:
        assert self.process is not None
        send_signal(self.process, number)

    def reload(self) -> None:
        """Have it read its files anew, and wait until it has."""
        n = self.log().count("SIGHUP: read anew")
        self.send(signal.SIGHUP)
        wait_for(
            f"{self.name} reads anew", lambda: self.log().count("SIGHUP: read anew") > n
        )

    def reload_in_vain(self) -> None:
        """The same with a file that it refuses."""

        def refuses() -> bool:
            self.send(signal.SIGHUP)
            return "as it was" in self.log()

        wait_for(f"{self.name} refuses a file", refuses)

    def expect_alive(self) -> None:
        code = self.process.poll() if self.process is not None else None
        assert code is None, f"{self.name} crashed with {code}"

    def end(self, number: signal.Signals = signal.SIGTERM) -> None:
        """End it, and fail if it has crashed or hangs."""
        if self.process is None:
            return
        self.expect_alive()
        if self.ground.late:  # SIGKILL could hide a hang
            number = signal.SIGTERM
        self.send(number)
        self.send(signal.SIGCONT)
        try:
            code = self.process.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"{self.name} doesn't end at {number.name}") from None
        self.discard()
        report = REPORT.search(self.log())
        assert report is None, f"the log of {self.name} has {report.group()}"
        assert code in (0, -number), f"{self.name} crashed with {code}"

    def discard(self) -> None:
        """Kill it without any check."""
        if self.process is not None:
            with self.process:
                self.process.kill()
            self.process = None

    def again(self) -> None:
        self.end(signal.SIGKILL)
        self.start()

    def log_file(self) -> Path:
        return self.ground.folder / f"{self.name}.log"

    def log(self) -> str:
        return self.log_file().read_text() if self.log_file().exists() else ""

    def page(self, path: str, timeout_s: float = 5) -> tuple[int, str]:
        """What a browser gets; 0: no answer."""
        address = self.admin if path == "/metrics" else self.http
        try:
            with urllib.request.urlopen(address + path, timeout=timeout_s) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, ""

    def ready(self) -> int:
        return self.page("/readyz")[0]

    def says_ready(self) -> set[bool]:
        """What is told by gRPC's health and by metrics: the same, if that is one thing."""
        health = self.ground.run("rpcctl", f"ipc://{self.name}", "health", "readiness")
        metric = "\nrpcrt_server_ready 1\n" in self.page("/metrics")[1]
        return {health.stdout.strip() == "SERVING", metric}

    def call(self, method: str, **fields: object) -> int:
        """Call it by JSON; the status of HTTP, 0 if there is no answer."""
        headers = {"content-type": "application/json"}
        if self.ground.token:
            headers["authorization"] = f"Bearer {self.ground.token}"
        request = urllib.request.Request(
            self.http + method, json.dumps(fields).encode(), headers
        )
        try:
            with urllib.request.urlopen(request, timeout=5) as answer:
                return int(answer.status)
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return 0

    def put(self, key: str = "a", size: int = 1) -> bool:
        """Whether a value of that size was taken."""
        value = base64.b64encode(b"x" * size).decode()
        key = base64.b64encode(key.encode()).decode()
        return self.call("/kv.v1.Kv/Put", key=key, value=value) == 200

    def get(self, key: str = "a") -> bool:
        """Whether it answers."""
        encoded = base64.b64encode(key.encode()).decode()
        return self.call("/kv.v1.Kv/Range", key=encoded, maxAgeMs=self.max_age_ms) == 200

    @contextlib.contextmanager
    def under_writes(self) -> Iterator[None]:
        """Send it 1,000 puts a second meanwhile."""
        command = ["rpcctl", f"ipc://{self.ground.folder}/{self.name}", "load", "Put"]
        command += ["key=load", "value=x", "--rate", "1000", "--concurrency", "4"]
        load = self.ground.start("load", [*command, "--duration", "300s"])
        wait_for("puts arrive", lambda: self.ground.kvctl(self.name, "get", "load").stdout)
        yield
        assert load.process is not None and load.process.poll() is None, load.log()
        load.end(signal.SIGKILL)
        self.ground.running.remove(load)

    def grow(self) -> None:
        """Until the store takes no more, not even a little."""
        size = 500_000
        n = 0
        while size > 1000:
            if not self.put(f"k{n}", size):
                size //= 4
            n += 1
            assert n < 1000, "there is no end of it"


@dataclass(frozen=True)
class Finding:
    what: str
    text: str


class Ground:
    def __init__(self, name: str, folder: Path, programs: Path) -> None:
        self.name = name
        self.late: list[str] = []  # the time limits that wait_for() has missed
        self.folder = folder
        self.programs = programs.resolve()
        self.running: list[Program] = []
        self.homes: dict[str, Path] = {}  # the programs that run outside `folder`
        self.disks: list[Path] = []
        self.ports = contextlib.ExitStack()  # closes the sockets of hold_port()
        self.token = ""  # an operator's, for calls; see use_token()

    def program(self, name: str) -> str:
        own = self.programs / name
        return str(own) if own.exists() else name

    def start(
        self, name: str, command: Sequence[str], environment: dict[str, str] | None = None
    ) -> Program:
        program = Program(self, name, command, environment or {})
        self.running.append(program)
        program.start()
        return program

    def save_evidence(self) -> None:
        pids = [f"--pid={one.process.pid}" for one in self.running if one.process is not None]
        subprocess.run([EVIDENCE, "--name", self.name, *pids, self.folder], check=False)

    def end_all(self) -> None:
        """End all programs. After a missed time limit, each kvd must first answer a read."""
        for program in self.running:
            program.expect_alive()
            if self.late and program.process is not None and program.command[0] == "kvd":
                assert comes_true(program.get, PATIENCE_S), f"{program.name} answers no read"
        for program in reversed(self.running):
            program.end(signal.SIGKILL)

    def close(self) -> None:
        for program in reversed(self.running):
            program.discard()
        self.running.clear()
        self.ports.close()
        for folder in self.disks:
            subprocess.run(["umount", folder], check=True)
        self.disks.clear()

    def hold_port(self) -> int:
        """Return a port of 127.0.0.1 that the kernel gives to no other program until close().

        The socket doesn't listen, so a server with SO_REUSEADDR can start and restart there.
        """
        holder = self.ports.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return int(holder.getsockname()[1])

    def disk(self, name: str, size: str) -> Path:
        """A disk of its own, at a folder of that name."""
        folder = self.folder / name
        folder.mkdir()
        command = ["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", str(folder)]
        subprocess.run(command, check=True)
        self.disks.append(folder)
        return folder

    def preload(self, *servers: Program, readable: bool = True) -> None:
        """Restart them with the library that controls their disks and clocks."""
        library = self.programs.parent / "tests" / "preload" / "disk.so"
        for server in servers:
            server.end()
            server.environment = {"LD_PRELOAD": str(library), "TROUBLE": "1"}
            server.start()
            if readable:
                wait_for(f"{server.name} can be read", server.get)

    def skip_minute(self) -> None:
        """Advance the clocks of the servers from preload() or still_disks(), once."""
        (self.folder / "minute-later").touch(exist_ok=False)

    @contextlib.contextmanager
    def still_disks(self, *servers: Program, part: str = "disk") -> Iterator[None]:
        """Restart them; meanwhile their disks write nothing, or with "log" no Raft entries."""
        self.preload(*servers)
        file = self.folder / f"still-{part}"
        file.touch()
        try:
            yield
        finally:
            file.unlink(missing_ok=True)

    def wipe(self, name: str) -> None:
        shutil.rmtree(self.folder / name)

    def run(self, *command: str, **options: Any) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [self.program(command[0]), *command[1:]],
            cwd=self.folder,
            capture_output=True,
            text=True,
            **options,
        )

    def do(self, *command: str) -> str:
        result = self.run(*command)
        if result.returncode != 0:
            raise AssertionError(f"{' '.join(command)}: {result.stdout}{result.stderr}")
        return result.stdout

    # -- kvd -------------------------------------------------------------------

    def kvd(self, name: str, *flags: str, environment: dict[str, str] | None = None) -> Program:
        """A server at ipc://NAME, with pages at its `http`."""
        command = ["kvd", "--listen", f"ipc://{self.folder}/{name}"]
        command += ["--tokens", "tokens"] if self.token else ["--no-auth"]
        command += ["--listen", f"http://127.0.0.1:{self.hold_port()}"]
        if "--engine" not in flags and "--cache-of" not in flags:
            flags = ("--data", f"{name}.data", *flags)
        return self.start(name, [*command, *flags], environment)

    def flood(self, *servers: str, rate: int = 300, timeout: str = "2s") -> Program:
        """Send puts of 10 kB through one channel, which prefers the first server."""
        address = ",".join(f"ipc://{self.folder}/{name}" for name in servers)
        command = ["rpcctl", address, "load", "Put", "key=k", "value=" + "x" * 10000]
        return self.start("load", [*command, "--rate", str(rate), "--timeout", timeout, "--duration", "300s"])

    def new_token(self) -> tuple[str, str]:
        """An operator's, and its line for servers."""
        token, line = self.do("kvctl", "token", "new", "ops", "--operator").splitlines()
        return token, line

    def use_token(self, token: str) -> None:
        """Show it from now on; servers that start now ask for those in "tokens"."""
        self.token = token
        self.write("token", token)

    def write(self, name: str, *lines: str) -> None:
        """A file for nobody else, replaced at once."""
        new = self.folder / f"{name}.new"
        new.write_text("\n".join(lines) + "\n")
        new.chmod(0o600)
        new.rename(self.folder / name)

    def kvctl(self, server: str, *words: str, **options: Any) -> subprocess.CompletedProcess[str]:
        token = ["--token-file", "token"] if self.token else []
        address = f"ipc://{self.folder}/{server}"
        return self.run("kvctl", "--address", address, *token, *words, **options)

    def doctor(self, server: str) -> tuple[int, list[Finding]]:
        """Its exit code, and what it found."""
        result = self.kvctl(server, "--json", "--timeout", "5s", "doctor")
        try:
            told = json.loads(result.stdout)
        except json.JSONDecodeError:
            raise AssertionError(f"doctor at {server}: {result.stdout}{result.stderr}") from None
        assert told["well"] == (result.returncode == 0) == (not told["findings"]), result.stdout
        return result.returncode, [Finding(one["what"], one["text"]) for one in told["findings"]]


@contextlib.contextmanager
def open_ground(name: str, programs: Path) -> Iterator[Ground]:
    """Yield a Ground in a temporary folder. If the block fails, save logs and stacks."""
    with tempfile.TemporaryDirectory() as folder:
        CURRENT.ground = ground = Ground(name, Path(folder), programs)
        try:
            yield ground
            ground.end_all()
            LATE.extend(f"{name}: {limit}" for limit in ground.late)
        except Exception:
            ground.save_evidence()
            for program in ground.running:
                say(f"-- {program.name}:\n{program.log()[-1500:]}")
            raise
        finally:
            ground.close()


def fail_if_late() -> None:
    """Fail for missed time limits, and ask for a second try. Call this after all other checks."""
    if LATE:
        line = "; ".join(LATE)
        if folder := os.environ.get("TEST_EVIDENCE"):
            Path(folder, "late").write_text(line + "\n")
        sys.exit(f"FAIL  late: {line}")


class Cluster:
    """Three members.

    links   they reach each other through proxies, see link()
    tcp     by TCP, where a link can lose single messages
    clocks  the file NAME.clock sets the clock of a member, as "+2h"
    tls     they know each other by the certificate "member"
    flags   returns more flags for the member of that name
    """

    def __init__(
        self,
        ground: Ground,
        links: bool = False,
        clocks: bool = False,
        tls: bool = False,
        tcp: bool = False,
        map_size: str = "16M",
        flags: Callable[[str], Sequence[str]] = lambda name: (),
    ) -> None:
        self.ground = ground
        self.names = ["kv1", "kv2", "kv3"]
        self.members: dict[str, Program] = {}
        for name in self.names:
            inside = f"ipc://{ground.folder}/{name}.inside"
            if tcp:
                inside = f"tcp://127.0.0.1:{ground.hold_port()}"
            if tls:
                inside = f"tls+tcp://127.0.0.1:{ground.hold_port()}"
            own = ["--engine", "raft", "--data", f"{name}.data", "--log-size", "16M"]
            own += ["--map-size", map_size, "--peer-listen", inside, *flags(name)]
            if ground.token:
                own += ["--peer-token-file", "peer.token"]
            if tls:
                own += ["--peer-tls-ca", "member.pem", "--peer-tls-cert", "member.pem"]
                own += ["--peer-tls-key", "member.key"]
            if links:
                outside = f"ipc://{ground.folder}/{name}.outside"
                if tcp:
                    outside = f"tcp://127.0.0.1:{ground.hold_port()}"
                command = ["rpcproxy", "--listen", outside, "--target", inside]
                command += ["--control", f"ipc://{ground.folder}/{name}.faults"]
                ground.start(f"{name}.proxy", command)
                own += ["--advertise", outside]
            environment = {}
            if clocks:
                file = ground.folder / f"{name}.clock"
                file.write_text("+0")
                environment = {**clock(), "FAKETIME_TIMESTAMP_FILE": str(file)}
            self.members[name] = ground.kvd(name, *own, environment=environment)
        self.do("kv1", "cluster", "found")
        for name in self.names[1:]:
            self.do("kv1", "cluster", "add", f"ipc://{ground.folder}/{name}")

    def move(self, name: str) -> None:
        """Start a member that has ended at another address."""
        member = self.members[name]
        member.command = [word.replace(".inside", ".moved") for word in member.command]
        member.start()

    def await_listed(self, at: str, address: str) -> None:
        """Until the roster has an address, which is in the folder of all."""
        wait_for(
            f"the roster has {address}",
            lambda: f"/{address}\t" in self.ground.kvctl(at, "cluster", "status").stdout,
        )

    def copy(self, name: str, copy: str) -> None:
        """Copy a member's data, as the snapshot of a virtual machine does."""
        member = self.members[name]
        member.end()
        shutil.copytree(self.ground.folder / f"{name}.data", self.ground.folder / f"{copy}.data")
        member.start()
        wait_for(f"{name} is back", member.get)

    def restore(self, name: str, copy: str) -> None:
        """Have it go on with that copy."""
        self.members[name].end()
        self.ground.wipe(f"{name}.data")
        folder = self.ground.folder
        (folder / f"{copy}.data").rename(folder / f"{name}.data")
        self.members[name].start()

    @contextlib.contextmanager
    def twin(self, copy: str) -> Iterator[None]:
        """Meanwhile another program runs with that copy."""
        inside = f"ipc://{self.ground.folder}/{copy}.inside"
        flags = ("--engine", "raft", "--data", f"{copy}.data", "--peer-listen", inside)
        twin = self.ground.kvd(copy, *flags)
        try:
            yield
        finally:
            twin.end()
            self.ground.running.remove(twin)

    def do(self, name: str, *words: str) -> str:
        result = self.ground.kvctl(name, "--timeout", "60s", *words)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def leader(self) -> str:
        """The name of the member that leads now."""
        found: list[str] = []

        def look() -> bool:
            found[:] = [
                name
                for name, member in self.members.items()
                if member.process is not None
                and "\nkvd_cluster_is_leader 1" in member.page("/metrics")[1]
            ]
            return len(found) == 1

        wait_for("one leader", look)
        return found[0]

    def followers(self) -> list[str]:
        leader = self.leader()
        return [name for name in self.names if name != leader]

    def lost(self, name: str) -> int:
        """Messages to a member, and back, that its link has dropped."""
        link = f"ipc://{self.ground.folder}/{name}.faults"
        told = json.loads(self.ground.do("rpcctl", link, "call", "GetStats", "{}"))
        return sum(int(told.get(way, {}).get("dropped", 0)) for way in ("up", "down"))

    def link(self, name: str, **faults: object) -> None:
        """What happens on the way to a member, and back."""
        self.ground.do(
            "rpcctl",
            f"ipc://{self.ground.folder}/{name}.faults",
            "call",
            "SetFaults",
            json.dumps({"faults": faults}),
        )


def own_mounts() -> None:
    """Go on in a process that may mount disks of its own, which end with it."""
    if os.environ.get("OWN_MOUNTS") is None:
        user = [] if os.getuid() == 0 else ["--user", "--map-root-user"]
        os.environ["OWN_MOUNTS"] = "yes"
        os.execvp("unshare", ["unshare", *user, "--mount", sys.executable, "-B", *sys.argv])


def fill(folder: Path) -> Path:
    """Leave nothing of a disk; the file that does so can be removed."""
    filler = folder / "filler"
    with filler.open("wb", buffering=0) as file:
        piece = bytes(65536)
        while piece:
            try:
                file.write(piece)
            except OSError:
                piece = piece[: len(piece) // 2]
    return filler
