"""A Sphinx extension that turns code in prose into links: `rpcrt_server_new()`, `RPCRT_LATER`,
`man rpcctl`, `rpcrt/retry.h`, or the name of an example or a .proto."""

import posixpath
import re
from functools import cache

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.util import logging
from sphinx.util.nodes import make_refnode

Target = tuple[str, str]  # a page and an anchor


@cache
def known_names(app: Sphinx) -> dict[str, Target]:
    """Return the target of each name that has only one meaning."""
    found = {name: [target] for (_, name), target in app.env.get_domain("std").objects.items()}
    for page in app.env.found_docs:
        if page.startswith("idl/"):
            for name in (page.removeprefix("idl/"), posixpath.basename(page)):
                found.setdefault(name, []).append((page, ""))
    return {name: targets[0] for name, targets in found.items() if len(targets) == 1}


def find(app: Sphinx, page: str, code: str) -> Target | None:
    """Return what a piece of code on a page refers to."""
    name = re.sub(r"^(man( \d)?|struct|enum) |\(.*\)$", "", code.strip("<>"))
    in_library = page.startswith(("rpcrt/", "man/rpcrt", "codegen/"))
    pages = []
    if code.startswith("man ") or re.fullmatch(r"rpcrt_\w+", code):
        pages.append(f"man/{name}")
    header = re.fullmatch(r"(rpcrt/)?(\w+\.h(?:pp)?)", name)
    if header and (header[1] or in_library):
        special = {"rpcrt.h": "rpcrt", "rpcrt.hpp": "rpcrt_hpp"}
        pages.append("man/" + special.get(header[2], f"rpcrt_{header[2][:-2]}"))
    if "." in name:
        file = re.sub(r"^(share/doc/)?rpcrt/(?=examples|idl)|\.md$", "", name)
        folders = [posixpath.dirname(page), ""]
        if in_library:
            topic = posixpath.basename(page).replace("-", "_")
            folders += [f"examples/{topic}", "examples", "rpcrt"]
        pages += [posixpath.join(folder, file) for folder in folders]
    for candidate in pages:
        if candidate in app.env.found_docs:
            return candidate, ""
    return known_names(app).get(name)


def add_links(app: Sphinx, tree: nodes.document, page: str) -> None:
    for literal in list(tree.findall(nodes.literal)):
        if isinstance(literal.parent, (nodes.reference, nodes.inline, nodes.title)):
            continue
        code = literal.astext()
        after = literal.next_node(descend=False, siblings=True)
        is_manual = isinstance(after, nodes.Text) and re.match(r"\(\d\)", after)
        target = find(app, page, f"man {code}" if is_manual else code)
        if target:
            link = make_refnode(app.builder, page, *target, literal.deepcopy())
            literal.parent.replace(literal, link)
        elif re.fullmatch(r"(?i)man rpcrt_\w+", code):
            logging.getLogger(__name__).warning(f"`{code}` finds no page", location=page)


def setup(app: Sphinx) -> None:
    app.connect("doctree-resolved", add_links)
