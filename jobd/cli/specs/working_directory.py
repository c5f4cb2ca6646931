"""Resolve the paths of this machine in a spec, so that a node can run the job.

Flags, and a spec from stdin, are relative to the current directory. A spec file is relative to its
own directory. Nodes know neither directory, so they reject relative paths:

- The paths in `files` are uploaded.
- A `cwd` that is relative or begins with `~` pins the job or step to the node on this machine.
- So does a relative volume. Without such a node, it is uploaded too, and its changes return.
- A `./program` is uploaded. Only a step without `files` is pinned instead, if that is possible.
"""

from __future__ import annotations

import json
import os
import shlex
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from actors.core.supervisor.volume import is_name, volumes_of
from actors.errors import InvalidSpec, JobdError, TooLarge
from actors.limits import SPEC_BYTES
from actors.model.notice import Notice
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.output import note_warnings, warn
from jobd.cli.base.session import Session
from jobd.cli.specs.documents import (
    Document,
    check,
    has_local_cwd,
    ignoring_in,
    kind_of,
    map_inner_jobs,
    noun_of,
    relative_paths,
    values_of,
)
from jobd.cli.specs.file_notes import note_files
from jobd.cli.specs.job_spec import read_spec
from jobd.cli.specs.program import local_program, sending_program, with_program
from jobd.client.endpoints import Ops
from jobd.discovery import local_nodes, node_in
from jobd.files.spec_values import default_warnings
from jobd.notices import report_once

if TYPE_CHECKING:
    from jobd.client.json_views import NodeJson


# Signs that a document may name a path of this machine.
_LOCAL: Final = (
    b"cwd",
    b"volumes",
    b"module",
    b"js",
    b"./",
    b"file",
    b"project",
    b"build",
    b"workspace",
)


def settle(session: Session, spec: dict[str, Any], start: Path) -> dict[str, Any]:
    """Return a job's spec without relative paths, which begin at `start`. Raises Failure."""
    settled: dict[str, Any] = with_sent_files(session, _placed(session, spec, start), start)
    return settled


def settle_document(session: Session, document: Document) -> Document:
    """Return a document with its modules, and without relative paths. Raises Failure."""
    session.client.origin_headers = {}  # those of the previous document
    _warn_of_unsent_files(document)
    with ignoring_in(document):
        return _settled(session, document)


def _settled(session: Session, document: Document) -> Document:
    if not any(key in document.text for key in _LOCAL):  # most need no reading
        return document
    try:
        values = values_of(document)
    except (InvalidSpec, TooLarge):  # the node says where it makes no sense
        return document
    if not isinstance(values, dict):
        return document
    from jobd.cli.specs.module_files import map_steps, with_module_files
    from jobd.client.started_files import check_spec_files  # a plain `run` needn't load it

    start = document.folder
    check_spec_files(session.client.call, values, start, session.resumed)
    whole = map_inner_jobs(
        with_module_files(values, start),
        lambda job: _placed(session, job, start) if has_local_cwd(job) else job,
    )
    if kind_of(document) == "pipeline":
        shared = values.get("files")
        whole = map_steps(whole, lambda step: _with_steps_program(session, step, start, shared))
        _note_pinned_steps(document, whole)
    else:
        whole = map_inner_jobs(with_program(whole, start), lambda job: with_program(job, start))
    if whole == values and not relative_paths(values) and not _has_local_files(values):
        _warn_of_names(values, start)
        return document
    # A job may get its name later, and large code has yet to become a file.
    if "name" in values and len(document.text) <= SPEC_BYTES:
        check([document], warns=False)  # while its lines are those of the file
    if kind_of(document) == "pipeline":
        found = default_warnings(document.text, document.file)
        note_warnings(document.file, [each.as_fields() for each in found])
    text = json.dumps(settle(session, whole, start)).encode()
    return document._replace(text=text, original=document.text)


def _warn_of_unsent_files(document: Document) -> None:
    """Warn now about a definition, which may not fail until the night."""
    from jobd.cli.specs.unsent_files import unsent_in

    if (notice := unsent_in(document)) and noun_of(document) != "job":
        warn(notice, document.place)


def _has_local_files(spec: dict[str, Any]) -> bool:
    from jobd.files.local_paths import has_local_paths

    return has_local_paths(spec)


def with_sent_files(session: Session, spec: Any, start: Path) -> Any:
    """Return a spec with file sets instead of the local paths in its `files`. Raises Failure."""
    if not isinstance(spec, dict) or not (
        spec.keys()
        & {
            "artifacts",
            "build",
            "env_file",
            "files",
            "jobs",
            "job",
            "js",
            "code",
            "project",
            "workspace",
        }
        or spec.get("type") == "wasm"
    ):
        return spec  # most commands needn't load the code for files
    from jobd.cli.specs.sent_files import send_files

    return send_files(session, spec, start)


def _placed(session: Session, spec: dict[str, Any], start: Path) -> dict[str, Any]:
    """Return a spec without a relative `cwd` or relative volumes. Raises Failure."""
    _warn_of_names(spec, start)
    if not (relative := relative_paths(spec)):
        return spec
    if (pinned := _pinned_here(session, spec)) is None:
        if "$.cwd" in relative:
            raise _cwd_is_elsewhere(spec)
        from jobd.cli.specs.copied_volumes import with_volumes_as_files

        is_resume, level = bool(session.resumed), _level(session)
        return with_volumes_as_files(spec, relative, start, is_resume=is_resume, level=level)
    if "$.cwd" in relative:
        cwd = os.path.expanduser(spec["cwd"])  # noqa: PTH111 - Path's raises for an unknown user
        return pinned | {"cwd": str(start / cwd)}
    volumes = [
        volume | {"source": os.path.normpath(start / volume["source"])}
        if f"$.volumes[{i}].source" in relative
        else volume
        for i, volume in enumerate(volumes_of(spec))
    ]
    return pinned | {"volumes": volumes}


