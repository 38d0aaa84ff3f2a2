"""The tools write to whatever is behind /dev/stdout, replace no link to it, and report a full disk.

    outlets.py BIN

Private links stand in for /dev/stdout and /dev/stdin, because a fault could make root replace the machine's.
"""
import json
import os
import pathlib
import select
import socket
import subprocess
import sys
import tempfile
import unittest

BIN = os.path.abspath(sys.argv.pop(1))


def run(*words, **options):
    options.setdefault("stdout", subprocess.PIPE)
    options.setdefault("stderr", subprocess.PIPE)
    return subprocess.run([f"{BIN}/{words[0]}", *words[1:]], timeout=300, check=False, **options)


def start(program, *flags, socket_name=None, stderr=None):
    """Start a daemon, by default on a socket of its name, and wait until it prints its address."""
    daemon = subprocess.Popen([f"{BIN}/{program}", "--listen", f"ipc://{socket_name or program}", *flags], stdout=subprocess.PIPE, stderr=stderr)
    unittest.addModuleCleanup(daemon.communicate)
    unittest.addModuleCleanup(daemon.terminate)
    assert b"ipc://" in daemon.stdout.readline(), f"{program} didn't start"


def setUpModule():
    folder = tempfile.TemporaryDirectory()
    unittest.addModuleCleanup(folder.cleanup)
    os.chdir(folder.name)
    os.environ.update(KVCTL_ADDRESS="ipc://kvd", PETCTL_ADDRESS="ipc://petstored")
    start("kvd", "--engine", "memory", "--no-auth")
    with open("value", "wb") as file:
        file.write(b"x" * 500_000)  # more than a pipe holds
    assert run("kvctl", "put", "a", "@value").returncode == 0
    os.symlink("/proc/self/fd/0", "stdin")
    os.symlink("/proc/self/fd/1", "stdout")
    os.symlink("stdout", "link")
    os.symlink("/dev/full", "full")


class Case(unittest.TestCase):
    def tearDown(self):
        self.assertEqual([name for name in ("stdin", "stdout", "link", "full") if not os.path.islink(name)], [])

    def check(self, result, code=0, message=b""):
        self.assertEqual(result.returncode, code, result.stderr)
        self.assertIn(message, result.stderr)


class Snapshot(Case):
    def check_snapshot(self, data):
        with open("got", "wb") as file:
            file.write(data)
        self.check(run("kvctl", "snapshot", "status", "got"))

    def test_reaches_a_file_through_its_descriptor(self):
        for make in tempfile.TemporaryFile, tempfile.NamedTemporaryFile:
            for name in "stdout", "link":
                with make(dir=".", buffering=0) as file:
                    os.fchmod(file.fileno(), 0o644)
                    self.check(run("kvctl", "snapshot", name, stdout=file))
                    file.seek(0)
                    self.check_snapshot(file.readall())
                    self.assertEqual(os.fstat(file.fileno()).st_mode & 0o777, 0o600)

    def test_keeps_a_backup_in_a_file_that_was_not_emptied(self):
        for mode in "ab", "r+b":  # the shell's >>, and systemd's StandardOutput=file:
            pathlib.Path("nightly").write_bytes(b"y" * 600_000)
            with open("nightly", mode) as file:
                self.check(run("kvctl", "snapshot", "stdout", stdout=file), 1, b"isn't empty")
            self.assertEqual(pathlib.Path("nightly").read_bytes(), b"y" * 600_000)

    def test_an_error_does_not_overwrite_the_backup(self):
        self.check(run("kvctl", "snapshot", "nightly"))
        with open("nightly", "r+b") as file:  # StandardOutput=file: gets standard error too
            self.assertEqual(run("kvctl", "snapshot", "stdout", stdout=file, stderr=file).returncode, 1)
        self.check(run("kvctl", "snapshot", "status", "nightly"), 0, b"bytes of text after the snapshot")

    def test_survives_what_a_script_prints_afterwards(self):
        text = "|\b\033[32mSicherung geprüft\033[m\017\tok\a\r\n".encode()
        with open("nightly", "wb", buffering=0) as file:
            self.check(run("kvctl", "snapshot", "stdout", stdout=file))
            file.write(text)
        warning = b"ignored %d bytes of text after the snapshot" % len(text)
        self.check(run("kvctl", "snapshot", "status", "nightly"), 0, warning)
        self.assertEqual(int(json.loads(run("kvctl", "--json", "snapshot", "status", "nightly").stdout)["text_size"]), len(text))
        with open("log", "wb") as log:
            start("kvd", "--engine", "memory", "--no-auth", "--restore", "nightly", "--restore-wait-ms=0", socket_name="restored", stderr=log)
        self.assertEqual(run("kvctl", "--address", "ipc://restored", "get", "a").stdout.strip(), b"x" * 500_000)
        self.assertIn(warning, pathlib.Path("log").read_bytes())

    def test_two_in_one_file_do_not_pass_for_the_first(self):
        snapshot = run("kvctl", "snapshot", "stdout").stdout
        for between in b"", b"done\n":
            pathlib.Path("both").write_bytes(snapshot + between + snapshot)
            for command in ["kvctl", "snapshot", "status"], ["kvd", "--engine", "memory", "--no-auth", "--listen", "ipc://never", "--restore"]:
                self.check(run(*command, "both"), 1, b"binary data follows the snapshot")

    def test_the_text_after_it_has_a_limit(self):
        pathlib.Path("wordy").write_bytes(run("kvctl", "snapshot", "stdout").stdout + b"y" * ((16 << 20) + 1))
        for command in ["kvctl", "snapshot", "status"], ["kvd", "--engine", "memory", "--no-auth", "--listen", "ipc://never", "--restore"]:
            self.check(run(*command, "wordy"), 1, b"more than 16 MiB of text")

    def test_a_refusal_keeps_the_earlier_backup(self):
        token, line = run("kvctl", "token", "new", "app").stdout.splitlines()  # not an operator's
        for name, text in ("token", token), ("tokens", line):
            pathlib.Path(name).touch(0o600)
            pathlib.Path(name).write_bytes(text)
        start("kvd", "--engine", "memory", "--tokens", "tokens", socket_name="guarded")
        pathlib.Path("nightly").write_bytes(b"earlier")
        result = run("kvctl", "--address", "ipc://guarded", "--token-file", "token", "snapshot", "nightly")
        self.assertIn(b"needs an operator's token", result.stderr)
        self.assertEqual(pathlib.Path("nightly").read_bytes(), b"earlier")

    def test_reaches_another_descriptor_with_a_summary(self):
        with tempfile.TemporaryFile(dir=".") as file:
            result = run("kvctl", "snapshot", f"/proc/self/fd/{file.fileno()}", pass_fds=[file.fileno()])
            self.check(result)
            self.assertIn(b"keys, revision", result.stdout)
            file.seek(0)
            self.check_snapshot(file.read())

    def test_waits_for_a_pipe_or_socket_that_does_not_block(self):
        for ours, theirs in os.pipe(), [end.detach() for end in socket.socketpair()]:
            os.set_blocking(theirs, False)
            with subprocess.Popen([f"{BIN}/kvctl", "snapshot", "stdout"], stdout=theirs) as kvctl, open(ours, "rb") as reader:
                while kvctl.poll() is None and select.select([], [theirs], [], 0)[1]:
                    select.select([], [], [], 0.01)  # until the buffer is full
                os.close(theirs)
                self.check_snapshot(reader.read())
            self.assertEqual(kvctl.returncode, 0)

    def test_fails_where_it_cannot_write(self):
        self.check(run("kvctl", "snapshot", "full"), 1, b"No space left")
        with open("/dev/full", "wb") as full:
            self.check(run("kvctl", "snapshot", "stdout", stdout=full), 1, b"No space left")
        with open("value", "rb") as file:
            self.check(run("kvctl", "snapshot", "stdin", stdin=file), 1, b"Bad file descriptor")
        for fd in range(3, 12):  # some of these are kvctl's own
            self.check(run("kvctl", "snapshot", f"/proc/self/fd/{fd}"), 1, b"Bad file descriptor")

    def test_replaces_no_link_to_a_file_without_a_name(self):
        with tempfile.TemporaryFile(dir=".") as file:
            os.symlink(f"/proc/{os.getpid()}/fd/{file.fileno()}", "other")
            self.check(run("kvctl", "snapshot", "other"), 1)
            self.assertTrue(os.path.islink("other"))

    def test_dash_and_status_name_no_file(self):
        for name in "-", "status":
            self.check(run("kvctl", "snapshot", name), 2, f"./{name}".encode())
            self.assertFalse(os.path.exists(name))
            self.check(run("kvctl", "snapshot", f"./{name}"))


