"""Refuse a line that its kind of pool can't run, with the line that works there."""

from __future__ import annotations

import json
import shlex
from pathlib import Path
from typing import Any, Final

from jobd.cli.base.client import Client
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.screen_reads import if_available
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.cli.specs.unsent_files import unsent_files
from jobd.client.endpoints import Ops
from jobd.files.local_paths import artifact_paths

_IMAGE: Final = "IMAGE"
_OF_PROJECTS: Final = ("--workspace", "--project", "--extra", "--group")
_OF_BUILDS: Final = ("--build", "--build-arg", "--target", "--dockerfile")
_OF_CONTAINERS: Final = ("--image", "-v", "--volume", "-w", "--workdir", "--cwd", "-t", "--type")
_OF_PORTS: Final = ("-p", "--port")
_NOT_IN_PODS: Final = ("-v", "--volume", "--dataset", *_OF_PORTS)
_FROM_SCRATCH: Final = (
    " That job starts from scratch, unless you first download the workspace's saves to your folder."
)

_Spec = dict[str, Any]


def check_pool(client: Client, typed: TypedLine, spec: _Spec, resume: str | None) -> None:
    """Raise Failure if a line's pool needs another kind of line. The node checks all the rest."""
    name = spec["placement"]["pool"]
    pools = if_available(client, Ops.list_pools()).get("items", ())
    kind = next((pool["kind"] for pool in pools if pool["name"] == name), None)
    has_line = spec.get("type") in ("command", "container")
    if kind is None or not has_line or not (cause := _cause(kind, spec)):
        return
    caveat = ""
    if resume and spec.get("workspace"):
        typed = _from_artifacts(typed, spec, resume)
        caveat = "" if artifact_paths(spec) else _FROM_SCRATCH
    typed, refused = _without_refused(typed, kind)
    if refused:
        caveat += f" That line leaves out {' and '.join(refused)}, which this pool refuses."
    advice = _on_kubernetes if kind == "kubernetes" else _on_ray
    raise Failure(
        f"{name} is a {kind.title()} pool, which {cause}",
        remedy=advice(typed, spec) + caveat,
        exit_code=INVALID_SPEC,
    )


def _cause(kind: str, spec: _Spec) -> str:
    if kind == "ray" and spec["type"] == "container":
        return "runs no containers"
    if kind == "ray":
        return "has no workspaces" if spec.get("workspace") else ""
    is_pulled = not (spec.get("build") or spec.get("workspace"))
    return "" if is_pulled else "runs only images from a registry, with the files that you send"


def _without_refused(typed: TypedLine, kind: str) -> tuple[TypedLine, list[str]]:
    """Return a line without the flags for which a pool has no substitute, and those flags."""
    flags = _NOT_IN_PODS if kind == "kubernetes" else ()
    found = [flag for flag in flags if len(typed.without(flag).arguments) < len(typed.arguments)]
    line = _without(typed, *found)
    plain = line.without_switch("--isolated")
    return plain, found if len(plain.arguments) == len(line.arguments) else [*found, "--isolated"]


def _on_kubernetes(typed: TypedLine, spec: _Spec) -> str:
    flags = [] if spec.get("image") else ["--image", _IMAGE]
    if folder := _folder(spec):
        files = json.dumps([{"source": folder, "target": "."}])
        flags += ["--send", "."] if _is_here(folder) else ["--set", f"files={files}"]
        typed = typed.without("--send", (".", "./"))
    else:
        flags += _sending(spec)
    line = _without(typed, *_OF_PROJECTS, *_OF_BUILDS).with_flags(*flags)
    if spec.get("build"):
        return f"Replace {_IMAGE} with a name in your registry in `{_push(spec)} && {line}`."
    if spec.get("image"):
        return f"If the image has your packages, run `{line}`."
    return f"Replace {_IMAGE} with an image that has your packages in `{line}`."


def _on_ray(typed: TypedLine, spec: _Spec) -> str:
    sent = [*spec.get("files", ()), *(str(e).partition(":")[0] for e in spec.get("volumes", ()))]
    folder = _folder(spec) or next(filter(_is_here, sent), "")
    if spec["type"] == "container":
        typed = _without(typed, *_OF_BUILDS, *_OF_CONTAINERS, *_OF_PORTS)
    flags = ["--project", folder] if folder else _sending(spec)
    line = _without(typed, "--workspace", "--project").with_flags(*flags)
    if not typed.command:
        return f"Replace COMMAND with your program in `{line.removesuffix(' --')} -- COMMAND`."
    return f"Run `{line}`."


def _folder(spec: _Spec) -> str:
    """Return the folder with the job's code, or ""."""
    build = spec.get("build")
    context = build.get("context") if isinstance(build, dict) else build
    given = (spec.get("project"), spec.get("workspace"), context)
    return next((each for each in given if isinstance(each, str)), "." if given[1] else "")


def _sending(spec: _Spec) -> list[str]:
    return [word for path in unsent_files(spec, Path()) for word in ("--send", path)]


def _is_here(path: object) -> bool:
    return isinstance(path, str) and Path(path).absolute() == Path.cwd()


def _without(typed: TypedLine, *flags: str) -> TypedLine:
    for flag in flags:
        typed = typed.without(flag)
    return typed


def _push(spec: _Spec) -> str:
    """Return the line of Docker that builds and pushes a job's image."""
    build = spec["build"] if isinstance(spec["build"], dict) else {"context": spec["build"]}
    words = ["docker", "build", "--push", "-t", _IMAGE]
    if build.get("dockerfile"):
        words += ["-f", str(Path(build["context"], build["dockerfile"]))]
    if build.get("target"):
        words += ["--target", build["target"]]
    for key, value in build.get("args", {}).items():
        words += ["--build-arg", f"{key}={value}"]
    return shlex.join([*words, build["context"]])


def _from_artifacts(typed: TypedLine, spec: _Spec, job: str) -> TypedLine:
    """Return a line that starts from a run's artifacts, because its workspace can't move."""
    paths, gpu = artifact_paths(spec), spec.get("resources", {}).get("gpu")
    flags = ["--from-job", job] if paths else []
    if gpu:
        flags += ["--gpu", str(gpu.get("count", 1) if isinstance(gpu, dict) else gpu)]
    flags += [word for path in paths for word in ("--get", path)]
    typed = _without(typed, "--resume", "--gpu", "--get")
    if spec.get("image"):
        typed, flags = typed.without("--image"), ["--image", spec["image"], *flags]
    if typed.command or not (command := _command_of(spec)):
        return typed._replace(arguments=[*flags, *typed.arguments])
    return typed._replace(arguments=[*flags, *typed.arguments, "--", *command], command=command)


def _command_of(spec: _Spec) -> list[str]:
    if spec["type"] == "container":
        return [*spec.get("entrypoint", ()), *spec.get("command", ())]
    return ["sh", "-c", spec["shell"]] if "shell" in spec else [spec["cmd"], *spec.get("args", ())]
