"""The map in `docs/internals/features.md` leads to code that exists, and omits no package."""

from __future__ import annotations

import re
from pathlib import Path

from tests.docs.pages import ROOT, table

PAGE = ROOT / "docs" / "internals" / "features.md"
QUOTED = re.compile(r"`([^`]+)`")


def mapped_paths() -> set[Path]:
    """Return the paths in both tables. The title of a feature's column names its folder."""
    page = PAGE.read_text("utf-8")
    titles = next(line for line in page.splitlines() if line.startswith("| feature |"))
    paths = {ROOT / path for _, code in table(page, "purpose") for path in QUOTED.findall(code)}
    for _, *cells in table(page, "feature"):
        for folder, cell in zip(QUOTED.findall(titles), cells, strict=True):
            paths.update(ROOT / folder / path for path in QUOTED.findall(cell))
    return paths


def test_every_path_exists() -> None:
    assert {path for path in mapped_paths() if not path.exists()} == set()


def test_every_package_appears_by_itself_or_in_a_longer_path() -> None:
    packages = [ROOT / "actors", ROOT / "jobd"]
    for package in packages:  # the list grows
        packages += [marker.parent for marker in package.glob("*/__init__.py")]
    appearing = {folder for path in mapped_paths() for folder in (path, *path.parents)}
    assert set(packages) - appearing == set()
