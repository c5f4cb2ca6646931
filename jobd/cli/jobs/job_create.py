"""`jobctl job create` and `run`: submit jobs from flags or files."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from actors.core.text.placement_advice import node_choices
from actors.core.text.workspace_refusals import (
    fresh_folder_remedy,
    workspace_remedy,
)
from actors.errors import NodeNeeded
from jobd.cli.base.client import Client
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import (
    note,
    note_warnings,
    print_one,
)
from jobd.cli.base.remarks import is_watched, say_done, say_next_run, say_place
from jobd.cli.base.screen_reads import if_available
from jobd.cli.base.session import Session, without_short_id
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.advice.mistaken_verb import mistaken_verb_notice
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.cli.jobs.fetching import before_get, get_artifacts, with_volumes
from jobd.cli.jobs.job_ending import Stay, end_job
from jobd.cli.jobs.job_forward import forwarding_to, listening
from jobd.cli.jobs.leaving import cancelling_on_interrupt, staying_with
from jobd.cli.jobs.run_flags import EVERYDAY, SECTIONS, Request, run_options, take_request
from jobd.cli.jobs.run_spec import (
    created_noun,
    inherits,
    refreshing,
    resumed,
    spec_in,
    spec_of,
    spec_to_run,
    without_manual_trigger,
)
from jobd.cli.jobs.seen import mark_seen
from jobd.cli.jobs.starting import print_started, resuming, see_job_end
from jobd.cli.jobs.submission import Spec, submit_spec
from jobd.cli.specs.documents import (
    Document,
    values_of,
)
from jobd.cli.specs.run_command import RunCommand, apply_ignore, postponing_notices
from jobd.cli.specs.spec_command import ARGV, TYPED
from jobd.cli.specs.working_directory import settle, settle_document, warn_of_local_volumes
from jobd.client.endpoints import Ops
from jobd.client.retry import outlasting
from jobd.client.script_project import is_script, script_headers
from jobd.notices import report

if TYPE_CHECKING:
    from jobd.client.json_views import AcceptedJson, JobJson, PlaceJson


_RUN_EXAMPLES: Final = {
    "Run a command on any node.": "jobctl run -- uname -a",
    "Train this folder's project on a GPU, and bring the model back.": (
        "jobctl run --gpu 1 --workspace . --get model/ -- python train.py"
    ),
    "Start a container, and return without waiting for it.": (
        "jobctl run -d --name hello --image alpine -- echo hello"
    ),
}
_CREATE_EXAMPLES: Final = {
    "Submit a shell command.": 'jobctl job create usage "du -sh /srv/* | sort -h"',
    "Run a program every night.": 'jobctl job create nightly --cron "0 2 * * *" -- backup',
    "Submit a spec, with changes.": "jobctl job create -f job.yaml --name trial -e DEBUG=1",
}


def _whole_command(
    ctx: click.Context, _argument: click.Parameter, words: tuple[str, ...]
) -> tuple[str, ...]:
    """Return the command's words. With --name, they begin in the place of NAME."""
    first = ctx.params.get("first")
    is_named = isinstance(ctx.params.get("name"), str)
    return (first, *words) if is_named and isinstance(first, str) else words


@click.command(cls=RunCommand, examples=_CREATE_EXAMPLES, everyday=EVERYDAY, sections=SECTIONS)
@click.argument("first", required=False, metavar="[NAME]")
@click.argument("words", nargs=-1, callback=_whole_command, metavar="[COMMAND | -- ARGV… | IMAGE]")
@run_options
@click.pass_context
def create(
    ctx: click.Context, /, first: str | None, words: Sequence[str], name: str | None, **options: Any
) -> None:
    """Create a job.

    A command given as one string with spaces runs in Bash. Arguments after `--` are passed to
    the program unchanged. With --cron or --every, this creates a schedule called NAME. With
    --on-event, it creates a trigger.

    The flags are those of `jobctl run`, but --detach is the default, and Ctrl-C cancels only an
    interactive job. With --name, leave out NAME.
    """
    session, request = ctx.ensure_object(Session), take_request(ctx, options)
    options["node"] = without_short_id(session, options["node"])
    command = ctx.meta[ARGV] or words
    session.line = TypedLine(["job", "create"], ctx.meta[TYPED], command, [], {}).with_flags
    spec: Spec
    with postponing_notices(ctx):
        if inherits(session, request, words or ctx.meta[ARGV]):
            spec = resumed(ctx, name or first, words, ctx.meta[ARGV], request, options)
        elif request.file is None:
            name = _name_given(ctx, first if name is None else name)
            spec = spec_of(name, words, ctx.meta[ARGV], request, options)
        else:
            spec = spec_in(request.file, name, request, options)
    typed = TypedLine(["job", "create"], ctx.meta[TYPED], command, _sending_flags(options), spec)
    apply_ignore(ctx, spec)
    _start(session, request, typed, options, is_run=False)


