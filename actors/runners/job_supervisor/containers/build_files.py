"""Write the context of a build into a temporary folder, and check its Dockerfile."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final

import msgspec

from actors import limits
from actors.backends.chunk_store import ChunkReader
from actors.backends.job_folders.work_files import write_files
from actors.core.files.listing import FileEntry
from actors.core.files.work_port import BUILD_ENTRIES, Check
from actors.core.supervisor.launch import Build, Container
from actors.core.text.decoding import in_utf8
from actors.core.text.dockerfile import Dockerfile
from actors.core.text.image_names import DOCKER_HUB, registry_of, short_name
from actors.folders.removing import remove_tree
from actors.model.build import DOCKERIGNORE, OUTER_DOCKERFILE
from actors.runners.job_supervisor.containers.build_contexts import Contexts
from actors.runners.job_supervisor.containers.engine import BuildFiles
from actors.runners.job_supervisor.containers.problems import CannotStartError

_SCRATCH: Final = "build"  # in the attempt's directory


@contextmanager
def build_files(container: Container, contexts: Contexts, check: Check) -> Iterator[BuildFiles]:
    """Provide the files for one build. Raises CannotStartError, JobdError, OSError."""
    build = container.build
    assert build is not None, "the job has a build"
    scratch = Path(build.directory, _SCRATCH)
    remove_tree(scratch)  # an earlier job supervisor may have died during the build
    scratch.mkdir(0o700)
    try:
        listed = Path(build.directory, BUILD_ENTRIES).read_bytes()
        entries = msgspec.msgpack.decode(listed, type=list[FileEntry])
        write = partial(_write_context, build, entries, check=check)
        with contexts.written(build.project, entries, write) as context:
            path = context / build.dockerfile
            dockerfile = _checked(path, build.dockerfile)
            if build.dockerfile == OUTER_DOCKERFILE:
                _hide_outer_dockerfile(context)
            registry = _registry_for_login(dockerfile, build) if container.login.by_variable else ""
            yield BuildFiles(context, path, scratch, registry, dockerfile, context.name)
    finally:
        with suppress(OSError):  # after a cancellation, the node deletes the directory too
            remove_tree(scratch)


def _write_context(build: Build, entries: list[FileEntry], context: Path, check: Check) -> None:
    write_files(entries, context, ChunkReader(Path(build.chunks)).read, check)
    # `COPY` keeps the modes, and the image's `USER` has to read the files.
    context.chmod(0o755)
    for entry in entries:
        if entry.kind == "directory" or entry.is_executable:
            (context / entry.path).chmod(0o755)
        elif entry.kind == "file":
            (context / entry.path).chmod(0o644)
    for name in (DOCKERIGNORE, build.dockerfile + DOCKERIGNORE):
        if any(entry.path == name and entry.kind == "file" for entry in entries):
            _convert_ignore_file(context / name)


def _convert_ignore_file(file: Path) -> None:
    """Rewrite a file from PowerShell, because Docker's builder fails on patterns in UTF-16."""
    if file.stat().st_size <= limits.DOCKERFILE_BYTES:
        data = file.read_bytes()
        if (converted := in_utf8(data)) != data:
            file.write_bytes(converted)


def _hide_outer_dockerfile(context: Path) -> None:
    """Keep the Dockerfile from `COPY . .`. If it were moved away, Podman would add it again."""
    ignore_file = context / DOCKERIGNORE
    hidden = [OUTER_DOCKERFILE] if ignore_file.exists() else [OUTER_DOCKERFILE, DOCKERIGNORE]
    with ignore_file.open("a") as file:
        file.writelines(f"\n{name}" for name in hidden)


def _checked(path: Path, name: str) -> Dockerfile:
    if not path.is_file():
        raise CannotStartError(
            f"the files of the build contain no {name}; correct `build.dockerfile`", "image"
        )
    if path.stat().st_size > limits.DOCKERFILE_BYTES:
        raise CannotStartError(
            f"{name} is larger than {limits.DOCKERFILE_BYTES} bytes (DOCKERFILE_BYTES); move its "
            "scripts and data into files of their own",
            "image",
        )
    dockerfile = Dockerfile(path.read_bytes())
    if dockerfile.asks_for_host_network():  # Docker refuses this by itself, but Podman doesn't
        raise CannotStartError(
            f"a build can't use the node's own network; remove --network=host from {name}", "image"
        )
    return dockerfile


def _registry_for_login(dockerfile: Dockerfile, build: Build) -> str:
    """Return the registry that gets `registry_auth`. No other registry may see the password."""
    # A name without a slash is a stage or an official image, and neither needs a login.
    images = [image for image in dockerfile.base_images(build.args) if "/" in short_name(image)]
    registries = sorted(set(map(registry_of, images)))
    if len(registries) > 1:
        raise CannotStartError(
            f"`registry_auth` is a login for one registry, but the base images come from "
            f"{' and '.join(registries)}; copy them to one registry, or take the files of the "
            "public images with `COPY --from=IMAGE`",
            "login",
        )
    return registries[0] if registries else DOCKER_HUB
