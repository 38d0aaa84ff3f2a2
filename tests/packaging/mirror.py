"""Serve a folder over HTTP on loopback, for tests of the build's downloads.

    python3 tests/packaging/mirror.py FOLDER LOG

It prints its URL, appends each request's target to LOG, and ends with its parent. It also answers
as a proxy, with the file that has the URL's path. /moved/PATH redirects to /PATH, and /drip/ begins
a response that never ends.
"""

import http.server
import os
import sys
import threading
import time
import urllib.parse


class Handler(http.server.SimpleHTTPRequestHandler):
    """Serves the current folder."""

    def do_GET(self) -> None:
        with open(LOG, 'a', encoding='utf-8') as log:
            print(self.path, file=log)
        self.path = urllib.parse.urlsplit(self.path).path
        if self.path.startswith('/moved/'):
            self.send_response(302)
            self.send_header('Location', self.path.removeprefix('/moved'))
            self.end_headers()
        elif self.path.startswith('/drip/'):
            self.drip()
        else:
            super().do_GET()

    def drip(self) -> None:
        """Send bytes often enough to defeat a timeout that only notices silence."""
        self.send_response(200)
        self.send_header('Content-Length', '1000000')
        self.end_headers()
        try:
            for _ in range(6000):
                self.wfile.write(b'x' * 100)
                time.sleep(0.1)
        except OSError:
            pass

    def log_message(self, *_: object) -> None:
        pass


LOG = os.path.abspath(sys.argv[2])
PARENT = os.getppid()
os.chdir(sys.argv[1])
server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(f'http://127.0.0.1:{server.server_port}', flush=True)
while os.getppid() == PARENT:
    time.sleep(0.2)
