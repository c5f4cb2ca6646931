"""The job type `container`: an OCI image that the container engine of a node runs."""

from __future__ import annotations

import posixpath
import shlex
from pathlib import PurePosixPath
from typing import Any, Final

import msgspec

from actors.core.docker.options import COMPOSE_HINTS
from actors.core.security.confinement import mounted_volumes
from actors.core.spec.job_types.build import BUILD, check_build
from actors.core.spec.job_types.compose import EXTRA_HOSTS, ULIMITS
from actors.core.spec.job_types.job_type import SUMMARY_CHARS, JobType, LaunchContext, Values
from actors.core.spec.job_types.packages import PACKAGES
from actors.core.spec.job_types.process import CHECKPOINT, PROCESS, SHELL_LINE, USER
from actors.core.spec.job_types.workspace import WORKSPACE, take_workspace
from actors.core.spec.kinds import (
    BOOLEAN,
    LINE,
    LINES,
    SIZE,
    Field,
    Kind,
    choice,
    either,
    integer,
    list_of,
    map_of,
    record,
    text,
)
from actors.core.spec.problems import Path, Problems
from actors.core.spec.shebang import script_argv, shown_script
from actors.core.supervisor.container_rules import NO_BUILDS, PUSH_INSTEAD, ContainerRules
from actors.core.supervisor.launch import (
    LEAST_SHM_BYTES,
    Build,
    Container,
    Launch,
    SecretValues,
    Volume,
)
from actors.core.supervisor.published_port import published_port
from actors.core.supervisor.volume import volume_of
from actors.errors import Conflict, InvalidInput
from actors.model.build import dockerfile_in_set, is_built
from actors.model.devices import DEVICE_PATH, NodeDevices
from actors.model.ids import NAME_RE
from actors.model.job_files import FileSource
from actors.model.spec import Checkpoint, JobSpec
from actors.model.type_keys import ContainerKeys

ABSOLUTE: Final = text(r"/(?!(.*/)?\.\.(/|$)).*", "an absolute path without `..`")
_VOLUME: Final = {
    "source": Field("source", LINE, "a path on the node, absolute or from `~`, or a volume's name"),
    "target": Field("target", ABSOLUTE, "path in the container"),
    "read_only": Field("read_only", BOOLEAN, "whether the container may only read it", "false"),
    "selinux": Field(
        "selinux",
        choice("shared", "private"),
        "relabel the source for SELinux: for all containers (`:z`), or for this one only (`:Z`)",
    ),
}


def _volume() -> Kind:
    fields = record(_VOLUME, dict, ("source", "target"))
    short = text(
        r"[^:]+:/[^:]*(:(r[ow](,[zZ])?|[zZ](,r[ow])?))?",
        "a volume such as ./src:/app or ./src:/app:ro",
    )

    def read(value: Any, path: Path, problems: Problems) -> dict[str, Any] | None:
        given = short.read(value, path, problems)
        return None if given is None else fields.read(volume_of(given), path, problems)

    wanted = "{source, target}, or text such as ./src:/app"
    return either(wanted, {dict: fields, str: Kind(short.schema, read)})


_PORT: Final = r"(6553[0-5]|655[0-2]\d|65[0-4]\d\d|6[0-4]\d{3}|[1-5]\d{4}|[1-9]\d{0,3})"


def _port() -> Kind:
    wanted = "a container port such as 8888, or a node port and a container port such as 8080:80"
    number = integer(1, 65_535)
    mapping = rf"((\d{{1,3}}\.){{3}}\d{{1,3}}:)?{_PORT}:{_PORT}(/(tcp|udp))?"

    def read(value: Any, path: Path, problems: Problems) -> str | None:
        given = number.read(value, path, problems)
        return None if given is None else str(given)

    return either(wanted, {int: Kind(number.schema, read), str: text(f"{mapping}|{_PORT}", wanted)})


