"""The repository is tidy, and each rule of scripts/tidy.py catches its own breach."""

from __future__ import annotations

import runpy
import subprocess
import sys
from pathlib import Path

import pytest

SCRIPT = Path(__file__).resolve().parents[3] / "scripts" / "tidy.py"
tidy = runpy.run_path(str(SCRIPT))["main"]

CLEAN = {
    ".gitignore": ".venv/\n*.egg-info/\n.coverage\n",
    ".venv/lib/x.py": "x = 1\n",
    "it.egg-info/PKG-INFO": "x\n",
    ".coverage": "/hom" + "e/ann\n",
    "pyproject.toml": '[project]\nversion = "1.2.3"\nscripts = { it = "jobd.door:main" }\n',
    "CHANGELOG.md": "# Changelog\n\n## 1.2.3\n\nTODO(#7) is held by an issue.\n",
    "actors/__init__.py": '"""Actors."""\n',
    "actors/due.py": '"""Due."""\n\n\ndef due() -> None:\n    """Be."""\n',
    "jobd/__init__.py": '"""Doors."""\n',
    "jobd/door.py": '"""A door."""\n\nfrom actors import due\n\nprint(due, "jobd.late:main")\n',
    "jobd/late.py": '"""Loaded by its name."""\n',
    "docs/start/page.md": "[up](../README.md) and [to the top](../../README.md)\n",
    "tests/__init__.py": "",
}

BREACHES = {
    "size: a long function": (
        "actors/due.py",
        '"""Due."""\n\n\ndef f() -> None:\n' + "    print()\n" * 60,
        "f has 61 lines",
    ),
    "size: inside other blocks": (
        "actors/due.py",
        '"""Due."""\ntry: pass\nexcept OSError:\n class A:\n  def f():\n' + "   print()\n" * 60,
        "f has 61 lines",
    ),
    "docstring: no docstring": ("actors/due.py", "x = 1\n", "no module docstring"),
    "docstring: a test without": ("tests/test_x.py", "x = 1\n", "no module docstring"),
    "dead: a dead module": ("actors/lost.py", '"""Lost."""\n', "no product module imports it"),
    "dead: imports itself": (
        "actors/lost.py",
        '"""Lost."""\nimport actors.lost\n',
        "no product module imports it",
    ),
    "promises: a promise": (
        "actors/due.py",
        '"""Due."""\n# TOD' + "O: later\n",
        "without an issue",
    ),
    "changelog: the changelog lags": ("CHANGELOG.md", "## 1.2.2\n", "newest version 1.2.2"),
    "changelog: no version": ("CHANGELOG.md", "# Changelog\n", "newest version none"),
    "places: a home": ("docs/start/page.md", "see /hom" + "e/ann/notes\n", "belongs to a machine"),
    "places: a registry": ("docs/start/page.md", "from pyp" + "i.org\n", "belongs to a machine"),
    "places: out of it": ("docs/start/page.md", "../" * 3 + "notes.md\n", "leaves the repository"),
    "top level: a new folder": ("utils/x.md", "x\n", "utils: the top level is fixed"),
    "helpers: a helper among tests": (
        "tests/test_x.py",
        '"""X."""\nfrom tests.test_y import helper\n',
        "move the helper from tests.test_y",
    ),
}


def plant(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        path = root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")


def test_a_clean_tree_has_no_breach(tmp_path: Path, capsys) -> None:
    plant(tmp_path, CLEAN)
    assert (tidy(tmp_path), capsys.readouterr().out) == (0, "")


def test_a_long_file_gets_a_hint_and_fails_nothing(tmp_path: Path, capsys) -> None:
    plant(tmp_path, CLEAN | {"tests/test_x.py": '"""X."""\n' + "x = 1\n" * 600})
    assert tidy(tmp_path) == 0
    assert capsys.readouterr().out.startswith("hint: tests/test_x.py has 601 lines")


@pytest.mark.parametrize("breach", BREACHES)
def test_a_breach_is_caught(tmp_path: Path, capsys, breach: str) -> None:
    name, text, told = BREACHES[breach]
    plant(tmp_path, CLEAN | {name: text})
    assert tidy(tmp_path) == 1
    (line,) = capsys.readouterr().out.splitlines()
    assert told in line


@pytest.mark.slow
def test_a_breach_fails_the_script(tmp_path: Path) -> None:
    plant(tmp_path, CLEAN | {"actors/due.py": ""})
    done = subprocess.run([sys.executable, SCRIPT, tmp_path], capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (1, "actors/due.py: no module docstring\n")
