"""Create a job's sandbox, its directories and its container."""

from __future__ import annotations

import os
import shutil
import threading
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.backends.cri import messages as cri
from actors.backends.cri.client import Cri, info_of
from actors.backends.cri.dns import container_dns
from actors.backends.cri.engine_setup import KUBELET, Setup, has_kubelet, setup_of
from actors.core.supervisor.attempt_mark import MARK_MOUNT, mark_of
from actors.core.supervisor.launch import LEAST_SHM_BYTES, Container, Launch
from actors.core.supervisor.volume import is_name
from actors.runners.job_supervisor.containers.cri.directories import MEMORY, Directories, share
from actors.runners.job_supervisor.containers.cri.files import file_mounts, own_mount
from actors.runners.job_supervisor.containers.cri.log_file import create_log
from actors.runners.job_supervisor.containers.cri.ports import (
    PORTS_LABEL,
    check_ports,
    with_free_ports,
)
from actors.runners.job_supervisor.containers.cri.request import (
    container_config,
    sandbox_config,
    unsupported,
)
from actors.runners.job_supervisor.containers.devices import given_devices
from actors.runners.job_supervisor.containers.engine import (
    ATTEMPT_LABEL,
    HOME_LABEL,
    IMAGE_LABEL,
    OWNER_LABEL,
    Image,
    name_of,
)
from actors.runners.job_supervisor.containers.environment import HOST_GATEWAY, extra_hosts
from actors.runners.job_supervisor.containers.problems import NOT_STARTED, CannotStartError, cannot
from actors.runners.job_supervisor.containers.program import Program, program_of
from actors.runners.job_supervisor.containers.saving import NO_TRAP
from actors.runners.job_supervisor.containers.shell import SHELL_LABEL, stop_signal
from actors.runners.job_supervisor.containers.volumes import needs_label

SECRETS_LABEL: Final = "jobd.secrets"  # the container's output may have secrets in it
SIGNAL_LABEL: Final = "jobd.stop_signal"
OWN_SIGNAL_LABEL: Final = "jobd.own_stop_signal"  # that signal isn't the one of the image
_PUBLISHING: Final = threading.Lock()  # held from the check of ports until they are published


class Site(NamedTuple):
    """An engine, and the directories and label of this data directory's containers."""

    client: Cri
    directories: Directories
    owner: str
    home: str = ""

    def labels(self, attempt: str) -> dict[str, str]:
        """Return the labels by which an attempt's sandbox and container are found."""
        return {OWNER_LABEL: self.owner, ATTEMPT_LABEL: attempt}


def create(
    site: Site, key: str, launch: Launch, image: Image, is_given_up: Callable[[], bool]
) -> str:
    """Return the id of an attempt's new container. Raises CannotStartError, CriError, OSError."""
    container = launch.container
    assert container is not None, "what this runner starts is a container"
    setup, program = setup_of(site.client.status()), program_of(launch, image)
    labels = site.labels(key) | _labels(launch, image, program) | {HOME_LABEL: site.home}
    _check(launch, container, setup, labels)
    devices = given_devices(container)
    disk, memory = site.directories.of(key)
    site.directories.create(key)
    create_log(memory)
    volumes = list(_volumes(site.directories, container))
    mounts = [
        own_mount(disk, launch),
        cri.Mount(str(MEMORY), str(share(memory / "shm", 0o1777)), selinux_relabel=True),
        *(file_mounts(disk, launch.work, volumes, is_given_up) if launch.work else ()),
    ]
    if is_given_up():
        return ""
    sandbox_id, sandbox = _run_sandbox(site, key, container, program, setup)
    (disk / "hosts").write_text(_hosts(site.client, container, sandbox_id, sandbox.hostname))
    (disk / "hosts").chmod(0o644)
    mounts.append(cri.Mount("/etc/hosts", str(disk / "hosts"), selinux_relabel=True))
    mounts.append(cri.Mount(f"{MARK_MOUNT}{mark_of(key)}", os.devnull))
    config = container_config(
        launch,
        key,
        image,
        program,
        directory=launch.cwd or "",
        mounts=list({mount.target: mount for mount in (*mounts, *volumes)}.values()),
        labels=labels,
        devices=devices,
    )
    return site.client.create(cri.CreateContainer(sandbox_id, config, sandbox))


