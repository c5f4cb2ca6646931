"""The CRI messages that JobD uses, with only the fields that it needs.

The numbers are those of `runtime.v1` in the Kubernetes project's `cri-api`. Names aren't sent, so
these are our own.
"""

from __future__ import annotations

from typing import Annotated, Final

from actors.backends.cri.protobuf import Message

POD, CONTAINER, NODE = range(3)  # owners of a namespace
CREATED, RUNNING, EXITED, UNKNOWN = range(4)  # states of a container
PROTOCOLS: Final = ("tcp", "udp", "sctp")


# -- parts that several messages share


class ById(Message, frozen=True):
    """A request or response that names a sandbox or a container."""

    id: Annotated[str, 1] = ""
    verbose: Annotated[bool, 2] = False


class Number(Message, frozen=True):
    """An integer that may be absent."""

    value: Annotated[int, 1] = 0


class Namespaces(Message, frozen=True):
    """Whose namespaces are used: `POD`, `CONTAINER` or `NODE`."""

    network: Annotated[int, 1] = 0
    pid: Annotated[int, 2] = 0


# -- the engine


class Version(Message, frozen=True):
    """The engine's name and release."""

    runtime_name: Annotated[str, 2] = ""
    runtime_version: Annotated[str, 3] = ""


class StatusRequest(Message, frozen=True):
    """Asks for the engine's state."""

    verbose: Annotated[bool, 1] = False


class Condition(Message, frozen=True):
    """Whether a part of the engine is ready."""

    type: Annotated[str, 1] = ""
    status: Annotated[bool, 2] = False
    message: Annotated[str, 4] = ""


class Conditions(Message, frozen=True):
    """The conditions of the engine."""

    items: Annotated[tuple[Condition, ...], 1] = ()


class Status(Message, frozen=True):
    """The engine's state. The values of `info` are JSON of the engine's own design."""

    conditions: Annotated[Conditions, 1] = Conditions()
    info: Annotated[dict[str, str], 2] = {}


# -- images


class ImageName(Message, frozen=True):
    """An image's name, digest or id."""

    name: Annotated[str, 1] = ""


class ImageRequest(Message, frozen=True):
    """Asks about an image, or for its removal."""

    image: Annotated[ImageName, 1] = ImageName()
    verbose: Annotated[bool, 2] = False


class Login(Message, frozen=True):
    """The credentials for a registry."""

    username: Annotated[str, 1] = ""
    password: Annotated[str, 2] = ""


class PullRequest(Message, frozen=True):
    """Asks for an image to be pulled."""

    image: Annotated[ImageName, 1] = ImageName()
    login: Annotated[Login | None, 2] = None


class Image(Message, frozen=True):
    """An image that the engine has."""

    id: Annotated[str, 1] = ""
    tags: Annotated[tuple[str, ...], 2] = ()
    digests: Annotated[tuple[str, ...], 3] = ()
    size_bytes: Annotated[int, 4] = 0


class Images(Message, frozen=True):
    """A list of images."""

    items: Annotated[tuple[Image, ...], 1] = ()


class ImageStatus(Message, frozen=True):
    """An image, if the engine has it."""

    image: Annotated[Image | None, 1] = None
    info: Annotated[dict[str, str], 2] = {}


# -- sandboxes


class SandboxName(Message, frozen=True):
    """Identifies a sandbox. No two sandboxes can have the same name."""

    name: Annotated[str, 1] = ""
    uid: Annotated[str, 2] = ""
    namespace: Annotated[str, 3] = ""


class Dns(Message, frozen=True):
    """The contents of a sandbox's resolv.conf."""

    servers: Annotated[tuple[str, ...], 1] = ()
    searches: Annotated[tuple[str, ...], 2] = ()
    options: Annotated[tuple[str, ...], 3] = ()


class PortMapping(Message, frozen=True):
    """A published port. `protocol` is an index of `PROTOCOLS`."""

    protocol: Annotated[int, 1] = 0
    container_port: Annotated[int, 2] = 0
    host_port: Annotated[int, 3] = 0
    host_ip: Annotated[str, 4] = ""


class SelinuxLabel(Message, frozen=True):
    """The label of a sandbox and its containers. By default, each sandbox gets its own level."""

    level: Annotated[str, 4] = ""


class SandboxSecurity(Message, frozen=True):
    """The isolation of a sandbox."""

    namespaces: Annotated[Namespaces, 1] = Namespaces()
    selinux: Annotated[SelinuxLabel | None, 2] = None


class LinuxSandbox(Message, frozen=True):
    """The settings of a sandbox on Linux."""

    cgroup_parent: Annotated[str, 1] = ""
    security: Annotated[SandboxSecurity, 2] = SandboxSecurity()
    sysctls: Annotated[dict[str, str], 3] = {}


class SandboxConfig(Message, frozen=True):
    """The settings of a sandbox, which holds the network and other namespaces of its containers."""

    name: Annotated[SandboxName, 1] = SandboxName()
    hostname: Annotated[str, 2] = ""
    log_directory: Annotated[str, 3] = ""
    dns: Annotated[Dns | None, 4] = None
    ports: Annotated[tuple[PortMapping, ...], 5] = ()
    labels: Annotated[dict[str, str], 6] = {}
    linux: Annotated[LinuxSandbox | None, 8] = None


class RunSandbox(Message, frozen=True):
    """Asks for a new sandbox."""

    config: Annotated[SandboxConfig | None, 1] = None


class SandboxFilter(Message, frozen=True):
    """Selects the sandboxes that have all of these labels."""

    labels: Annotated[dict[str, str], 3] = {}


class ListSandboxes(Message, frozen=True):
    """Asks for a list of sandboxes."""

    filter: Annotated[SandboxFilter | None, 1] = None


