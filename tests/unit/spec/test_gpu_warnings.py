"""Variables that choose GPUs get a warning wherever JobD overrides them."""

from __future__ import annotations

import json

import pytest

from actors.core.spec import parse_job

CONTAINER, COMMAND = {"type": "container", "image": "x"}, {"type": "command", "cmd": "x"}
GPU = {"resources": {"gpu": 1}}
TWO_GPUS = {"resources": {"gpu": {"count": 2}}}


@pytest.mark.parametrize(
    ("job", "name", "value", "warning"),
    [
        (CONTAINER, "NVIDIA_VISIBLE_DEVICES", "all", "won't get a GPU"),
        (CONTAINER, "NVIDIA_VISIBLE_DEVICES", 0, "won't get a GPU"),
        (CONTAINER, "NVIDIA_VISIBLE_DEVICES", "void", None),
        (CONTAINER | GPU, "NVIDIA_VISIBLE_DEVICES", "all", "JobD replaces this value"),
        (CONTAINER | GPU, "CUDA_VISIBLE_DEVICES", "1", "numbered from 0"),
        (CONTAINER | GPU, "CUDA_VISIBLE_DEVICES", "0,1", "numbered from 0"),
        (CONTAINER | GPU, "CUDA_VISIBLE_DEVICES", "", "numbered from 0"),
        (CONTAINER | GPU, "CUDA_VISIBLE_DEVICES", "GPU-8f2a", "numbered from 0"),
        (CONTAINER | GPU, "CUDA_VISIBLE_DEVICES", 0, None),
        (CONTAINER | TWO_GPUS, "CUDA_VISIBLE_DEVICES", "1, 0", None),
        (CONTAINER | TWO_GPUS, "CUDA_VISIBLE_DEVICES", "2,3", "numbered from 0"),
        (CONTAINER, "CUDA_VISIBLE_DEVICES", "0", "won't get a GPU"),
        (CONTAINER, "CUDA_VISIBLE_DEVICES", "-1", None),
        (COMMAND | GPU, "CUDA_VISIBLE_DEVICES", "1", "JobD replaces this value"),
        (COMMAND | GPU, "CUDA_DEVICE_ORDER", "FASTEST_FIRST", "JobD replaces this value"),
        (COMMAND, "CUDA_VISIBLE_DEVICES", "1", None),
    ],
)
def test_a_variable_is_never_overridden_in_silence(job, name, value, warning) -> None:
    found = []
    source = json.dumps({"name": "x", "environment": {name: value}} | job)
    parse_job(source.encode(), now_ms=0, warnings=found)
    assert [each.path for each in found] == ([f"$.environment.{name}"] if warning else [])
    assert all(warning in each.message for each in found)
