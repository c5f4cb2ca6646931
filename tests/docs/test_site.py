"""The website builds without a broken link, and has a search index and llms.txt."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from scripts.documentation.website import INDEXES
from tests.docs.pages import ROOT, links
from tests.support.parts import install_lock

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def python(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return install_lock("site", tmp_path_factory.mktemp("zensical"), part="zensical")


def build(python: Path, checkout: Path, folder: Path) -> tuple[int, str]:
    command = [python, checkout / "scripts/documentation/website.py", folder]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def test_the_site_builds(python: Path, tmp_path: Path) -> None:
    status, output = build(python, ROOT, tmp_path)
    assert status == 0, output
    site = tmp_path / "site"
    assert "docs/guides/jobs.html#retries" in (site / "search.json").read_text("utf-8")
    listed = list(links((site / "llms.txt").read_text("utf-8")))
    assert {str(page.relative_to(ROOT)) for page in ROOT.glob("docs/[gors]*/*.md")} <= set(listed)
    assert all("\n<!-- test" not in (site / page).read_text("utf-8") for page in listed)


@pytest.mark.parametrize("link", ["gone.md", "CHANGELOG.md#gone"])
def test_a_broken_link_fails_the_build(python: Path, tmp_path: Path, link: str) -> None:
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    for name in ("CHANGELOG.md", "LICENSE", *(f"{folder}/README.md" for folder in INDEXES)):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text("# Title\n")
    (tmp_path / "README.md").write_text(f"# JobD\n\nA summary.\n\n[A link]({link})\n")
    status, output = build(python, tmp_path, tmp_path / "build")
    assert status != 0 and "does not exist" in output, output
