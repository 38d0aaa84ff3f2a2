"""Check in Chromium that uploaded HTML can't run a script on the API's origin:
downloads.py DOCUMENTS ROUTES_SERVER"""
import base64
import contextlib
import http.client
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from harness import compile_schema, serve

HTML = "<title>inert</title><script>document.title = 'ran'</script>"


class Tab:
    """A tab that is driven with Chromium's DevTools protocol, over a pipe."""

    def __init__(self, browser: subprocess.Popen[bytes]) -> None:
        assert browser.stdin and browser.stdout
        self.commands, self.messages = browser.stdin, browser.stdout
        self.events: list[Any] = []
        self.session: dict[str, str] = {}
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        self.call("Page.enable")

    def read(self) -> Any:
        text = b""
        while (byte := self.messages.read(1)) != b"\0":
            assert byte, "Chromium has ended"
            text += byte
        return json.loads(text)

    def call(self, method: str, **params: object) -> Any:
        self.commands.write(json.dumps({"id": 1, "method": method, "params": params, **self.session}).encode() + b"\0")
        self.commands.flush()
        while "id" not in (message := self.read()):
            self.events.append(message)
        assert "result" in message, message
        return message["result"]

    def evaluate(self, script: str) -> Any:
        return self.call("Runtime.evaluate", expression=script)["result"].get("value")

    def wait_for(self, url: str) -> str:
        """Wait until the URL is "shown" or "saved", and return which."""
        arrived = False
        while True:
            event = self.events.pop(0) if self.events else self.read()
            if event["method"] == "Page.frameNavigated":
                frame = event["params"]["frame"]
                arrived = url in (frame["url"], frame.get("unreachableUrl"))
            elif event["method"] == "Page.loadEventFired" and arrived:
                return "shown"
            elif event["method"] == "Browser.downloadProgress" and event["params"]["state"] != "inProgress":
                return "saved"

    def enter(self, url: str) -> str:
        """Enter a URL in the address bar."""
        self.call("Page.navigate", url=url)
        return self.wait_for(url)

    def follow_link(self, url: str) -> str:
        self.evaluate(f"Object.assign(document.createElement('a'), {{href: '{url}'}}).click()")
        return self.wait_for(url)


@contextlib.contextmanager
def open_tab(folder: str) -> Iterator[Tab]:
    chromium = shutil.which("chromium-headless-shell") or "chromium"
    # Chromium expects the pipe at descriptors 3 and 4, and ends when it closes.
    command = ["sh", "-c", 'exec timeout 300 "$@" 3<&0 4>&1 >/dev/null 2>&1', "sh", chromium, "--headless",
               "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--no-proxy-server",
               "--remote-debugging-pipe", f"--user-data-dir={folder}/profile"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as browser:
        yield Tab(browser)


def check_download(tab: Tab, port: int, folder: str) -> None:
    """The example's download is saved under its name, and isn't shown."""
    path = "/v1/docs/report.html/content"
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    connection.request("POST", "/v1/docs", '{"name": "report.html"}')
    connection.getresponse().read()
    connection.request("PUT", path, HTML, {"content-type": "text/html"})
    assert connection.getresponse().status == 200
    connection.close()
    tab.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=folder, eventsEnabled=True)
    assert tab.enter(f"http://127.0.0.1:{port}{path}") == "saved", "the file was shown"
    assert tab.evaluate("document.title") == ""
    with open(folder + "/report.html", encoding="utf-8") as file:
        assert file.read() == HTML


def check_link(tab: Tab, port: int) -> None:
    """Another site's link shows a reply in a sandbox, though its handler sets no policy."""
    api = f"http://127.0.0.1:{port}"
    http_body = f"\x0a\x09text/html\x12{len(HTML):c}{HTML}".encode()
    tab.call("Network.enable")
    tab.call("Network.setExtraHTTPHeaders", headers={"x-reply-bin": base64.b64encode(http_body).decode()})
    tab.enter(f"http://localhost:{port}/site/")
    tab.follow_link(api + "/v1/photos/1")
    assert (seen := tab.evaluate("`${document.title} on ${origin}`")) == "inert on null", seen
    # Make sure that only the sandbox stopped the script.
    tab.enter(api + "/v1/photos/2")
    assert (seen := tab.evaluate("`${document.title} on ${origin}`")) == "ran on " + api, seen


def main() -> None:
    os.environ["ORIGIN"] = "*"
    with (tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder, serve(sys.argv[1]) as documents,
          serve(sys.argv[2], compile_schema(folder)) as routes, open_tab(folder) as tab):
        check_download(tab, documents, folder)
        check_link(tab, routes)
    print("downloads: uploaded HTML runs no script on the API's origin")


main()
