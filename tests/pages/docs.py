"""Check the site that `make docs` has built: docs.py SITE MAN

It must be complete and self-contained, and its search must work in Chromium from file://.
"""
import html
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from urllib.parse import quote, unquote

# Each term, and a link that must be among its first results.
SEARCHES = (
    ("keepalive", "man/rpcrt_channel.html#rpcrt_channel_options.keepalive_ms", 8),
    ("message size", "man/rpcrt_server.html#rpcrt_server_options.message_size_max", 4),
    ("rpcrt_server_new", "man/rpcrt_server.html#rpcrt_server_new", 1),
)


def check_links(site: Path, pages: dict[str, str]) -> None:
    files = {str(path.relative_to(site)) for path in site.rglob("*") if not path.is_symlink()}
    anchors = {page: {"", *re.findall(r' id="([^"]+)"', text)} for page, text in pages.items()}
    for page, text in pages.items():
        for tag, url in set(re.findall(r'<(\w+)[^<>]* (?:href|src)="([^"]*)"', text)):
            if tag == "a" and re.match("https?://", url):
                continue
            path, _, anchor = unquote(html.unescape(url)).partition("#")
            path = path.partition("?")[0]
            target = os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page
            assert target in files and anchor in anchors.get(target, {""}), f"{page}: nothing is at {url}"
    for sheet in site.rglob("*.css"):
        outside = re.search(r"""(url\(|@import )["']?(/|http).*""", sheet.read_text())
        assert not outside, f"{sheet} needs {outside[0]:.80}"


def check_contents(pages: dict[str, str], man: Path) -> None:
    for file in man.glob("man*/*"):
        alias = re.match(r"\.so man3/(\w+)", file.read_text())
        text = pages[f"man/{alias[1] if alias else file.stem}.html"]
        assert not alias or f' id="{file.stem}"' in text, f"{file.stem} has no anchor"
    for file in [*Path("rpcrt/examples").rglob("*.c"), *Path("idl").rglob("*.proto")]:
        page = f"{file}.html".removeprefix("rpcrt/")
        assert page in pages or file.parent.name == "reference", f"{file} is missing"
    for page in ("rpcrt/docs/tutorial", "services/README", "tests/course/README", "api"):
        assert re.search(f'toctree-l.*href="{page}.html"', pages["index.html"]), f"the navigation lacks {page}"
    public, internal = (re.findall(r'<li><p><a [^>]*href="man/(\w+)\.html', part)
                        for part in pages["api.html"].split("<h2>For generated code"))
    assert "rpcrt_server" in public and "rpcrt_gen" not in public, f"the C API lists {public}"
    assert internal == ["rpcrt_actor_gen", "rpcrt_gen", "rpcrt_transport"], f"internal headers: {internal}"
    guide = "".join(text for page, text in pages.items() if page.startswith("rpcrt/docs/"))
    for code in (r"rpcrt_\w+\(\)", r"RPCRT_\w+", "man", r"\w+\.c"):
        link = rf'href="../../(man|examples)/[^>]*><code[^>]*><span class="pre">{code}<'
        assert re.search(link, guide), f"the guide has no link from {code}"


def search(site: Path, term: str) -> list[str]:
    """Return the links that a search finds. No host name resolves, and no script may fail."""
    chromium = shutil.which("chromium-headless-shell") or "chromium"
    with tempfile.TemporaryDirectory() as profile:
        run = subprocess.run([chromium, "--headless", "--no-sandbox", "--disable-gpu", "--dump-dom",
                              "--disable-background-networking", "--no-proxy-server",
                              "--host-resolver-rules=MAP * ~NOTFOUND", "--enable-logging=stderr",
                              "--virtual-time-budget=60000", f"--user-data-dir={profile}",
                              f"{site.as_uri()}/search.html?q={quote(term)}"],
                             capture_output=True, text=True, timeout=120, check=True)
    assert ":CONSOLE" not in run.stderr, run.stderr
    return re.findall(r'<a href="([^"]+)" data-score', run.stdout)


def main() -> None:
    site, man = (Path(argument).resolve() for argument in sys.argv[1:])
    pages = {str(path.relative_to(site)): path.read_text() for path in site.rglob("*.html")}
    check_links(site, pages)
    check_contents(pages, man)
    for term, wanted, rank in SEARCHES:
        found = search(site, term)
        assert wanted in found[:rank], f"a search for '{term}' finds {found}"
    print(f"docs: {len(pages)} pages without a dead link, and the search works offline")


main()
