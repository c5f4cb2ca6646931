"""`python -m jobd.release.client_wheel FOLDER`: build the wheel of `jobd-client` from a checkout.

It has the same modules as `jobd-cluster`, but no UI, no libraries for JavaScript and no commands.
Its dependencies are in `pyproject.toml`. Building it takes only the standard library.
"""

from __future__ import annotations

import argparse
import base64
import hashlib
import os
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from jobd.release.build import CHECKOUT, zipped
from jobd.release.installer.programs import say

_TAG: Final = "py3-none-any"
_WHEEL: Final = f"Wheel-Version: 1.0\nGenerator: jobd\nRoot-Is-Purelib: true\nTag: {_TAG}\n"


def build_client_wheel(checkout: Path, folder: Path) -> Path:
    """Write the wheel to a folder, and return its path."""
    tables = tomllib.loads((checkout / "pyproject.toml").read_text("utf-8"))
    project = tables["project"] | tables["tool"]["jobd-client"]
    stem = f"jobd_client-{project['version']}"
    members = {
        path.relative_to(checkout).as_posix(): path.read_bytes() for path in _sources(checkout)
    }
    members[f"{stem}.dist-info/METADATA"] = "".join(_metadata(project)).encode()
    members[f"{stem}.dist-info/WHEEL"] = _WHEEL.encode()
    members[f"{stem}.dist-info/entry_points.txt"] = "".join(_entry_points(project)).encode()
    members[f"{stem}.dist-info/licenses/LICENSE"] = (checkout / "LICENSE").read_bytes()
    record = f"{stem}.dist-info/RECORD"
    lines = (f"{name},sha256={_digest(data)},{len(data)}\n" for name, data in members.items())
    members[record] = f"{''.join(sorted(lines))}{record},,\n".encode()
    folder.mkdir(parents=True, exist_ok=True)
    (wheel := folder / f"{stem}-{_TAG}.whl").write_bytes(zipped(members))
    return wheel


def _sources(checkout: Path) -> Iterator[Path]:
    for package in ("actors", "jobd"):
        yield checkout / package / "py.typed"
        for folder, inner, names in os.walk(checkout / package):
            if "__init__.py" in names:
                yield from (Path(folder, name) for name in names if name.endswith((".py", ".pyi")))
            else:
                inner.clear()


def _metadata(project: dict[str, Any]) -> Iterator[str]:
    yield f"Metadata-Version: 2.4\nName: jobd-client\nVersion: {project['version']}\n"
    yield f"Summary: {project['description']}\nRequires-Python: {project['requires-python']}\n"
    yield f"License-Expression: {project['license']}\nLicense-File: LICENSE\n"
    yield from (f"Requires-Dist: {each}\n" for each in project["dependencies"])
    for extra, requirements in project["optional-dependencies"].items():
        yield f"Provides-Extra: {extra}\n"
        yield from (f'Requires-Dist: {each}; extra == "{extra}"\n' for each in requirements)


def _entry_points(project: dict[str, Any]) -> Iterator[str]:
    for group, entries in project["entry-points"].items():
        yield f"[{group}]\n"
        yield from (f"{name} = {target}\n" for name, target in entries.items())


def _digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")


if __name__ == "__main__":
    parser = argparse.ArgumentParser("python3 -m jobd.release.client_wheel")
    parser.add_argument("folder", metavar="FOLDER", type=Path, help="gets the wheel")
    say(str(build_client_wheel(CHECKOUT, parser.parse_args().folder)))
