"""A real PostgreSQL server."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from jobd.dev.free_port import free_port


def find_pg_ctl() -> str | None:
    debian = Path("/usr/lib/postgresql").glob("*/bin/pg_ctl")
    return shutil.which("pg_ctl") or next(map(str, debian), None)


@contextmanager
def postgres(pg_ctl: str, place: str | None = None) -> Iterator[str]:
    """Run a server with its default settings on loopback, and give its URL."""
    user, port = "nobody" if os.getuid() == 0 else None, free_port()
    with tempfile.TemporaryDirectory(dir=place) as data:
        if user:
            shutil.chown(data, user)

        def control(*args: str) -> None:
            subprocess.run([pg_ctl, "-s", "-D", data, *args], user=user, cwd="/", check=True)

        control("initdb", "-o", "-U bench -A trust -E UTF8 --no-locale --no-sync")
        control("start", "-l", f"{data}/log", "-o", f"-h 127.0.0.1 -p {port} -k {data}")
        try:
            yield f"postgresql://bench@127.0.0.1:{port}/postgres"
        finally:
            control("stop")
