"""The configuration file is read as people write and save it."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from jobd.node.config import load


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_labels_stay_as_they_are_written(tmp_path, encoding):
    file = tmp_path / "jobd.yaml"
    text = "node:\r\n  slots: 2\r\n  labels: {cuda: 12.10, gpu: true, 4090: no, room: Büro}\r\n"
    file.write_bytes(text.encode(encoding))
    node = load(file, {}, {}).node
    assert node.labels == {"cuda": "12.10", "gpu": "true", "4090": "no", "room": "Büro"}
    assert node.slots == 2


@pytest.mark.slow
def test_the_locale_does_not_matter(tmp_path):
    file = tmp_path / "jobd.yaml"
    file.write_text("# Büro\n", "utf-8")
    code = "import jobd.node.config as c, pathlib, sys; c.load(pathlib.Path(sys.argv[1]), {}, {})"
    env = os.environ | {"LC_ALL": "C", "PYTHONUTF8": "0"}
    subprocess.run([sys.executable, "-c", code, file], env=env, check=True)
