"""Containers that never start, through which the engine reads an image, a volume or a folder."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from docker.api.client import APIClient

from actors.runners.job_supervisor.containers.docker.daemon import remove_if_possible
from actors.runners.job_supervisor.containers.engine import Image
from actors.runners.job_supervisor.containers.work import WORK


def reader_request(image: str, mounts: Sequence[object], labels: dict[str, str]) -> dict[str, Any]:
    """Return the request for a container that never starts."""
    return {
        "Image": image,
        "Entrypoint": ["/never-started"],
        "Labels": labels,
        "HostConfig": {"NetworkMode": "none", "Mounts": mounts},
    }


@contextmanager
def unstarted(
    client: APIClient, image: Image, labels: dict[str, str], directory: Path | None = None
) -> Iterator[str]:
    """Yield a container of an image, with a directory of the node at `WORK`."""
    mounts = [{"Type": "bind", "Source": str(directory), "Target": WORK}] if directory else []
    made = client.create_container_from_config(reader_request(image.id, mounts, labels))["Id"]
    try:
        yield made
    finally:
        remove_if_possible(client.remove_container, made, v=True, force=True)
