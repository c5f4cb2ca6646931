"""llama.cpp and a small chat model, which are downloaded at their first use."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from tests.bench.environments import interpreter
from tests.support.parts import need

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"


def client_python() -> Path:
    """Return a Python that has OpenAI's client, and can convert the model."""
    return Path(interpreter("llama", ("gguf", "huggingface_hub", "openai")))


def llama_command() -> str:
    """Return the shell command with which a job serves the model."""
    return f'exec {_server()} --model {model_file()} --threads 1 -c 512 --port "$JOBD_PORT"'


def _server() -> Path:
    prefix = client_python().parents[1] / "llama.cpp"
    if not (prefix / "bin" / "llama-server").exists():
        need("conda", bool(shutil.which("micromamba")), "micromamba installs llama.cpp")
        create = ["micromamba", "create", "--quiet", "--yes", "--prefix", prefix]
        channel = ["--override-channels", "--channel", "conda-forge"]
        subprocess.run([*create, *channel, "llama.cpp=*=cpu*"], check=True)
    return prefix / "bin" / "llama-server"


def model_file() -> Path:
    """Return the model in the GGUF format."""
    python = client_python()
    file = python.parents[1] / "smol.gguf"
    if not file.exists():
        partial = file.with_suffix(".partial")
        subprocess.run([python, Path(__file__).with_name("to_gguf.py"), MODEL, partial], check=True)
        partial.rename(file)
    return file
