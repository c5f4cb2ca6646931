"""Compare the names of container images, which each engine spells differently."""

from __future__ import annotations


def short_name(image: str) -> str:
    """Return an image's name without the default registry and the default tag."""
    return image.removeprefix("docker.io/").removeprefix("library/").removesuffix(":latest")
