"""The pages of the documentation, and what the tests read from them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from scripts.documentation.website import INDEXES

ROOT = Path(__file__).resolve().parents[2]
EXAMPLE_FOLDERS = ROOT / "docs" / "examples"

TOO_LONG = "Cut a topic, or a passage that another page repeats. Never squeeze a sentence."

FENCE = re.compile(r"^```(\w*)[^\n]*\n(.*?)^```$", re.MULTILINE | re.DOTALL)
RUNNABLE = (
    r"^<!-- {0} -->\s*\n(?P<fence>```(?P<language>\w+)\n(?P<code>.*?)^```$)"
    r"|^<!-- {0} (?P<step>run|until): (?P<command>[^\n]+) -->$"
)
FILE_NAME = re.compile(r"(?:#|//|;;) ([\w/-]+\.\w+)\n")
LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
HEADING = re.compile(r"^#+ +(.+?) *$", re.MULTILINE)


class Block(NamedTuple):
    """A code block, or a hidden step whose language is `run` or `until`."""

    line: int
    language: str
    code: str


def pages() -> list[Path]:
    """Return the README, the changelog and every page under docs/."""
    return [ROOT / "README.md", ROOT / "CHANGELOG.md", *sorted((ROOT / "docs").rglob("*.md"))]


def pages_in(*folders: str) -> list[Path]:
    """Return the pages in these folders of docs/, without an index that only lists them."""
    found = (page for folder in folders for page in (ROOT / "docs" / folder).glob("*.md"))
    indexes = {ROOT / folder / "README.md" for folder in INDEXES}
    return [page for page in found if page not in indexes]


def words_in(*paths: Path) -> int:
    """Return the number of words on these pages."""
    return sum(len(path.read_text("utf-8").split()) for path in paths)


def blocks(text: str, mark: str = "test") -> Iterator[Block]:
    """Yield the blocks that follow a `<!-- MARK -->` line, and the hidden steps with that mark."""
    for found in re.finditer(RUNNABLE.format(mark), text, re.MULTILINE | re.DOTALL):
        line = text.count("\n", 0, found.start("step" if found["step"] else "fence")) + 1
        yield Block(line, found["step"] or found["language"], found["command"] or found["code"])


def commented_session(spec: Path) -> str:
    """Return the console session in a spec's opening comment, or "" if it has none."""
    found = re.search(r"^# \$ .*\n(?:# .*\n)*", spec.read_text("utf-8"), re.MULTILINE)
    return re.sub(r"(?m)^# ", "", found[0]) if found else ""


def files(text: str) -> dict[str, str]:
    """Return the code blocks whose first line is a comment with a file name, by that name."""
    return {name[1]: code for _, code in FENCE.findall(text) if (name := FILE_NAME.match(code))}


def links(text: str) -> Iterator[str]:
    """Yield the link targets of a page, those in code left out."""
    prose = re.sub(r"`[^`\n]*`", "", FENCE.sub("", text))
    yield from LINK.findall(prose)


def headings(text: str) -> list[str]:
    """Return a page's headings in order, without the comments of its code blocks."""
    return HEADING.findall(FENCE.sub("", text))


def anchor(heading: str) -> str:
    """Return the fragment that a heading makes: lower case, words joined by dashes."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def anchors(text: str) -> set[str]:
    """Return the fragments of a page's headings."""
    return set(map(anchor, headings(text)))


def table(page: str, title: str) -> list[list[str]]:
    """Return the rows of the table whose first column has this title."""
    found = re.search(rf"^\| {title} \|.*\n\|[-|]+\n((?:\|.*\n)+)", page, re.MULTILINE)
    assert found, title
    return [[cell.strip() for cell in row.strip("|").split("|")] for row in found[1].splitlines()]