_NO_PROJECT: Final = (
    "a container has the packages of its image, so send the folder as its `workspace` "
    "(--workspace) or in `files` (--send) instead; to get the project's packages, leave out the "
    'image, or see "Add packages to an image" in the manual'
)
_FORM: Final = {
    "image": Field("image", text(r"[A-Za-z0-9][\w./:@-]*", "an image"), "an OCI image"),
    "build": Field(
        "build", BUILD, "a folder with a Dockerfile, from which the job's node builds the image"
    ),
    "command": Field(
        "command",
        either("a list, or a line for a shell", {list: list_of(LINES), str: SHELL_LINE}),
        "the command: a list, or a script for `bash -eo pipefail` or for its `#!` line",
        "the image's own",
    ),
    "shell": Field("shell", SHELL_LINE, "a script, which means the same as in `command`"),
    "entrypoint": Field(
        "entrypoint", list_of(LINES), "the program that runs the command", "the image's own"
    ),
    "workspace": WORKSPACE._replace(
        doc="a local folder, whose lasting copy on a node is the container's working "
        "directory; a client replaces the path with the workspace's id"
    ),
    "project": PACKAGES["project"]._replace(
        doc="the local folder whose files go to a `workspace` that is given by its id"
    ),
    "volumes": Field(
        "volumes",
        list_of(_volume()),
        "directories or volumes to mount: {source, target}, or `SOURCE:TARGET`",
        "[]",
    ),
    "devices": Field(
        "devices",
        list_of(text(DEVICE_PATH, "a device such as /dev/dri or /dev/ttyUSB0:/dev/arm")),
        "devices or folders of devices that the node lists, as `SOURCE[:TARGET][:PERMISSIONS]`",
        "[]",
    ),
    "ports": Field(
        "ports",
        list_of(_port()),
        "ports to publish: `8888` on any free port for `jobctl job forward`, or `8080:80` on a"
        " given port of the node, which binds to loopback unless you prefix an address",
        "[]",
    ),
    "network": Field(
        "network",
        text(r"[A-Za-z0-9][\w.-]{0,127}", "bridge, none, host or the name of a network"),
        "`bridge`, `none`, a network of the container engine, or `host` if the node allows that",
        "bridge",
    ),
    "extra_hosts": Field(
        "extra_hosts",
        EXTRA_HOSTS,
        "entries for /etc/hosts, as `NAME:ADDRESS`; `host-gateway` is the node's address",
        "[]",
    ),
    "init": Field(
        "init",
        BOOLEAN,
        "whether an init process runs the command, passes signals on and reaps orphans",
        "true, unless the image starts an init of its own",
    ),
    "ulimits": Field("ulimits", ULIMITS, "further resource limits, in the form of Docker Compose"),
    "checkpoint": Field(
        "checkpoint",
        record(
            {
                "path": Field(
                    "path", ABSOLUTE, "the directory's path in the container", "/checkpoint"
                )
            }
            | CHECKPOINT,
            Checkpoint,
        ),
        "a directory, `$JOBD_CHECKPOINT`, that each attempt passes on to the next",
    ),
    "tmpfs": Field(
        "tmpfs", map_of(ABSOLUTE, SIZE), "in-memory directories, each with its size", "{}"
    ),
    "shm_size": Field(
        "shm_size", SIZE, "size of the container's /dev/shm", "half of the node's memory"
    ),
    "cwd": Field(
        "cwd",
        text(r"/.*", "an absolute path in the container"),
        "working directory in the container",
        "the image's own, else the first volume",
    ),
    "user": Field(
        "user",
        text(rf"{USER}(:{USER})?", "a user or user:group, by name or number"),
        "the user to run as in the container",
        "the image's own",
    ),
    "pull": Field(
        "pull",
        choice("always", "missing", "never"),
        "when to pull the image",
        "missing, or for a newer `latest`; in a pool, Kubernetes decides",
    ),
    "registry_auth": Field(
        "registry_auth",
        text(rf"secret/{NAME_RE.pattern}", "secret/NAME"),
        "a secret that holds USER:PASSWORD for the image's registry",
    ),
    **PROCESS,
    "kill_signal": PROCESS["kill_signal"]._replace(default="the image's STOPSIGNAL, else TERM"),
}


def _normalize(written: Values, values: Values, problems: Problems) -> None:
    own = values["backend"]
    check_build(own, problems)
    _take_workspace(written, values, problems)
    if own.get("kill_signal", "TERM") != "TERM":
        values["kill_signal"] = own.pop("kill_signal")
    if own.get("network") == "host" and own.get("ports"):
        problems.add(
            ("ports",),
            "with `network: host` the container listens on the node's own ports; remove `ports`",
        )
    if (trigger := values.get("trigger")) is not None and trigger.serve is not None:
        _publish(trigger.serve.port, own, problems)
    if (script := values.pop("shell", None)) is not None:
        if own.get("command") is not None:
            problems.add(("shell",), "command and shell can't be combined")
        own["command"] = script
    if type(line := own.get("command")) is str:
        if own.get("entrypoint"):
            problems.add(
                ("command",),
                "a command given as text runs in a shell; to use entrypoint, give the command as "
                "a list",
            )
        argv = list(script_argv(line, keeps_shell=True))
        own |= {"entrypoint": argv[:2], "command": argv[2:]}


def _take_workspace(written: Values, values: Values, problems: Problems) -> None:
    """Also refuse a `cwd` at which the workspace can't be mounted."""
    has_workspace, own = values.get("workspace") is not None, values["backend"]
    if project := values.pop("project", None):  # a node refuses an unsent path
        values["files"] = (*(values.get("files") or ()), FileSource(source=project))
        if not has_workspace:
            problems.add(("project",), _NO_PROJECT)
    take_workspace(written, values, problems)
    if not (has_workspace and values.get("cwd") and problems.clean("volumes", "tmpfs")):
        return
    start = PurePosixPath(posixpath.normpath(f"/{values['cwd'].lstrip('/')}"))
    mounted = [*(volume["target"] for volume in own.get("volumes", ())), *own.get("tmpfs", ())]
    is_in_volume = any(map(start.is_relative_to, mounted))
    if is_in_volume or str(start) in ("/", "/jobd"):
        place = "inside a volume" if is_in_volume else f"at {start}"
        problems.add(
            ("cwd",),
            f"the workspace is the container's working directory, and can't be {place}; "
            "leave out cwd",
        )