class Shop(Case):
    @classmethod
    def setUpClass(cls):
        with open("password", "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
            file.write("a long password\n")
        start("petstored", "--kv", "ipc://kvd", "--payment", "ipc://paymentd")
        assert run("petctl", "register", "ann", "--password-file", "password").returncode == 0

    def login(self, session, **options):
        return run("petctl", "--session-file", session, "login", "ann", "--password-file", "password", **options)

    def test_a_session_goes_through_pipes(self):
        login = self.login("stdout")
        self.check(login)
        self.check(run("petctl", "--session-file", "stdin", "cart", input=login.stdout))
        self.check(run("petctl", "--session-file", "stdin", "logout", input=login.stdout))

    def test_a_session_in_a_pipe_goes_only_to_its_shop(self):
        session = self.login("stdout").stdout
        elsewhere = "petctl", "--address", "ipc://./petstored", "--session-file", "stdin", "cart"
        self.check(run(*elsewhere, input=session), 1, b"the session is from ipc://petstored")
        token = session.splitlines(keepends=True)[0]
        self.check(run(*elsewhere, input=token + b"x" * 9000), 1, b"the line has more than")
        self.check(run(*elsewhere, input=token))

    def test_a_session_may_name_a_long_list_of_servers(self):
        shop = "petctl", "--address", ",".join(f"ipc://{'./' * n}petstored" for n in range(30)), "--session-file", "long"
        self.check(run(*shop, "login", "ann", "--password-file", "password"))
        self.check(run(*shop, "cart"))

    def test_a_large_picture_is_not_read(self):
        with open("photo", "wb") as file:
            file.truncate(1 << 30)
        self.check(run("petctl", "picture", "cat", "photo"), 1, b"has 1073741824 bytes; the limit is 1048576")
        self.check(run("petctl", "picture", "cat", "/dev/zero"), 1, b"too large: the limit is 3145728 bytes")

    def test_a_full_disk_is_reported(self):
        self.check(self.login("full"), 1, b"No space left")
        self.check(self.login("session"))
        with open("/dev/full", "wb") as full:
            self.check(run("petctl", "--session-file", "session", "--json", "cart", stdout=full), 1, b"standard output")
        self.check(run("rpcrt-contract", "kv", "ipc://kvd", "--level", "basic", "--rule", "a_*", "--junit", "full"), 1, b"No space left")


unittest.main()
