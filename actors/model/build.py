"""The key `build` of a container job, and the name of the image that a node builds from it."""

from __future__ import annotations

import hashlib
import posixpath
from typing import Final

import msgspec

# With `localhost`, Docker and Podman spell the name alike, and no public registry can supply it.
_REPOSITORY: Final = "localhost/jobd-build"
_TAG_CHARS: Final = 32
LAST_BUILD: Final = "last-build"  # a file that the job supervisor touches before each build
DOCKERFILE: Final = "Dockerfile"
DOCKERIGNORE: Final = ".dockerignore"
OUTER_DOCKERFILE: Final = ".jobd-dockerfile"  # in a set: a Dockerfile from outside the context
NOT_BUILT: Final = "the image can't be built"  # begins the reason for such a failure


class BuildKeys(msgspec.Struct, frozen=True):
    """The inputs of a build. A client adds the `set`, beside which `context` is only a note."""

    context: str = "."
    set: str = ""
    dockerfile: str = DOCKERFILE
    args: dict[str, str] = {}
    target: str = ""
    no_cache: bool = False

    @property
    def image(self) -> str:
        """The image's name, which is the same for the same inputs."""
        inputs = (self.set, dockerfile_in_set(self.dockerfile), self.args, self.target)
        digest = hashlib.sha256(msgspec.json.encode(inputs, order="sorted")).hexdigest()
        return f"{_REPOSITORY}:{digest[:_TAG_CHARS]}"


def lasting_name(image_id: str) -> str:
    """Return a name that a built image keeps when its first name passes to a newer build."""
    return f"{_REPOSITORY}:{image_id.removeprefix('sha256:')[:_TAG_CHARS]}"


def is_built(image: str) -> bool:
    """Return whether a name is that of an image that JobD builds."""
    return image.startswith((f"{_REPOSITORY}:", f"{_REPOSITORY}@"))


def dockerfile_in_set(written: str) -> str:
    """Return the path that a build's Dockerfile has in its file set."""
    path = posixpath.normpath(written.replace("\\", "/"))
    first_name = path.partition("/")[0]
    is_absolute = not first_name or first_name.endswith(":")  # a drive of Windows
    if is_absolute or first_name == "..":
        return OUTER_DOCKERFILE
    return path
