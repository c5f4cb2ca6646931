"""The fine-tuning recipe as a command, for tests that start its script in their own way."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import yaml

from jobd.system.user_folders import cache_folder
from tests.bench.environments import interpreter
from tests.docs.pages import ROOT
from tests.support.parts import need

TORCH = "torch==2.13.0"
# The stage `programs` shares this environment, so that PyTorch is installed only once.
PACKAGES = (
    *(TORCH, "transformers", "datasets", "accelerate"),
    *("trl", "lightning", "keras", "jupyterlab"),
    "jsonargparse[signatures]<5",  # the command line of Lightning 2.6 fails with later versions
)
IMAGE = f"pytorch/pytorch:{TORCH.removeprefix('torch==')}-cuda12.6-cudnn9-runtime"
_DOWNLOAD = """
import sys
from huggingface_hub import snapshot_download
wanted = ["config.json", "tokenizer*", "vocab.json", "merges.txt", "model.safetensors"]
snapshot_download("distilbert/distilgpt2", allow_patterns=wanted, cache_dir=sys.argv[1])
"""


def training_python() -> str:
    """Return a Python that has the recipe's packages."""
    try:
        return interpreter("training", PACKAGES)
    except subprocess.CalledProcessError as error:
        need("models", False, str(error))
        raise


def offline_model() -> dict[str, str]:
    """Download distilgpt2, and return the variables with which an offline job finds it."""
    models = cache_folder(os.environ) / "models"
    quiet = os.environ | {"HF_HUB_DISABLE_TELEMETRY": "1"}
    download = subprocess.run([training_python(), "-c", _DOWNLOAD, models], env=quiet, check=False)
    need("models", download.returncode == 0, "distilgpt2")
    return {"HF_HUB_CACHE": str(models), "HF_HUB_OFFLINE": "1"}


def set_up_recipe(folder: Path, text: str) -> dict[str, Any]:
    """Put the script and a text into a folder, and return the recipe's spec without a program."""
    (folder / "texts").mkdir(parents=True)
    (folder / "texts" / "a.txt").write_text(text)
    shutil.copy(ROOT / "docs/examples/fine-tune/train.py", folder)
    recipe = yaml.safe_load((ROOT / "docs/examples/fine-tune/train.yaml").read_text())
    assert recipe["volumes"] == ["cache:/root/.cache"], "HF_HOME stands in for it"
    spec = {key: recipe[key] for key in ("name", "files", "artifacts", "checkpoint")}
    environment = {"HF_HOME": str(folder.parent / "models")}
    return spec | {"type": "command", "environment": environment}
