"""Build the Pod and the Secret of an attempt. This module does no I/O.

    init container   creates /jobd, and waits until JobD has copied the input and the files
    job              the job's own image and command
    sidecar          records the log, stops the job, and stays until JobD has fetched all files

Only a process in the job's image has the image's user. So unless the job names root, the init
container and the sidecar run in that image too, with BusyBox's programs from a first container.
Either way, the sidecar's image is pulled before the job starts.
"""

from __future__ import annotations

import base64
import hashlib
import math
import re
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

import msgspec

from actors import limits
from actors.core.files.listing import FileEntry
from actors.core.spec.strict_shell import in_strict_shell
from actors.core.supervisor.launch import Container, Launch
from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.core.text.image_names import is_latest, registry_of
from actors.folders.state_archive import CHECKPOINT
from actors.model.keys import ATTEMPTS
from actors.runners.job_supervisor.environment import JOB_DEFAULTS
from actors.runners.job_supervisor.pools.kubernetes import programs, script
from actors.runners.job_supervisor.pools.kubernetes.directory import WORK, Directory, directory_of
from actors.runners.job_supervisor.pools.kubernetes.pod import (
    EPOCH_ANNOTATION,
    FAILED_PULL_ANNOTATION,
    GATE,
    INIT,
    INSTALL,
    JOB,
    KEY_ANNOTATION,
    POOL_LABEL,
    SIDECAR,
    SIGNPOST_ANNOTATION,
    TOOLS,
    WRITTEN_FILES_ANNOTATION,
    Pod,
)
from actors.runners.job_supervisor.pools.port import FILES_LEFT

Json = dict[str, Any]

_VOLUME: Final = "jobd"
_FILES_VOLUME: Final = "jobd-secrets"
_FILE: Final = "file."  # begins the keys of secret files, which no variable can have
_NOBODY: Final = 65534
_GPU: Final = "nvidia.com/gpu"
_USERS: Final = "/etc/passwd"
_LENT: Final = {"/bin": "tools/bin", "/lib": "tools/lib", "/lib64": "tools/lib"}
_NO_GPUS: Final = {"NVIDIA_VISIBLE_DEVICES": "void"}  # NVIDIA's images would see all of them
_FOR_TOOLS: Final = {"PATH": "/bin", "LD_LIBRARY_PATH": "/lib", "LD_PRELOAD": ""} | _NO_GPUS
_POLICY: Final = "imagePullPolicy"
_PULL_POLICIES: Final = {"always": "Always", "missing": "IfNotPresent", "never": "Never"}
_SIDECAR_RESOURCES: Final = {
    "requests": {"cpu": "10m", "memory": "16Mi"},
    "limits": {"cpu": "500m", "memory": "128Mi"},
}
# An init container's request is the least that its Pod reserves, so a machine can't fill up with
# jobs that have no `cpu`. A request of the job's container would override a LimitRange's default.
_LEAST_REQUEST: Final = {"resources": {"requests": {"cpu": "100m"}}}
_DEFAULTS: Final = {  # a template can change these
    "automountServiceAccountToken": False,
    "enableServiceLinks": False,
    "securityContext": {"seccompProfile": {"type": "RuntimeDefault"}},
}
# Karpenter evicts Pods in order to pack nodes, even if no controller would replace them.
_METADATA_DEFAULTS: Final = {"annotations": {"karpenter.sh/do-not-disrupt": "true"}}
_SHELL: Final = re.compile(r"(\S*/)?(ba|da|a)?sh")
_LINE_OR_SCRIPT: Final = re.compile(r"-[a-z]*c[a-z]*|.+\.sh")
_CONTAINER_DEFAULTS: Final = {"securityContext": {"allowPrivilegeEscalation": False}}


