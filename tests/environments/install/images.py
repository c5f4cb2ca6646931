"""Build images in a test engine, which has neither a base image nor a network."""

from __future__ import annotations

import shutil
import ssl
import subprocess
import tarfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.environments.install.mirror import offer_python
from tests.support.machines.machine import blank_root
from tests.support.machines.registries import registries
from tests.support.parts import need


def import_base(engine, folder):
    """Import a Debian with a mirror of Python, which trusts this machine's authorities."""
    offer_python(folder / "mirror")
    bundle = "./etc/ssl/certs/ca-certificates.crt"
    authorities = Path(ssl.get_default_verify_paths().cafile or blank_root() / bundle)
    with tarfile.open(folder / "base.tar", "w") as base:
        base.add(blank_root(), ".", filter=lambda entry: None if entry.name == bundle else entry)
        base.add(authorities.resolve(), bundle)
        for name in ("etc/uv", "srv/mirror"):
            base.add(folder / "mirror" / name, name)
    engine.docker("import", str(folder / "base.tar"), "debian:test")
    (folder / "base.tar").unlink()


@contextmanager
def relayed_registries(engine):
    """Relay the package registries into the engine's network. Yield their NAME:ADDRESS pairs."""
    need("docker", bool(shutil.which("socat")), "socat")
    hosts = []
    with ExitStack() as undo:
        for number, (host, port) in enumerate(registries(blank_root()).items(), 1):
            address, path = f"127.0.1.{number}", engine.directory / f"relay{number}"
            listen = f"TCP-LISTEN:{port},bind={address},fork,backlog=128"
            for command in (
                ["socat", f"UNIX-LISTEN:{path},fork,backlog=128", f"TCP:{host}:{port}"],
                engine.inside("socat", listen, f"UNIX-CONNECT:{path}"),
            ):
                undo.callback(undo.enter_context(subprocess.Popen(command)).terminate)
            hosts.append(f"{host}:{address}")
        yield hosts
