"""Build the documentation as a website with search: `website.py FOLDER` writes FOLDER/site.

Zensical renders a copy of the pages that has the repository's layout, so that their links work
unchanged. The indexes supply the navigation and llms.txt. A broken link or anchor fails the build.
"""

from __future__ import annotations

import json
import posixpath
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LINK = re.compile(r"\[([^\]]+)\]\(([^)]+)\)")
INDEXES = ("docs", "docs/operations", "docs/reference", "docs/internals")  # each has a README.md
COMMENT = re.compile(r"^<!-- .* -->\n", re.MULTILINE)


def copy_pages(target: Path) -> None:
    """Copy the documentation, without the comments that are meant for tests and generators."""
    shutil.copytree(ROOT / "docs", target / "docs")
    for name in ("README.md", "CHANGELOG.md", "LICENSE"):
        shutil.copy(ROOT / name, target)
    for page in target.rglob("*.md"):
        page.write_text(COMMENT.sub("", page.read_text("utf-8")), "utf-8")


def index_sections(folder: str) -> dict[str, str]:
    """Return the lists of a folder's index by heading, with links from the repository's top."""
    index = (ROOT / folder / "README.md").read_text("utf-8")
    index = LINK.sub(
        lambda link: f"[{link[1]}]({posixpath.normpath(f'{folder}/{link[2]}')})", index
    )
    return {
        section.partition("\n")[0]: "".join(re.findall(r"^- .*\n", section, re.MULTILINE))
        for section in index.split("\n## ")[1:]
    }


def configuration(sections: dict[str, str]) -> str:
    """Return Zensical's settings, with the navigation added."""
    navigation: list[object] = [{"Home": "README.md"}, {"All pages": "docs/README.md"}]
    for heading, entries in sections.items():
        navigation.append({heading: [{title: path} for title, path in LINK.findall(entries)]})
    settings = Path(__file__).with_suffix(".yml").read_text("utf-8")
    return f"{settings}nav: {json.dumps(navigation)}\n"


def llms_txt(sections: dict[str, str]) -> str:
    """Return the README's first paragraph and the index, for language models."""
    title, summary, _ = (ROOT / "README.md").read_text("utf-8").split("\n\n", 2)
    lists = "".join(f"\n## {heading}\n\n{entries}" for heading, entries in sections.items())
    return f"{title}\n\n> {' '.join(summary.split())}\n{lists}"


def main() -> int:
    """Build the site, and return Zensical's exit code."""
    folder = Path(sys.argv[1])
    pages, site = folder / "pages", folder / "site"
    sections = dict(section for index in INDEXES for section in index_sections(index).items())
    shutil.rmtree(pages, ignore_errors=True)
    copy_pages(pages)
    (folder / "mkdocs.yml").write_text(configuration(sections), "utf-8")
    command = [sys.executable, "-m", "zensical", "build", "--clean", "--strict"]
    if status := subprocess.call(command, cwd=folder):
        return status
    shutil.copytree(pages, site, dirs_exist_ok=True)  # llms.txt links to the Markdown files
    (site / "llms.txt").write_text(llms_txt(sections), "utf-8")
    print(f"To read the site, run: python3 -m http.server --bind 127.0.0.1 --directory {site}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
