"""Tell from a spec, as the API shows it, whether a job's folder outlasts its attempts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def has_lasting_folder(spec: Mapping[str, Any]) -> bool:
    """Return whether a resume of a job continues in the same working directory."""
    return "workspace" in spec or bool(spec.get("checkpoint", {}).get("folder"))
