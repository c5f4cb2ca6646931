"""Root's node accepts no upgrades, so all its processes enter one namespace as another user."""

import os
import subprocess
from contextlib import contextmanager


@contextmanager
def unprivileged():
    """Yield the words that go before a command."""
    if os.geteuid() != 0:
        yield ()
        return
    command = ["unshare", "--map-user=1000", "--map-group=1000", "sh", "-c", "echo; read _"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        yield ("nsenter", "--target", str(holder.pid), "--user", "--preserve-credentials")
