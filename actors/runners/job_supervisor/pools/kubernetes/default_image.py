"""The image of a command or a function in a Pod: Astral's uv on Debian, with Git and a compiler."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from typing import Final

from packaging.specifiers import SpecifierSet

from actors.core.python.variables import DEPLOYER_PYTHON, PROJECT_PYTHON

UV_IMAGE: Final = "ghcr.io/astral-sh/uv:0.14.0"
_PYTHONS: Final = ("3.15", "3.14", "3.13", "3.12", "3.11")  # for which that release has an image


def default_image(variables: Mapping[str, str], versions: str) -> str:
    """Return the image with the sender's Python, or else the holder's, if `versions` allows it.

    If no image has a version that the job allows, uv downloads one in the Pod.
    """
    sender = variables.get(PROJECT_PYTHON) or variables.get(DEPLOYER_PYTHON, "")
    wishes = (".".join(sender.split(".")[:2]), f"3.{sys.version_info.minor}", *_PYTHONS)
    offered = [python for python in wishes if python in _PYTHONS]
    allowed = (python for python in offered if f"{python}.99" in SpecifierSet(versions))
    return f"{UV_IMAGE}-python{next(allowed, offered[0])}-trixie"
