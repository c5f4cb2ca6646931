"""Check that the node can use a container engine, and that containers can use the GPUs."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from actors.backends.engines.container_engine import (
    PODMAN_SOCKET,
    closed_folder,
    describe_engine,
    engine_sockets,
    lacks_extra,
)
from actors.backends.engines.docker_command import INSTALL_BUILDX, find_programs, has_buildkit
from actors.backends.engines.engine_address import is_cri, socket_of
from actors.backends.engines.podman_version import podman_version
from actors.backends.gpu.probe import has_driver
from actors.backends.machine.devices import devices_at
from actors.backends.machine.wsl import is_wsl
from actors.core.spec.job_types.container import CONTAINER
from actors.model.extras import CRI
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.host import engine_disk
from jobd.node.doctor.subject import Subject, group_name, ok, problem, warning
from jobd.node.doctor.toolkit import toolkit


def containers(subject: Subject) -> Iterator[Finding]:
    """Check the sockets that the node would try, in the same order."""
    configured = subject.config.execution.container.address
    named = configured or subject.environment.get("DOCKER_HOST", "")
    failures = []
    for address in engine_sockets(configured, subject.environment):
        path = socket_of(address)
        if folder := closed_folder(path):
            failures.append(_closed(subject, path, folder, is_named=bool(named)))
        if not os.access(path, os.F_OK):
            continue
        if is_cri(address):
            yield from _cri(subject, address)
            return
        try:
            engine = describe_engine(path)
        except PermissionError:
            failures.append(_denied(subject, path))
        except OSError as error:
            message = f"no engine responds at {path}: {error.strerror or error}"
            unit = "podman.socket" if path == PODMAN_SOCKET else "docker"
            remedy = f"Start the engine, for example with `sudo systemctl enable --now {unit}`."
            failures.append(problem("containers", message, _with_desktop(remedy)))
        else:
            yield ok("containers", f"engine {engine.get('ServerVersion', '')} responds at {path}")
            if has_driver(subject.environment):
                yield toolkit(subject, engine, describe_engine(path, "/version"))
            if "name=selinux" in str(engine.get("SecurityOptions")):
                yield from _selinux(subject)
            yield from _builds(subject, address)
            yield from engine_disk(subject, address)
            return
    yield from failures or [_missing(subject, named)]


def _builds(subject: Subject, address: str) -> Iterator[Finding]:
    if not subject.config.execution.allows_builds:
        return
    if podman_version(describe_engine(socket_of(address), "/version")):
        return
    variables = {name: subject.environment.get(name, "") for name in ("PATH", "HOME")}
    variables["DOCKER_HOST"] = address
    programs = find_programs("docker", variables)
    if programs and not any(has_buildkit(program, variables) for program in programs):
        yield warning(
            "containers",
            "Docker lacks the plugin buildx, so builds can't use secrets, `RUN --mount` or "
            "here-documents",
            f"To build with BuildKit, {INSTALL_BUILDX}.",
        )


def devices(subject: Subject) -> Iterator[Finding]:
    """Check that the listed devices are connected, and that commands can open them too."""
    for path in subject.config.execution.container.devices:
        found = devices_at(path).values()
        # A GPU computes through its render node. The card next to that node is for displays.
        needed = [each for each in found if each.path.match("dri/renderD*")] or found
        closed = {each.gid for each in needed if not os.access(each.path, os.R_OK | os.W_OK)}
        if not found:
            remedy = "Connect the device, or correct execution.container.devices."
            yield warning("devices", f"{path} isn't connected, so its jobs wait", remedy)
        elif closed:
            groups = ",".join(sorted(map(group_name, closed)))
            yield warning(
                "devices",
                f"{subject.user} may not open {path}, so commands can't use it",
                f"Add a udev rule that gives the device to a group of {subject.user}."
                if 0 in closed
                else f"Run `sudo usermod -aG {groups} {subject.user}`, and restart the machine.",
            )
        else:
            yield ok("devices", f"jobs can use {path}")


def _selinux(subject: Subject) -> Iterator[Finding]:
    def switch(name: str) -> str:
        with suppress(OSError):
            return (subject.sysfs / "fs/selinux" / name).read_text()[:1]
        return ""

    is_denied = switch("enforce") == "1" and switch("booleans/container_use_devices") == "0"
    allows_nvidia = switch("booleans/container_use_xserver_devices") == "1"
    lacks_gpus = has_driver(subject.environment) and not allows_nvidia
    if is_denied and (lacks_gpus or subject.config.execution.container.devices):
        yield warning(
            "devices",
            "SELinux may deny containers access to GPUs and other devices",
            "Run `sudo setsebool -P container_use_devices 1`.",
        )


def _cri(subject: Subject, address: str) -> Iterator[Finding]:
    path = socket_of(address)
    if lacks_extra(address):
        message = "containerd needs the package grpcio, which isn't installed"
        yield problem("containers", message, f"To add it, {CRI.remedy}.")
    elif not os.access(path, os.R_OK | os.W_OK):
        yield _denied(subject, path)
    else:
        from jobd.node.doctor.containerd import containerd  # it imports the extra

        findings = list(containerd(path, has_gpus=has_driver(subject.environment)))
        yield from findings
        if all(each.status != "problem" for each in findings):  # otherwise it may hang
            yield from engine_disk(subject, address)


def _with_desktop(remedy: str) -> str:
    """Under WSL, name Docker Desktop first. Its socket exists only while it runs."""
    if not is_wsl():
        return remedy
    return (
        "If you use Docker Desktop, start it, and turn on its setting to start when you sign in. "
        f"Otherwise, {remedy[0].lower()}{remedy[1:]}"
    )


def _missing(subject: Subject, named: str) -> Finding:
    if named:
        remedy = "Start the engine, or correct its address in execution.container or DOCKER_HOST."
        return problem(
            "containers", f"{named} is not a socket on this machine", _with_desktop(remedy)
        )
    if (subject.data / CONTAINER.directory).exists():  # it is created once an engine responds
        return warning(
            "containers",
            "this node's container engine has stopped, so its container jobs wait",
            _with_desktop("Start the engine, for example with `sudo systemctl start docker`."),
        )
    return warning(
        "containers",
        "no container engine was found, so this node can't run container jobs",
        _with_desktop(
            "To run containers here, install Docker or Podman, and then run `jobd install` again."
        ),
    )


def _closed(subject: Subject, path: str, folder: Path, *, is_named: bool) -> Finding:
    """Report a socket that may exist. Unless the owner has named it, they may not want it used."""
    message = f"{subject.user} may not enter {folder}, so this node can't use an engine at {path}"
    remedy = f"Let {subject.user} enter that folder, and read and write the socket."
    report = problem if is_named else warning
    return report("containers", message, _open_podman(subject) if path == PODMAN_SOCKET else remedy)


def _open_podman(subject: Subject) -> str:
    """Return the guide's steps. Each boot closes the folder again, so the unit has to open it."""
    return (
        "To use Podman, which lets jobs become root, run `sudo systemctl edit podman.socket` and "
        f"enter the lines `[Socket]`, `SocketGroup={subject.group}`, "
        f"`ExecStartPost=chgrp {subject.group} /run/podman` and "
        "`ExecStartPost=chmod g+x /run/podman`. Then run `sudo systemctl enable podman.socket` "
        "and `sudo systemctl restart podman.socket`."
    )


def _denied(subject: Subject, path: str) -> Finding:
    gid = Path(path).stat().st_gid
    group = group_name(gid)
    remedy = f"Run `sudo usermod -aG {group} {subject.user}`, and restart the machine."
    if path == PODMAN_SOCKET:
        remedy = _open_podman(subject)
    elif gid == 0:
        remedy = f"Give the socket a group other than root, and add {subject.user} to that group."
    return problem("containers", f"{subject.user} may not use the engine at {path}", remedy)
