"""Nomad batch jobs, as JSON: `nomad job run -output FILE`, or `nomad job inspect NAME`."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from actors.core.supervisor.volume import is_relative, volume_of
from actors.core.text.image_names import is_latest
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.importers.imported import ANY_DELAY, MAY_LEAVE_PROCESSES, USER_NOTE, Imported
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.source import (
    is_true,
    listing,
    mapping,
    read_text,
    text_of,
    whole,
    zone_of_go,
)

_STATE: Final = same("ignored: metadata that Nomad maintains")
_PLACES: Final = noted("any node can run the job: set `placement.labels`")
_FOR_SERVICES: Final = noted("applies only to services")
_VAULT: Final = refused("store the values that the job reads there as secrets")
_DISK: Final = {"Migrate": False, "SizeMB": 300, "Sticky": False}
_LOGS: Final = {"Disabled": False, "MaxFileSizeMB": 10, "MaxFiles": 10}
_CONSUL: Final = {"Cluster": "default", "Namespace": "", "Partition": ""}
JOB: Final[Keys] = {
    "ID": same("`name`"),
    "Name": same("`name`"),
    "Namespace": same("a prefix of `name`, unless it is `default`"),
    "Type": same("`batch`; other types are left out"),
    "Priority": same("`priority`"),
    "Periodic": same("`trigger`"),
    "TaskGroups": same("a job for each task"),
    "Meta": same("`environment`: NOMAD_META_…"),
    "ParameterizedJob": refused(
        "parameterized jobs have no equivalent: use a pipeline with inputs"
    ),
    "Payload": refused("dispatch payloads have no equivalent"),
    "Multiregion": refused("a cluster is one region"),
    "Region": noted("a cluster is one region", usual=("global",)),
    "Datacenters": noted(_PLACES.says, usual=(["dc1"], ["*"])),
    "NodePool": noted(_PLACES.says, usual=("default",)),
    "Constraints": _PLACES,
    "Affinities": _PLACES,
    "Spreads": noted("give `placement.spread`"),
    "AllAtOnce": noted(usual=(False,)),
    "Reschedule": noted("a failed job is retried only as `retry` specifies"),
    "Update": _FOR_SERVICES,
    "Migrate": _FOR_SERVICES,
    "ConsulToken": noted(),
    "ConsulNamespace": noted(),
    "VaultToken": _VAULT,
    "VaultNamespace": noted(),
    "UI": noted(),
    "VersionTag": noted(),
    "CreateIndex": _STATE,
    "DispatchIdempotencyToken": _STATE,
    "Dispatched": _STATE,
    "JobModifyIndex": _STATE,
    "ModifyIndex": _STATE,
    "NomadTokenID": _STATE,
    "ParentID": _STATE,
    "Stable": _STATE,
    "Status": _STATE,
    "StatusDescription": _STATE,
    "Stop": _STATE,
    "SubmitTime": _STATE,
    "Version": _STATE,
}
PERIODIC: Final[Keys] = {
    "Enabled": same("`trigger.paused`"),
    "Spec": same("`trigger.cron`: six fields end with the year, seven begin with seconds"),
    "Specs": same("`trigger.cron`"),
    "SpecType": same("`cron`"),
    "ProhibitOverlap": same("`trigger.overlap`"),
    "TimeZone": same("`trigger.timezone`, with Nomad's rules for clock changes"),
}
GROUP: Final[Keys] = {
    "Name": same("a suffix of `name`, if there are several"),
    "Count": same("`tasks`"),
    "Tasks": same("a job for each task"),
    "RestartPolicy": same("`retry`; the default is 3 restarts, 15 s apart"),
    "Meta": JOB["Meta"],
    "Constraints": _PLACES,
    "Affinities": _PLACES,
    "Spreads": JOB["Spreads"],
    "ReschedulePolicy": JOB["Reschedule"],
    "Volumes": same("the names of `volumes`"),
    "Networks": same("the task's own network applies; ports, DNS and CNI networks are left out"),
    "EphemeralDisk": noted("the tasks don't share a directory", usual=(_DISK,)),
    "Disconnect": noted("give `node_lost`"),
    "MaxClientDisconnect": noted("give `node_lost`"),
    "StopAfterClientDisconnect": noted("give `on_isolation`"),
    "PreventRescheduleOnLost": noted("give `node_lost`", usual=(False,)),
    "ShutdownDelay": noted(usual=(0,)),
    "Services": noted("JobD has no service catalog"),
    "Scaling": _FOR_SERVICES,
    "Update": _FOR_SERVICES,
    "Migrate": _FOR_SERVICES,
    "Consul": noted(usual=(_CONSUL,)),
}
TASK: Final[Keys] = {
    "Name": GROUP["Name"],
    "Driver": same("`type`: docker, exec, exec2 and raw_exec; other drivers are left out"),
    "Config": same("what runs"),
    "Env": same("`environment`"),
    "User": same("`user`"),
    "Resources": same("`resources`"),
    "RestartPolicy": GROUP["RestartPolicy"],
    "Meta": JOB["Meta"],
    "KillSignal": same("`kill_signal`; the default is INT, or TERM for docker"),
    "KillTimeout": same("`kill_grace`; the default is 5 s"),
    "Constraints": _PLACES,
    "Affinities": _PLACES,
    "Lifecycle": refused("the task runs before or after another: make them steps of a pipeline"),
    "Artifacts": refused("add each to `files`, as a `url` with its `sha256`, or as `git`"),
    "Templates": refused("templates are not rendered: use `files`, `env_file` or secrets"),
    "DispatchPayload": refused("dispatch payloads have no equivalent"),
    "VolumeMounts": same("`volumes`, for docker"),
    "CSIPluginConfig": refused("plugins have no equivalent"),
    "Vault": _VAULT,
    "Secrets": _VAULT,
    "Schedule": refused("task schedules have no equivalent: create a separate schedule"),
    "Services": GROUP["Services"],
    "LogConfig": noted(
        "the node's configuration decides how long logs are kept",
        usual=(_LOGS, {**_LOGS, "Enabled": None}),
    ),
    "Leader": noted(usual=(False,)),
    "ShutdownDelay": noted(usual=(0,)),
    "Kind": noted(),
    "ScalingPolicies": _FOR_SERVICES,
    "Identity": noted("the job has no Nomad workload identity"),
    "Identities": noted("the job has no Nomad workload identity"),
    "Actions": noted(),
    "Consul": noted(),
}
RESOURCES: Final[Keys] = {
    "CPU": noted("Nomad counts MHz, but `resources.cpu` counts cores", usual=(100,)),
    "Cores": same("`resources.cpu`"),
    "MemoryMB": same("`resources.memory`; the default is 300 MiB, or no limit for raw_exec"),
    "MemoryMaxMB": same("`resources.memory`, all of it reserved"),
    "Devices": same("`resources.gpu` for nvidia/gpu; other devices are left out"),
    "Networks": GROUP["Networks"],
    "NUMA": noted(),
    "DiskMB": noted(usual=(0,)),
    "IOPS": noted(usual=(0,)),
    "SecretsMB": noted(usual=(0,)),
}
_COMMAND: Final[Keys] = {
    "command": same("the program"),
    "args": same("its arguments"),
    "work_dir": same("`cwd`"),
}
EXEC: Final[Keys] = {
    **_COMMAND,
    "cap_add": noted("the job has the privileges of its user"),
    "cap_drop": noted("the job has the privileges of its user"),
    "ipc_mode": noted("the job is not isolated"),
    "pid_mode": noted("the job is not isolated"),
    "no_cgroups": noted("the job gets a cgroup if the node supports them", usual=(False,)),
    "oom_score_adj": noted(usual=(0,)),
}
DOCKER: Final[Keys] = {
    **_COMMAND,
    "image": same("`image`"),
    "entrypoint": same("`entrypoint`"),
    "force_pull": same("`pull: always`"),
    "volumes": same("`volumes`, for absolute paths and named volumes"),
    "mount": same("`volumes`, for bind mounts and named volumes"),
    "mounts": same("`volumes`, for bind mounts and named volumes"),
    "network_mode": same("`network`"),
    "pids_limit": same("`limits.nproc`"),
    "shm_size": same("`shm_size`"),
    "auth": same("`registry_auth`, a secret that you must create"),
    "privileged": refused("a job can't get extra privileges", usual=(False,)),
    "devices": same("`devices`"),
    "cap_add": refused("a job can't get extra privileges"),
    "extra_hosts": same("`extra_hosts`"),
    "load": refused("load the image on the node"),
    "sysctl": refused("kernel settings have no equivalent"),
    "hostname": noted(),
    "init": same("ignored: a container has an init process by default"),
    "labels": noted("give `labels`"),
    "logging": noted("JobD stores the job's log"),
    "ports": noted("give `ports`"),
    "port_map": noted("give `ports`"),
    "readonly_rootfs": noted("the container's file system is writable", usual=(False,)),
    "ulimit": noted("give `limits` or `ulimits`"),
    "tty": noted("it has no terminal", usual=(False,)),
    "interactive": noted("the job's standard input is empty", usual=(False,)),
    "image_pull_timeout": noted(),
}
_TAKES: Final = {"docker": DOCKER, "exec": EXEC, "exec2": EXEC, "raw_exec": EXEC}
_NS_PER_MS: Final = 1_000_000
_RESTARTS: Final = {"Attempts": 3, "Delay": 15_000 * _NS_PER_MS, "Mode": "fail"}  # Nomad's own
_MEMORY_MIB: Final = 300
_GRACE_MS: Final = 5_000
_GPU: Final = re.compile(r"(?:nvidia/)?gpu(?:/(.+))?")
# Nomad fills in the first form, a shell the second, from the variables that Nomad sets.
_REFERENCE: Final = re.compile(r"\$(?:\{\s*([^}]*?)\s*\}|(NOMAD_\w+))")

Values = dict[str, Any]


def read_nomad(text: bytes) -> Imported:
    """Return a job for each task of a Nomad job. Raises Failure for HCL."""
    made = Imported()
    try:
        document = mapping(json.loads(read_text(text)))
    except (ValueError, RecursionError):
        raise Failure(
            "it is not JSON",
            remedy="Convert HCL to JSON with `nomad job run -output FILE`.",
            exit_code=INVALID_SPEC,
        ) from None
    job = mapping(document.get("Job")) or document
    name = str(job.get("Name") or job.get("ID") or "job")
    if (namespace := str(job.get("Namespace") or "default")) != "default":
        name = f"{namespace}-{name}"
    if job.get("Type") != "batch":
        everywhere = "runs on every node: use `jobctl broadcast run`"
        why = everywhere if job.get("Type") == "sysbatch" else "runs forever"
        made.leave_out(name, f"a job of type {job.get('Type') or 'service'} {why}")
        return made
    trigger = _trigger(made, name, mapping(job.get("Periodic")))
    made.look(name, "job.", job, JOB)
    groups = [mapping(each) for each in listing(job.get("TaskGroups"))]
    several = sum(len(listing(group.get("Tasks"))) for group in groups) > 1
    if several:
        made.note(
            name, "the tasks run side by side in Nomad, but each becomes a separate job in JobD"
        )
    for group in groups:
        for task in map(mapping, listing(group.get("Tasks"))):
            own = f"{name}-{task.get('Name')}" if several else name
            spec = _task(made, own, job, group, task)
            if spec is not None:
                made.add_or_draft(own, {**spec, "trigger": trigger}, name)
    return made


def _task(made: Imported, name: str, job: Values, group: Values, task: Values) -> Values | None:
    """Return the spec of a task, or None if its driver is unknown."""
    driver, config = str(task.get("Driver")), mapping(task.get("Config"))
    if driver not in _TAKES:
        made.leave_out(name, f"the driver {driver} has no equivalent")
        return None
    resources = mapping(task.get("Resources"))
    _check_networks(
        made, name, driver, listing(group.get("Networks")) + listing(resources.get("Networks"))
    )
    made.look(name, "group.", group, GROUP)
    made.look(name, "task.", task, TASK)
    made.look(name, "config.", config, _TAKES[driver])
    made.look(name, "resources.", resources, RESOURCES)
    environment = _environment(job, group, task)
    known = {
        **environment,
        "NOMAD_JOB_ID": str(job.get("ID")),
        "NOMAD_JOB_NAME": str(job.get("Name")),
        "NOMAD_GROUP_NAME": str(group.get("Name")),
        "NOMAD_TASK_NAME": str(task.get("Name")),
    }
    found = [each for text in _texts([config, environment]) for each in _REFERENCE.finditer(text)]
    read = {each[2] for each in found if each[2]}
    interpolated = {reference[1] or "" for reference in found if not reference[2]}
    if unknown := (interpolated | read) - known.keys():
        made.leave_out(name, f"only Nomad fills in ${{{sorted(unknown)[0]}}}")
        known |= {key: f"${{{key}}}" for key in unknown}
    if driver == "docker":
        runs = _docker(made, name, _filled(config, known))
        runs["volumes"] += _group_volumes(made, name, group, task)
    else:
        runs = _exec(made, name, driver, _filled(config, known), task)
    gpu = _gpu(made, name, listing(resources.get("Devices")))
    signal = str(task.get("KillSignal") or "").removeprefix("SIG")
    default_signal = "TERM" if driver == "docker" else "INT"
    environment = {key: known[key] for key in sorted(read)} | environment
    count = whole(group.get("Count"))
    return {
        **runs,
        "user": task.get("User"),
        "environment": _filled(environment, known),
        "kill_signal": signal or default_signal,
        "kill_grace_ms": whole(task.get("KillTimeout")) // _NS_PER_MS or _GRACE_MS,
        "resources": _resources(resources, driver) | gpu,
        "priority": whole(job.get("Priority")) or None,
        "tasks": count if count > 1 else None,
        "retry": _retry(made, name, group, task),
    }


def _environment(job: Values, group: Values, task: Values) -> dict[str, str]:
    """Return the variables that Nomad makes of `meta`, overridden by the task's own."""
    meta = {**mapping(job.get("Meta")), **mapping(group.get("Meta")), **mapping(task.get("Meta"))}
    from_meta = {key: text_of(value) for name in meta for key, value in _meta(name, meta[name])}
    own = {str(key): text_of(value) for key, value in mapping(task.get("Env")).items()}
    return from_meta | own