def _labels(launch: Launch, image: Image, program: Program) -> dict[str, str]:
    """Return what a job supervisor needs to know of a container even without its launch."""
    labels = {
        IMAGE_LABEL: image.digest,
        SHELL_LABEL: program.shell,
        SIGNAL_LABEL: str(program.stop_signal),
    }
    if launch.secrets.to_mask or launch.token:
        labels[SECRETS_LABEL] = "1"
    if program.stop_signal != stop_signal(image.stop_signal):
        labels[OWN_SIGNAL_LABEL] = "1"
    return labels


def _check(launch: Launch, container: Container, setup: Setup, labels: dict[str, str]) -> None:
    refused = list(unsupported(launch, container, setup))
    shell = labels[SHELL_LABEL]
    is_stopped_inside = shell and (shell != NO_TRAP or launch.checkpoint)
    if OWN_SIGNAL_LABEL in labels and not is_stopped_inside and os.geteuid() != 0:
        refused.append("`kill_signal` for a command without a shell, unless the node runs as root")
    if container.shm_bytes > max(LEAST_SHM_BYTES, shutil.disk_usage(MEMORY).total):
        refused.append(f"a `shm_size` larger than the machine's {MEMORY}")
    if refused:
        raise CannotStartError(
            f"this node's containerd doesn't support {', '.join(refused)}; change the job, or run "
            "it on a node with Docker"
        )
    if setup.network_fault is not None and container.network != "host":
        raise CannotStartError("; ".join(setup.network_fault))


def _volumes(directories: Directories, container: Container) -> Iterator[cri.Mount]:
    for volume in container.volumes:
        is_named = is_name(volume.source)
        source = str(directories.volume(volume.source)) if is_named else volume.source
        is_labelled = is_named or bool(volume.selinux) or needs_label(volume)
        yield cri.Mount(volume.target, source, volume.read_only, is_labelled)


def _run_sandbox(
    site: Site, key: str, container: Container, program: Program, setup: Setup
) -> tuple[str, cri.SandboxConfig]:
    with _PUBLISHING if container.ports else nullcontext():
        sandboxes = site.client.sandboxes({})
        if has_kubelet(sandboxes):
            raise CannotStartError("; ".join(KUBELET))
        ports = with_free_ports(container.ports, sandboxes)
        check_ports(site.client, ports, sandboxes)
        config = sandbox_config(
            replace(container, ports=ports),
            program,
            setup,
            # The engine may still reserve the name of an earlier try.
            name=cri.SandboxName(name_of(key), os.urandom(6).hex(), "jobd"),
            labels=site.labels(key) | {PORTS_LABEL: " ".join(ports)},
            log_directory=str(site.directories.of(key).memory),
            dns=container_dns(),
        )
        return site.client.run_sandbox(config), config


def _hosts(client: Cri, container: Container, sandbox: str, hostname: str) -> str:
    """Return the text of a container's /etc/hosts."""
    if container.network == "host":
        own, gateway = Path("/etc/hosts").read_text(), "127.0.0.1"
    else:
        path = ("cniResult", "Interfaces", "eth0", "IPConfigs")
        first, *_ = info_of(client.sandbox(sandbox).info, "info", *path) or [{}]
        own = f"127.0.0.1 localhost\n::1 localhost\n{first.get('IP', '127.0.0.1')} {hostname}"
        gateway = first.get("Gateway", "")
    extra = extra_hosts(container, gateway)
    if any(address == HOST_GATEWAY for _, address in extra):
        raise cannot(NOT_STARTED, f"`extra_hosts` names {HOST_GATEWAY}, but CNI gave no gateway")
    return "\n".join([own, *(f"{address} {name}" for name, address in extra), ""])
