"""A job reads a module's constants from its source, so changing them here causes a warning."""

from __future__ import annotations

import importlib
import sys

_CODE = """\
import jobd
LR: float = 0.1
SHAPE = {"layers": 2}
cache = {}
model = None

@jobd.job
def train():
    global model
    model = cache["a"] = LR * SHAPE["layers"]
    return model
"""


def test_only_changes_from_outside_are_reported_and_only_once(tmp_path, monkeypatch, caplog):
    (tmp_path / "tuned.py").write_text(_CODE)
    monkeypatch.syspath_prepend(tmp_path)
    tuned = importlib.import_module("tuned")
    del sys.modules["tuned"]
    tuned.train()
    tuned.train.spec()
    assert not caplog.messages
    tuned.LR, tuned.SHAPE["layers"] = 0.5, 3
    for _ in range(2):
        tuned.train.spec()
    assert [each.split()[0] for each in caplog.messages] == ["tuned.LR", "tuned.SHAPE"]
    assert "[changed_constant]" in caplog.text
