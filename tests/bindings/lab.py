"""Build a client library for lab.proto, with certificates and a server, for this folder's scripts."""

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
MAKEFILE = '''CLIENT_LIBRARY := lab
LIBRARY_VERSION := 1.0.0
PROTOS := lab.proto
PROGRAMS := server
RPCRT_PACKAGES := rpcrt-http
CFLAGS := -O0
include $(shell pkg-config --variable=makefile rpcrt)
'''


def run(command: str) -> str:
    done = subprocess.run(command, shell=True, text=True, check=False, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}{done.stderr}bindings: '{command}' exits with {done.returncode}")
    return done.stdout


def expect(what: str, got: object, wanted: object) -> None:
    if got != wanted:
        sys.exit(f'bindings: {what}: got {got!r}, expected {wanted!r}')


def make_certificates() -> None:
    """Make a CA, certificates for the server and a client, and a list that revokes the server's."""
    new = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2'
    run(f'{new} -subj /CN=ca -keyout ca.key -out ca.pem')
    for name in 'server', 'client':
        run(f'{new} -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1 '
            f'-subj /CN={name} -keyout {name}.key -out {name}.pem')
    Path('ca.cnf').write_text('[ca]\ndefault_ca = own\n[own]\ndatabase = index\ndefault_md = sha256\n')
    Path('index').touch()
    ca = 'openssl ca -config ca.cnf -cert ca.pem -keyfile ca.key'
    run(f'{ca} -revoke server.pem && {ca} -gencrl -crldays 2 -out crl.pem')


@contextmanager
def workplace(prefix: Path) -> Iterator[Path]:
    """Change to a temporary folder that has the library's sources and the certificates."""
    for name in 'MAKEFLAGS', 'MFLAGS', 'MAKELEVEL':
        os.environ.pop(name, None)
    with tempfile.TemporaryDirectory() as folder:
        os.environ.update(PKG_CONFIG_PATH=f'{prefix}/lib/pkgconfig', LD_LIBRARY_PATH=f'{folder}:{prefix}/lib')
        os.chdir(folder)
        shutil.copy(HERE / 'lab.proto', '.')
        shutil.copy(HERE / 'server.c.in', 'server.c')
        shutil.copy(prefix / 'share/doc/rpcrt/examples/foreign/binding.py', '.')
        Path('Makefile').write_text(MAKEFILE)
        make_certificates()
        yield Path(folder)


@contextmanager
def serving(*command: str) -> Iterator[list[str]]:
    """Run a server, and yield the addresses in its first line."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            addresses = server.stdout.readline().split()
            expect(f'whether {command[0]} listens', bool(addresses), True)
            yield addresses
        finally:
            server.kill()
