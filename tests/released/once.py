"""Retry a `once` call through a proxy, with today's and a released client and server: see peers.sh.

    once.py TODAY RELEASED

Every pairing replays a stored result. Another process refuses the retry only if both ends are
today's, as upgrading.md says.
"""
import http.client
import http.server
import itertools
import subprocess
import sys
import threading


def start_proxy(backends: list[str]) -> http.server.HTTPServer:
    """Pass each request to the next backend, and lose all responses but the last."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["content-length"]))
            backend = http.client.HTTPConnection(backends.pop(0))
            backend.request("POST", self.path, body, dict(self.headers.items()))
            response = backend.getresponse()
            self.send_response_only(502 if backends else response.status)
            for name, value in [] if backends else response.getheaders():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(b"" if backends else response.read())
            backend.close()

    proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=proxy.serve_forever, daemon=True).start()
    return proxy


def pay(client: str, server: str, n_servers: int) -> tuple[str, int]:
    """Return the client's result, and the number of payments."""
    servers = [subprocess.Popen([server], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
               for _ in range(n_servers)]
    hosts = [each.stdout.readline().strip().split("://")[1] for each in servers if each.stdout]
    proxy = start_proxy([hosts[0], hosts[-1]])
    result = subprocess.check_output([client, f"connect://127.0.0.1:{proxy.server_port}"], text=True)
    return result.strip(), sum(each.communicate()[0].count("paid") for each in servers)


def main() -> None:
    today, released = sys.argv[1:]
    for client, server in itertools.product([today, released], repeat=2):
        elsewhere = ("FAILED_PRECONDITION 1", 1) if client == server == today else ("OK 1", 2)
        for n_servers, expected in [(1, ("OK 1", 1)), (2, elsewhere)]:
            got = pay(client, server, n_servers)
            assert got == expected, f"{client} with {n_servers} of {server}: {got}, not {expected}"
    print("once: all pairings behave as upgrading.md says")


if __name__ == "__main__":
    main()
