"""Pack JobD and its client's packages for a Ray cluster or a Pod, and describe a job to them."""

from __future__ import annotations

import hashlib
import importlib.metadata
import io
import os
import zipfile
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import cast

from msgspec.structs import asdict

from actors.core.python.distributions import own_metadata
from actors.core.supervisor.launch import Launch
from actors.runners.python.install import CLIENT_PACKAGES
from actors.runners.ray_gateway import PACKAGES, ROOT, wire


def _own_files() -> Iterator[tuple[str, bytes]]:
    for name, text in own_metadata(importlib.metadata.version("jobd-cluster")).items():
        yield name, text.encode()
    for package in ("actors", "jobd"):
        for folder, inner, names in os.walk(ROOT / package):
            inner[:] = sorted(inner) if "__init__.py" in names else ()  # not the UI's sources
            for path in (Path(folder, name) for name in sorted(names) if name.endswith(".py")):
                yield path.relative_to(ROOT).as_posix(), path.read_bytes()


def _client_files() -> Iterator[tuple[str, bytes]]:
    for distribution in CLIENT_PACKAGES.values():
        try:
            paths = importlib.metadata.files(distribution) or []
        except importlib.metadata.PackageNotFoundError:  # only older Pythons need it
            continue
        for path in paths:
            if path.suffix != ".pyc" and ".." not in path.parts:
                with suppress(FileNotFoundError):  # a slim image lacks tests and documents
                    yield f"{PACKAGES}/{path}", path.read_binary()


@cache
def _code() -> tuple[str, bytes]:
    """Return the release and its archive. They are read once, because an upgrade replaces files."""
    digest, archive = hashlib.sha256(), io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as files:
        for name, data in _own_files():
            digest.update(name.encode() + data)
            files.writestr(name, data)
        for name, data in _client_files():
            files.writestr(name, data)
    return digest.hexdigest()[:16], archive.getvalue()


def release() -> str:
    """Return a digest of the code, by which a gateway of another release is recognised."""
    return _code()[0]


def packed(further: Mapping[str, str]) -> bytes:
    """Return a zip archive of the code and of these further files."""
    archive = io.BytesIO(_code()[1])
    with zipfile.ZipFile(archive, "a") as files:
        for name, text in further.items():
            files.writestr(name, text)
    return archive.getvalue()


def program_of(launch: Launch) -> wire.Program:
    """Return what `Preparation` has to know of a job."""
    return {
        "argv": list(launch.argv),
        "packages": cast("wire.Packages | None", launch.packages and asdict(launch.packages)),
        "python": cast("wire.Python | None", launch.python and asdict(launch.python)),
        "secrets": list(launch.secrets.by_variable),
    }
