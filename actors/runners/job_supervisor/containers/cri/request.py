"""Translate a job into the settings of a CRI sandbox and container, or say what CRI can't do.

This module does no I/O. Each container has a sandbox of its own, whose pause process is the init
process: it is process 1, and reaps orphans.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from actors.backends.cri import messages as cri
from actors.backends.cri.engine_setup import Setup
from actors.backends.cri.protobuf import Message
from actors.core.supervisor.launch import Container, Launch
from actors.core.supervisor.published_port import published_port
from actors.core.supervisor.volume import is_name
from actors.runners.job_supervisor.containers.cri.log_file import LOG_NAME
from actors.runners.job_supervisor.containers.devices import NO_DEVICES, GivenDevices
from actors.runners.job_supervisor.containers.engine import Image
from actors.runners.job_supervisor.containers.environment import (
    CDI_GPU,
    INPUT,
    VISIBLE_GPUS,
    variables_of,
)
from actors.runners.job_supervisor.containers.program import Program
from actors.runners.job_supervisor.containers.volumes import needs_label

SHELL: Final = "/bin/sh"
_CPU_PERIOD_US: Final = 100_000
_LEAST_QUOTA_US: Final = 1000  # that Linux accepts
# Docker applies these by itself. CRI leaves them to its caller.
_SYSCTLS: Final = {
    "net.ipv4.ip_unprivileged_port_start": "0",
    "net.ipv4.ping_group_range": "0 2147483647",
}
_MASKED: Final = (
    *(f"/proc/{name}" for name in ("acpi", "asound", "interrupts", "kcore", "keys", "scsi")),
    *(f"/proc/{name}" for name in ("latency_stats", "sched_debug", "timer_list", "timer_stats")),
    "/sys/devices/virtual/powercap",
    "/sys/firmware",
)
_READ_ONLY: Final = tuple(f"/proc/{name}" for name in ("bus", "fs", "irq", "sys", "sysrq-trigger"))


def unsupported(launch: Launch, container: Container, setup: Setup) -> Iterator[str]:
    """Yield the settings of a job that an engine with this setup can't honour."""
    group = (launch.user or "").partition(":")[2]
    settings = {
        f"`network: {container.network}`": container.network not in ("bridge", "default", "host"),
        "`tmpfs`": container.tmpfs,
        "`ulimits`": container.ulimits,
        "`limits.nofile`": launch.nofile is not None,
        "`limits.fsize`": launch.fsize_bytes is not None,
        "`limits.nproc`": launch.nproc is not None,
        "a group's name in `user`": group and not group.isdecimal(),
        "execution.container.engine_socket": container.engine_socket,
        "`ports` without the CNI plugin `portmap`": container.ports and not setup.maps_ports,
        "`resources.gpu` without `enable_cdi` (containerd 1.7 or later)": (
            launch.gpus and not setup.has_cdi
        ),
        f"execution.gpu.injection: {container.gpu_injection}": (
            launch.gpus and container.gpu_injection not in ("auto", "cdi")
        ),
    }
    return (name for name, is_set in settings.items() if is_set)


def port_mappings(ports: Sequence[str]) -> tuple[cri.PortMapping, ...]:
    """Return the mappings of a job's `ports`."""

    def mapping(address: str, port: str, inside: str) -> cri.PortMapping:
        number, _, protocol = inside.partition("/")
        return cri.PortMapping(cri.PROTOCOLS.index(protocol), int(number), int(port), address)

    return tuple(mapping(*published_port(port)) for port in ports)


def _namespaces(container: Container, program: Program) -> cri.Namespaces:
    return cri.Namespaces(
        network=cri.NODE if container.network == "host" else cri.POD,
        pid=cri.POD if program.has_init else cri.CONTAINER,
    )


def _selinux_label(container: Container) -> cri.SelinuxLabel | None:
    """Jobs that share files need the same level, because containerd gives mounts a job's level."""
    volumes = container.volumes
    is_shared = any(each.selinux or is_name(each.source) or needs_label(each) for each in volumes)
    is_private = any(each.selinux == "private" for each in volumes)
    return cri.SelinuxLabel("s0") if is_shared and not is_private else None


def sandbox_config(
    container: Container,
    program: Program,
    setup: Setup,
    *,
    name: cri.SandboxName,
    labels: dict[str, str],
    log_directory: str,
    dns: cri.Dns | None,
) -> cri.SandboxConfig:
    """Return the settings of a job's sandbox."""
    has_own_network = container.network != "host"
    return cri.SandboxConfig(
        name=name,
        hostname=name.uid if has_own_network else "",
        log_directory=log_directory,
        dns=dns if has_own_network else None,
        ports=port_mappings(container.ports),
        labels=labels,
        linux=cri.LinuxSandbox(
            cgroup_parent="system.slice" if setup.has_systemd_cgroups else "",
            security=cri.SandboxSecurity(
                _namespaces(container, program), _selinux_label(container)
            ),
            sysctls=_SYSCTLS if has_own_network else {},
        ),
    )


def container_config(
    launch: Launch,
    key: str,
    image: Image,
    program: Program,
    *,
    directory: str,
    mounts: Sequence[cri.Mount],
    labels: dict[str, str],
    devices: GivenDevices = NO_DEVICES,
) -> cri.ContainerConfig:
    """Return the settings of a job's container."""
    container = launch.container
    assert container is not None, "a launch of this runner has a container"
    argv = program.argv(image)
    if launch.stdin_input and launch.input_json is not None:  # CRI streams it only over a network
        argv = (SHELL, "-c", f'exec "$@" <{INPUT}', SHELL, *argv)
    variables = variables_of(launch, key, image) | {VISIBLE_GPUS: "void"}
    quota_us = 0  # no limit
    if launch.cpu_milli:
        quota_us = max(launch.cpu_milli * _CPU_PERIOD_US // 1000, _LEAST_QUOTA_US)
    return cri.ContainerConfig(
        name=cri.ContainerName("job"),
        image=cri.ImageName(image.id or container.image),
        command=argv,
        working_directory=directory,
        variables=tuple(cri.Variable(*each) for each in variables.items()),
        mounts=tuple(mounts),
        devices=tuple(cri.Device(**device._asdict()) for device in devices.files),
        labels=labels,
        log_path=LOG_NAME,
        linux=cri.LinuxContainer(
            cri.Resources(_CPU_PERIOD_US, quota_us, launch.memory_bytes, launch.memory_bytes),
            _security(launch, container, program, devices),
        ),
        cdi_devices=tuple(cri.CdiDevice(f"{CDI_GPU}{gpu}") for gpu in launch.gpus),
    )


def _security(
    launch: Launch, container: Container, program: Program, devices: GivenDevices
) -> cri.ContainerSecurity:
    user, _, group = (launch.user or "").partition(":")
    return cri.ContainerSecurity(
        namespaces=_namespaces(container, program),
        uid=cri.Number(int(user)) if user.isdecimal() else None,
        username="" if user.isdecimal() else user,
        gid=cri.Number(int(group)) if group else None,
        groups=devices.groups,
        no_new_privileges=not container.new_privileges,
        masked_paths=_MASKED,
        read_only_paths=_READ_ONLY,
        seccomp=Message(),
    )