@click.command(
    cls=RunCommand,
    examples=_RUN_EXAMPLES,
    everyday=EVERYDAY,
    sections=SECTIONS,
    context_settings={"allow_interspersed_args": False},
)
@click.argument("words", nargs=-1, metavar="[--] CMD…")
@run_options
@click.pass_context
def run(ctx: click.Context, /, words: Sequence[str], name: str | None, **options: Any) -> None:
    """Run a command as a job and stream its output.

    jobctl exits with the job's exit code. Press Ctrl-C to cancel the job. Press it again to exit
    without waiting for the job to stop.

    Without --name, the job is named after its script, its make target or its program. To create a
    schedule or a trigger with --cron, --every or --on-event, add -d and --name.
    """
    session, request = ctx.ensure_object(Session), take_request(ctx, options)
    if not (request.detach or request.stays or request.sweeps):
        request = request._replace(follow=True)
    options["node"] = without_short_id(session, options["node"])
    argv = ctx.meta[ARGV]
    has_image = options["image"] is not None or options["build"] is not None
    if not has_image and options["type_"] == "container" and words:
        options["image"], *words = words
    if words and argv is not None:  # the command had begun, so these dashes are its own
        words, argv = (*words, "--", *argv), None
    session.line = TypedLine(["run"], ctx.meta[TYPED], argv or words, [], {}).with_flags
    spec: Spec
    with postponing_notices(ctx):
        if inherits(session, request, words or argv):
            spec = resumed(ctx, name, words, argv, request, options)
        elif request.file is None:
            spec = spec_to_run(name, words, argv, request, options)
        else:
            spec = spec_in(request.file, name, request, options)
    typed = TypedLine(["run"], ctx.meta[TYPED], argv or words, _sending_flags(options), spec)
    apply_ignore(ctx, spec)
    _start(session, request, typed, options, is_run=True)


def _start(
    session: Session, request: Request, typed: TypedLine, options: dict[str, Any], *, is_run: bool
) -> None:
    """Submit a spec. If jobctl stays with the job, exit as the job does."""
    spec = typed.spec
    if session.use and not (request.resume or _values(spec).get("workspace")):
        raise Failure("--use works only with --workspace or --resume", exit_code=USAGE)
    _check_pool(session.client, typed)
    if volumes := [*options["volumes"], *options["docker_keys"].get("volumes", ())]:
        placement = {"node": options["node"], "pool": options["pool"]}
        warn_of_local_volumes(session, {"volumes": volumes, "placement": placement})
    if request.sweeps:
        _start_sweep(session, request, typed, options)
        return
    session.resumed = request.resume or ""
    before = session.before = before_get(options["get"] if request.stays else ())
    with ExitStack() as stack:
        if is_run or request.stays:
            outlive_output()
        if is_run:
            stack.enter_context(outlasting())
        if request.stays and is_run:
            spec = without_manual_trigger(spec)
        listeners = []
        if request.forwards:
            values = _values(spec)
            listeners = stack.enter_context(listening(session.client, values, request.forwards))
        if isinstance(spec, Document):
            spec = settle_document(session, spec)
        else:
            spec = settle(session, spec, Path.cwd())
        if (noun := created_noun(spec)) != "job":
            _check_definition(noun, request, is_run=is_run)
        made = _submit(session, request, spec, _project(request, typed, options, noun))
        note_warnings(None, _warnings_of(made, request, typed))
        say_place(made, with_flags=request.file is None)
        if made.get("defined") or not request.stays:
            _report_made(session.client, request, made, typed)
            return
        client, job_id = session.client, made["id"]
        before = with_volumes(before, _values(spec))
        stack.enter_context(staying_with(job_id, has_artifacts=before is not None))
        if is_run or request.interactive:
            stack.enter_context(cancelling_on_interrupt(client, job_id))
        stack.enter_context(forwarding_to(client, job_id, listeners))
        # The ending would be too late: `view` and `watch` exist, and may never exit.
        if notice := mistaken_verb_notice(client, typed.command):
            report(notice)
        ended, stay = _see_end(client, job_id, request)
    arrival = get_artifacts(client, ended, before)
    stay = stay._replace(typed=typed, arrival=arrival)
    raise SystemExit(_finish(client, request, ended, stay, is_run=is_run))


