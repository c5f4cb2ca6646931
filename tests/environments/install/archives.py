"""Release archives for tests: the real wheel and installer, with a stand-in for the UI's files."""

from __future__ import annotations

import base64
import hashlib
import io
import json
import subprocess
import sys
import zipfile
from collections.abc import Callable
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import uv

from jobd.release.build import CHECKOUT, build_wheel, clean_copy, default_index, pack, zipped

Members = dict[str, bytes]


def wheel_of_checkout(scratch: Path, checkout: Path = CHECKOUT) -> Path:
    source = clean_copy(checkout, scratch / "source")
    (source / "jobd/ui/static").mkdir()
    (source / "jobd/ui/static/index.html").write_text("<title>JobD</title>")
    return build_wheel(Path(sys.executable), source)


def pack_checkout(checkout: Path, folder: Path) -> Path:
    with TemporaryDirectory() as scratch:
        index = default_index(Path(uv.find_uv_bin()), Path(sys.executable))
        return pack(checkout, wheel_of_checkout(Path(scratch), checkout), index, folder)


@cache
def _built() -> bytes:
    with TemporaryDirectory() as folder:
        return pack_checkout(CHECKOUT, Path(folder)).read_bytes()


def members_of(content: bytes) -> Members:
    with zipfile.ZipFile(io.BytesIO(content)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def archive(
    folder: Path,
    *,
    version: str | None = None,
    on_start: str = "",
    edit_wheel: Callable[[Members], object] | None = None,
    broken_wheel: bool = False,
) -> Path:
    """Write an archive of this checkout into a folder. Only the first call builds it.

    `on_start` is code that runs first in `jobd start`, such as `raise SystemExit(78)`. `edit_wheel`
    changes the wheel's files in place, and `broken_wheel` cuts the wheel short.
    """
    members = members_of(_built())
    manifest = json.loads(members["release.json"])
    old, new = manifest["version"], version or manifest["version"]
    (wheel,) = (name for name in members if name.endswith(".whl"))
    files = {
        name.replace(f"-{old}.dist-info", f"-{new}.dist-info"): content
        for name, content in members_of(members.pop(wheel)).items()
    }
    about = f"jobd_cluster-{new}.dist-info"
    files[f"{about}/METADATA"] = files[f"{about}/METADATA"].replace(
        f"\nVersion: {old}\n".encode(), f"\nVersion: {new}\n".encode()
    )
    if on_start:
        code = f"\nimport sys\nif sys.argv[1:2] == ['start']:\n    exec({on_start!r})\n"
        files["jobd/__init__.py"] += code.encode()
    if edit_wheel:
        edit_wheel(files)
    del files[f"{about}/RECORD"]
    record = "".join(_record(name, content) for name, content in files.items())
    files[f"{about}/RECORD"] = f"{record}{about}/RECORD,,\n".encode()
    members[wheel.replace(f"-{old}-", f"-{new}-")] = zipped(files)[: 1000 if broken_wheel else None]
    members["release.json"] = json.dumps({**manifest, "version": new}).encode()
    content = zipped(members)
    path = folder / hashlib.sha256(content).hexdigest()[:8] / f"jobd-{new}.zip"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path


def _record(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def environment(release: Path, folder: Path, *options: str) -> Path:
    """Build a release's environment from the package index, and return its folder."""
    subprocess.run([sys.executable, "-I", release, "--environment", folder, *options], check=True)
    return folder
