"""An etcd with one member."""

import json

from ground import wait_for

USERS = (
    "user add root --no-password",
    "role add root",
    "user grant-role root root",
    "user add kvd --no-password",
    "role add kvd",
    "role grant-permission kvd --prefix readwrite kvd/",
    "user grant-role kvd kvd",
    "auth enable",
)


def make_certificates(ground):
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    ground.do(*f"{new} -subj /CN=ca -keyout ca.key -out ca.pem".split())
    new += " -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
    for name in ("etcd", "root", "kvd"):
        ground.do(*f"{new} -subj /CN={name} -keyout {name}.key -out {name}.pem".split())


class Etcd:
    """With `has_users`, it needs TLS, and kvd has only the role that setup.md describes."""

    def __init__(self, ground, *flags, has_users=False):
        self.ground = ground
        peer, self.address = (f"127.0.0.1:{ground.hold_port()}" for _ in range(2))
        url = f"http{'s' * has_users}://{self.address}"
        self.ctl_flags = ["--endpoints", url, "--dial-timeout=60s", "--command-timeout=60s"]
        self.kvd_flags = ["--engine", "etcd", "--etcd", url.replace("http", "grpc")]
        command = ["etcd", "--data-dir", "etcd.data", "--initial-cluster", f"default=http://{peer}", *flags]
        for flag in ("listen-peer", "initial-advertise-peer", "listen-client", "advertise-client"):
            command += [f"--{flag}-urls", f"http://{peer}" if "peer" in flag else url]
        if has_users:
            make_certificates(ground)
            command += "--client-cert-auth --trusted-ca-file ca.pem --cert-file etcd.pem --key-file etcd.key".split()
            self.ctl_flags += "--cacert ca.pem --cert root.pem --key root.key".split()
            self.kvd_flags += "--etcd-tls-ca ca.pem --etcd-tls-cert kvd.pem --etcd-tls-key kvd.key".split()
        self.server = ground.start("etcd", command)
        wait_for("etcd is ready", lambda: "ready to serve client" in self.server.log())
        for line in USERS * has_users:
            self.ctl(*line.split())

    def ctl(self, *words):
        return self.ground.do("etcdctl", *self.ctl_flags, *words)

    def make_room(self):
        """Follow the doctor's advice for a full etcd."""
        revision = json.loads(self.ctl("get", "none", "-w", "json"))["header"]["revision"]
        self.ctl("compact", "--physical", str(revision))
        self.ctl("defrag")
        self.ctl("alarm", "disarm")
