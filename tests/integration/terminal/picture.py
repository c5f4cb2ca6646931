"""Record a run as docs/images/terminal.svg. `scripts/picture` runs this file; no stage does."""

from __future__ import annotations

import io
from pathlib import Path

import pytest
from rich.console import Console
from rich.terminal_theme import MONOKAI
from rich.text import Text

from tests.integration.node_process import running
from tests.integration.terminal import conftest

PICTURE = Path(__file__).parents[3] / "docs/images/terminal.svg"
COLUMNS = 80
TRAINING = """\
import os
import numpy as np

random = np.random.default_rng(1)
x = random.normal(size=(5000, 200))
y = x @ random.normal(size=(200, 50))
weights = np.zeros((200, 50))
for epoch in range(1, 4):
    for step in range(100):
        error = x @ weights - y
        weights -= 0.012 * x.T @ error / len(x)
    print(f"Epoch {epoch}/3 loss={(error**2).mean():.4f}")
os.makedirs("model", exist_ok=True)
np.save("model/weights.npy", weights)
"""
# Rich's own template would load a font from the internet.
TEMPLATE = """\
<svg viewBox="0 0 {width} {height}" xmlns="http://www.w3.org/2000/svg">
<style>
text {{ font-family: Menlo, "DejaVu Sans Mono", Consolas, monospace; font-size: {char_height}px }}
{styles}
</style>
<defs>{lines}</defs>
{chrome}
<g transform="translate({terminal_x}, {terminal_y})">{matrix}</g>
</svg>
"""


@pytest.fixture
def node(tmp_path):
    with running(tmp_path / "data", "--name", "pc") as started:
        yield started


def test_take_the_picture(terminal, tmp_path, monkeypatch):
    monkeypatch.setattr(conftest, "PATIENCE_S", 120)
    (project := tmp_path / "project").mkdir()
    (project / "train.py").write_text(TRAINING)
    (project / "requirements.txt").write_text("numpy\n")
    terminal.resize(COLUMNS, 24)
    terminal.run(f"cd {project}")
    terminal.type("clear")
    terminal.until(lambda screen: screen.strip() == "$")
    terminal.type("jobctl run --workspace . --get model/ -- python train.py")
    screen = terminal.until(lambda screen: screen.rstrip().endswith("\n$"))
    assert (project / "model/weights.npy").exists(), screen

    console = Console(record=True, width=COLUMNS, file=io.StringIO())
    console.print(Text.from_ansi(terminal.screen(escapes=True).rstrip()))
    console.save_svg(str(PICTURE), title="", theme=MONOKAI, code_format=TEMPLATE, unique_id="run")
