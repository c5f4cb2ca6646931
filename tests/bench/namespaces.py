"""Run a benchmark in namespaces that have only loopback, so that no peer is open to a network."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final, NoReturn

# As process 1, the benchmark adopts every daemon, so that none escapes the count or outlives it.
# Nomad's mounts vanish with the mount namespace. HyperQueue connects to the machine's name.
_UNSHARE: Final = ("unshare", "--net", "--uts", "--pid", "--mount-proc", "--kill-child")
_DYING_WITH_US: Final = ("setpriv", "--pdeathsig=KILL")
_WITH_LOOPBACK: Final = ("sh", "-ec", 'ip link set lo up; hostname localhost; exec "$@"', "sh")


def run_inside(module: str, parent: str | None) -> NoReturn:
    """Run this program again in the namespaces, with a temporary directory as `--inside`."""
    with tempfile.TemporaryDirectory(dir=parent) as directory:
        again = [sys.executable, "-m", module, *sys.argv[1:], f"--inside={directory}"]
        sys.exit(subprocess.call([*_DYING_WITH_US, *_UNSHARE, *_WITH_LOOPBACK, *again]))


def check_inside() -> None:
    """Fail outside the namespaces."""
    routes = Path("/proc/net/route").read_text().splitlines()[1:]
    assert (os.getpid(), routes) == (1, []), "the peers may run only in the namespaces"