class Holder(NamedTuple):
    """The holder of a pool, as the objects that it creates name it."""

    cluster: str
    pool: str
    epoch: int

    @property
    def label(self) -> str:
        """The same for all holders of this pool, and different for any other pool."""
        return _name(self.pool, self.cluster)

    def name_of(self, key: str) -> str:
        """Return the name of an attempt's Pod."""
        return f"jobd-{_name(key.removeprefix(ATTEMPTS), self.label)}"


def pod_manifest(
    holder: Holder,
    settings: KubernetesSettings,
    key: str,
    launch: Launch,
    entries: Sequence[FileEntry] = (),
    failed_pull: str = "",
) -> Json:
    """Return the Pod of an attempt with these files. A scheduling gate keeps it from starting.

    After the `failed_pull` of an earlier Pod, it uses its machine's copy of the job's image.
    """
    container = launch.container
    assert container is not None, "a Kubernetes pool runs only containers"
    name = holder.name_of(key)
    template = _merged({"metadata": _METADATA_DEFAULTS, "spec": _DEFAULTS}, settings.pod_template)
    given = {each["name"]: each for each in template["spec"].pop("containers", ())}
    secret = _secret_name(name, failed_pull)
    spec = _merged(template["spec"], _pod_spec(secret, launch, container))
    job = _merged(given.get(JOB, {}), _job(secret, key, launch, container, entries))
    directory = directory_of(launch, [each["mountPath"] for each in job["volumeMounts"]])
    job = _started_in(directory, job)
    if policy := "Never" if failed_pull else _pull_policy(settings, container):
        job[_POLICY] = policy
    context = spec["securityContext"] | job.get("securityContext", {})
    user = {field: value for field, value in context.items() if field.startswith("runAs")}
    job = _merged(_confined(user), job)
    job.setdefault("lifecycle", {}).setdefault("preStop", _holding_back(launch))
    signpost = f"[jobd] the output continues in `kubectl logs {name} -c {SIDECAR}`"
    redirected, text = _redirected(job, signpost)
    helper = _merged(
        _confined(user), {"securityContext": user}, _helper(settings), given.get(SIDECAR, {})
    )
    lenders = []
    if user.get("runAsUser") != 0 or directory.takes_code or directory.has_artifacts_outside:
        lenders, helper = [_lender(helper)], _in_image_of(job, helper)
    if lenders and all(each["mountPath"] != _USERS for each in job["volumeMounts"]):
        target = _USERS if _is_rootless(user) else script.USERS_LINK
        job["volumeMounts"].append(_mount(target, script.USERS))
    waits = "yes" if awaits_files(launch, entries) else ""
    init = helper | _preparing(directory, waits, text)
    if not launch.cpu_milli and "resources" not in given.get(SIDECAR, {}):
        init = _merged(init, _LEAST_REQUEST)
    enter_by_s = _enter_by_s(launch, directory)
    guard = helper | _guarding(launch, enter_by_s, records=bool(redirected))
    if lenders:  # the job's container has just pulled, and must not run without its sidecar
        guard[_POLICY] = policy or "IfNotPresent"
    spec["initContainers"] = [*spec.get("initContainers", ()), *lenders, init]
    if programs.needs_installation(launch):
        spec["initContainers"].append(_installer(job))
    # A sidecar can enter only a container that still runs, and only a shell waits for it.
    is_first = enter_by_s == 0 and not redirected
    spec["containers"] = [guard, job] if is_first else [job | redirected, guard]
    own = _metadata(holder, key, container, signpost if redirected else "", failed_pull)
    metadata = _merged(template["metadata"], own)
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def awaits_files(launch: Launch, entries: Sequence[FileEntry]) -> bool:
    """Return whether JobD has to copy anything into a Pod before its job starts."""
    has_input = launch.input_json is not None
    return bool(entries or launch.checkpoint or has_input or programs.needs_installation(launch))


