"""Choose the variables of a machine that its jobs need: settings for CUDA, model caches and TLS."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

CACHE_FOLDERS: Final = (
    "CUDA_CACHE_PATH",
    "HF_DATASETS_CACHE",
    "HF_HOME",
    "HF_HUB_CACHE",
    "HUGGINGFACE_HUB_CACHE",
    "KERAS_HOME",
    "OLLAMA_MODELS",
    "SENTENCE_TRANSFORMERS_HOME",
    "TORCH_HOME",
    "TRANSFORMERS_CACHE",
    "TRITON_CACHE_DIR",
)
# Whole names, because a prefix such as `HF_` would also match credentials.
_SETTINGS: Final = (
    "CUDA_HOME",
    "CUDA_MODULE_LOADING",
    "CUDA_PATH",
    "LD_LIBRARY_PATH",
    "LIBRARY_PATH",
    "PYTORCH_CUDA_ALLOC_CONF",
    "TORCH_CUDA_ARCH_LIST",
    *CACHE_FOLDERS,
)


def machine_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return an environment's settings for CUDA, NCCL and model caches, sorted by name."""
    return {
        name: value
        for name, value in sorted(environment.items())
        if value and (name in _SETTINGS or name.startswith("NCCL_"))
    }


def authority_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that choose the trusted CAs, for processes that send the node's HTTP."""
    names = ("SSL_CERT_FILE", "SSL_CERT_DIR")  # but no proxy, which would hide addresses
    return {name: environment[name] for name in names if name in environment}


def named_variables(entries: Iterable[str], environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables of `execution.inherit_env`, whose entries are NAME or NAME=VALUE."""
    variables = {}
    for entry in entries:
        name, has_value, value = entry.partition("=")
        if has_value:
            variables[name] = value
        elif name in environment:
            variables[name] = environment[name]
    return variables
