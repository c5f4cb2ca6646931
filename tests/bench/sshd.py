"""An SSH server for the benchmarks that compare JobD with rsync. It needs root."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def sshd(place: Path, prefix: Sequence[str] = (), *options: str) -> Iterator[None]:
    """Run a server that accepts only the new key `place/key`."""
    subprocess.run(["ssh-keygen", "-q", "-ted25519", "-N", "", f"-f{place}/key"], check=True)
    Path("/run/sshd").mkdir(exist_ok=True)
    options += (f"AuthorizedKeysFile={place}/key.pub", "StrictModes=no", "PidFile=none")
    options += ("AuthenticationMethods=publickey",)
    command = ["/usr/sbin/sshd", "-D", "-f/dev/null", f"-h{place}/key"]
    with subprocess.Popen([*prefix, *command, *(f"-o{each}" for each in options)]) as server:
        try:
            yield
        finally:
            server.terminate()
