"""The fine-tuning recipe runs from a laptop's folder, with its real model, on a CPU."""

from __future__ import annotations

import json

import pytest

from tests.environments.recipes.training import set_up_recipe, training_python
from tests.integration.doors.conftest import Laptop
from tests.integration.node_process import running
from tests.support.parts import need


@pytest.mark.timeout(1200)
def test_the_model_is_trained_on_the_node_and_arrives_on_the_laptop(tmp_path):
    folder = tmp_path / "laptop"
    spec = set_up_recipe(folder, "JobD runs jobs.\nFiles travel with them.\n")
    spec |= {"cmd": training_python(), "args": ["train.py"]}
    (folder / "train.yaml").write_text(json.dumps(spec))

    with running(tmp_path / "data") as node:
        laptop = Laptop(node, folder)
        with laptop.start("job", "create", "-f", "train.yaml", "--follow") as job:
            log = b"".join(job.communicate()).decode()
        need("models", job.returncode == 0 or "huggingface.co" not in log, log)
        assert (job.returncode, "train_loss" in log) == (0, True), log
        ranked = laptop("job", "compare", "--sort", "eval_loss", "train")
        assert ranked.code == 0, ranked.err
        ran = laptop("job", "download", "train")
        assert ran.code == 0, ran.err

    assert json.loads((folder / "model" / "config.json").read_text())["model_type"] == "gpt2"
    assert (folder / "model" / "model.safetensors").stat().st_size > 300_000_000