def _meta(key: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the variables that Nomad makes of a key of Meta."""
    name = re.sub(r"\W", "_", key)
    yield f"NOMAD_META_{name}", value
    yield f"NOMAD_META_{name.upper()}", value


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _texts(item)


def _filled(value: Any, known: Mapping[str, str]) -> Any:
    """Return a value with `${NAME}` replaced."""
    if isinstance(value, str):
        return _REFERENCE.sub(lambda found: found[0] if found[2] else known[found[1]], value)
    if isinstance(value, list):
        return [_filled(item, known) for item in value]
    return (
        {key: _filled(item, known) for key, item in value.items()}
        if isinstance(value, dict)
        else value
    )


def _words(config: Values) -> list[str]:
    return [text_of(each) for each in listing(config.get("args"))]


def _exec(made: Imported, name: str, driver: str, config: Values, task: Values) -> Values:
    if task.get("VolumeMounts"):
        made.leave_out(name, "task.VolumeMounts: a command has no mounts: use a path on the node")
    if task.get("User"):
        made.note(name, USER_NOTE)
    if driver != "raw_exec":
        user = "" if task.get("User") else ", as nobody"
        made.note(name, f"{driver} runs the task isolated{user}; JobD runs it as the node's user")
    return {
        "type": "command",
        "cmd": config.get("command"),
        "args": _words(config),
        "cwd": config.get("work_dir"),
        "ignore": [MAY_LEAVE_PROCESSES],
    }


def _check_networks(made: Imported, name: str, driver: str, networks: list[Any]) -> None:
    """Report a group's networks. The mode `host` is Nomad's default, and changes nothing."""
    for network in map(mapping, networks):
        mode = network.get("Mode") or "host"
        if mode != "host" and (mode, driver) != ("bridge", "docker"):
            made.leave_out(name, f"Networks: for the mode {mode}, set a container's `network`")
        for key, value in network.items():
            if value and key not in ("Mode", "MBits"):
                made.leave_out(name, f"Networks.{key}: use a container's `ports` or `extra_hosts`")


def _volume(source: Any, target: Any, read_only: Any) -> Values:
    volume: Values = {"source": text_of(source), "target": text_of(target)}
    return volume | {"read_only": True} if is_true(read_only) else volume


def _group_volumes(made: Imported, name: str, group: Values, task: Values) -> Iterator[Values]:
    for mount in map(mapping, listing(task.get("VolumeMounts"))):
        volume = mapping(mapping(group.get("Volumes")).get(str(mount.get("Volume"))))
        source = volume.get("Source")
        made.note(name, f"volume {source} starts empty: set its `source` to the path of the data")
        yield _volume(
            source, mount.get("Destination"), mount.get("ReadOnly") or volume.get("ReadOnly")
        )


def _mounts(made: Imported, name: str, config: Values) -> Iterator[Values]:
    for mount in map(mapping, listing(config.get("mount")) + listing(config.get("mounts"))):
        kind, source = mount.get("type", "volume"), text_of(mount.get("source"))
        options = mount.keys() - {"type", "source", "target", "readonly"}
        if kind not in ("bind", "volume") or options:
            made.leave_out(name, f"config.mount {mount.get('target')}: use `volumes` or `tmpfs`")
        else:
            prefix = "./" if kind == "bind" and not source.startswith("/") else ""
            yield _volume(prefix + source, mount.get("target"), mount.get("readonly"))


def _device(given: Values) -> str:
    options = (text_of(given.get(key)) for key in ("container_path", "cgroup_permissions"))
    return ":".join((text_of(given.get("host_path")), *filter(None, options)))


def _docker(made: Imported, name: str, config: Values) -> Values:
    volumes = [volume_of(text_of(each)) for each in listing(config.get("volumes"))]
    volumes += _mounts(made, name, config)
    for source in filter(is_relative, [each["source"] for each in volumes]):
        made.leave_out(name, f"config.volume {source}: the path is inside Nomad's task directory")
    if config.get("auth"):
        made.note(
            name, f"store USER:PASSWORD for the registry: `jobctl secret put {name}-registry`"
        )
    if devices := [_device(mapping(each)) for each in listing(config.get("devices"))]:
        made.note(name, "list its devices in the node's `execution.container.devices`")
    limit, image = whole(config.get("pids_limit")), text_of(config.get("image"))
    return {
        "type": "container",
        "image": image,
        "entrypoint": config.get("entrypoint"),
        "command": ([config["command"]] if config.get("command") else []) + _words(config),
        "cwd": config.get("work_dir"),
        "pull": "always" if is_true(config.get("force_pull")) or is_latest(image) else None,
        "volumes": volumes,
        "devices": devices,
        "network": config.get("network_mode"),
        "extra_hosts": config.get("extra_hosts"),
        "shm_size": whole(config.get("shm_size")) or None,
        "limits": {"nproc": limit} if limit else {},
        "registry_auth": f"secret/{name}-registry" if config.get("auth") else None,
    }


def _resources(given: Values, driver: str) -> Values:
    memory = max(whole(given.get("MemoryMaxMB")), whole(given.get("MemoryMB")) or _MEMORY_MIB)
    cores = whole(given.get("Cores"))
    found: Values = {"cpu": cores} if cores else {}
    return found if driver == "raw_exec" else found | {"memory": f"{memory}MiB"}


def _gpu(made: Imported, name: str, devices: list[Any]) -> Values:
    """Return a task's GPU resources, and report any other device."""
    if not devices:
        return {}
    device = mapping(devices[0])
    asked = _GPU.fullmatch(text_of(device.get("Name")))
    if len(devices) > 1 or asked is None or device.get("Constraints"):
        made.leave_out(name, f"resources.Devices: {text_of(device.get('Name'))} has no equivalent")
        return {}
    count = whole(device.get("Count"), 1)
    return {"gpu": {"count": count, "model": asked[1].replace("-", " ")} if asked[1] else count}


def _retry(made: Imported, name: str, group: Values, task: Values) -> Values:
    """Return a task's `retry`. Its own restart policy overrides its group's."""
    policy = dict(_RESTARTS)
    for level in (group, task):
        given = mapping(level.get("RestartPolicy"))
        policy |= {key: value for key, value in given.items() if value is not None}
    if policy["Mode"] != "fail":
        made.note(name, "RestartPolicy.Mode: in JobD the job fails after its last attempt")
    attempts = whole(policy["Attempts"])
    if not attempts:
        return {}
    return {
        "max_attempts": attempts + 1,
        "backoff": "constant",
        "delay_ms": whole(policy["Delay"]) // _NS_PER_MS,
        "jitter": "none",
    }


def _trigger(made: Imported, name: str, periodic: Values) -> Values | None:
    """Return the trigger of a periodic job, None where its times can't be the same."""
    made.look(name, "periodic.", periodic, PERIODIC)
    given = listing(periodic.get("Specs")) or ([periodic["Spec"]] if periodic.get("Spec") else [])
    if not given:
        return {}
    times = [_cron(text_of(each)) for each in given]
    if None in times:
        made.leave_out(name, f"periodic: {given[times.index(None)]} restricts the year")
        return None
    return {
        "cron": times[0] if len(times) == 1 else times,
        **zone_of_go(periodic.get("TimeZone") or "UTC"),
        "overlap": "skip" if is_true(periodic.get("ProhibitOverlap")) else "allow",
        "catchup": {"mode": "last", "window": ANY_DELAY},
        **({"paused": True} if periodic.get("Enabled") is False else {}),
    }


def _cron(text: str) -> str | None:
    """Return an expression without its year, which is the last of six or seven fields there."""
    fields = text.split()
    if len(fields) < 6:
        return text
    return " ".join(fields[:-1]) if fields[-1] in ("*", "?") else None
