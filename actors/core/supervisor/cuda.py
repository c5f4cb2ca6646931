"""The variables that make CUDA use only an attempt's own GPUs."""

from __future__ import annotations

from actors.core.supervisor.launch import Launch


def cuda_variables(launch: Launch) -> dict[str, str]:
    """Name the GPUs by index if possible, because vLLM and other programs can't parse a UUID."""
    devices = ",".join(map(str, launch.gpu_indexes or launch.gpus))
    return {"CUDA_VISIBLE_DEVICES": devices, "CUDA_DEVICE_ORDER": "PCI_BUS_ID"}
