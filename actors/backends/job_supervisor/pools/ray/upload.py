"""Pack the code that runs on a Ray cluster, together with the identity of a new gateway."""

from __future__ import annotations

import hashlib
import importlib.metadata
import io
import zipfile
from collections.abc import Mapping
from functools import cache
from typing import Final

from actors.backends.ray_gateway import ROOT

# The gateway, the runner of Python jobs, `@jobd.job`, and all that they import.
_SOURCES: Final = (
    "actors/__init__.py",
    "actors/errors.py",
    "actors/limits.py",
    "actors/moved_modules.py",
    "actors/backends/__init__.py",
    "actors/backends/fork_server/__init__.py",
    "actors/backends/fork_server/failure.py",
    "actors/backends/fork_server/note.py",
    "actors/backends/python/*.py",
    "actors/backends/ray_gateway/**/*.py",
    "actors/backends/syncfs.py",
    "actors/core/__init__.py",
    "actors/core/files/__init__.py",
    "actors/core/files/patterns.py",
    "actors/core/python/*.py",
    "actors/core/security/__init__.py",
    "actors/core/security/redact.py",
    "actors/core/security/secret_forms.py",
    "actors/core/spec/quantity.py",  # without its `__init__.py`, which needs msgspec
    "actors/core/text/__init__.py",
    "actors/core/text/terminal.py",
    "actors/folders/__init__.py",
    "actors/folders/removing.py",
    "actors/folders/system_authorities.py",
    "actors/folders/uv_program.py",
    "actors/moved_modules.py",
    "actors/values/*.py",
    "jobd/__init__.py",
    "jobd/functions/__init__.py",
    "jobd/functions/app.py",
    "jobd/functions/app_keys.py",
    "jobd/functions/failure.py",
    "jobd/functions/function.py",
    "jobd/functions/loaded.py",
    "jobd/functions/pause.py",
    "jobd/functions/server.py",
    "jobd/functions/sleep.py",
    "jobd/functions/spec_keys.py",
    "jobd/functions/step.py",
)


@cache
def _code() -> Mapping[str, bytes]:
    """Return the files by path. They are read once, because an upgrade may replace them."""
    paths = sorted(path for pattern in _SOURCES for path in ROOT.glob(pattern))
    version = importlib.metadata.version("jobd-cluster")
    about = f"Name: jobd-cluster\nVersion: {version}\n"
    return {
        f"jobd_cluster-{version}.dist-info/METADATA": about.encode(),
        **{path.relative_to(ROOT).as_posix(): path.read_bytes() for path in paths},
    }


def release() -> str:
    """Return a digest of the code, by which a gateway of another release is recognised."""
    return hashlib.sha256(repr(_code()).encode()).hexdigest()[:16]


def packed(identity: Mapping[str, str]) -> bytes:
    """Return a zip archive of the code and of these further files."""
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as files:
        for name, data in {**_code(), **{k: v.encode() for k, v in identity.items()}}.items():
            files.writestr(name, data)
    return archive.getvalue()
