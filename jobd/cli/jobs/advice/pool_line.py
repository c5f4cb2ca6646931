"""Refuse a line that its pool can't run, with the line that works there."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import Any, Final

from actors.core.spec.pools import resumes_in_root
from actors.core.supervisor.volume import is_relative, volumes_of
from actors.model.notice import Refusal
from jobd.cli.base.client import Client
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.screen_reads import available_items
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.cli.specs.unsent_files import command_words, unsent_files
from jobd.client.endpoints import Ops
from jobd.notices import ignoring, report

_OF_BUILDS: Final = ("--build", "--build-arg", "--target", "--dockerfile")
_OF_CWD: Final = ("-w", "--workdir", "--cwd")
_OF_CONTAINERS: Final = ("--image", "-v", "--volume", *_OF_CWD, "-t", "--type")

_Spec = dict[str, Any]


def check_pool(client: Client, typed: TypedLine, spec: _Spec) -> None:
    """Raise Failure if a line's pool needs another line. The node checks all the rest."""
    name = spec["placement"]["pool"]
    pools = available_items(client, Ops.list_pools())
    kind = next((pool["kind"] for pool in pools if pool["name"] == name), None)
    if not kind or spec.get("type") not in ("command", "container"):
        return
    if kind == "kubernetes":
        _check_paths(typed, spec)
    typed, refused = _without_refused(typed, spec, kind)
    caveat = f" That line leaves out {refused}, which this pool refuses." if refused else ""
    if kind == "ray" and spec["type"] == "container":
        cause, remedy = "runs no containers", _as_command(typed, spec) + caveat
    elif spec.get("build"):
        cause, remedy = "builds no images", _with_pushed_image(typed, spec) + caveat
    elif resumes_in_root(spec):
        cause = "can't give a resumable job the files of / back"
        remedy = f"Run `{typed.without(*_OF_CWD).with_flags()}`.{caveat}"
    elif refused:
        cause, remedy = f"can't use {refused}", f"Run `{typed.with_flags()}`, or use a node."
    else:
        return
    cause = f"{name} is a {kind.title()} pool, which {cause}"
    raise Failure(cause, remedy=remedy, exit_code=INVALID_SPEC)


def _check_paths(typed: TypedLine, spec: _Spec) -> None:
    """Refuse a command that names this folder by its path here, as `-C "$PWD"` does."""
    if str(Path.cwd()) in command_words(spec) and Path.cwd().parent != Path.cwd():
        text = f"the command names {Path.cwd()}, which is on this machine, but in no Pod"
        on_node = typed.without("--pool").with_flags()
        remedy = f"run `{on_node}`, or send the files with --send and name them by relative paths"
        with ignoring(spec):
            report(Refusal("path_not_in_pod", text, remedy))


def _without_refused(typed: TypedLine, spec: _Spec, kind: str) -> tuple[TypedLine, str]:
    """Return a line without the flags for which a pool has no substitute, and those flags."""
    flags = ["-p", "--port", "--node", *(["--dataset"] if kind == "kubernetes" else [])]
    if not all(is_relative(str(volume.get("source"))) for volume in volumes_of(spec)):
        flags += ["-v", "--volume"]
    found = [flag for flag in flags if len(typed.without(flag).arguments) < len(typed.arguments)]
    found += ["--isolated"] if spec.get("isolated") and "--isolated" in typed.arguments else []
    return typed.without(*flags).without_switch("--isolated"), " and ".join(found)


def _with_pushed_image(typed: TypedLine, spec: _Spec) -> str:
    build = _build_of(spec)
    push = ["docker", "build", "--push", "-t", "IMAGE"]
    if build.get("dockerfile"):
        push += ["-f", str(Path(build["context"], build["dockerfile"]))]
    if build.get("target"):
        push += ["--target", build["target"]]
    for key, value in build.get("args", {}).items():
        push += ["--build-arg", f"{key}={value}"]
    line = typed.without(*_OF_BUILDS).with_flags("--image", "IMAGE")
    both = f"{shlex.join([*push, build['context']])} && {line}"
    return f"Replace IMAGE with a name in your registry in `{both}`."


def _as_command(typed: TypedLine, spec: _Spec) -> str:
    sent = [*spec.get("files", ()), *(each.get("source") for each in volumes_of(spec))]
    folder = _build_of(spec)["context"] or next(filter(_is_here, sent), "")
    flags = [word for path in unsent_files(spec, Path()) for word in ("--send", path)]
    if folder and not (spec.get("project") or spec.get("workspace")):
        flags = ["--project", folder]
    line = typed.without(*_OF_BUILDS, *_OF_CONTAINERS).with_flags(*flags)
    if not typed.command:
        return f"Replace COMMAND with your program in `{line.removesuffix(' --')} -- COMMAND`."
    return f"Run `{line}`."


def _build_of(spec: _Spec) -> _Spec:
    build = spec.get("build")
    return build if isinstance(build, dict) else {"context": build}


def _is_here(path: object) -> bool:
    return isinstance(path, str) and Path(path).absolute() == Path.cwd()