class Sandbox(Message, frozen=True):
    """A sandbox in a list."""

    id: Annotated[str, 1] = ""
    is_stopped: Annotated[bool, 3] = False
    labels: Annotated[dict[str, str], 5] = {}


class Sandboxes(Message, frozen=True):
    """A list of sandboxes."""

    items: Annotated[tuple[Sandbox, ...], 1] = ()


class SandboxStatus(Message, frozen=True):
    """The engine's own description of a sandbox."""

    info: Annotated[dict[str, str], 2] = {}


# -- containers


class ContainerName(Message, frozen=True):
    """Identifies a container within its sandbox."""

    name: Annotated[str, 1] = ""


class Variable(Message, frozen=True):
    """An environment variable."""

    name: Annotated[str, 1] = ""
    value: Annotated[str, 2] = ""


class Mount(Message, frozen=True):
    """A path of the machine that a container sees."""

    target: Annotated[str, 1] = ""
    source: Annotated[str, 2] = ""
    read_only: Annotated[bool, 3] = False
    selinux_relabel: Annotated[bool, 4] = False


class Device(Message, frozen=True):
    """A device of the machine that a container may use."""

    target: Annotated[str, 1] = ""
    source: Annotated[str, 2] = ""
    permissions: Annotated[str, 3] = ""


class Resources(Message, frozen=True):
    """The limits of a container."""

    cpu_period_us: Annotated[int, 1] = 0
    cpu_quota_us: Annotated[int, 2] = 0
    memory_bytes: Annotated[int, 4] = 0
    memory_and_swap_bytes: Annotated[int, 10] = 0


class ContainerSecurity(Message, frozen=True):
    """The user and isolation of a container. An empty `seccomp` selects the engine's default."""

    namespaces: Annotated[Namespaces, 3] = Namespaces()
    uid: Annotated[Number | None, 5] = None
    username: Annotated[str, 6] = ""
    groups: Annotated[tuple[int, ...], 8] = ()
    no_new_privileges: Annotated[bool, 11] = False
    gid: Annotated[Number | None, 12] = None
    masked_paths: Annotated[tuple[str, ...], 13] = ()
    read_only_paths: Annotated[tuple[str, ...], 14] = ()
    seccomp: Annotated[Message | None, 15] = None


class LinuxContainer(Message, frozen=True):
    """The settings of a container on Linux."""

    resources: Annotated[Resources, 1] = Resources()
    security: Annotated[ContainerSecurity, 2] = ContainerSecurity()


class CdiDevice(Message, frozen=True):
    """A device, by its name in the Container Device Interface."""

    name: Annotated[str, 1] = ""


class ContainerConfig(Message, frozen=True):
    """The settings of a container. `log_path` is relative to the sandbox's `log_directory`."""

    name: Annotated[ContainerName, 1] = ContainerName()
    image: Annotated[ImageName, 2] = ImageName()
    command: Annotated[tuple[str, ...], 3] = ()
    working_directory: Annotated[str, 5] = ""
    variables: Annotated[tuple[Variable, ...], 6] = ()
    mounts: Annotated[tuple[Mount, ...], 7] = ()
    devices: Annotated[tuple[Device, ...], 8] = ()
    labels: Annotated[dict[str, str], 9] = {}
    log_path: Annotated[str, 11] = ""
    linux: Annotated[LinuxContainer, 15] = LinuxContainer()
    cdi_devices: Annotated[tuple[CdiDevice, ...], 17] = ()


class CreateContainer(Message, frozen=True):
    """Asks for a new container in a sandbox."""

    sandbox_id: Annotated[str, 1] = ""
    config: Annotated[ContainerConfig | None, 2] = None
    sandbox: Annotated[SandboxConfig | None, 3] = None


class StopContainer(Message, frozen=True):
    """Asks for the image's stop signal, and for SIGKILL after `timeout_s`."""

    id: Annotated[str, 1] = ""
    timeout_s: Annotated[int, 2] = 0


class ContainerFilter(Message, frozen=True):
    """Selects the containers that have all of these labels."""

    labels: Annotated[dict[str, str], 4] = {}


class ListContainers(Message, frozen=True):
    """Asks for a list of containers."""

    filter: Annotated[ContainerFilter | None, 1] = None


class Container(Message, frozen=True):
    """A container in a list."""

    id: Annotated[str, 1] = ""
    image_id: Annotated[str, 5] = ""
    state: Annotated[int, 6] = 0


class Containers(Message, frozen=True):
    """A list of containers."""

    items: Annotated[tuple[Container, ...], 1] = ()


class ContainerState(Message, frozen=True):
    """The state of a container. Times are Unix nanoseconds, and 0 means not yet."""

    state: Annotated[int, 3] = 0
    created_ns: Annotated[int, 4] = 0
    started_ns: Annotated[int, 5] = 0
    finished_ns: Annotated[int, 6] = 0
    exit_code: Annotated[int, 7] = 0
    reason: Annotated[str, 10] = ""
    message: Annotated[str, 11] = ""
    labels: Annotated[dict[str, str], 12] = {}


class ContainerStatus(Message, frozen=True):
    """The state of a container, and the engine's own description of it."""

    status: Annotated[ContainerState | None, 1] = None
    info: Annotated[dict[str, str], 2] = {}


class Exec(Message, frozen=True):
    """Asks for a command to be run in a container."""

    id: Annotated[str, 1] = ""
    command: Annotated[tuple[str, ...], 2] = ()
    timeout_s: Annotated[int, 3] = 0


class ExecResult(Message, frozen=True):
    """How such a command ended."""

    stdout: Annotated[str, 1] = ""
    exit_code: Annotated[int, 3] = 0
