#!/usr/bin/env python3
"""An mdBook preprocessor that lets pages link by their paths in the repository, as they must on a Git host.

* A chapter outside docs/, such as `../CHANGELOG.md` in SUMMARY.md, is published below `repository/`.
* A README.md is published as its folder's index.html.
* A link to any other file of the repository becomes text that names the file, because the book has no copy of it.
* A link to a file that does not exist stays as it is, for tests/book to find.
"""

import json
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
# Code is matched too, so that a link inside code is skipped.
CODE_OR_LINK = re.compile(
    r"^[ >]*(?P<fence>`{3,})[^`\n]*\n(?s:.*?)^[ >]*(?P=fence)"
    r"|(?P<ticks>`+)(?:[^\n]|\n(?!\n))+?(?P=ticks)"
    r"|(?P<image>!?)\[(?P<label>(?:[^\[\]]|\[[^\[\]]*\])*)\]\((?P<path>[^\s:#)]+)(?P<anchor>#[^\s)]*)?\)",
    re.MULTILINE,
)


def chapters(items: list[Any]) -> Iterator[dict[str, Any]]:
    """Yields the chapters that have a file. Other items are separators, titles of parts, and groups without a page."""
    for item in items:
        if isinstance(item, dict) and (chapter := item.get("Chapter")):
            if chapter["path"]:
                yield chapter
            yield from chapters(chapter["sub_items"])


def path_in_book(file: Path) -> Path:
    path = file.relative_to(DOCS) if file.is_relative_to(DOCS) else "repository" / file.relative_to(ROOT)
    return path.with_name("index.md") if path.name == "README.md" else path


def translate_links(text: str, page: Path, pages: set[Path]) -> str:
    def translate(match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        file = (page.parent / match["path"]).resolve()
        if not file.exists() or not file.is_relative_to(ROOT):
            return match[0]
        if file / "README.md" in pages:
            file /= "README.md"
        is_asset = file.is_file() and file.is_relative_to(DOCS) and file.suffix != ".md" and file.parent != DOCS / "tools"
        if file in pages or is_asset:
            path = os.path.relpath(path_in_book(file), path_in_book(page).parent)
            return f"{match['image']}[{match['label']}]({path}{match['anchor'] or ''})"
        name = str(file.relative_to(ROOT))
        return f"`{name}`" if match["label"].strip("`/") in (name, file.name) else f"{match['label']} (`{name}`)"

    return CODE_OR_LINK.sub(translate, text)


def main() -> None:
    if sys.argv[1:2] == ["supports"]:
        return
    _context, book = json.load(sys.stdin.buffer)
    pages = {(DOCS / chapter["path"]).resolve(): chapter for chapter in chapters(book["items"])}
    for page, chapter in pages.items():
        chapter["content"] = translate_links(chapter["content"], page, set(pages))
        chapter["path"] = str(path_in_book(page))
    json.dump(book, sys.stdout)


if __name__ == "__main__":
    main()
