"""usage: check_links.py REPOSITORY SITE

Checks the relative links and anchors of the repository's Markdown files, as GitHub resolves them,
and those of the built site. Also reports pages that load resources from other hosts.
"""

import functools
import os
import re
import sys
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

import markdown

SKIPPED_FOLDERS = {"build", "node_modules", "target"}
# Doxygen 1.9.4 links to this section even on pages whose only nested classes are private.
DOXYGEN_FALSE_LINK = "#nested-classes"


class Page(HTMLParser):
    def __init__(self, html: str) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[str] = []
        self.resources: list[str] = []  # fetched without a click
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value is None:
                continue
            if name == "id" or (tag, name) == ("a", "name"):
                self.anchors.add(value)
            elif (tag, name) == ("a", "href"):
                self.links.append(value)
            elif name in ("href", "src"):
                self.resources.append(value)


def github_slug(heading: str, separator: str) -> str:
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", separator)


@functools.cache
def read_page(path: Path) -> Page:
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".md":
        text = markdown.markdown(
            text,
            extensions=["fenced_code", "tables", "toc"],
            extension_configs={"toc": {"slugify": github_slug}},
        )
    return Page(text)


def link_error(page: Path, link: str, root: Path) -> str | None:
    url = urlsplit(link)
    if url.scheme or url.netloc or link == DOXYGEN_FALSE_LINK:
        return None
    path = unquote(url.path)
    base = root if path.startswith("/") else page.parent
    target = Path(os.path.normpath(base / path.lstrip("/"))) if path else page
    if page.suffix == ".html" and target.is_dir():
        target /= "index.html"
    if not target.exists() or not target.is_relative_to(root):
        return "no such file"
    if url.fragment and target.suffix in (".md", ".html"):
        return None if unquote(url.fragment) in read_page(target).anchors else "no such anchor"
    return None


def problems(root: Path, suffix: str) -> Iterator[str]:
    for folder, subfolders, names in os.walk(root):
        subfolders[:] = sorted(s for s in subfolders if s not in SKIPPED_FOLDERS and s[0] != ".")
        for path in sorted(Path(folder, name) for name in names if name.endswith(suffix)):
            page = read_page(path)
            for link in dict.fromkeys(page.links + page.resources):
                if error := link_error(path, link, root):
                    yield f"{os.path.relpath(path)}: {link}: {error}"
            for resource in page.resources:
                if urlsplit(resource).netloc:
                    yield f"{os.path.relpath(path)}: {resource}: loaded from another host"


def main(repository: Path, site: Path) -> int:
    found = [*problems(repository.resolve(), ".md"), *problems(site.resolve(), ".html")]
    for problem in found:
        print(problem, file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    sys.exit(main(Path(sys.argv[1]), Path(sys.argv[2])))
