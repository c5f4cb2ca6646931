"""`jobctl job retry`: run a finished job again, from scratch or from its checkpoint."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from actors.errors import JobdError
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import input_key
from jobd.cli.base.output import note, note_warnings
from jobd.cli.base.questions import answers_of
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.base.session import Session
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.job_exec import is_interactive
from jobd.cli.jobs.starting import after_job_start, check_files, repeating, resuming
from jobd.cli.jobs.submission import submit_spec
from jobd.cli.specs.documents import Document, as_single_job, with_input
from jobd.cli.specs.job_spec import read_spec
from jobd.cli.specs.working_directory import settle, settle_document
from jobd.client.endpoints import Ops
from jobd.files.answers import Side

if TYPE_CHECKING:
    from jobd.client.json_views import AcceptedJson


def retry(
    session: Session,
    job_id: str,
    *,
    resume: bool,
    file: str | None,
    older_copy: bool,
    latest: bool,
    inputs: tuple[str, ...],
    use: tuple[tuple[str, Side], ...],
    wait: bool,
    follow: bool,
    form: str,
    args: tuple[str, ...],
) -> None:
    """Run a finished job again as a new job.

    The name of a schedule or a saved job means its newest finished job. You can give another name
    if exactly one finished job has it, not counting those that you have already retried. If there
    are several, they are listed and nothing is run. For another folder's job, JobD asks first.

    ARGS, after `--`, replace the job's arguments, or a container's `command`.

    The new job runs the files that were sent with the old job. If you have edited those, --resume
    asks which version to run. To resume with other flags, use `jobctl run --resume JOB`.

    With --latest, the current spec of a saved job, schedule, trigger or hook gets the old job's
    date, and the input, variables, arguments, tasks and files that were given for that run.
    """
    _check_flags(file, inputs, args, resume=resume, older_copy=older_copy, latest=latest)
    if use and not resume:
        raise Failure("--use works only with --resume", exit_code=USAGE)
    if wait or follow:
        outlive_output()
    session.resumed, session.use = job_id if resume else "", dict(use)
    asks = resume and file is None and not (older_copy or latest or args)
    if asks and (edited := _with_edits(session, job_id, inputs)):
        made = submit_spec(session, edited, None, job_id, job_id)
        note_warnings(None, made.get("warnings", ()))
    elif latest or args or (file is None and not inputs):
        flags = {"resume": resume, "older_copy": older_copy, "latest": latest}
        given: dict[str, Any] = {key: True for key, is_on in flags.items() if is_on}
        made = _repeat(session, job_id, given, inputs, args)
        whole = [warning | {"path": "$"} for warning in made.get("warnings", ())]
        note_warnings(None, whole)  # you have written none of its keys
    else:
        spec = _changed_spec(session, job_id, file, inputs, resume=resume)
        made = submit_spec(
            session, spec, None, job_id if resume else None, None if file else job_id
        )
        note_warnings(None, made.get("warnings", ()))
    if file is None and not asks:
        check_files(session.client, "job", made["id"], "retry")
    with suppress(JobdError):  # the job has been accepted, so its id must be printed
        if is_interactive(session.client, made["id"]):
            new_id = hinted_id(session.client, made["id"])
            note(f"jobctl: the job is interactive; connect with `jobctl job exec {new_id}`")
    purpose = resuming(job_id) if resume else repeating(job_id)
    after_job_start(session.client, made, wait=wait, follow=follow, form=form, purpose=purpose)


def _check_flags(
    file: str | None,
    inputs: tuple[str, ...],
    args: tuple[str, ...],
    *,
    resume: bool,
    older_copy: bool,
    latest: bool,
) -> None:
    if file is not None and not resume:
        remedy = "To run another spec from scratch, use `jobctl job create -f`."
        raise Failure("-f works only with --resume", remedy=remedy, exit_code=USAGE)
    if older_copy and (file is not None or inputs or not resume):
        cause = "--older-copy works only with --resume, and without -f or --input"
        raise Failure(cause, exit_code=USAGE)
    if latest and file is not None:
        raise Failure("--latest can't be combined with -f", exit_code=USAGE)
    if args and file is not None:
        raise Failure("-f takes no arguments", remedy="Put them into the file.", exit_code=USAGE)


def _with_edits(session: Session, job_id: str, inputs: tuple[str, ...]) -> dict[str, Any] | None:
    """Return the spec of a resume that gets your files again, or None if it keeps the old ones."""
    from jobd.client.resumed_edits import spec_to_resume

    spec = session.client.run(spec_to_resume(job_id, None, answers_of(session)))
    return spec and settle(session, spec | input_key(inputs, spec), Path.cwd())


def _repeat(
    session: Session,
    job_id: str,
    flags: dict[str, Any],
    inputs: tuple[str, ...],
    args: tuple[str, ...],
) -> AcceptedJson:
    """Let the node repeat a job, and return its response."""
    body: dict[str, Any] = {"args": args} if args else {}
    if inputs:
        source = session.client.call(Ops.get_job_source(job_id))["source"]
        body["input"] = as_single_job(source, inputs)["input"]
    return session.client.call(Ops.retry_job(job_id, body=body, **flags))


def _changed_spec(
    session: Session, job_id: str, file: str | None, inputs: tuple[str, ...], *, resume: bool
) -> dict[str, Any] | Document:
    """Return the spec of a file, or else that of the old job, with the input of --input."""
    if file is not None:
        return settle_document(session, with_input(Document(file, 1, read_spec(file)), inputs))
    source = session.client.call(Ops.get_job_source(job_id, resume=resume or None))["source"]
    return as_single_job(source, inputs)
