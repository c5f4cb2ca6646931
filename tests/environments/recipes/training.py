"""The fine-tuning recipe as a command, for tests that start its script in their own way."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path
from typing import Any

import yaml

from tests.bench.environments import interpreter
from tests.docs.pages import ROOT, files
from tests.support.parts import need

# The stage `programs` shares this environment, so that PyTorch is installed only once.
PACKAGES = (
    *("torch==2.13.0", "transformers", "datasets", "accelerate"),
    *("trl", "lightning", "jsonargparse[signatures]", "keras", "jupyterlab"),
)


def training_python() -> str:
    """Return a Python that has the recipe's packages."""
    try:
        return interpreter("training", PACKAGES)
    except subprocess.CalledProcessError as error:
        need("models", False, str(error))
        raise


def set_up_recipe(folder: Path, text: str) -> dict[str, Any]:
    """Put the script and a text into a folder, and return the recipe's spec without a program."""
    (folder / "texts").mkdir(parents=True)
    (folder / "texts" / "a.txt").write_text(text)
    shutil.copy(ROOT / "docs" / "examples" / "train.py", folder)
    page = (ROOT / "docs" / "recipes" / "fine-tune.md").read_text("utf-8")
    recipe = yaml.safe_load(files(page)["train.yaml"])
    assert recipe["volumes"] == ["cache:/root/.cache"], "HF_HOME stands in for it"
    spec = {key: recipe[key] for key in ("name", "files", "artifacts", "checkpoint")}
    environment = {"HF_HOME": str(folder.parent / "models")}
    return spec | {"type": "command", "environment": environment}
