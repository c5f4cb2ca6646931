"""Find an attempt's containers and volumes, whose names another data directory may have used.

A restored cluster repeats attempt numbers. The earlier node's container is then renamed, and keeps
its volumes. Volumes can't be renamed, so the new attempt's volumes get other names.
"""

from __future__ import annotations

import os
from contextlib import suppress
from typing import Any, Final

from docker.api.client import APIClient
from docker.errors import NotFound

from actors.runners.job_supervisor.containers.engine import OWNER_LABEL, name_of

FOLDER_OWNER_LABEL: Final = "jobd.folder_owner"
_STRAY: Final = ".stray-"  # between a container's original name and its owner


def reader_of(attempt: str) -> str:
    """Return the name of the container that pins an attempt's kept volume."""
    return f"{name_of(attempt)}.folder"


def inspect(client: APIClient, name: str) -> dict[str, Any] | None:
    """Return the engine's description of a container, or None if it is missing."""
    with suppress(NotFound):
        return dict(client.inspect_container(name))
    return None


def owner_of(found: dict[str, Any]) -> str | None:
    """Return the owner of a container or a reader, or None if it isn't JobD's."""
    labels: dict[str, str] = found["Config"]["Labels"] or {}
    return labels.get(OWNER_LABEL) or labels.get(FOLDER_OWNER_LABEL)


def own_container(client: APIClient, owner: str, attempt: str) -> dict[str, Any] | None:
    """Return an owner's container of an attempt, even if it was set aside."""
    for name in (name_of(attempt), f"{name_of(attempt)}{_STRAY}{owner}"):
        if (found := inspect(client, name)) and owner_of(found) == owner:
            return found
    return None


def set_aside(client: APIClient, found: dict[str, Any]) -> None:
    """Free the name of another owner's container."""
    if not is_set_aside(found):
        client.rename(found["Id"], f"{found['Name'].lstrip('/')}{_STRAY}{owner_of(found)}")


def is_set_aside(found: dict[str, Any]) -> bool:
    """Return whether another node has renamed a container."""
    return _STRAY in found["Name"]


def volume_prefix(attempt: str) -> str:
    """Return the beginning of the names of all volumes that are made for an attempt."""
    return f"{name_of(attempt)}.volume-"


def volumes_of(client: APIClient, attempt: str) -> list[str]:
    """Return the volumes that any owner has made for an attempt."""
    found = client.volumes(filters={"name": volume_prefix(attempt)})["Volumes"]
    return [each["Name"] for each in found or ()]


def unused_volume_prefix(client: APIClient, owner: str, attempt: str) -> str:
    """Return a prefix for an attempt's new volumes, and free the name of their future reader."""
    if not volumes_of(client, attempt):
        return volume_prefix(attempt)
    if (reader := inspect(client, reader_of(attempt))) and owner_of(reader) != owner:
        set_aside(client, reader)
    return f"{volume_prefix(attempt)}{os.urandom(4).hex()}_"