def _installer(job: Json) -> Json:
    """Return the init container that prepares the job's environment, with all that the job has."""
    shared = {field: job[field] for field in job if not field.endswith(("lifecycle", "Probe"))}
    return shared | {
        "name": INSTALL,
        "command": _literal(("sh", "-c", programs.INSTALLATION)),
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }


def _metadata(holder: Holder, key: str, container: Container, signpost: str, pull: str) -> Json:
    marks = {
        KEY_ANNOTATION: key,
        EPOCH_ANNOTATION: str(holder.epoch),
        "jobd/name": container.name,
        WRITTEN_FILES_ANNOTATION: "true",
        SIGNPOST_ANNOTATION: signpost,
        FAILED_PULL_ANNOTATION: pull,
    }
    labels = {POOL_LABEL: holder.label, "app.kubernetes.io/managed-by": "jobd"}
    annotations = {name: value for name, value in marks.items() if value}
    return {"name": holder.name_of(key), "labels": labels, "annotations": annotations}


def may_use_copy(settings: KubernetesSettings, container: Container) -> bool:
    """Return whether only Kubernetes' default has a machine pull an image that it already has."""
    return is_latest(container.image) and not _pull_policy(settings, container)


def _pull_policy(settings: KubernetesSettings, container: Container) -> str:
    """Return the policy that the job or the template sets, or "" for Kubernetes' default."""
    if container.has_pull:
        return _PULL_POLICIES[container.pull]
    given = settings.pod_template.get("spec", {}).get("containers", ())
    return next((each.get(_POLICY, "") for each in given if each["name"] == JOB), "")


def _secret_name(pod_name: str, failed_pull: str) -> str:
    """The Secret of a replaced Pod may still exist, and JobD has no permission to delete it."""
    return f"{pod_name}-2" if failed_pull else pod_name


def secret_manifest(pod: Pod, launch: Launch) -> Json | None:
    """Return the Secret with an attempt's secrets and its registry login, if it has any.

    The Pod owns the Secret, so Kubernetes deletes the Secret after the Pod.
    """
    container = launch.container
    assert container is not None, "a Kubernetes pool runs only containers"
    values = {name: value.encode() for name, value in launch.secrets.by_variable.items()}
    values |= {f"{_FILE}{i}": each.encode() for i, each in enumerate(launch.secret_files.values())}
    if login := container.login.by_variable:
        auths = {registry_of(container.image): login}
        values[".dockerconfigjson"] = msgspec.json.encode({"auths": auths})
    if not values:
        return None
    name = pod.metadata.name
    owner = {"apiVersion": "v1", "kind": "Pod", "name": name, "uid": pod.metadata.uid}
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": _secret_name(name, pod.failed_pull), "ownerReferences": [owner]},
        "type": "kubernetes.io/dockerconfigjson" if login else "Opaque",
        "immutable": True,
        "data": {name: base64.b64encode(value).decode() for name, value in values.items()},
    }


def _pod_spec(secret_name: str, launch: Launch, container: Container) -> Json:
    numbers = map(int, launch.user.split(":")) if launch.user else ()
    ids = dict(zip(("runAsUser", "runAsGroup"), numbers, strict=False))
    hosts = (each.partition(":") for each in container.extra_hosts)
    in_memory = [
        {"name": volume, "emptyDir": {"medium": "Memory", "sizeLimit": str(size)}}
        for volume, _, size in _in_memory(container)
    ]
    has_gpu = bool(launch.pool and launch.pool.gpus)
    grace_s = math.ceil(launch.kill_grace_ms / 1000) + limits.KUBERNETES_RESCUE_S
    # The files belong to root, and the image may have any user.
    mode = 0o600 if ids.get("runAsUser") == 0 else 0o644
    secret = {"secretName": secret_name, "defaultMode": mode}
    secrets = [{"name": _FILES_VOLUME, "secret": secret}] if launch.secret_files else []
    gpu_toleration = {"key": _GPU, "operator": "Exists", "effect": "NoSchedule"}
    return {
        "restartPolicy": "Never",
        "schedulingGates": [{"name": GATE}],
        "shareProcessNamespace": True,
        "terminationGracePeriodSeconds": grace_s,
        "securityContext": ids,  # for all containers, so that the sidecar may signal the job
        "tolerations": [gpu_toleration] if has_gpu else [],
        "hostAliases": [{"ip": address, "hostnames": [host]} for host, _, address in hosts],
        "imagePullSecrets": [{"name": secret_name}] if container.login.by_variable else [],
        "volumes": [{"name": _VOLUME, "emptyDir": {}}, *in_memory, *secrets],
    }


