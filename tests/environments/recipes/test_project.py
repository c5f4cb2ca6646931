"""The README's first example and the fine-tuning recipe run as written, on a node without packages.

The node's index settings supply this machine's build of PyTorch, if pip has a folder for that.
"""

from __future__ import annotations

import re

import pytest

from tests.environments.recipes.bare_node import reader_without_packages
from tests.environments.recipes.reader import example
from tests.environments.recipes.training import TORCH

pytestmark = pytest.mark.timeout(2400)

FINE_TUNE = "docs/recipes/fine-tune.md"


@pytest.fixture
def reader(tmp_path):
    yield from reader_without_packages(tmp_path)


def epochs(log):
    return re.findall(r"'loss'.*'epoch': '?(\d)", log)


def test_a_model_is_fine_tuned_and_then_trained_for_more_epochs(reader):
    reader.copy_example("fine-tune")
    script = reader.folder / "train.py"
    command = example(FINE_TUNE, "--gpu 1 --workspace")
    assert command.replace(" --resumable", "") == example("README.md", "--workspace .")

    first = reader.run(command)
    assert "+ transformers==" in first and epochs(first) == ["1", "2", "3"]
    assert (reader.folder / "model" / "model.safetensors").stat().st_size > 300_000_000

    for more in (4, 5):
        script.write_text(script.read_text().replace(f"epochs={more - 1}", f"epochs={more}"))
        later = reader.run(command)
        assert "+ transformers==" not in later and epochs(later) == [str(more)]

    reader.run(example(FINE_TUNE, "delete . checkpoints"))
    assert "checkpoints" not in reader.run("jobctl run --workspace . -- ls")


BESIDE_THE_CACHE = """
import torch
from transformers import AutoModel

model = AutoModel.from_pretrained("sentence-transformers/all-MiniLM-L6-v2", cache_dir="model")
model(torch.tensor([[101, 7592, 102]])).last_hidden_state.square().mean().backward()
torch.optim.SGD(model.parameters(), lr=0.1).step()
model.save_pretrained("model/tuned")
"""


def test_a_model_that_is_saved_beside_its_base_model_is_there_with_and_without_get(reader):
    (reader.folder / "train.py").write_text(BESIDE_THE_CACHE)
    (reader.folder / "requirements.txt").write_text(f"{TORCH}\ntransformers\n")
    command, weights = example("README.md", "--workspace ."), "model/tuned/model.safetensors"
    forgetful = command.replace("--get model/", "--name forgetful")

    for place in ("--project", "--workspace"):
        reader.run(forgetful.replace("--workspace", place))
        reader.run(f"jobctl job download forgetful --folder --to ../fetched{place}")
        assert (reader.folder.parent / f"fetched{place}" / weights).stat().st_size > 80_000_000

    reader.run(command)
    assert (reader.folder / weights).stat().st_size > 80_000_000
