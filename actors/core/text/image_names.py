"""Compare the names of container images, which each engine spells differently."""

from __future__ import annotations

from typing import Final

DOCKER_HUB: Final = "index.docker.io"


def short_name(image: str) -> str:
    """Return an image's name without the default registry and the default tag."""
    return image.removeprefix("docker.io/").removeprefix("library/").removesuffix(":latest")


def registry_of(image: str) -> str:
    """Return the host of an image's registry."""
    first, slash, _ = image.partition("/")
    is_host = slash and (first == "localhost" or "." in first or ":" in first)
    return first if is_host and first != "docker.io" else DOCKER_HUB


def is_latest(image: str) -> bool:
    """Return whether an image has the tag `latest`, or neither a tag nor a digest."""
    return ":" not in image.removesuffix(":latest").rpartition("/")[2]