def _in_memory(container: Container) -> list[tuple[str, str, int]]:
    """Return the name, the path and the size of each volume that is in memory."""
    sizes = {"/dev/shm": container.shm_bytes, **container.tmpfs}  # noqa: S108 - in the container
    return [(f"jobd-memory-{i}", path, size) for i, (path, size) in enumerate(sizes.items())]


def _is_rootless(user: Json) -> bool:
    return bool(user.get("runAsUser") or user.get("runAsNonRoot"))


def _confined(user: Json) -> Json:
    """Return the defaults of a container: `restricted`, unless it may run as root."""
    without_root = {"runAsNonRoot": True, "capabilities": {"drop": ["ALL"]}}
    return _merged(
        _CONTAINER_DEFAULTS, {"securityContext": without_root if _is_rootless(user) else {}}
    )


def _lender(helper: Json) -> Json:
    """Return the container that copies BusyBox into the Pod's volume."""
    anyone = {"runAsUser": _NOBODY} if _is_rootless(helper["securityContext"]) else {}
    own = {"name": TOOLS, "command": _literal(script.command("lend_tools"))}
    return _merged({"securityContext": anyone}, helper) | own


def _in_image_of(job: Json, helper: Json) -> Json:
    """Return a helper that has the user of the job's image, but none of its programs."""
    own = {
        "image": job["image"],
        _POLICY: job.get(_POLICY),  # the template's is for `sidecar_image`
        "workingDir": "/",
        "env": [{"name": name, "value": value} for name, value in _FOR_TOOLS.items()],
        "volumeMounts": [_mount(path, source) for path, source in _LENT.items()],
    }
    return {field: value for field, value in _merged(helper, own).items() if value is not None}


def _mount(path: str, source: str) -> Json:
    return {"name": _VOLUME, "mountPath": path, "subPath": source}


def _job(
    secret_name: str, key: str, launch: Launch, container: Container, entries: Sequence[FileEntry]
) -> Json:
    wanted = {
        "cpu": launch.cpu_milli and f"{launch.cpu_milli}m",
        "memory": launch.memory_bytes,
        _GPU: launch.pool and launch.pool.gpus,
    }
    amounts = {resource: str(amount) for resource, amount in wanted.items() if amount}
    mounts: list[Json] = [
        _mount(f"/{path}", script.ROOT + path) for path in ("jobd", *_mounted(entries, launch))
    ]
    mounts += [{"name": volume, "mountPath": path} for volume, path, _ in _in_memory(container)]
    mounts += [
        {"name": _FILES_VOLUME, "mountPath": path, "subPath": f"{_FILE}{i}", "readOnly": True}
        for i, path in enumerate(script.secret_targets(launch))
    ]
    if launch.checkpoint:
        source, path = f"{script.ROOT}jobd/{CHECKPOINT}", launch.environment["JOBD_CHECKPOINT"]
        mounts.append(_mount(path, source))
    entrypoint, command = container.entrypoint, container.command
    if entrypoint == ():  # to Kubernetes, an empty list means the image's own
        entrypoint, command = command, None
    elif entrypoint and command:
        argv = in_strict_shell((*entrypoint, *command), launch.kill_signal)
        entrypoint, command = argv[: len(entrypoint)], argv[len(entrypoint) :]
    job = {
        "name": JOB,
        "image": container.image,
        "command": _literal(entrypoint or ()),
        "args": _literal(command or ()),
        "env": _environment(secret_name, key, launch),
        "resources": {"requests": amounts, "limits": amounts},
        "volumeMounts": mounts,
    }
    return {field: value for field, value in job.items() if value}


