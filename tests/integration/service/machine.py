"""A machine without systemd, on which an ordinary user runs `jobd install` and the node."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from jobd.discovery import is_alive
from jobd.service.uninstall import kill_job_supervisors
from tests.integration.node_process import until
from tests.support.parts import need

PROGRAMS = Path(sys.executable).parent


def _as_a_user():
    """Return a prefix that makes root a user, who installs into HOME but can open root's files."""
    if os.geteuid() != 0:
        return ()
    capabilities = ("--inh-caps=+dac_override", "--ambient-caps=+dac_override")
    identity = ("--reuid=65534", "--regid=65534", "--clear-groups")
    prefix = (shutil.which("setpriv"), "--securebits=+no_setuid_fixup", *capabilities, *identity)
    works = subprocess.run([*prefix, "true"], capture_output=True, check=False).returncode == 0
    need("root", works, "this root can't become another user")
    return prefix


class Machine:
    """Its programs have their own HOME, and no `systemctl` on their PATH."""

    def __init__(self, home, prefix=(), **environment):
        home.mkdir()
        self.home = home
        self.data = home / ".local/state/jobd"
        self.config = home / ".config/jobd/node.yaml"
        self.prefix = (*prefix, *_as_a_user())
        self.environment = {
            "HOME": str(home),
            "PATH": str(PROGRAMS),
            "DOCKER_HOST": "unix:///none",
            "JOBD_CFG_NODE__NAME": home.name,
            **environment,
        }

    def start(self, *command, **options):
        options |= {"env": self.environment, "cwd": self.home, "text": True}
        return subprocess.Popen([*self.prefix, *command], **options)

    def run(self, *command, code=0, given=""):
        """Return a command's stdout, or its stderr if it is expected to fail."""
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        with self.start(*command, **pipes) as process:
            try:
                out, err = process.communicate(given, timeout=100)
            finally:
                process.kill()
        assert code in (None, process.returncode), out + err
        return err if code else out

    @contextmanager
    def running(self, installed):
        """Run the command that `jobd install` has printed."""
        command = installed.partition("start the node yourself:\n")[2].splitlines()[0]
        log = self.home / "node.log"
        with log.open("a") as stderr, self.start(*shlex.split(command), stderr=stderr) as node:
            try:
                until(lambda: is_alive(self.data) or node.poll() is not None)
                assert node.poll() is None, log.read_text()
                yield node
            finally:
                node.kill()
                node.wait()
                kill_job_supervisors(self.data)