def _publish(port: int, own: Values, problems: Problems) -> None:
    """Publish a server's port on a free port of the node, unless the spec publishes it already."""
    network, ports = own.get("network"), own.get("ports", [])
    if network == "host" or not problems.clean("trigger", "ports"):
        return
    if network == "none":
        problems.add(("network",), "with `network: none`, nothing could connect to the server")
    elif not port:
        problems.add(("trigger", "serve", "port"), "port is missing: give the container's own port")
    elif all(published_port(each).inside != f"{port}/tcp" for each in ports):
        own["ports"] = [*ports, str(port)]


def _summary(spec: JobSpec, keys: ContainerKeys) -> str:
    command = keys.command or ()
    script = shown_script((*(keys.entrypoint or ()), *command), keeps_shell=True)
    image = (keys.image,) if keys.build is None else ("--build", keys.build.context)
    return shlex.join((*image, *([script] if script else command))[:SUMMARY_CHARS])


def _check_allowed(image: str, network: str, rules: ContainerRules) -> None:
    """Raise Conflict if the node's rules forbid an image or its network."""
    if is_built(image) and not rules.allows(image):
        raise Conflict(NO_BUILDS)
    if is_built(image) and network == "host":
        raise Conflict(f"a built image can't have `network: host`; {PUSH_INSTEAD}")
    if not rules.allows(image):
        raise Conflict(
            f"this node doesn't run the image {image}; its operator can add it to"
            " execution.container.allowed_images"
        )
    if network == "host" and not rules.allows_host_network(image):
        raise Conflict(
            f"this node doesn't allow `network: host` for the image {image}; its operator can"
            " add the image to execution.container.host_network"
        )


def _build_of(
    context: LaunchContext[ContainerKeys, ContainerRules], secrets: SecretValues
) -> Build | None:
    spec, keys = context.spec, context.keys.build
    if keys is None:
        return None
    by_name = dict(zip(spec.secret_names, secrets.to_mask, strict=True))
    return Build(
        dockerfile=dockerfile_in_set(keys.dockerfile),
        args=keys.args,
        target=keys.target,
        secrets=SecretValues(by_name | secrets.by_variable),
        no_cache=keys.no_cache,
        job=context.job_id,
        attempt=context.n,
        project=spec.name if spec.origin is None else spec.origin.folder,
    )


def _launch(launch: Launch, context: LaunchContext[ContainerKeys, ContainerRules]) -> Launch:
    """Raises Conflict, InvalidInput, NotFound, SealingKeyLost, Unavailable."""
    keys, rules, login = context.keys, context.rules, SecretValues()
    image = context.spec.image
    rules = rules.for_confined() if context.spec.confined else rules
    _check_allowed(image, keys.network, rules)
    for device in keys.devices:
        if obstacle := NodeDevices(rules.devices).obstacle(device):
            raise Conflict(obstacle)
    if secret := context.spec.registry_secret:
        username, colon, password = context.open_secret(secret).strip().partition(":")
        if not colon:
            raise InvalidInput(
                f"the secret {secret} isn't a login for a registry; put USER:PASSWORD into it"
            )
        login = SecretValues({"username": username, "password": password})
    container = Container(
        image=image,
        command=keys.command,
        entrypoint=keys.entrypoint,
        volumes=tuple([Volume(**volume) for volume in mounted_volumes(context.spec)]),
        volume_roots=rules.volume_roots,
        hidden=rules.hidden if context.spec.confined else (),
        data=rules.data,
        data_entries=rules.data_entries,
        devices=keys.devices,
        ports=keys.ports,
        network=keys.network,
        tmpfs=keys.tmpfs,
        shm_bytes=LEAST_SHM_BYTES if keys.shm_size is None else keys.shm_size,
        has_shm_size=keys.shm_size is not None,
        pull=keys.pull,
        has_pull="pull" in context.spec.backend,
        login=login,
        login_secret=secret or "",
        name=context.spec.name,
        engine_socket=rules.gives_engine(image),
        gpu_injection=rules.gpu_injection,
        extra_hosts=keys.extra_hosts,
        init=keys.init,
        ulimits={name: (each["soft"], each["hard"]) for name, each in keys.ulimits.items()},
        has_kill_signal=bool(keys.kill_signal),
        new_privileges=rules.gives_new_privileges(image),
        build=_build_of(context, launch.secrets),
    )
    return msgspec.structs.replace(launch, container=container)


CONTAINER: Final = JobType(
    name="container",
    form=_FORM,
    needs=("image", "build"),
    hints=COMPOSE_HINTS,
    keys=ContainerKeys,
    normalize=_normalize,
    summary=_summary,
    files="container",
    listens=True,
    has_shells=True,
    rules=ContainerRules(),
    launch=_launch,
    directory="containers",
    needs_engine=True,
)
