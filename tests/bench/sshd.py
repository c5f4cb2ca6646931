"""An SSH server for the benchmarks that compare JobD with rsync. It needs root."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

_PROGRAM = "/usr/sbin/sshd"


@contextmanager
def sshd(place: Path, prefix: Sequence[str] = (), *options: str) -> Iterator[None]:
    """Run a server that accepts only the new key `place/key`."""
    if os.geteuid() != 0 or not Path(_PROGRAM).exists():
        sys.exit("This benchmark needs root and Debian's openssh-server.")
    subprocess.run(["ssh-keygen", "-q", "-ted25519", "-N", "", f"-f{place}/key"], check=True)
    Path("/run/sshd").mkdir(exist_ok=True)
    options += (f"AuthorizedKeysFile={place}/key.pub", "StrictModes=no", "PidFile=none")
    options += ("AuthenticationMethods=publickey",)
    command = [_PROGRAM, "-D", "-f/dev/null", f"-h{place}/key"]
    with subprocess.Popen([*prefix, *command, *(f"-o{each}" for each in options)]) as server:
        try:
            yield
        finally:
            server.terminate()