def _project(
    request: Request, typed: TypedLine, options: dict[str, Any], noun: str
) -> dict[str, str]:
    """Return the headers that name the project of a definition, or of a script in a local file."""
    file = request.file or ""
    if not file and options["type_"] == "js":
        script = options["module"] or next(iter(typed.command), "")
        file = script if Path(script).is_file() else ""
    if noun == "job":
        is_local_script = file and is_script(_values(typed.spec))  # unlike a stored module
        return script_headers([Path(file).parent]) if is_local_script else {}
    from actors.model.project import Claim  # a job that runs once needs none of these
    from jobd.api.base.project_header import project_headers
    from jobd.files.project_identity import project_of

    return project_headers(Claim(project_of(Path(file).parent), adopts=request.adopts))


def _submit(session: Session, request: Request, spec: Any, headers: dict[str, str]) -> AcceptedJson:
    """Without a spec file, the answers to the node's question are flags."""
    spec = refreshing(spec) if request.no_cache else spec
    try:
        return submit_spec(session, spec, request.idempotency_key, request.resume, headers=headers)
    except NodeNeeded as question:
        if request.file is None:
            question.remedy = node_choices(question.nodes, "job", "flags")
        raise


def _check_pool(client: Client, typed: TypedLine) -> None:
    if isinstance(spec := typed.spec, dict) and (spec.get("placement") or {}).get("pool"):
        from jobd.cli.jobs.advice.pool_line import check_pool

        check_pool(client, typed, spec)


def _warnings_of(made: AcceptedJson, request: Request, typed: TypedLine) -> Iterator[PlaceJson]:
    """Yield the node's warnings. Without a spec file, their advice is about the command line."""
    for warning in made.get("warnings", ()):
        if request.file is None and typed.command and warning.get("code") == "line_in_cmd":
            if made.get("defined") or not request.stays:  # or else the ending has this advice
                text = "the job will take the whole line for a program's name"
                yield warning | {"text": text, "remedy": f"try `{typed.in_shell()}`"}
        else:
            yield warning


def _finish(client: Client, request: Request, ended: JobJson, stay: Stay, *, is_run: bool) -> int:
    """Print a job's ending, and return its exit code. Raises the error of a success's download."""
    code = end_job(client, ended, stay)
    if code == 0 and stay.arrival and stay.arrival.error:
        raise stay.arrival.error
    if request.form != "table" and not request.streams:
        print_one(request.form, ended, name=f"job/{ended['id']}")
    if is_run:
        mark_seen(client, ended, Ops.mark_job_seen(ended["id"]))
    return code


def _sending_flags(options: dict[str, Any]) -> list[str]:
    flag = "--workspace" if options["workspace"] else "--project"
    project = [flag, options["project"]] if options["project"] else []
    build = ["--build", options["build"]] if options["build"] else []
    return [*project, *build, *(word for path in options["send"] for word in ("--send", path))]


def _start_sweep(
    session: Session, request: Request, typed: TypedLine, options: dict[str, Any]
) -> None:
    """Submit a job for each combination. With --wait, exit as the first failure does."""
    from jobd.cli.jobs.job_batch import stay_with_all, submit_sweep

    _check_sweep(typed, request.file, options["workspace"])
    spec = refreshing(typed.spec) if request.no_cache else typed.spec
    project = _project(request, typed, options, "job")
    key = request.idempotency_key
    jobs = submit_sweep(session, spec, request.sweeps, key, request.form, headers=project)
    _warn_of_missing_files(typed)
    if request.wait:
        if options["get"]:
            note("jobctl: a sweep downloads nothing; use `jobctl job download` with an id")
        outlive_output()
        stay_with_all(session, jobs, follow=False)