def _started_in(directory: Directory, job: Json) -> Json:
    own: Json = {"workingDir": directory.start} if directory.start else {}
    if directory.is_second_mount:
        own["volumeMounts"] = [_mount(directory.start, script.ROOT + WORK[1:])]
        taken = {each["mountPath"] for each in job["volumeMounts"]}
        for each in job["volumeMounts"]:  # a secret file is a mount, which the folder doesn't have
            path = each["mountPath"].replace(WORK, directory.start, 1)
            is_secret = each["name"] == _FILES_VOLUME
            if is_secret and each["mountPath"].startswith(f"{WORK}/") and path not in taken:
                own["volumeMounts"].append(each | {"mountPath": path})
    return _merged(job, own)


def _holding_back(launch: Launch) -> Json:
    """Return the hook that lets the sidecar stop an evicted job, if it takes the request in time.

    The kubelet would signal only the first process, and the death of a shell ends its container.
    The hook ends with that container. In an image without a shell, it fails at once.
    """
    grace_s = math.ceil(launch.kill_grace_ms / 1000)
    text = f": >/jobd/.stopping; sleep 2; [ -e /jobd/.stopping ] || sleep {grace_s}"
    return {"exec": {"command": ["sh", "-c", text]}}


def _redirected(job: Json, signpost: str) -> tuple[Json, str]:
    """Return the changes and the script with which a job's shell sends its output to the sidecar.

    Any other command may be arguments for the image's entrypoint, which JobD doesn't know. The
    output stays where it is if that entrypoint is still running, or has sent the output to a file.
    The script is a file, because an entrypoint that ends in `exec $@` would split a line.
    """
    words = [*job.get("command", ()), *job.get("args", ())]
    if not (any(map(_LINE_OR_SCRIPT.fullmatch, words)) and _SHELL.fullmatch(words[0])):
        return {}, ""
    shell = words[:1]
    text = (
        f'[ "$PPID" = 0 ] && [ -p /dev/stdout ] && [ -p /dev/stderr ] && [ -w {script.PIPE} ] && '
        f"""echo '{signpost}' && exec >{script.PIPE} 2>&1; exec "$@\""""
    )
    if words[0].endswith("bash"):  # it would run $BASH_ENV twice
        shell.append("--posix")
        text = f'[ -z "${{BASH_VERSION-}}" ] || set +o posix; {text}'
    field = "command" if "command" in job else "args"
    return {field: [*shell, script.REDIRECT, *job[field]]}, text


def _mounted(entries: Sequence[FileEntry], launch: Launch) -> list[str]:
    """Return the outermost paths of the files that have absolute targets.

    A mounted folder hides the image's folder, so a folder's only file is mounted by itself. The
    copy of a writable volume is always mounted whole, so that the sidecar sees its new files.
    """
    copies = {path.strip("/") for path, _ in launch.work.changes} if launch.work else ()
    paths = {entry.path for entry in entries}
    inside: dict[str, list[FileEntry]] = {}
    for entry in entries:
        inside.setdefault(entry.path.rpartition("/")[0], []).append(entry)
    tops = (top for folder, found in inside.items() if folder not in paths for top in found)
    mounted = []
    for top in tops:
        if top.path.partition("/")[0] == "jobd":
            continue
        contents = inside.get(top.path, [])
        has_one_file = len(contents) == 1 and contents[0].kind == "file"
        mounted.append(contents[0].path if has_one_file and top.path not in copies else top.path)
    return mounted


