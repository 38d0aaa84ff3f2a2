"""Checks by the clients that Debian has: curl and python3-grpcio.

usage: main.py SCHEMA URL [WORD...]     (words choose checks)
URL may also be the address of a Unix socket, which only grpcio calls.
"""

import os
import sys

from curl_checks import add_curl_checks
from grpcio_checks import add_grpcio_checks
from schema import Schema
from suite import Suite

schema, url, *words = sys.argv[1:]
suite = Suite()
add_grpcio_checks(suite, Schema(schema), url)
if not url.startswith("unix"):
    add_curl_checks(suite, url.rstrip("/"))
passed = suite.run(words)
sys.stdout.flush()
# At once: gRPC's threads may still wait for a check that hangs.
os._exit(0 if passed else 1)
