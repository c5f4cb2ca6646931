"""The code that runs on a Ray worker: the task, and the keeper that runs attempts for it.

A Pod runs `in_pod.py`, which shares the preparation of environments with the keeper.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final, NamedTuple

from actors.runners.ray_gateway import ROOT

KEEPER_NAME: Final = "jobd-keeper"  # an argument of the first process of a keeper's session


class RayFacts(NamedTuple):
    """What only Ray can tell a keeper."""

    address: str = ""  # of the cluster, as the worker reaches it
    memory_settings: dict[str, float] | None = None  # None if they aren't known
    devices: Mapping[str, str] = {}  # Ray's variables for the task's GPUs
    threads: Mapping[str, str] = {}  # those for its CPUs, which a job can override


def python_command(interpreter: str, module: str) -> list[str]:
    """Return the command that runs a module of the upload, whatever the working directory has."""
    run = f"import runpy; runpy.run_module({module!r}, run_name='__main__')"
    return [interpreter, "-u", "-c", f"import sys; sys.path[:1] = [{str(ROOT)!r}]; {run}"]


def cache_folder(name: str) -> Path:
    """Return a folder that all attempts on this machine share. A Pod has its own."""
    return Path(os.environ.get("JOBD_CACHE") or Path.home() / ".cache/jobd", name)
