"""The names of Python distributions, among them JobD's own."""

from __future__ import annotations

import re
from typing import Final

OWN_DISTRIBUTIONS: Final = ("jobd-cluster", "jobd-client")  # a node supplies both to its jobs
_ENTRY_POINTS: Final = "[jobd.actors]\ncluster = jobd.functions.actor_cluster:ActorCluster\n"


def name_of(requirement: str) -> str:
    """Return the normal form of the name with which a requirement begins."""
    return re.sub(r"[-_.]+", "-", re.split(r"[^\w.-]", requirement.strip())[0]).lower()


def own_metadata(version: str) -> dict[str, str]:
    """Return the files, by their paths, with which both of JobD's names count as installed."""
    files = {}
    for name in OWN_DISTRIBUTIONS:
        folder = f"{name.replace('-', '_')}-{version}.dist-info"
        files[f"{folder}/METADATA"] = f"Name: {name}\nVersion: {version}\n"
        files[f"{folder}/entry_points.txt"] = _ENTRY_POINTS
    return files