def _level(session: Session) -> int | None:
    """Return the cluster's schema, if you may know it."""
    with suppress(JobdError):  # a token may submit jobs without seeing the cluster
        return int(session.client.call(Ops.get_cluster())["level"])
    return None


def _pinned_here(session: Session, spec: dict[str, Any]) -> dict[str, Any] | None:
    """Return a spec for the node of this machine, or None if the job can't run there."""
    placement = spec.get("placement") or {}
    for node in () if placement.get("pool") else _nodes_here(session):
        if placement.get("node") in (None, node["id"], node["name"]):
            return spec | {"placement": placement | {"node": node["name"]}}
    return None


def _cwd_is_elsewhere(spec: dict[str, Any]) -> Failure:
    placement = spec.get("placement") or {}
    why = "no node of the cluster was found here"
    if placement.get("pool"):
        why = f"the job runs in pool {placement['pool']}"
    elif placement.get("node"):
        why = f"the job is pinned to node {placement['node']}"
    return Failure(
        f"the working directory {spec['cwd']!r} is a path on this machine, but {why}",
        remedy="Send the directory with --send or `files`, or use an absolute path on the node.",
        exit_code=INVALID_SPEC,
    )


def _with_steps_program(
    session: Session, step: dict[str, Any], start: Path, shared: Any
) -> dict[str, Any]:
    """Return a step that can run its local program. `shared` are the pipeline's files."""
    if shared or not local_program(step, start):
        return with_program(step, start, shared)
    may_pin = not step.get("files") and not step.get("cache")  # a cache key must cover the program
    if may_pin and (pinned := _pinned_here(session, step)) is not None:
        return pinned | {"cwd": str(start)}
    return sending_program(step)


def _note_pinned_steps(document: Document, placed: dict[str, Any]) -> None:
    nodes = {}
    for key in ("jobs", "finally"):
        if not isinstance(steps := placed.get(key), dict):
            continue
        for name, step in steps.items():
            if not isinstance(step, dict):
                continue
            as_written = values_of(document)[key][name]
            if step.get("placement") != as_written.get("placement"):
                nodes[name] = step["placement"]["node"]
    for name, node in nodes.items():
        note_files(
            f"{document.place}: step {name} is pinned to node {node}, because it uses a folder of "
            "this machine",
            "  To run the step on any node, leave out `cwd`, and list the files that it needs in "
            "`files`. For the whole folder, write `files: [.]`.",
        )


def _warn_of_names(spec: Any, start: Path) -> None:
    """Warn of volumes that are named as a directory here, and are not that."""
    if not isinstance(spec, dict) or spec.get("type") != "container":
        return
    for volume in volumes_of(spec):
        name = volume.get("source")
        if isinstance(name, str) and is_name(name) and (start / name).is_dir():
            text = f"{name} refers to a named volume"
            remedy = f"to mount the local directory, use ./{name}"
            report_once(Notice("volume_named_like_folder", text, remedy))


def warn_of_local_volumes(session: Session, keys: dict[str, Any]) -> None:
    """Warn if your shell has put this machine's `$PWD` or `~` into the volumes of a remote job."""
    for volume in volumes_of(keys):
        remedy = _instead_of_local(Path(volume["source"]), volume["target"])
        with suppress(JobdError):  # a token may submit jobs without seeing the nodes
            if remedy and _pinned_here(session, keys) is None:
                text = f"the job mounts {volume['source']} of its node, not of this machine"
                report_once(Notice("volume_on_other_machine", text, remedy.removesuffix(".")))


def _instead_of_local(source: Path, target: str) -> str:
    """Return the remedy for a source in your home or your current folder, or else ""."""
    home, here = Path(os.path.expanduser("~")), Path.cwd()  # noqa: PTH111 - never raises
    if source.is_relative_to(here) and not home.is_relative_to(here):
        relative = "/".join((".", *source.relative_to(here).parts))
        quoted = shlex.quote(f"{relative}:{target}")
        return f"Write `-v {quoted}` to give the job a copy of your files, or use a named volume."
    if source.is_relative_to(home) and home.name:
        quoted = shlex.quote(f"~/{source.relative_to(home).as_posix()}:{target}")
        return f"For the node's home, write `-v {quoted}` with the quotes, or use a named volume."
    return ""


def _nodes_here(session: Session) -> Iterator[NodeJson]:
    """Yield the nodes of the cluster that run on this machine, as far as their notes can be read.

    A URL proves nothing: one of this machine may be a tunnel to another.
    """
    named = session.data or os.environ.get("JOBD_DATA")
    places = [Path(named)] if named else []
    places += [Path(node.data) for node in local_nodes(os.environ)]
    found = [node_in(data) for place in places for data in (place, *place.glob("*/"))]
    ids = {node.note.get("node") for node in found if node is not None}
    for node in session.client.call(Ops.list_nodes())["items"]:
        if node["id"] in ids and node["state"] not in ("lost", "left"):
            yield node


def read_job_file(session: Session, file: str) -> bytes:
    """Return the text to send for the one spec of a file. Raises Failure."""
    return settle_document(session, Document(file, 1, read_spec(file))).text
