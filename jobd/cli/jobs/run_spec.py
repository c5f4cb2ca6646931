"""Build the spec of `run` and `job create` from a command, a file or the job that is resumed."""

from __future__ import annotations

import json
import shlex
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from actors.errors import InvalidSpec, TooLarge
from actors.limits import SPEC_BYTES
from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure
from jobd.cli.base.job_name import name_of, name_of_source
from jobd.cli.base.questions import answers_of
from jobd.cli.base.session import Session
from jobd.cli.jobs.job_forward import Forward, check_forwards
from jobd.cli.jobs.run_flags import Request
from jobd.cli.jobs.submission import Spec, as_document
from jobd.cli.specs.documents import (
    Document,
    check,
    kind_of,
    noun_of,
    values_of,
    with_input,
)
from jobd.cli.specs.file_notes import holding_file_notes, note_files
from jobd.cli.specs.job_spec import (
    check_build_flags,
    keys_of,
    make_spec,
    read_spec,
    with_env_file_flag,
)
from jobd.cli.specs.program import with_typed_program
from jobd.client.endpoints import Ops
from jobd.client.lasting_folder import has_lasting_folder
from jobd.client.spec_changes import changed


def spec_to_run(
    name: str | None,
    words: Sequence[str],
    argv: Sequence[str] | None,
    request: Request,
    options: dict[str, Any],
) -> dict[str, Any]:
    """Return the spec that the arguments of `jobctl run` describe. Raises Failure."""
    guessed = None
    if name is None:
        source = options["image"] or options["module"] or ""
        if options["build"]:
            source = Path(options["build"]).resolve().name
        command = words or argv
        name = guessed = name_of(command) if command else name_of_source(source)
    with holding_file_notes() as notes:
        spec = spec_of(name, words, argv, request, options)
    # A guessed name, such as `python`, could replace an unrelated schedule.
    if (noun := created_noun(spec)) != "job" and spec["name"] == guessed:
        raise Failure(
            f"this creates a {noun}, which needs a name",
            remedy="Begin the command with `jobctl run -d --name NAME`.",
            exit_code=USAGE,
        )
    if notes and noun != "job":  # a single job shows at once whether it lacks a file
        note_files(*notes)
    return spec


def spec_of(
    name: str,
    words: Sequence[str],
    argv: Sequence[str] | None,
    request: Request,
    options: dict[str, Any],
) -> dict[str, Any]:
    """Return the spec that a command and its flags describe. Raises Failure."""
    spec = with_typed_program(make_spec(name, words, argv, **_for_request(request, options)))
    return _completed(spec, request, options)


def inherits(session: Session, request: Request, command: Sequence[str] | None) -> bool:
    """Return whether the job starts from the spec of the job that it resumes."""
    if request.resume is None or request.file is not None:
        return False
    if not command:
        return True
    return has_lasting_folder(session.client.call(Ops.get_job(request.resume))["spec"])


def _for_request(request: Request, options: dict[str, Any]) -> dict[str, Any]:
    """A resume that inherits no spec needs a checkpoint of its own."""
    return options | {"checkpoint": True} if request.resume is not None else options


def resumed(
    ctx: click.Context,
    name: str | None,
    words: Sequence[str],
    argv: Sequence[str] | None,
    request: Request,
    options: dict[str, Any],
) -> dict[str, Any]:
    """Return the old job's spec as the arguments change it, and add its artifacts to --get."""
    from jobd.cli.specs.resumed_spec import resumed_spec
    from jobd.client.resumed_edits import YourFiles, files_for_resume
    from jobd.files.local_paths import artifact_paths

    assert request.resume is not None, "only a resume inherits"
    if ctx.get_parameter_source("type_") is ParameterSource.DEFAULT:
        options["type_"] = None
    session = ctx.ensure_object(Session)
    session.inherits_code = not (words or argv or options["module"])
    spec = resumed_spec(session.client, request.resume, words, argv, options)
    yours = files_for_resume(session.client.call, request.resume, spec, answers_of(session))
    if yours != YourFiles():
        options["project"], options["build"] = (
            options["project"] or yours.project,
            options["build"] or yours.build,
        )
        options["send"] = (*options["send"], *yours.paths, *yours.scripts)
        spec = resumed_spec(session.client, request.resume, words, argv, options)
    spec = _completed(spec | ({"name": name} if name else {}), request, options)
    options["get"] = artifact_paths(spec)
    return spec


