"""Every link inside the documentation leads somewhere, and every page can be reached."""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path

import pytest

from scripts.documentation.website import INDEXES
from tests.docs.pages import ROOT, anchor, anchors, headings, links, pages

REPOSITORY_PATH = re.compile(r"`((?:\.ci|actors|docs|jobd|scripts|tests)/[^`\s:]*)")


def name(page: Path) -> str:
    return str(page.relative_to(ROOT))


def target(page: Path, link: str) -> Path:
    path = link.partition("#")[0]
    return (page.parent / path).resolve() if path else page


def internal(page: Path) -> list[str]:
    return [link for link in links(page.read_text("utf-8")) if "://" not in link]


@pytest.mark.parametrize("page", pages(), ids=name)
def test_links_resolve(page: Path) -> None:
    for link in internal(page):
        path = target(page, link)
        assert path.exists(), f"{name(page)}: {link} does not exist"
        fragment = link.partition("#")[2]
        if fragment and path.suffix == ".md":
            assert fragment in anchors(path.read_text("utf-8")), f"{name(page)}: no {link}"


def repeated_headings(text: str) -> list[str]:
    """Return the anchors that headings share. A constructor may share that of its class."""
    counts = Counter(anchor(each) for each in headings(text) if not each.endswith("(...)"))
    return [name for name, count in counts.items() if count > 1]


def test_no_page_repeats_a_heading() -> None:
    """A merge can double a section, and a link can reach only the first of two equal headings."""
    repeated = {
        name(page): repeated_headings(page.read_text("utf-8"))
        for page in pages()
        if page.name != "CHANGELOG.md"  # every version has the same headings
    }
    assert {page: found for page, found in repeated.items() if found} == {}


def test_a_repeated_heading_is_found() -> None:
    text = "# Files\n## Copies\n## Limits\n```bash\n# Limits\n```\n## copies\n"
    assert repeated_headings(text) == ["copies"]


def missing_paths(text: str) -> list[str]:
    """Return the repository paths in backquotes that match no file or folder."""
    return [path for path in REPOSITORY_PATH.findall(text) if not any(ROOT.glob(path))]


def test_every_repository_path_in_the_docs_exists() -> None:
    missing = {name(page): missing_paths(page.read_text("utf-8")) for page in pages()}
    assert {page: paths for page, paths in missing.items() if paths} == {}


def test_a_path_that_does_not_exist_is_found() -> None:
    text = "`scripts/test all`, `jobd/cli/`, `jobd/*.py`, `jobd/gone.py` and `tests/*.gone`"
    assert missing_paths(text) == ["jobd/gone.py", "tests/*.gone"]


def test_every_page_is_in_an_index() -> None:
    readme = ROOT / "README.md"
    indexes = [ROOT / folder / "README.md" for folder in (*INDEXES, "docs/decisions")]
    assert name(indexes[0]) in internal(readme)
    listed = {target(index, link) for index in indexes for link in internal(index)}
    missing = set(pages()) - listed - {readme}
    assert not missing, "add these pages to docs/README.md, or to the index of their folder"


def test_a_link_in_code_is_no_link() -> None:
    text = "[a](b.md) `[c](d.md)`\n```\n[e](f.md)\n```\n"
    assert list(links(text)) == ["b.md"]


def test_anchors_are_those_of_headings() -> None:
    assert anchors("# A page's name\n## `jobd` start\n") == {"a-pages-name", "jobd-start"}
