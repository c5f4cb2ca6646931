"""The actors' guide keeps MiniLM in an actor. The model runs on the CPU, behind a stand-in GPU."""

import re
import subprocess
import sys

import pytest

from tests.docs.pages import ROOT
from tests.environments.recipes.bare_node import reader_without_packages

pytestmark = pytest.mark.timeout(2400)


@pytest.fixture
def reader(tmp_path):
    yield from reader_without_packages(tmp_path)


def test_the_example_of_the_guide_returns_an_array_at_the_prompt(reader, monkeypatch):
    guide = (ROOT / "docs/guides/actors.md").read_text("utf-8")
    example = re.search(r"```python\n(.*?)```", guide, re.DOTALL)[1]
    monkeypatch.setenv("JOBD_DATA", str(reader.node.data))
    program = f"{example}print(type(vectors).__name__, vectors.shape, round((vectors**2).sum()))"
    done = subprocess.run(
        [sys.executable, "-m", "jobd", "repl"], input=program, capture_output=True, text=True
    )
    assert done.stdout.splitlines()[-1:] == ["ndarray (1, 384) 1"], done.stderr
