"""The operator's rules for containers on a node: allowed images, volumes and privileges.

Images are compared by their full names, so `docker` means `docker.io/library/docker` in both rules
and jobs. In a rule, `*` matches anything, and a name without a tag matches all tags and digests.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from fnmatch import fnmatchcase
from typing import Final, Literal, NamedTuple

from actors.model.build import is_built

Injection = Literal["auto", "cdi", "device_request", "runtime"]

IMAGE_BUILDS: Final = "build"  # among a node's executors, if it builds images
PUSH_INSTEAD: Final = (
    "push the image with `docker build --push -t REGISTRY/NAME .`, and name it in `image`"
)
NO_BUILDS: Final = (
    "the node doesn't build images, which takes Docker or Podman and the setting "
    f"execution.container.allow_builds; instead, you can {PUSH_INSTEAD}"
)
_NAME: Final = re.compile(r"(.*/)?[^/:@]*")  # a colon before a slash is that of a port


class ContainerRules(NamedTuple):
    """`execution.container` of the configuration."""

    volume_roots: tuple[str, ...] = ()  # paths of volumes must be in one of them
    allowed_images: tuple[str, ...] = ()  # none: all are
    engine_socket: tuple[str, ...] = ()  # images whose containers get the engine's socket
    gpu_injection: Injection = "auto"  # how containers get GPUs
    host_network: tuple[str, ...] = ()  # images whose jobs may ask for `network: host`
    new_privileges: tuple[str, ...] = ()  # images whose containers run without `no-new-privileges`
    data: str = ""  # the node's data directory, which no volume may show
    data_entries: tuple[str, ...] = ()  # patterns of JobD's entries there
    devices: tuple[str, ...] = ()  # the devices, and folders of devices, that jobs may ask for
    allows_builds: bool = True
    shared: tuple[str, ...] = ()  # the `volume_roots` of confined jobs
    hidden: tuple[str, ...] = ()  # real paths that such jobs must not see, even in those folders

    def for_confined(self) -> ContainerRules:
        """Return the rules for a confined job."""
        return self._replace(volume_roots=self.shared, engine_socket=(), new_privileges=())

    def allows(self, image: str) -> bool:
        """Return whether the node runs an image."""
        if is_built(image):
            return self.allows_builds
        return not self.allowed_images or _is_one_of(image, self.allowed_images)

    def gives_engine(self, image: str) -> bool:
        """Return whether containers of an image get the engine's socket."""
        return _is_one_of(image, self.engine_socket)

    def allows_host_network(self, image: str) -> bool:
        """Return whether containers of an image may share the network of the node's machine."""
        return _is_one_of(image, self.host_network)

    def gives_new_privileges(self, image: str) -> bool:
        """Return whether processes in containers of an image can gain privileges."""
        return _is_one_of(image, self.new_privileges)


def _is_one_of(image: str, rules: Iterable[str]) -> bool:
    if is_built(image):  # a rule vouches for an image's contents, which a build chooses freely
        return False
    name, version = _parts(image)
    return any(
        fnmatchcase(name, rule) and fnmatchcase(version or ":latest", wanted or "*")
        for rule, wanted in map(_parts, rules)
    )


def _parts(image: str) -> tuple[str, str]:
    """Return the full name of an image, and what follows: its tag, its digest or both."""
    match = _NAME.match(image)
    assert match is not None, "any text begins with a name"
    return _full(match.group()), image[match.end() :]


def _full(name: str) -> str:
    """Return a name with its registry, as engines complete it."""
    registry, slash, _ = name.partition("/")
    if name.startswith("*") or (slash and re.search(r"[.:]|^localhost$", registry)):
        return name
    return f"docker.io/{name}" if slash else f"docker.io/library/{name}"
