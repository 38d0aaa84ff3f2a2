"""Call the example document service through nginx's cache, from a generated client: cached.py DOCUMENTS NPM_FOLDER

oazapfts generates the client from /openapi.json, and tests/interop/rest/client.ts uses it.
`tests/interop/clients/setup.sh rest` makes NPM_FOLDER.
"""
import contextlib
import http.client
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import TOP, nginx, serve

CACHE = "proxy_cache_path cache keys_zone=documents:1m;"
SERVER = """
proxy_http_version 1.1;
proxy_request_buffering off;
proxy_cache documents;
proxy_cache_key $request_uri;
proxy_cache_revalidate on;
add_header x-cache $upstream_cache_status always;
location /kept/ {{ proxy_pass http://127.0.0.1:{upstream}/; proxy_cache_valid 200 1d; }}
location /checked/ {{ proxy_pass http://127.0.0.1:{upstream}/; proxy_cache_valid 200 1s; }}
"""


def build_client(folder: Path, modules: Path, port: int) -> None:
    """Generate api.ts, and compile client.ts with it. That fails for a status that the document lacks."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("GET", "/kept/openapi.json")
        (folder / "openapi.json").write_bytes(connection.getresponse().read())
    (folder / "node_modules").symlink_to(modules)
    for name in ("client.ts", "package.json", "tsconfig.json"):
        shutil.copy(Path(TOP, "tests/interop/rest", name), folder)
    subprocess.run([modules / ".bin/oazapfts", "openapi.json", "api.ts"], cwd=folder, check=True)
    subprocess.run([modules / ".bin/tsc"], cwd=folder, check=True)


def main() -> None:
    with (tempfile.TemporaryDirectory() as name, serve(sys.argv[1]) as upstream,
          nginx(Path(name), CACHE, SERVER.format(upstream=upstream)) as port):
        build_client(Path(name), Path(sys.argv[2], "node_modules").resolve(), port)
        subprocess.run(["node", "client.js", f"http://127.0.0.1:{port}"], cwd=name, check=True, timeout=300)
    print("rest-cached: a generated client uses every method through nginx's cache")


main()