def _check_sweep(typed: TypedLine, file: str | None, workspace_flag: str | None) -> None:
    """Raise Failure unless a sweep can submit this spec several times."""
    if (noun := created_noun(typed.spec)) != "job":
        raise Failure(f"--sweep submits jobs, but this creates a {noun}", exit_code=USAGE)
    values = _values(typed.spec)
    # A job that can't have a project either gets the usual refusal of its workspace.
    workspace = values.get("workspace")
    if workspace and workspace_remedy(values) == fresh_folder_remedy(values):
        from jobd.cli.jobs.advice.workspace_sweep import sweep_refusal

        beside_file = Path(file or "").parent / (workspace if isinstance(workspace, str) else "")
        folder = workspace_flag or str(beside_file)
        raise sweep_refusal(typed, values, folder, is_in_file=file is not None)


def _values(spec: Spec) -> dict[str, Any]:
    return values_of(spec) if isinstance(spec, Document) else spec


def _check_definition(noun: str, request: Request, *, is_run: bool) -> None:
    """Raise Failure unless this command line may create a schedule or a trigger."""
    if request.stays:
        command = "run -d" if is_run else "job create"
        raise Failure(
            f"this creates a {noun}, so there is no job to wait for",
            remedy=f"To save it, use `jobctl {command}`, without --wait, --follow, --interactive "
            "or --forward. To run the job once instead, add `--set trigger=null`.",
            exit_code=USAGE,
        )


def _see_end(client: Client, job_id: str, request: Request) -> tuple[JobJson, Stay]:
    """Return the finished job, after waiting, following the log or attaching the terminal."""
    if request.streams and request.form != "table":
        note("jobctl: -o has no effect on the job's output; use it with --detach or --wait alone")
    if request.interactive:
        from jobd.cli.jobs.job_exec import interact

        return interact(client, job_id), Stay(has_shown_log=True)
    return see_job_end(client, job_id, follow=request.streams, purpose=resuming(request.resume))


def _name_given(ctx: click.Context, name: str | None) -> str:
    """Return the job's name; what stands behind `--` is none."""
    if name is None and ctx.meta[ARGV]:
        raise Failure(
            "the job has no name: everything after -- is its command",
            remedy=(
                "Put a name before --, or use `jobctl run`, which names the job after the program."
            ),
            exit_code=USAGE,
        )
    if name is None:
        raise click.UsageError("Missing argument 'NAME', or -f FILE.", ctx)
    return name


def _report_made(client: Client, request: Request, made: AcceptedJson, typed: TypedLine) -> None:
    """Print a definition that was saved, or a job with which jobctl doesn't stay."""
    from jobd.cli.jobs.advice.missing_program import tagged_image_notice

    if not (defined := made.get("defined")):
        print_started(client, request.form, made, "job", resuming(request.resume))
        if _values(typed.spec).get("workspace"):
            _name_job_ahead(client, made["id"])
        if notice := tagged_image_notice(typed):
            report(notice)
        if is_watched():  # the job may well succeed, and then cron must get no mail
            _warn_of_missing_files(typed)
        return
    if request.form == "table":
        click.echo(defined)
    else:
        print_one(request.form, made, name=defined)
    noun, _, name = defined.partition("/")
    say_done(f"Saved the {noun} {name}.")
    if noun == "schedule":
        say_next_run(client, name)
    if not isinstance(typed.spec, Document):  # a file got this warning when it was settled
        _warn_of_missing_files(typed)


def _name_job_ahead(client: Client, job_id: str) -> None:
    """Say which run has the workspace, because that may be a server that never ends."""
    why = if_available(client, Ops.explain_job(job_id)) or {}
    for reason in why.get("reasons", ()):
        if reason["code"] == "workspace" and reason.get("holders"):
            note(f"jobctl: the job is {reason['message']}")


def _warn_of_missing_files(typed: TypedLine) -> None:
    """Warn at once, because jobctl won't be there to explain the failure."""
    from jobd.cli.jobs.advice.missing_files import missing_files_notice

    if notice := missing_files_notice(typed):
        report(notice)
