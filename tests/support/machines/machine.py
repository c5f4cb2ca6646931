"""Blank Debian machines with a real systemd, in containers on a network of their own.

A machine has Python, sudo and the user `ann`, and no pip, venv, git or compiler. It reaches the
other machines by name, and the package registries. Its Python is too old for JobD, so uv downloads
another from /srv/mirror. It shares this machine's kernel, so tests/environments/systemd covers
cgroups, polkit and shutdown in an emulator.
"""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.cluster.namespaces import namespaces
from tests.environments.install.mirror import offer_python
from tests.integration.node_process import until
from tests.support.machines.registries import registries
from tests.support.parts import need

PATIENCE_S = 600
_PACKAGES = (
    "systemd,systemd-sysv,dbus,dbus-user-session,libpam-systemd,sudo,ca-certificates,python3"
)
_CGROUPS = Path("/sys/fs/cgroup")


def blank_root(suite="trixie"):
    """Return the cached folder of a Debian that has only Python. Don't write to it."""
    need("root", os.geteuid() == 0, "only root can run debootstrap")
    command = [Path(__file__).with_name("debian-root"), suite, "blank", _PACKAGES]
    return Path(subprocess.check_output(command, text=True).strip())


class Machine:
    """A container whose files are in `root`, where a test may read and write them."""

    def __init__(self, name, root, network, cgroups):
        self.name, self.root = name, root
        self._network, self._cgroups = network, cgroups
        self._container = None

    def boot(self):
        joins = "".join(f"echo $$ >{cgroup}/cgroup.procs; " for cgroup in self._cgroups)
        command = ["sh", "-c", f'{joins}exec "$@"', "-", "systemd-nspawn", "--boot", "--quiet"]
        command += ["--register=no", "--keep-unit", "--console=pipe", "--resolv-conf=off"]
        command += [f"--directory={self.root}", f"--machine={self.root.parent.name}-{self.name}"]
        command += [f"--hostname={self.name}", f"--network-namespace-path={self._network}"]
        with self.root.with_suffix(".log").open("a") as log:
            self._container = subprocess.Popen(
                command,
                env={"PATH": os.environ["PATH"], "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        until(self._init, PATIENCE_S)
        self.wait_for("systemctl is-active multi-user.target")

    def _init(self):
        """Return the ID of the machine's first process, once that process is systemd."""
        assert self._container.poll() is None, self.root.with_suffix(".log").read_text()
        pid = self._container.pid
        for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            if subprocess.getoutput(f"cat /proc/{child}/comm") == "systemd":
                return int(child)
        return None

    def power_off(self):
        """Kill every process at once. Unlike a power cut, this keeps unsynced writes."""
        if self._container is not None and self._container.poll() is None:
            if init := self._init():
                os.kill(init, signal.SIGKILL)
            else:
                self._container.terminate()
            self._container.wait(PATIENCE_S)
        for cgroup in self._cgroups:
            for below in sorted(cgroup.rglob("*/"), reverse=True):
                if below.is_dir():
                    below.rmdir()

    def command(self, script, *, user="root"):
        """Return the command that runs a script in a user's login shell."""
        enter = ["nsenter", f"--target={self._init()}", "--all", "--root", "--wd"]
        login = ["/usr/sbin/runuser", "--login", user, "--command", script]
        return [*enter, "/usr/bin/env", "-i", *login]

    def run(self, script, *, user="root", code=0):
        """Return the output of a script, which must exit with `code` unless that is None."""
        done = subprocess.run(
            self.command(script, user=user),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=PATIENCE_S,
            check=False,
        )
        print(f"{user}@{self.name}$ {script}\n{done.stdout}", flush=True)  # noqa: T201 - transcript
        assert code in (None, done.returncode), f"exit code {done.returncode}:\n{done.stdout}"
        return done.stdout.strip()

    def wait_for(self, condition, *, user="root"):
        loop = f"until {condition}; do sleep 0.3; done &>/dev/null"
        self.run(f"timeout {PATIENCE_S // 2} bash -c {shlex.quote(loop)}", user=user)


@contextmanager
def machines(folder, *names, suite="trixie"):
    """Boot a machine for each name, and yield them in that order."""
    blank = blank_root(suite)
    _install_tools()
    with ExitStack() as undo:
        network = undo.enter_context(namespaces(list(names)))
        hosts = {name: network.host(name) for name in names}
        for registry, port in registries(blank).items():
            hosts[registry] = network.add_outside_address()
            listen = f"TCP-LISTEN:{port},bind={hosts[registry]},fork,reuseaddr,backlog=128"
            target = f"TCP:{socket.gethostbyname(registry)}:{port}"  # not once for each connection
            relay = subprocess.Popen(["socat", "-lf/dev/null", listen, target])
            undo.enter_context(relay)
            undo.callback(relay.terminate)
        booted = []
        for name in names:
            root = undo.enter_context(_writable_copy(blank, folder / f"jobd{os.getpid()}" / name))
            _configure(root, name, hosts)
            machine = Machine(name, root, network.path(name), undo.enter_context(_cgroups(name)))
            undo.callback(machine.power_off)
            machine.boot()
            machine.run("useradd --create-home --shell /bin/bash ann")
            booted.append(machine)
        yield booted


def _install_tools():
    if not (shutil.which("systemd-nspawn") and shutil.which("socat")):
        install = "apt-get install -qq -y --no-install-recommends systemd-container socat"
        install += " -o DPkg::Lock::Timeout=300"
        subprocess.run(f"apt-get update -qq && {install}", shell=True, check=True)


@contextmanager
def _writable_copy(blank, root):
    changes, work = root.with_suffix(".changes"), root.with_suffix(".work")
    for folder in (root, changes, work):
        folder.mkdir(parents=True)
    layers = f"lowerdir={blank},upperdir={changes},workdir={work}"
    subprocess.run(["mount", "-t", "overlay", "overlay", "-o", layers, root], check=True)
    try:
        yield root
    finally:
        subprocess.run(["umount", "--lazy", root], check=True)
        shutil.rmtree(changes)


@contextmanager
def _cgroups(name):
    """Give a machine a cgroup in each hierarchy that systemd manages."""
    hybrid = [_CGROUPS / "unified", _CGROUPS / "systemd"]
    parents = hybrid if hybrid[0].exists() else [_CGROUPS]
    with ExitStack() as undo:
        cgroups = [parent / f"jobd{os.getpid()}-{name}" for parent in parents]
        for cgroup in cgroups:
            cgroup.mkdir()
            undo.callback(cgroup.rmdir)
        yield cgroups


def _configure(root, name, hosts):
    lines = [f"{address} {host}\n" for host, address in {"localhost": "127.0.0.1", **hosts}.items()]
    (root / "etc/hosts").write_text("".join(lines))
    (root / "etc/hostname").write_text(f"{name}\n")
    (root / "etc/resolv.conf").write_text("")
    offer_python(root)
    (root / "etc/sudoers.d/ann").write_text("ann ALL=(ALL) NOPASSWD: ALL\n")
    # The machine trusts the authorities that this machine trusts, in case a mirror needs them.
    if authorities := ssl.get_default_verify_paths().cafile:
        shutil.copy(authorities, root / "etc/ssl/certs/ca-certificates.crt")
