"""Try the safety rules of REST routes from pages of other sites: browser.py ROUTES_SERVER"""
import http.server
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading

from harness import compile_schema, serve

# An <object> fires "load" for status 200 and "error" for 403, even from another site.
PAGE = """<body><script type="module">
const api = "http://127.0.0.1:" + location.search.slice(1);
const embed = (path) => new Promise((resolve) => {
  const element = Object.assign(document.createElement("object"), {data: api + path});
  element.onload = () => resolve("loaded");
  element.onerror = () => resolve("rejected");
  document.body.append(element);
});
const call = (path, init) => fetch(api + path, init).then((r) => r.status, () => "rejected");
const results = [
  await embed("/v1/pets/7"), await embed("/v1/pets/search"), await embed("/v1/photos/7"),
  await call("/v1/pets/search"),
  await call("/v1/pets/7", {method: "PATCH", body: "{}", headers: {"content-type": "application/json"}}),
  await call("/v1/photos/7", {method: "POST", body: "text"}),
];
document.body.textContent = "results: " + results.join(" ");
</script>"""


class Site(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("content-type", "text/html")
        self.end_headers()
        self.wfile.write(PAGE.encode())

    def log_message(self, format: str, *args: object) -> None:
        pass


def visit(url: str, folder: str) -> str:
    chromium = shutil.which("chromium-headless-shell") or "chromium"
    page = subprocess.run([chromium, "--headless", "--no-sandbox", "--disable-gpu", "--dump-dom",
                           "--disable-background-networking", "--no-proxy-server",
                           "--virtual-time-budget=60000", f"--user-data-dir={folder}/profile", url],
                          capture_output=True, text=True, timeout=120, check=True).stdout
    found = re.search(r"results: ([\w ]+)<", page)
    return found[1] if found else page


def main() -> None:
    site = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Site)
    threading.Thread(target=site.serve_forever, daemon=True).start()
    os.environ["ORIGIN"] = f"http://localhost:{site.server_port}"
    with tempfile.TemporaryDirectory() as folder, serve(sys.argv[1], compile_schema(folder)) as port:
        for host, wanted in (("localhost", "loaded rejected rejected 200 200 200"),
                             ("other.localhost", "loaded rejected rejected rejected rejected rejected")):
            got = visit(f"http://{host}:{site.server_port}/?{port}", folder)
            assert got == wanted, f"a page at {host}: {got}"
    print("routes: other sites get only what their origin allows")


main()
