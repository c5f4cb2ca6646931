"""Images that are made of this machine's programs, because the tests pull no public image."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Mapping
from pathlib import Path

from tests.integration.containers.engines import Docker

_SHELLS = (Path("/bin/sh"), Path("/bin/bash"), Path("/bin/busybox"), Path("/usr/bin/env"))
# Wheels expect the system to have these libraries.
_FOR_WHEELS = ("dl", "gcc_s", "m", "pthread", "resolv", "rt", "stdc++", "util", "z")


def import_image(
    engine: Docker,
    tag: str,
    programs: Iterable[Path] = (),
    *,
    python: Path | None = None,
    environment: Mapping[str, str] = {},
    data: Iterable[Path] = (),
) -> None:
    """Create an image with BusyBox, shells, these programs and a virtual environment's packages.

    Files keep their paths. Like Ubuntu's Python, the image's Python is externally managed.
    """
    binaries = [*filter(None, [python]), *programs, *_SHELLS]
    path = dict.fromkeys(str(each.parent) for each in binaries)
    variables = {"PATH": ":".join([*path, "/busybox"]), **environment}
    folders = [Path("/usr/lib/locale/C.utf8"), *data]
    with tempfile.TemporaryDirectory() as name:
        root = Path(name)
        _write_base(root)
        if python:
            stdlib, prefix = _stdlib_of(python), python.parents[1]
            (variables["PYTHONPATH"],) = map(str, prefix.glob("lib/*/site-packages"))
            unused = ("site-packages", "test", "config-", "EXTERNALLY-MANAGED")
            folders += [each for each in stdlib.iterdir() if not each.name.startswith(unused)]
            folders += [e for e in prefix.iterdir() if e.is_dir() and not e.is_symlink()]
            binaries += stdlib.glob("lib-dynload/*.so")
            system = Path("/lib", sys.implementation._multiarch)
            binaries += [file for e in _FOR_WHEELS for file in system.glob(f"lib{e}.so.?")]
            (root / stdlib.relative_to("/")).mkdir(parents=True)
            (root / stdlib.relative_to("/") / "EXTERNALLY-MANAGED").touch()
        files = {*binaries, *_libraries(binaries)}
        paths = [*folders, *(each for each in files if set(folders).isdisjoint(each.parents))]
        pack = ["tar", "-ch", "-C", root, ".", "-C", "/", *(e.relative_to("/") for e in paths)]
        changes = [f"--change=ENV {name}={value}" for name, value in variables.items()]
        with subprocess.Popen(pack, stdout=subprocess.PIPE) as tar:
            command = ["docker", "import", *changes, "-", tag]
            subprocess.run(command, stdin=tar.stdout, env=engine.client_environment, check=True)
        assert tar.returncode == 0


def _stdlib_of(python: Path) -> Path:
    """A cached environment may come from another Python than that of the tests."""
    code = "import sysconfig; print(sysconfig.get_path('stdlib'), end='')"
    return Path(subprocess.check_output([python, "-c", code], text=True))


def _write_base(root: Path) -> None:
    root.chmod(0o755)
    for name in ("busybox", "etc", "root", "tmp"):
        (root / name).mkdir()
    (root / "tmp").chmod(0o1777)
    (root / "etc" / "passwd").write_text("root:x:0:0:root:/root:/bin/bash\n")
    subprocess.run(["/bin/busybox", "--install", "-s", root / "busybox"], check=True)


def _libraries(binaries: list[Path]) -> set[Path]:
    # ldd fails for a static program, but still lists the libraries of the others.
    listed = subprocess.run(["ldd", *binaries], capture_output=True, text=True, check=False).stdout
    return {Path(os.path.normpath(each)) for each in re.findall(r"(/\S+) \(0x", listed)}
