"""Call the daemons of event-loop.md with grpcio, through etcd's restart and restore, and their shutdown.

event_loop.sh runs this in a folder that has the daemons and etcd-1.sh. The argument is etcd's address.
"""

import atexit
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import grpc
from motd_pb2 import GetRequest, Message, SetRequest

TIMEOUT = 60
IN_FLIGHT = 20


def start(*command, **options):
    process = subprocess.Popen(command, text=True, **options)
    atexit.register(process.kill)
    return process


def start_etcd():
    log = Path("etcd-1.log")
    log.write_text("")
    process = start("sh", "etcd-1.sh")
    atexit.register(Path("etcd-1.pid").unlink, missing_ok=True)
    while "serving client traffic" not in log.read_text():
        assert process.poll() is None, log.read_text()
        time.sleep(0.05)
    return process


class Daemon:
    def __init__(self, name):
        self.name = name
        self.process = start(f"./{name}", "http://127.0.0.1:0", sys.argv[1], stdout=subprocess.PIPE)
        address = self.process.stdout.readline().strip()
        assert address.startswith("http://127.0.0.1:"), f"{name} doesn't start"
        self.channel = grpc.insecure_channel(address.removeprefix("http://"), [("grpc.enable_http_proxy", 0)])
        codec = (lambda request: request.SerializeToString(), Message.FromString)
        self.set = self.channel.unary_unary("/motd.Motd/Set", *codec)
        self.get = self.channel.unary_unary("/motd.Motd/Get", *codec)
        self.changes = self.channel.unary_stream("/motd.Motd/Follow", *codec)(GetRequest(), timeout=5 * TIMEOUT)
        next(self.changes)


def expect_unavailable(call):
    assert call.code() == grpc.StatusCode.UNAVAILABLE, call


def expect_change(writer, readers, text):
    """The readers can learn of the change only from etcd."""
    reply = writer.set(SetRequest(text=text), timeout=TIMEOUT)
    for reader in readers:
        assert next(reader.changes) == reply, reader.name


def check_restart(etcd, daemons):
    """Return the new etcd."""
    expect_change(Daemon("motd_poll"), daemons, "before")
    etcd.kill()
    etcd.wait()
    shutil.copytree("etcd-1", "backup")
    for daemon in daemons:
        expect_unavailable(daemon.set.future(SetRequest(text="lost"), timeout=TIMEOUT))
        assert daemon.get(GetRequest(), timeout=TIMEOUT).text == "before"
    etcd = start_etcd()
    writer = Daemon("motd_poll")
    # The first change may come from the new read, but the second needs the new watch.
    expect_change(writer, daemons, "after")
    expect_change(writer, daemons, "watched")
    print("the watches survive etcd's restart")
    return etcd


def check_restore(etcd, daemons):
    """Go back to check_restart()'s backup, which has a lower revision. Return the new etcd."""
    etcd.kill()
    etcd.wait()
    shutil.rmtree("etcd-1")
    os.rename("backup", "etcd-1")
    etcd = start_etcd()
    for daemon in daemons:
        assert next(daemon.changes).text == "before", daemon.name
    expect_change(Daemon("motd_poll"), daemons, "restored")
    print("the daemons start over after etcd is restored")
    return etcd


def check_shutdown(etcd, daemon):
    etcd.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, etcd.pid, os.WSTOPPED)
    calls = [daemon.set.future(SetRequest(text=str(i)), timeout=TIMEOUT) for i in range(IN_FLIGHT)]
    daemon.get(GetRequest(), timeout=TIMEOUT)  # arrives behind them
    daemon.process.terminate()
    try:
        list(daemon.changes)
    except grpc.RpcError:
        pass
    expect_unavailable(daemon.changes)  # so the drain has begun
    assert not any(call.done() for call in calls)
    etcd.send_signal(signal.SIGCONT)
    assert len({call.result().revision for call in calls}) == IN_FLIGHT
    begin = time.monotonic()
    assert daemon.process.wait(TIMEOUT) == 0
    print(f"{daemon.name}: {IN_FLIGHT} calls succeed after SIGTERM; it exits {time.monotonic() - begin:.2f} s later")


def main():
    etcd = start_etcd()
    daemons = [Daemon("motd_libuv"), Daemon("motd_poll")]
    etcd = check_restart(etcd, daemons)
    etcd = check_restore(etcd, daemons)
    for daemon in daemons:
        check_shutdown(etcd, daemon)


main()
