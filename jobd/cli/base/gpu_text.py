"""Describe GPUs and their use."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from actors.core.text.sizes import gib
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import joined, state_label
from jobd.cli.base.job_text import display_name

if TYPE_CHECKING:
    from jobd.client.json_views import GpuJson, GpuUseJson


GPU_COLUMNS: Final[tuple[Column[GpuJson], ...]] = (
    ("NODE", lambda gpu: gpu["node_name"]),
    ("GPU", lambda gpu: str(gpu["index"])),
    ("NAME", lambda gpu: gpu["name"]),
    ("LOAD", lambda gpu: _known("{}%", gpu.get("load_percent"))),
    ("TEMP", lambda gpu: _known("{}C", gpu.get("temperature_c"))),
    ("USED", lambda gpu: "" if (used := gpu.get("used_bytes")) is None else gib(used)),
    ("FREE", lambda gpu: f"{gpu['free_bytes'] / 2**30:.3g}/{gib(gpu['memory_bytes'])}"),
    ("STATE", lambda gpu: ": ".join(filter(None, (gpu["state"], gpu["reason"])))),
)
GPU_LAYOUT: Final[Layout[GpuJson]] = Layout(
    cells={
        "NAME": lambda gpu: model_of(gpu),
        "STATE": lambda gpu: joined(state_label(gpu["state"]), gpu["reason"], by=": "),
    },
    drop=("TEMP", "USED", "OTHERS", "LOAD", "NAME", "FREE"),
    shorten=("NAME", "STATE", "JOBS", "OTHERS"),
    empty="No node has a GPU. `jobctl node doctor NODE` checks a node's driver.",
)


def model_of(gpu: GpuJson) -> str:
    """Return a GPU's name without its brand, such as `RTX 4090`."""
    return str(gpu["name"]).removeprefix("NVIDIA ").removeprefix("GeForce ") or "unknown GPU"


def use_text(use: GpuUseJson) -> str:
    """Describe an attempt's use of a GPU, such as `99% load, 14 GiB used, peak 15 GiB`."""
    own: list[str] = []
    card: list[str] = []
    if use["load_percent"] is not None:
        (card if use["whole_card_load"] else own).append(f"{use['load_percent']}% load")
    memory = card if use["whole_card_memory"] else own
    if use["used_bytes"] is not None:
        memory.append(f"{gib(use['used_bytes'])} used")
    memory.append(f"peak {gib(use['peak_bytes'])}")
    return ", ".join([*own, f"whole card: {', '.join(card)}"] if card else own)


def use_lines(gpus: list[GpuJson]) -> list[str]:
    """Return a line for each measured attempt on these GPUs."""
    return [
        f"{gpu['node_name']}, GPU {gpu['index']}: {display_name(job)} reserves "
        f"{gib(job['memory_bytes'])}; {use_text(use)}"
        for gpu in gpus
        for job in gpu["jobs"]
        if (use := job.get("use"))
    ]


def _known(form: str, value: int | None) -> str:
    return "" if value is None else form.format(value)
