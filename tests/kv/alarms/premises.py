"""The servers of a store as an operator runs them: see recipes.py.

Each has default flags, and a small file system of its own.
"""

import itertools
import json
import re
import shutil
import signal
import time

from ground import certificate, wait_for
from shop import make_tokens

DISK_SIZE = "250M"
NAMES = ("kv1", "kv2", "kv3")
EXHAUSTED, DATA_LOSS = 64 + 8, 64 + 15  # kvctl's exit codes
DOWN_S = 12  # A restore waits a minute by default. This outlasts the actors' leases and the calls too.


class Premises:
    """`level` is single, replicas, cluster, or etcd. `tls` is a single server with certificates."""

    def __init__(self, ground, level):
        self.ground = ground
        self.level = level
        self.gap = (0, 0)  # the times between which the recipe may lose changes
        self.client_flags = []
        make_tokens(ground)
        (ground.folder / "megabyte").write_bytes(b"x" * 1_000_000)
        self.names = NAMES if level in ("cluster", "replicas") else NAMES[:1]
        self.disks = {name: ground.disk(f"{name}.disk", DISK_SIZE) for name in self.names}
        self.addresses = ",".join(map(self.address, self.names))
        if level == "etcd":
            self.start_etcd()
        self.servers = {name: ground.kvd(name, *self.flags(name)) for name in self.names}
        if level == "cluster":
            self.found()
        wait_for("the store takes writes", self.put)

    def address(self, name):
        return f"ipc://{self.ground.folder}/{name}"

    def flags(self, name):
        flags = ["--engine", "lmdb", "--data", str(self.data(name))]
        others = [self.address(other) for other in self.names if other != name]
        if self.level == "etcd":
            return ["--engine", "etcd", "--etcd", f"grpc://{self.etcd_address}"]
        if self.level == "tls":
            certificate(self.ground.folder / "server", life_s=90 * 86400)
            shutil.copy(self.ground.folder / "server.pem", self.ground.folder / "ca.pem")
            self.addresses = f"tls+tcp://127.0.0.1:{self.ground.hold_port()}"
            self.client_flags = ["--kv-tls-ca", "ca.pem"]
            flags += ["--listen", self.addresses]
            return [*flags, "--tls-cert", "server.pem", "--tls-key", "server.key"]
        if self.level == "cluster":
            flags = ["--engine", "raft", *flags[2:], "--peer-listen", f"{self.address(name)}.inside"]
        elif self.level == "replicas" and name == "kv1":
            flags += ["--role", "primary", "--ack", "semi-sync"]
            flags += ["--replica", others[0], "--replica", others[1]]
        elif self.level == "replicas":
            flags += ["--role", "replica", "--of", ",".join(others)]
        return flags + ["--peer-token-file", "peer.token"] * (len(self.names) > 1)

    def start_etcd(self):
        self.etcd_peer = f"http://127.0.0.1:{self.ground.hold_port()}"
        self.etcd_address = f"127.0.0.1:{self.ground.hold_port()}"
        self.etcd_identity = ["--initial-cluster", f"default={self.etcd_peer}"]
        self.etcd_identity += ["--initial-advertise-peer-urls", self.etcd_peer]
        command = ["etcd", "--data-dir", "etcd.data", *self.etcd_identity]
        command += ["--listen-peer-urls", self.etcd_peer, "--quota-backend-bytes", str(2**26)]
        for flag in ("--listen-client-urls", "--advertise-client-urls"):
            command += [flag, f"http://{self.etcd_address}"]
        self.etcd = self.ground.start("etcd", command)
        wait_for("etcd is ready", lambda: "ready to serve client" in self.etcd.log())

    def etcdctl(self, *words):
        return self.ground.do("etcdctl", "--endpoints", self.etcd_address, *words)

    # -- commands ------------------------------------------------------------------

    def kvctl(self, *words, at=None):
        addresses = ",".join(map(self.address, [at] if at else self.names))
        return self.ground.run("kvctl", "--address", addresses, "--token-file=token", *words)

    def do(self, *words, at=None):
        """Run a step. An operator repeats one that fails while a server starts, or in an election."""
        results = []

        def works():
            results.append(self.kvctl(*words, at=at))
            return results[-1].returncode == 0

        try:
            wait_for(f"kvctl {' '.join(words)}", works)
        except AssertionError as error:
            raise AssertionError(f"{error}: {results[-1].stdout}{results[-1].stderr}") from None
        return results[-1].stdout

    def put(self):
        return self.kvctl("put", "a", "1").returncode == 0

    def found(self, first="kv1"):
        self.do("cluster", "found", at=first)
        for name in self.names:
            if name != first:
                self.do("cluster", "add", self.address(name), at=first)

    def await_finding(self, kind, at="kv1", provoke=lambda: None):
        """Call `provoke` and ask the doctor until it reports a kind of problem. Return its text."""
        texts = []

        def reports():
            provoke()
            result = self.kvctl("--json", "doctor", at=at)
            findings = json.loads(result.stdout or "{}").get("findings", [])
            texts.extend(one["text"] for one in findings if one["what"] == kind)
            return texts

        wait_for(f"the doctor at {at} reports {kind}", reports)
        return texts[0]

    def leader(self):
        def leaders():
            running = [name for name in self.names if self.servers[name].process is not None]
            pages = {name: self.servers[name].page("/metrics")[1] for name in running}
            return [name for name in running if re.search(r"^kvd_cluster_is_leader 1", pages[name], re.M)]

        found = []
        wait_for("a member leads", lambda: found.extend(leaders()) or found)
        return found[0]

    def followers(self):
        leader = self.leader()
        return [name for name in self.names if name != leader]

    def await_caught_up(self, name):
        self.do("put", "latest", value := str(time.monotonic()))
        words = ("get", "latest", "--max-age", "1h")
        wait_for(f"{name} catches up", lambda: self.kvctl(*words, at=name).stdout == value)

    # -- disks ---------------------------------------------------------------------

    def data(self, name):
        return self.disks[name] / "data"

    def megabytes_used(self, name):
        return shutil.disk_usage(self.disks[name]).used // 10**6

    def resize(self, name, size):
        self.ground.do("mount", "-o", f"remount,size={size}", str(self.disks[name]))

    def load(self, n_max=1000, value="@megabyte"):
        """Put values until the store stays full, or `n_max` of them. Return how many fitted."""
        n = n_failed = 0
        while n < n_max and n_failed < 3:
            result = self.kvctl("put", f"big/{len(value)}/{n}", value)
            n += result.returncode == 0
            n_failed = n_failed + (result.returncode == EXHAUSTED) if result.returncode else 0
        return n

    def fill_up(self):
        """Fill a single server, and return the doctor's finding.

        A small write of the shop may still fit, which ends the finding. So keep putting values.
        """
        keys = (f"big/more/{n}" for n in itertools.count())
        self.load()
        return self.await_finding("full", provoke=lambda: self.kvctl("put", next(keys), "@megabyte"))

    def move_away(self, name):
        """Empty a server's directory, and keep what it had on another disk."""
        old = self.ground.folder / f"{name}.old"
        shutil.rmtree(old, ignore_errors=True)
        shutil.move(self.data(name), old)

    def copy(self, name):
        """Copy a server's directory, as the snapshot of a virtual machine does."""
        self.servers[name].end()
        shutil.copytree(self.data(name), self.ground.folder / f"{name}.copy")
        self.servers[name].start()

    def set_back(self, name):
        """Give a server that is down its copy."""
        shutil.rmtree(self.data(name))
        shutil.copytree(self.ground.folder / f"{name}.copy", self.data(name))

    # -- steps that several recipes have -------------------------------------------

    def start_with(self, name, *flags):
        server, usual = self.servers[name], self.servers[name].command
        server.command = [*usual, *flags]
        server.start()
        server.command = usual

    def replace_member(self, name):
        other = next(one for one in self.names if one != name)
        self.do("cluster", "remove", f"{self.address(name)}.inside", at=other)
        self.servers[name].end()
        if self.data(name).exists():
            self.move_away(name)
        self.servers[name].start()
        self.do("cluster", "add", self.address(name), at=other)

    def restore(self, file, since, first="kv1"):
        """Restore a snapshot that was taken after the time `since`."""
        for name, server in self.servers.items():
            server.end()
            if self.data(name).exists():
                self.move_away(name)
        self.gap = (since, time.monotonic() + DOWN_S)
        self.start_with(first, "--restore", file, "--restore-wait-ms", str(DOWN_S * 1000))
        for name in self.names:
            if name != first:
                self.servers[name].start()
        if self.level == "cluster":
            self.found(first)

    def lose(self, name):
        self.servers[name].end(signal.SIGKILL)
        shutil.rmtree(self.data(name))
