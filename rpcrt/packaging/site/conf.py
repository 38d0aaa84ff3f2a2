"""Sphinx's settings for the site, which must work from file:// and on a machine without Sphinx."""

import re
from pathlib import Path
from typing import Any

from docutils import nodes
from pygments.lexers import get_all_lexers
from sphinx.application import Sphinx

project = html_title = "rpcrt"
extensions = ["myst_parser", "manual", "links"]
myst_heading_anchors = 4
smartquotes = False  # they would turn the -- of a flag into a dash
highlight_language = "none"
pygments_style = "friendly"

html_theme = "furo"
html_static_path = ["site.css", "site.js"]
html_css_files = ["site.css"]
html_js_files = ["site.js"]
html_copy_source = html_show_copyright = html_use_index = False
html_search_scorer = str(Path(__file__).with_name("scorer.js"))
html_show_search_summary = False  # it needs fetch(), which browsers forbid for file://

Context = dict[str, Any]
LEXERS = {alias for _, aliases, _, _ in get_all_lexers() for alias in aliases}
NAVIGATIONS: dict[str, str] = {}


def choose_lexers(app: Sphinx, tree: nodes.document) -> None:
    """Highlight sessions as such, and accept excerpts and languages that Pygments can't parse."""
    for block in tree.findall(nodes.literal_block):
        is_session = block.astext().startswith("$ ")
        language = "console" if is_session else block.get("language", "").lower()
        block["language"] = language if language in LEXERS else "none"
        block["force"] = True


def omit_theme_script(app: Sphinx, page: str, template: str, context: Context, tree: Any) -> None:
    """Debian's furo.js is a module, which can't load from file://. The theme works without it."""
    scripts = context["script_files"]
    context["script_files"] = [x for x in scripts if "furo.js" not in str(x.filename)]


def fold_navigation(app: Sphinx, page: str, template: str, context: Context, tree: Any) -> None:
    """Expand only the page's own branch: rendering the whole tree for each page is slow. All
    listings of a folder share one rendering, because none of them is in the tree."""
    key = str(Path(page).with_name("*")) if "orphan" in app.env.metadata[page] else page
    if key not in NAVIGATIONS:
        NAVIGATIONS[key] = context["toctree"](collapse=True, titles_only=True, includehidden=True)
    context["toctree"] = lambda **options: NAVIGATIONS[key]


def embed_styles(app: Sphinx, error: Exception | None) -> None:
    """Embed the style sheets that Debian's theme expects a web server to have in /javascript."""
    imported = re.compile(r"""@import (?:url\()?["']?/(javascript/[^"')]+)["']?\)?;""")
    for sheet in Path(app.outdir).glob("_static/styles/*.css"):
        text = sheet.read_text("utf-8")
        text = imported.sub(lambda found: Path("/usr/share", found[1]).read_text(), text)
        sheet.write_text(text, "utf-8")


def setup(app: Sphinx) -> None:
    app.connect("doctree-read", choose_lexers)
    app.connect("html-page-context", omit_theme_script)
    app.connect("html-page-context", fold_navigation, priority=100)  # before the theme
    app.connect("build-finished", embed_styles)
