"""The names of Python distributions, among them JobD's own."""

from __future__ import annotations

import re
from typing import Final

OWN_DISTRIBUTIONS: Final = ("jobd-cluster", "jobd-client")  # a node supplies both to its jobs


def name_of(requirement: str) -> str:
    """Return the normal form of the name with which a requirement begins."""
    return re.sub(r"[-_.]+", "-", re.split(r"[^\w.-]", requirement.strip())[0]).lower()


def own_metadata(version: str) -> dict[str, str]:
    """Return the files, by their paths, with which both of JobD's names count as installed."""
    return {
        f"{name.replace('-', '_')}-{version}.dist-info/METADATA": (
            f"Name: {name}\nVersion: {version}\n"
        )
        for name in OWN_DISTRIBUTIONS
    }
