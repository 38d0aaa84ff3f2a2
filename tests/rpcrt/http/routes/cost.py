"""Check that a route takes at most 1.2 times a Connect call's instructions: cost.py ROUTES_SERVER"""
import http.client
import re
import subprocess
import sys
import tempfile
from statistics import median_low

from harness import compile_schema, serve

N_REQUESTS = 200
# The scheduling of threads changes a count by up to 2 %, so a close result gets more rounds.
ROUNDS_MIN, ROUNDS_MAX = 3, 15
PET = '{"name":"Tom","tags":["a","b"]'
# A route's request, and the equivalent Connect call.
ROWS = [(("GET", "/v1/pets/7", ""), ("POST", "/shop.Shop/GetPet", '{"id":"7"}')),
        (("PATCH", "/v1/pets/7?updateMask=name,tags", PET + "}"),
         ("POST", "/shop.Shop/Update", '{"pet":' + PET + ',"id":"7"},"updateMask":"name,tags"}'))]


def count(folder: str, method: str, path: str, body: str) -> int:
    """Count the instructions per request, in all threads but the one that starts the server."""
    with serve("valgrind", "-q", "--tool=callgrind", "--collect-atstart=no",
               "--toggle-collect=start_thread", f"--callgrind-out-file={folder}/counts",
               folder + "/server", folder + "/shop.binpb") as port:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        for _ in range(N_REQUESTS):
            connection.request(method, path, body.encode() or None,
                               {"content-type": "application/json"} if body else {})
            response = connection.getresponse()
            assert response.status == 200 and response.read() == b"{}"
    with open(folder + "/counts", encoding="utf-8") as file:
        return int(re.findall(r"summary: (\d+)", file.read())[0]) // N_REQUESTS


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        compile_schema(folder)
        # Valgrind starts much sooner without debug information.
        subprocess.run(["strip", "-g", "-o", folder + "/server", sys.argv[1]], check=True)
        for route, call in ROWS:
            rounds: list[tuple[int, int]] = []
            while len(rounds) < ROUNDS_MAX:
                rounds.append((count(folder, *route), count(folder, *call)))
                ours, theirs = (median_low(counts) for counts in zip(*rounds))
                if len(rounds) >= ROUNDS_MIN and ours <= 1.2 * theirs:
                    break
            print(f"{route[0]} {route[1]}: {ours} instructions; by Connect: {theirs}")
            assert 0 < ours <= 1.2 * theirs


main()
