"""The servers of a store at each level, and their troubles: see illnesses.py."""

import base64
import json
import re
import shutil
import signal

from ground import Cluster, fill, wait_for
from lone_etcd import Etcd
from shop import make_tokens

DISK_SIZE = "200M"
THIN_BYTES_PER_S = 150_000  # Another client writes four times as much meanwhile.
SICK, SECOND, THIRD = NAMES = ("kv1", "kv2", "kv3")
LINES = ("deaf", "mute", "thin")  # Only SICK has proxies for these.


class Store:
    """The servers of one cell. `troubles` has a server's name and an illness for each trouble."""

    def __init__(self, ground, role, troubles):
        self.ground = ground
        self.role = role
        self.is_cluster = role in ("leader", "follower", "all")
        self.has_proxies = any(illness in LINES for _, illness in troubles)
        self.proxies = {}  # for each proxy's name, whether it leads to SICK
        make_tokens(ground)
        self.make_homes()
        for name in {name for name, illness in troubles if illness == "full"}:
            ground.disk(f"{name}.home/{name}.data", DISK_SIZE)
        start = {"cache": self.start_caches, "etcd": self.start_etcd, "single": self.start_single}
        self.servers = start.get(role, self.start_cluster if self.is_cluster else self.start_group)()
        self.addresses = ",".join(self.address(name) for name in self.servers)
        for name in {name for name, illness in troubles if illness in ("slow", "hangs")}:
            ground.preload(self.servers[name])
        wait_for("the store takes writes", self.put)
        if self.is_cluster:
            self.lead(SECOND if role == "follower" else SICK)

    def address(self, name):
        return f"ipc://{self.ground.folder}/{name}"

    def make_homes(self):
        """Give each server a folder, in which ipc://NAME.link leads to the others.

        The links from and to SICK may lead through proxies. Those between the other two never do.
        """
        folder = self.ground.folder
        for name in NAMES:
            self.ground.homes[name] = folder / f"{name}.home"
            self.ground.homes[name].mkdir()
            for file in ("tokens", "peer.token"):
                (self.ground.homes[name] / file).symlink_to(folder / file)
        for name in NAMES:
            target = folder / (f"{name}.inside" if self.is_cluster else name)
            proxied = target
            if self.has_proxies and self.role != "etcd":
                proxied = folder / f"{name}.proxied"
                self.start_proxy(name, f"ipc://{proxied}", f"ipc://{target}")
            (folder / f"{name}.link").symlink_to(proxied if name == SICK else target)  # kvctl's
            for home in NAMES:
                is_proxied = (home == SICK) != (name == SICK)
                link = self.ground.homes[home] / f"{name}.link"
                link.symlink_to(proxied if is_proxied else target)

    def start_proxy(self, name, listen, target):
        command = ["rpcproxy", "--listen", listen, "--target", target]
        self.ground.start(f"{name}.proxy", [*command, "--control", self.address(f"{name}.faults")])
        self.proxies[name] = name == SICK

    def start_cluster(self):
        self.cluster = Cluster(
            self.ground, map_size="64M", flags=lambda name: ["--advertise", f"ipc://{name}.link"]
        )
        return self.cluster.members

    def start_group(self):
        primary = SICK if self.role == "primary" else SECOND
        servers = {}
        for name in NAMES:
            others = [f"ipc://{other}.link" for other in NAMES if other != name]
            flags = ["--map-size", "64M", "--peer-token-file", "peer.token"]
            flags += ["--advertise", f"ipc://{name}.link"]
            if name == primary:
                flags += ["--role", "primary", "--ack", "semi-sync"]
                flags += ["--replica", others[0], "--replica", others[1]]
            else:
                flags += ["--role", "replica", "--of", ",".join(others)]
            servers[name] = self.ground.kvd(name, *flags)
            servers[name].max_age_ms = 60_000
        connected = re.compile(r"^kvd_replica_connected\S+ 1$", re.M)
        wait_for(
            "both replicas follow",
            lambda: len(connected.findall(servers[primary].page("/metrics")[1])) == 2,
        )
        return servers

    def start_caches(self):
        self.ground.kvd(THIRD, "--map-size", "64M")
        flags = ["--cache-of", f"ipc://{THIRD}.link", "--cache-token-file", "peer.token"]
        return {name: self.ground.kvd(name, *flags) for name in (SICK, SECOND)}

    def start_single(self):
        return {SICK: self.ground.kvd(SICK, "--map-size", "64M")}

    def start_etcd(self):
        client, proxied = Etcd(self.ground).address, f"127.0.0.1:{self.ground.hold_port()}"
        self.start_proxy("etcd", f"tcp://{proxied}", f"tcp://{client}")
        return {
            name: self.ground.kvd(name, "--engine", "etcd", "--etcd", f"grpc://{address}")
            for name, address in ((SICK, proxied), (SECOND, client))
        }

    def lead(self, name):
        def leads():
            self.kvctl("cluster", "transfer", f"ipc://{name}.link")
            return self.metric(name, "kvd_cluster_is_leader") == 1

        wait_for(f"{name} leads", leads)

    def kvctl(self, *words):
        return self.ground.run("kvctl", "--address", self.addresses, "--token-file=token", *words)

    def put(self, key="a", value="1"):
        return self.kvctl("put", key, value).returncode == 0

    def metric(self, name, metric):
        found = re.search(rf"^{metric} (\d+)", self.servers[name].page("/metrics")[1], re.M)
        return int(found.group(1)) if found else None

    def fitness(self, name):
        result = self.ground.run("rpcctl", "--timeout=2s", self.address(name), "health", "fitness")
        return result.stdout.strip() or ("silent" if "NOT_FOUND" not in result.stderr else "none")

    # -- troubles ------------------------------------------------------------------

    def set_lines(self, inbound, outbound):
        """Set the faults of the connections to and from the sick server."""
        for name, is_inbound in self.proxies.items():
            faults = json.dumps({"faults": inbound if is_inbound else outbound})
            self.ground.do("rpcctl", self.address(f"{name}.faults"), "call", "SetFaults", faults)

    def break_lines(self, illness, cure):
        fault = {"bytesPerS": THIN_BYTES_PER_S} if illness == "thin" else {"blackhole": True}
        inbound, outbound = {"up": fault}, {"down": fault}
        if illness == "mute":
            inbound, outbound = outbound, inbound
        if self.is_cluster:
            # A member sends on its own connections. Spare the way back, because without replies to
            # their pings they would close, and it would be cut off both ways.
            inbound, outbound = (faults if "up" in faults else {} for faults in (inbound, outbound))
        self.set_lines(inbound, outbound)
        cure.callback(self.set_lines, {}, {})
        if illness == "thin":
            request = json.dumps({"key": "Ymln", "value": base64.b64encode(bytes(30_000)).decode()})
            command = ["rpcctl", self.address(SECOND), "--token-file", "shop.token", "load", "Put"]
            load = self.ground.start("load", [*command, request, "--rate=20", "--duration=300s"])
            cure.callback(self.ground.running.remove, load)
            cure.callback(load.discard)

    def resize(self, disk, size):
        self.ground.do("mount", "-o", f"remount,size={size}", str(disk))

    def fill_disk(self, name, cure):
        # Shrink the disk first, because filling all of it takes seconds.
        disk = self.ground.homes[name] / f"{name}.data"
        self.resize(disk, shutil.disk_usage(disk).used + 2**21)
        cure.callback(self.resize, disk, DISK_SIZE)
        cure.callback(fill(disk).unlink)
        # Write until the sick server has used the space that it allocated ahead.
        if name == SICK and self.role in ("primary", "single"):
            self.servers[SICK].grow()
        elif name == SICK and self.role == "replica":
            for n in range(40):
                assert self.servers[SECOND].put(f"k{n}", 500_000)
            wait_for("the replica is full", lambda: "is full" in self.servers[SICK].log())

    def infect(self, name, illness, cure):
        """Begin a trouble, and add its end to the ExitStack `cure`."""
        server = self.servers[name]
        if illness == "full":
            self.fill_disk(name, cure)
        elif illness in ("slow", "hangs"):
            file = self.ground.homes[name] / ("crawling-disk" if illness == "slow" else "still-disk")
            file.touch()
            cure.callback(file.unlink)
        elif illness == "frozen":
            server.send(signal.SIGSTOP)
            cure.callback(server.send, signal.SIGCONT)
        elif illness == "down":
            server.end(signal.SIGKILL)
            cure.callback(server.start)
        elif illness == "restart":
            server.again()
        else:
            self.break_lines(illness, cure)

    def await_recovery(self):
        """Wait until all servers are fit. A replica never is, so it must have the latest change."""
        wait_for("the store takes writes", lambda: self.put("healed"))
        for name, server in self.servers.items():
            if self.role in ("primary", "replica"):
                words = ("get", "healed", "--max-age", "1s")
                wait_for(f"{name} follows", lambda: self.ground.kvctl(name, *words).stdout == "1")
            else:
                wait_for(f"{name} is fit", lambda: self.fitness(name) == "SERVING")
                wait_for(f"{name} takes writes", server.put)