def _completed(spec: dict[str, Any], request: Request, options: dict[str, Any]) -> dict[str, Any]:
    """Return a spec with the keys that the request needs. Raises Failure."""
    # Large code has yet to become a file, so only the node can check its spec.
    if options["settings"] and len(text := json.dumps(spec).encode()) <= SPEC_BYTES:
        check([Document("--set", 0, text)], warns=False)
    interactive = {"interactive": True} if request.interactive else {}
    return changed(spec, interactive | _forwarded_ports(spec, request.forwards))


def spec_in(file: str, name: str | None, request: Request, options: dict[str, Any]) -> Document:
    """Return the spec of a file, as the flags change it. Raises Failure."""
    from jobd.cli.specs.overrides import overridden

    document = Document(file, 1, read_spec(file))
    created_noun(document)  # refuses other kinds of specs
    check_build_flags(options, partial(values_of, document))
    own = {"name": name, "image": options["image"], "interactive": request.interactive or None}
    document = with_input(document, options["inputs"])
    keys = keys_of(_for_request(request, options) | {"inputs": ()})
    keys |= {key: value for key, value in own.items() if value is not None}
    if options["env_file"]:
        with suppress(InvalidSpec, TooLarge):  # the node reports the spec's problems
            if isinstance(spec := values_of(document), dict):
                keys = with_env_file_flag(keys, options, spec)
    if keys or options["settings"]:
        document = overridden(document, keys, options["settings"])
    if request.forwards:
        check([document], warns=False)
        if ports := _forwarded_ports(values_of(document), request.forwards):
            document = overridden(document, ports)
    return document


def refreshing(spec: Spec) -> Spec:
    """Return a spec whose job uses no cached result or build step. Raises Failure."""
    if (noun := created_noun(spec)) != "job":
        raise Failure(f"--no-cache applies to one job, but this creates a {noun}", exit_code=USAGE)
    if isinstance(spec, dict):
        return changed(spec, _uncached(spec))
    from jobd.cli.specs.overrides import overridden

    check([spec], warns=False)  # while its lines are those of the file
    return overridden(spec, keys) if (keys := _uncached(values_of(spec))) else spec


def _uncached(spec: dict[str, Any]) -> dict[str, Any]:
    keys = {"cache": {"refresh": True}, "build": {"no_cache": True}}
    return {key: value for key, value in keys.items() if spec.get(key) is not None}


def without_manual_trigger(spec: Spec) -> Spec:
    """Return the spec of a job that starts now, if its file would only save that job."""
    if isinstance(spec, dict) or created_noun(spec) != "trigger":
        return spec
    if values_of(spec)["trigger"] != "manual":
        return spec
    from jobd.cli.specs.overrides import overridden

    check([spec], warns=False)  # while its lines are those of the file
    return overridden(spec, {}, ["trigger=null"])


def _forwarded_ports(spec: dict[str, Any], forwards: Sequence[Forward]) -> dict[str, list[str]]:
    """Return the `ports` that a container must add for these forwards. Raises Failure."""
    check_forwards(spec, forwards)
    if not forwards or spec["type"] != "container" or spec.get("network") == "host":
        return {}
    from actors.core.supervisor.published_port import published_port

    published = {published_port(str(each)).inside for each in spec.get("ports") or ()}
    return {"ports": sorted({str(f.port) for f in forwards if f"{f.port}/tcp" not in published})}


def created_noun(spec: Spec) -> str:
    """Return whether a job's spec creates a job, a schedule or a trigger.

    Raises Failure for another kind of spec.
    """
    if isinstance(spec, dict) and "trigger" not in spec:
        return "job"  # without loading the spec reader
    document = as_document(spec)
    if (kind := kind_of(document)) != "job":
        raise Failure(
            f"this is a {kind}, not a job",
            remedy=f"Use `jobctl apply -f {shlex.quote(document.file)}` instead.",
            exit_code=INVALID_SPEC,
        )
    try:
        return noun_of(document)
    except (InvalidSpec, TooLarge):  # the node reports the spec's problems
        return "job"