def _environment(secret_name: str, key: str, launch: Launch) -> list[Json]:
    own = {"JOBD_OUTPUT": "/jobd/output", "JOBD_ATTEMPT_KEY": key}
    if launch.input_json is not None:
        own["JOBD_INPUT"] = f"/{script.INPUT}"
    if not (launch.pool and launch.pool.gpus):
        own |= _NO_GPUS
    secrets = {
        variable: {"valueFrom": {"secretKeyRef": {"name": secret_name, "key": variable}}}
        for variable in launch.secrets.by_variable
    }
    variables = _plain(JOB_DEFAULTS) | secrets | _plain(launch.environment | own)
    return [{"name": variable, **source} for variable, source in variables.items()]


def _plain(variables: Mapping[str, str]) -> dict[str, Json]:
    values = _literal(list(variables.values()))
    return {name: {"value": value} for name, value in zip(variables, values, strict=True)}


def _helper(settings: KubernetesSettings) -> Json:
    """Return the fields that the init container and the sidecar have in common."""
    text = re.sub(r"(?m)^\s*(#.*\n)?", "", script.SCRIPT)
    return {
        "image": settings.sidecar_image,
        "env": [{"name": script.SCRIPT_VARIABLE, "value": _literal([text])[0]}],
        "resources": _SIDECAR_RESOURCES,
        "volumeMounts": [{"name": _VOLUME, "mountPath": script.TOP}],
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }


def _preparing(directory: Directory, waits: str, redirect_script: str) -> Json:
    takes_code = directory.takes_code
    command = _literal(script.command("prepare", waits, takes_code, redirect_script))
    start = directory.start if directory.is_second_mount else ""
    return {"name": INIT, "command": command} | ({"workingDir": start} if takes_code else {})


def _enter_by_s(launch: Launch, directory: Directory) -> int | str:
    """Return when a job stops rather than lose the files of a closed container, or "" for never."""
    if directory.has_artifacts_outside:
        return 0
    if FILES_LEFT in launch.ignore:
        return ""
    return 0 if launch.folder else _costly_after_s(launch)


def _costly_after_s(launch: Launch) -> int | str:
    terms = launch.pool and launch.pool.folder_terms
    return terms.costly_after_ms // 1000 if terms else ""


def _guarding(launch: Launch, enter_by_s: int | str, *, records: bool) -> Json:
    stays = launch.checkpoint or (launch.work and (launch.work.artifacts or launch.work.changes))
    terms = (enter_by_s, "always" if stays else "", _costly_after_s(launch))
    timeout = f"{launch.timeout_ms / 1000:.3f}" if launch.timeout_ms else ""
    stopping = script.stopping(launch, launch.kill_grace_ms / 1000)
    sizes = (limits.KUBERNETES_LOG_BYTES, limits.KUBERNETES_SHORT_LOG_BYTES) if records else ()
    command = script.command("guard", *terms, timeout, *stopping, *sizes)
    return {"name": SIDECAR, "command": _literal(command)}


def _literal(texts: Sequence[str]) -> list[str]:
    """Keep Kubernetes from expanding `$(NAME)` and `$$`."""
    return [text.replace("$", "$$") for text in texts]


def _merged(*layers: Mapping[str, Any]) -> Json:
    """Merge mappings and join lists. Otherwise, the value of a later layer wins."""
    merged: Json = {}
    for layer in layers:
        for key, value in layer.items():
            below = merged.get(key)
            if isinstance(value, dict):
                value = _merged(below if isinstance(below, dict) else {}, value)
            elif isinstance(value, list) and isinstance(below, list):
                value = below + value
            merged[key] = value
    return merged


def _name(text: str, scope: str) -> str:
    """Return a valid name that resembles a text, and is unique for the text and the scope."""
    digest = hashlib.sha256(f"{scope}/{text}".encode()).hexdigest()[:12]
    return f"{re.sub('[^a-z0-9]+', '-', text.lower())[:44].strip('-') or 'x'}-{digest}"
