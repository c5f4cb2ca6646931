"""Convert container definitions in the Kubernetes format, which Cloud Run also uses."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from actors.core.text.image_names import is_latest
from actors.core.text.sizes import exact_text
from jobd.cli.importers.imported import Imported
from jobd.cli.importers.k8s_volumes import Objects, mounts_of, secret_for
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.quantities import bytes_of, quantity_of
from jobd.cli.importers.source import listing, mapping, text_of, whole

CONTAINER: Final[Keys] = {
    "name": same("ignored: a job has only one container"),
    "image": same("`image`"),
    "command": same("`entrypoint`; `$(NAME)` is filled in"),
    "args": same("`command`; `$(NAME)` is filled in"),
    "workingDir": same("`cwd`"),
    "ports": same("ignored: these are only informational in Kubernetes too"),
    "env": same(
        "`environment`; a Secret's key becomes a secret, and a missing ConfigMap an `env_file`"
    ),
    "envFrom": same("as for `env`; a Secret must be in the file"),
    "resources": same("`resources`, taken from the limits"),
    "resizePolicy": noted(),
    "restartPolicy": refused("sidecar containers have no equivalent"),
    "restartPolicyRules": refused("restarts by exit code have no equivalent"),
    "volumeMounts": same("`volumes`"),
    "volumeDevices": refused("devices have no equivalent"),
    "livenessProbe": noted("a job that hangs is not stopped: set `idle_timeout`"),
    "readinessProbe": noted(),
    "startupProbe": noted(),
    "lifecycle": refused("lifecycle commands have no equivalent"),
    "terminationMessagePath": noted(usual=("/dev/termination-log",)),
    "terminationMessagePolicy": noted(usual=("File",)),
    "imagePullPolicy": same(
        "`pull`; the default is `always` for the tag latest, and `missing` otherwise"
    ),
    "securityContext": same("`user`"),
    "stdin": noted("the job's standard input is empty", usual=(False,)),
    "stdinOnce": noted(usual=(False,)),
    "tty": noted("the job has no terminal", usual=(False,)),
    "dependsOn": refused("a job has one container"),
}
RESOURCES: Final[Keys] = {
    "cpu": same("`resources.cpu`"),
    "memory": same("`resources.memory`"),
    "nvidia.com/gpu": same("`resources.gpu`"),
    "ephemeral-storage": noted("a container's disk usage is not limited"),
}
SECURITY: Final[Keys] = {
    "runAsUser": same("`user`"),
    "runAsGroup": same("the group of `user`"),
    "runAsNonRoot": noted("the image's user is not checked: set `user`", usual=(False,)),
    "privileged": refused("a job can't get extra privileges", usual=(False,)),
    "allowPrivilegeEscalation": noted("it can't", usual=(False,)),
    "capabilities": noted("the container engine's defaults apply"),
    "readOnlyRootFilesystem": noted("the container's file system is writable", usual=(False,)),
    "procMount": noted(usual=("Default",)),
    "seccompProfile": noted("the container engine's default applies"),
    "appArmorProfile": noted("the container engine's default applies"),
    "seLinuxOptions": noted(),
    "windowsOptions": refused("JobD nodes run Linux"),
    "supplementalGroups": noted(),
    "supplementalGroupsPolicy": noted(),
    "fsGroup": noted("volumes keep their owner"),
    "fsGroupChangePolicy": noted(),
    "seLinuxChangePolicy": noted(),
    "sysctls": refused("kernel settings have no equivalent"),
}
_PULL: Final = {"Always": "always", "IfNotPresent": "missing", "Never": "never"}
_REFERENCE: Final = re.compile(r"\$(?:\$|\(([^)]*)\))")


class _SecretReferenceError(Exception):
    """Text that refers to a variable whose value is a secret."""


def _filled(text: str, environment: Mapping[str, Any]) -> str:
    """Return text with each `$(NAME)` replaced. Raises _SecretReferenceError."""

    def value(found: re.Match[str]) -> str:
        name = found[1]
        if name is None:  # `$$`
            return "$"
        known = environment.get(name)
        if isinstance(known, dict):
            raise _SecretReferenceError(name)
        return found[0] if known is None else str(known)

    return _REFERENCE.sub(value, text)


def container_spec(
    made: Imported,
    about: str,
    container: dict[str, Any],
    volumes: list[Any],
    fields: Mapping[str, str],
    objects: Objects,
) -> dict[str, Any]:
    """Return the keys of a container job, and report the parts that are left out.

    `fields` has the value for each path that `fieldRef` may use.
    """
    made.look(about, "container.", container, CONTAINER)
    security = mapping(container.get("securityContext"))
    made.look(about, "container.securityContext.", security, SECURITY)
    environment, env_files = _environment(made, about, container, fields, objects)
    mounts = mounts_of(made, about, container, volumes, objects)
    resources = _resources(made, about, mapping(container.get("resources")))
    words = {key: list(map(text_of, listing(container.get(key)))) for key in ("command", "args")}
    try:
        words = {key: [_filled(word, environment) for word in words[key]] for key in words}
    except _SecretReferenceError as e:
        made.leave_out(
            about, f"$({e}) is a secret, which can't be passed as an argument: read ${e} in a shell"
        )
    if env_files and (unfilled := re.search(r"\$\([A-Z_][A-Z0-9_]*\)", str([words, environment]))):
        made.leave_out(about, f"{unfilled[0]} may come from a ConfigMap: add it to the file")
    image = text_of(container.get("image"))
    usual = "always" if is_latest(image) else None
    return {
        "type": "container",
        "image": image,
        "entrypoint": words["command"],
        "command": words["args"],
        "cwd": container.get("workingDir"),
        "pull": _PULL.get(str(container.get("imagePullPolicy")), usual),
        "user": user_of(security),
        "environment": environment,
        "env_file": env_files,
        **mounts,
        "resources": resources,
    }


def user_of(security: dict[str, Any]) -> str | None:
    """Return the user that a security context asks for."""
    user, group = security.get("runAsUser"), security.get("runAsGroup")
    if user is None and group is None:
        return None
    return f"{user or 0}" if group is None else f"{user or 0}:{group}"


def _env_from(
    made: Imported, about: str, sources: list[Any], objects: Objects
) -> tuple[dict[str, Any], list[str]]:
    """Return the variables of whole ConfigMaps and Secrets, and env files for missing maps."""
    found: dict[str, Any] = {}
    env_files = []
    for source in map(mapping, sources):
        kind = "Secret" if "secretRef" in source else "ConfigMap"
        name = str(mapping(source.get("secretRef") or source.get("configMapRef")).get("name"))
        prefix = text_of(source.get("prefix"))
        if (kind, name) in objects:
            for key, value in objects[kind, name].items():
                found[prefix + key] = (
                    secret_for(made, about, prefix + key, f"{name}-{key}")
                    if kind == "Secret"
                    else value
                )
        elif kind == "ConfigMap" and not prefix:
            made.note(about, f"add the ConfigMap {name} to the file, or write it to {name}.env")
            env_files.append(f"{name}.env")
        else:
            made.leave_out(about, f"envFrom: add the {kind} {name} to the file, to name its keys")
    return found, env_files


def _environment(
    made: Imported,
    about: str,
    container: dict[str, Any],
    fields: Mapping[str, str],
    objects: Objects,
) -> tuple[dict[str, Any], list[str]]:
    """Return `environment` and `env_file`."""
    found, env_files = _env_from(made, about, listing(container.get("envFrom")), objects)
    for entry in map(mapping, listing(container.get("env"))):
        name, source = str(entry.get("name")), mapping(entry.get("valueFrom"))
        reference = mapping(source.get("secretKeyRef") or source.get("configMapKeyRef"))
        field = str(mapping(source.get("fieldRef")).get("fieldPath"))
        if "configMapKeyRef" in source:
            owner, key = str(reference.get("name")), str(reference.get("key"))
            if key in objects.get(("ConfigMap", owner), {}):
                found[name] = objects["ConfigMap", owner][key]
            else:
                made.note(
                    about, f"set {name} in {about}.env, or add the ConfigMap {owner} to the file"
                )
                found.pop(name, None)
                env_files.append(f"{about}.env")
        elif reference:
            found[name] = secret_for(
                made, about, name, f"{reference.get('name')}-{reference.get('key')}"
            )
        elif field in fields:
            found[name] = fields[field]
        elif source:
            asked = field if "fieldRef" in source else ", ".join(source)
            made.note(about, f"env {name}: not set, because {asked} is not available in JobD")
        else:
            text = text_of(entry.get("value"))
            try:
                found[name] = _filled(text, found)
            except _SecretReferenceError:
                found[name] = secret_for(made, about, name, f"{about}-{name}", f", which is {text}")
    return found, list(dict.fromkeys(env_files))


def _resources(made: Imported, about: str, given: dict[str, Any]) -> dict[str, Any]:
    """Return `resources` from the limits, because a request doesn't restrict a container."""
    limits, requests = mapping(given.get("limits")), mapping(given.get("requests"))
    for key in ("cpu", "memory"):
        if key in requests and key not in limits:
            made.note(about, f"resources.requests.{key}: ignored, because a request is not a limit")
        elif quantity_of(requests.get(key, limits.get(key))) != quantity_of(limits.get(key)):
            made.note(about, f"resources.limits.{key}: JobD also reserves the full amount")
    claims = {"claims"} if given.get("claims") else set()
    if others := (requests.keys() | limits.keys() | claims) - RESOURCES.keys():
        made.leave_out(about, f"resources: {', '.join(sorted(others))} has no equivalent")
    made.look(about, "resources.limits.", limits, RESOURCES)
    cpu, memory = quantity_of(limits.get("cpu")), bytes_of(limits.get("memory"))
    for key, value in (("cpu", cpu), ("memory", memory)):
        if value is None and limits.get(key) is not None:
            made.leave_out(about, f"resources.limits.{key}: {limits[key]} is not a quantity")
    found: dict[str, Any] = {"cpu": float(cpu)} if cpu else {}
    if memory:
        found["memory"] = exact_text(memory)
    if gpus := whole(limits.get("nvidia.com/gpu")):
        found["gpu"] = gpus
    return found
