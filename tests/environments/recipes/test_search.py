"""The recipe's search by meaning, with its real model, over this project's first pages.

On a CPU, so without the request for a card; all else is as the recipe has it.
"""

from __future__ import annotations

import re
import shlex
import shutil
from pathlib import Path

import pytest

from tests.docs.pages import ROOT
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import running
from tests.support.jobctl import Laptop
from tests.support.parts import need

RECIPE = (ROOT / "docs" / "recipes" / "embeddings.md").read_text("utf-8")


@pytest.mark.timeout(300)
def test_a_question_from_a_laptop_finds_the_right_note(tmp_path: Path) -> None:
    folder = tmp_path / "laptop"
    shutil.copytree(ROOT / "docs" / "start", folder / "notes")
    program = (ROOT / "docs/examples/embeddings/search.py").read_text("utf-8")
    program = program.replace("onnxruntime-gpu[cuda,cudnn]", "onnxruntime")
    (folder / "search.py").write_text(program)
    locked = {"UV_CONSTRAINT": ROOT / "scripts" / "locks" / "requirements-search.lock"}
    variables = [f"--env={name}={value}" for name, value in (REACH | locked).items()]
    index, ask = (shlex.split(line)[2:] for line in re.findall(r"(?m)^jobctl run .*", RECIPE))
    ask[-1] = "Do I have to install a database for JobD?"

    with running(tmp_path / "data") as node:

        def run(arguments: list[str]) -> str:
            on_a_cpu = [each for each in arguments if each not in ("--gpu-memory", "2GiB")]
            with Laptop(node, folder).start("run", *variables, *on_a_cpu) as job:
                said = b"".join(job.communicate()).decode()
            is_offline = "huggingface.co" in said or "uv failed" in said
            need("models", job.returncode == 0 or not is_offline, said)
            assert job.returncode == 0, said
            return said

        assert f" of {len(list(folder.glob('notes/*.md')))} files\n" in run(index)
        assert "no database, no broker" in run(ask)
