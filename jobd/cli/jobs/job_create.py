"""`jobctl job create` and `run`: submit jobs from flags or files."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

import click
from click.core import ParameterSource

from actors.errors import InvalidSpec, JobdError, TooLarge
from actors.limits import SPEC_BYTES
from jobd.api.base.failure import may_be_done
from jobd.cli.base.client import Client
from jobd.cli.base.complete import JOB
from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure, too_old
from jobd.cli.base.options import follow_option, wait_option
from jobd.cli.base.output import (
    note,
    note_warnings,
    output_option,
    print_one,
    rejected_spec,
)
from jobd.cli.base.session import Session, without_short_id
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.follow import follow_log, report_end, wait_for
from jobd.cli.jobs.job_batch import submit_sweep
from jobd.cli.jobs.job_exec import interact
from jobd.cli.jobs.job_files import before_get, get_after_end
from jobd.cli.jobs.job_forward import FORWARD, Forward, check_forwards, forwarding_to, listening
from jobd.cli.jobs.leaving import advising_on_signal, cancelling_on_interrupt, staying_with
from jobd.cli.jobs.missing_program import explain_missing_program
from jobd.cli.specs.docker_flags import RunCommand
from jobd.cli.specs.documents import (
    Document,
    check,
    findings,
    kind_of,
    noun_of,
    values_of,
    with_input,
)
from jobd.cli.specs.job_name import name_of
from jobd.cli.specs.job_spec import ARGV, TYPED, keys_of, make_spec, read_spec, spec_options
from jobd.cli.specs.working_directory import settle, settle_document, warn_of_local_volumes
from jobd.client.endpoints import Ops
from jobd.client.operation import mint_key
from jobd.client.retry import outlasting, without_waiting
from jobd.client.spec_changes import changed

_Spec = dict[str, Any] | Document  # from flags alone, or from a file
_NEWER_KEYS: Final = {
    "$.interactive": "interactive jobs",
    "$.dependencies": "projects for commands",
    "$.build": "image builds",
    "$.artifacts[]": "artifacts with absolute paths",
}

_RUN_EXAMPLES: Final = {
    "Run a command on any node.": "jobctl run -- uname -a",
    "Train this folder's project on a GPU, and bring the model back.": (
        "jobctl run --gpu 1 --resumable --project . --get model/ -- python train.py"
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
_SECTIONS: Final = {
    "Common options": (
        "--name --detach --project --send --get --gpu --resumable --env --image --timeout"
    ),
    "What to run": (
        "--file --build --type --module --extra --group --input --env-file --secret --set"
    ),
    "Files": "--dataset --from-job --cwd --volume",
    "Resources and placement": (
        "--cpu --memory --gpu-memory --node --pool --priority --preempt --concurrency"
    ),
    "Failures and interruptions": "--retry --checkpoint --resume",
    "When to run": "--at --delay --cron --every --timezone --on-event",
    "Many runs and cached results": (
        "--sweep --tasks --parallelism --cache --cache-version --no-cache"
    ),
    "While the job runs": "--wait --follow --notify --interactive --forward --port",
}

_OPTIONS: Final = (
    click.option("--name", help="The job's name."),
    click.option(
        "-d", "--detach", is_flag=True, help="Print the job's id and exit without waiting."
    ),
    wait_option,
    follow_option,
    click.option(
        "--interactive",
        is_flag=True,
        help="Connect your terminal or piped input to the command. Its output isn't logged.",
    ),
    click.option(
        "--forward",
        "forwards",
        type=FORWARD,
        multiple=True,
        metavar="[LOCAL:]PORT",
        help="Forward a port of this machine to a port of the job while it runs. Repeatable.",
    ),
    click.option(
        "--resume",
        type=JOB,
        metavar="JOB",
        help="Continue this finished job from its checkpoint. Other flags and a command override "
        "its spec. The old spec isn't used if you give -f, or a command for a job that isn't "
        "--resumable.",
    ),
    click.option(
        "--sweep",
        "sweeps",
        multiple=True,
        metavar="NAME=A,B",
        help="Submit a job for each value, which replaces {NAME} in the command, environment and "
        "input. Repeat it to try all combinations. Implies --detach.",
    ),
    spec_options,
    output_option,
)


class _Request(NamedTuple):
    """The flags that say how to submit a job, and what to do until it ends."""

    file: str | None
    idempotency_key: str | None
    no_cache: bool
    resume: str | None
    sweeps: tuple[str, ...]
    detach: bool
    wait: bool
    follow: bool
    interactive: bool
    forwards: tuple[Forward, ...]
    form: str

    @property
    def stays(self) -> bool:
        """Whether a flag asks jobctl to stay until the job ends."""
        return self.wait or self.follow or self.interactive or bool(self.forwards)

    @property
    def streams(self) -> bool:
        """Whether the job's output goes to jobctl's stdout."""
        return self.follow or self.interactive or (self.stays and not self.wait)


def _shared_options(command: Callable[..., None]) -> Callable[..., None]:
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


def _whole_command(
    ctx: click.Context, _argument: click.Parameter, words: tuple[str, ...]
) -> tuple[str, ...]:
    """Return the command's words. With --name, they begin in the place of NAME."""
    first = ctx.params.get("first")
    is_named = isinstance(ctx.params.get("name"), str)
    return (first, *words) if is_named and isinstance(first, str) else words


@click.command(cls=RunCommand, examples=_CREATE_EXAMPLES, sections=_SECTIONS)
@click.argument("first", required=False, metavar="[NAME]")
@click.argument("words", nargs=-1, callback=_whole_command, metavar="[COMMAND | -- ARGV… | IMAGE]")
@_shared_options
@click.pass_context
def create(
    ctx: click.Context, /, first: str | None, words: Sequence[str], name: str | None, **options: Any
) -> None:
    """Create a job.

    A command given as one string with spaces runs in `sh -c`. Arguments after `--` are passed to
    the program unchanged. With --cron or --every, this creates a schedule called NAME. With
    --on-event, it creates a trigger.

    The flags are those of `jobctl run`, but --detach is the default, and Ctrl-C cancels only an
    interactive job. With --name, leave out NAME.
    """
    session, request = ctx.ensure_object(Session), _take_request(ctx, options)
    options["node"] = without_short_id(session, options["node"])
    spec: _Spec
    if _inherits(session, request, words or ctx.meta[ARGV]):
        spec = _resumed(ctx, name or first, words, ctx.meta[ARGV], request, options)
    elif request.file is None:
        name = _name_given(ctx, first if name is None else name)
        spec = _spec_of(name, words, ctx.meta[ARGV], request, options)
    else:
        spec = _spec_in(request.file, name, request, options)
    if ended := _start(session, request, spec, options, is_run=False):
        raise SystemExit(report_end(ended, was_followed=request.streams))


@click.command(
    cls=RunCommand,
    examples=_RUN_EXAMPLES,
    sections=_SECTIONS,
    context_settings={"allow_interspersed_args": False},
)
@click.argument("words", nargs=-1, metavar="[--] CMD…")
@_shared_options
@click.pass_context
def run(ctx: click.Context, /, words: Sequence[str], name: str | None, **options: Any) -> None:
    """Run a command as a job and stream its output.

    jobctl exits with the job's exit code. Press Ctrl-C to cancel the job. Press it again to exit
    without waiting for the job to stop.

    Without --name, the job is named after its script or program, and a --resumable job after its
    make target. To create a schedule or a trigger with --cron, --every or --on-event, add -d and
    --name.
    """
    session, request = ctx.ensure_object(Session), _take_request(ctx, options)
    if not (request.detach or request.stays or request.sweeps):
        request = request._replace(follow=True)
    options["node"] = without_short_id(session, options["node"])
    argv = ctx.meta[ARGV]
    has_image = options["image"] is not None or options["build"] is not None
    if not has_image and options["type_"] == "container" and words:
        options["image"], *words = words
    if words and argv is not None:  # the command had begun, so these dashes are its own
        words, argv = (*words, "--", *argv), None
    spec: _Spec
    if _inherits(session, request, words or argv):
        spec = _resumed(ctx, name, words, argv, request, options)
    elif request.file is None:
        spec = _spec_to_run(name, words, argv, request, options)
    else:
        spec = _spec_in(request.file, name, request, options)
    if ended := _start(session, request, spec, options, is_run=True):
        try:
            raise SystemExit(report_end(ended, was_followed=request.streams))
        finally:
            if ended["state"] in ("failed", "expired"):
                with suppress(JobdError), without_waiting():  # else it is merely listed too
                    session.client.call(Ops.mark_job_seen(ended["id"]))
            if ended["state"] == "failed":
                from jobd.cli.jobs.missing_packages import explain_missing_packages

                if not explain_missing_packages(session.client, ended, ctx.meta[TYPED]):
                    explain_missing_program(session, words or argv or [""], ended)


def _take_request(ctx: click.Context, options: dict[str, Any]) -> _Request:
    """Remove the request's flags from `options`, and return them. Raises Failure for a conflict."""
    request = _Request(*map(options.pop, _Request._fields))
    options["checkpoint"] |= request.resume is not None
    if request.detach and request.stays:
        raise Failure(
            "--detach can't be combined with --wait, --follow, --interactive or --forward",
            remedy="Return to the job later, with `jobctl job wait`, `logs`, `exec` or `forward`.",
            exit_code=USAGE,
        )
    if request.sweeps and (request.stays or request.resume):
        raise Failure(
            "--sweep can't be combined with --wait, --follow, --interactive, --forward or --resume",
            remedy="Those flags are for a single job. Check on a sweep with `jobctl job compare`.",
            exit_code=USAGE,
        )
    if options["build"] is not None:
        _check_build(options)
    if request.file is not None:
        _check_no_program(ctx, request.file)
    if request.file == "-" and (request.interactive or "@-" in options["inputs"]):
        raise Failure(
            "`-f -` reads the spec from stdin, so --interactive and `--input @-` would get nothing",
            remedy="Put the spec in a file.",
            exit_code=USAGE,
        )
    session = ctx.ensure_object(Session)
    beside_file = [Path(request.file).parent] if request.file else []
    sent_folder = options["project"] or options["build"]
    places = [sent_folder] if sent_folder else [Path(), *beside_file]
    options["from_jobs"] = [session.source_job(each, places) for each in options["from_jobs"]]
    if request.resume is None:
        return request
    job_id = session.one_job(request.resume, ended=True, resume_in=places)
    return request._replace(resume=job_id)


def _check_build(options: dict[str, Any]) -> None:
    """Raise Failure if another flag contradicts --build."""
    is_other_type = options["type_"] not in ("command", "container")
    if options["image"] or options["module"] or is_other_type:
        raise Failure(
            "--build can't be combined with --image, --module or another job type",
            remedy="Leave out the other flag. JobD names the image that it builds.",
            exit_code=USAGE,
        )


def _start(
    session: Session, request: _Request, spec: _Spec, options: dict[str, Any], *, is_run: bool
) -> dict[str, Any] | None:
    """Submit a spec. Return the finished job, if jobctl stays with it."""
    if volumes := [*options["volumes"], *options["docker_keys"].get("volumes", ())]:
        placement = {"node": options["node"], "pool": options["pool"]}
        warn_of_local_volumes(session, {"volumes": volumes, "placement": placement})
    if request.sweeps:
        if (noun := _noun_of(spec)) != "job":
            raise Failure(f"--sweep submits jobs, but this creates a {noun}", exit_code=USAGE)
        spec = _refreshing(spec) if request.no_cache else spec
        submit_sweep(session, spec, request.sweeps, request.idempotency_key, request.form)
        return None
    session.resumed = request.resume or ""
    before = before_get(options["get"] if request.stays else ())
    with ExitStack() as stack:
        if is_run or request.stays:
            outlive_output()
        if is_run:
            stack.enter_context(outlasting())
        if request.stays and is_run:
            spec = _without_manual_trigger(spec)
        listeners = []
        if request.forwards:
            values = values_of(spec) if isinstance(spec, Document) else spec
            listeners = stack.enter_context(listening(session.client, values, request.forwards))
        if isinstance(spec, Document):
            spec = settle_document(session, spec)
        else:
            spec = settle(session, spec, Path.cwd())
        if (noun := _noun_of(spec)) != "job":
            _check_definition(noun, request, is_run=is_run)
        made = submit_spec(
            session,
            _refreshing(spec) if request.no_cache else spec,
            request.idempotency_key,
            request.resume,
        )
        note_warnings(None, made.get("warnings", ()))
        if made.get("defined") or not request.stays:
            _print_made(request.form, made)
            return None
        client, job_id = session.client, made["id"]
        stack.enter_context(staying_with(job_id, has_artifacts=before is not None))
        if is_run or request.interactive:
            stack.enter_context(cancelling_on_interrupt(client, job_id))
        stack.enter_context(forwarding_to(client, job_id, listeners))
        ended = _see_end(client, job_id, request)
    get_after_end(client, ended, before, _sending_flags(options))
    if request.form != "table" and not request.streams:
        print_one(request.form, ended, name=f"job/{job_id}")
    return ended


def _sending_flags(options: dict[str, Any]) -> list[str]:
    project = ["--project", options["project"]] if options["project"] else []
    build = ["--build", options["build"]] if options["build"] else []
    return [*project, *build, *(word for path in options["send"] for word in ("--send", path))]


def _spec_to_run(
    name: str | None,
    words: Sequence[str],
    argv: Sequence[str] | None,
    request: _Request,
    options: dict[str, Any],
) -> dict[str, Any]:
    """Return the spec that the arguments of `jobctl run` describe. Raises Failure."""
    guessed = None
    if name is None:
        source = options["image"] or options["module"] or ""
        if options["build"]:
            source = Path(options["build"]).resolve().name
        command = words or argv or [source.rpartition("/")[2].partition(":")[0]]
        name = guessed = name_of(command, is_resumable=options["resumable"])
    spec = _spec_of(name, words, argv, request, options)
    # A guessed name, such as `python`, could replace an unrelated schedule.
    if (noun := _noun_of(spec)) != "job" and spec["name"] == guessed:
        raise Failure(
            f"this creates a {noun}, which needs a name",
            remedy="Begin the command with `jobctl run -d --name NAME`.",
            exit_code=USAGE,
        )
    return spec


def _spec_of(
    name: str,
    words: Sequence[str],
    argv: Sequence[str] | None,
    request: _Request,
    options: dict[str, Any],
) -> dict[str, Any]:
    """Return the spec that a command and its flags describe. Raises Failure."""
    return _completed(make_spec(name, words, argv, **options), request, options)


def _inherits(session: Session, request: _Request, command: Sequence[str] | None) -> bool:
    """Return whether the job starts from the spec of the job that it resumes."""
    if request.resume is None or request.file is not None:
        return False
    if not command:
        return True
    old = session.client.call(Ops.get_job(request.resume))["spec"]
    return bool(old.get("checkpoint", {}).get("folder"))


def _resumed(
    ctx: click.Context,
    name: str | None,
    words: Sequence[str],
    argv: Sequence[str] | None,
    request: _Request,
    options: dict[str, Any],
) -> dict[str, Any]:
    """Return the old job's spec as the arguments change it, and add its artifacts to --get."""
    from jobd.cli.specs.resumed_spec import resumed_spec
    from jobd.files.local_paths import artifact_paths

    assert request.resume is not None, "only a resume inherits"
    if ctx.get_parameter_source("type_") is ParameterSource.DEFAULT:
        options["type_"] = None
    ctx.ensure_object(Session).inherits_code = not (words or argv or options["module"])
    spec = resumed_spec(ctx.ensure_object(Session).client, request.resume, words, argv, options)
    spec = _completed(spec | ({"name": name} if name else {}), request, options)
    options["get"] = artifact_paths(spec)
    return spec


def _completed(spec: dict[str, Any], request: _Request, options: dict[str, Any]) -> dict[str, Any]:
    """Return a spec with the keys that the request needs. Raises Failure."""
    # Large code has yet to become a file, so only the node can check its spec.
    if options["settings"] and len(text := json.dumps(spec).encode()) <= SPEC_BYTES:
        check([Document("--set", 0, text)], warns=False)
    interactive = {"interactive": True} if request.interactive else {}
    return changed(spec, interactive | _forwarded_ports(spec, request.forwards))


def _spec_in(file: str, name: str | None, request: _Request, options: dict[str, Any]) -> Document:
    """Return the spec of a file, as the flags change it. Raises Failure."""
    from jobd.cli.specs.overrides import overridden

    document = Document(file, 1, read_spec(file))
    _noun_of(document)  # refuses other kinds of specs
    own = {"name": name, "image": options["image"], "interactive": request.interactive or None}
    document = with_input(document, options["inputs"])
    keys = keys_of(options | {"inputs": ()})
    keys |= {key: value for key, value in own.items() if value is not None}
    if keys or options["settings"]:
        document = overridden(document, keys, options["settings"])
    if request.forwards:
        check([document], warns=False)
        if ports := _forwarded_ports(values_of(document), request.forwards):
            document = overridden(document, ports)
    return document


def _refreshing(spec: _Spec) -> _Spec:
    """Return a spec whose job runs even if its result is cached. Raises Failure."""
    if (noun := _noun_of(spec)) != "job":
        raise Failure(f"--no-cache applies to one job, but this creates a {noun}", exit_code=USAGE)
    if isinstance(spec, dict):
        return changed(spec, {"cache": {"refresh": True}}) if "cache" in spec else spec
    from jobd.cli.specs.overrides import overridden

    check([spec], warns=False)  # while its lines are those of the file
    return overridden(spec, {"cache": {"refresh": True}}) if values_of(spec).get("cache") else spec


def _without_manual_trigger(spec: _Spec) -> _Spec:
    """Return the spec of a job that starts now, if its file would only save that job."""
    if isinstance(spec, dict) or _noun_of(spec) != "trigger":
        return spec
    if values_of(spec)["trigger"] != "manual":
        return spec
    from jobd.cli.specs.overrides import overridden

    check([spec], warns=False)  # while its lines are those of the file
    return overridden(spec, {}, ["trigger=null"])


def _check_definition(noun: str, request: _Request, *, is_run: bool) -> None:
    """Raise Failure unless this command line may create a schedule or a trigger."""
    if request.stays:
        command = "run -d" if is_run else "job create"
        raise Failure(
            f"this creates a {noun}, so there is no job to wait for",
            remedy=f"To save it, use `jobctl {command}`, without --wait, --follow, --interactive "
            "or --forward. To run the job once instead, add `--set trigger=null`.",
            exit_code=USAGE,
        )


def _forwarded_ports(spec: dict[str, Any], forwards: Sequence[Forward]) -> dict[str, list[str]]:
    """Return the `ports` that a container must add for these forwards. Raises Failure."""
    check_forwards(spec, forwards)
    if not forwards or spec["type"] != "container" or spec.get("network") == "host":
        return {}
    from actors.core.supervisor.published_port import published_port

    published = {published_port(str(each)).inside for each in spec.get("ports") or ()}
    return {"ports": sorted({str(f.port) for f in forwards if f"{f.port}/tcp" not in published})}


def _see_end(client: Client, job_id: str, request: _Request) -> dict[str, Any]:
    """Return the finished job, after waiting, following the log or attaching the terminal."""
    if not request.streams:
        return wait_for(client, job_id)
    if request.form != "table":
        note("jobctl: -o has no effect on the job's output; use it with --detach or --wait alone")
    if request.interactive:
        return interact(client, job_id)
    return follow_log(client, job_id, attempt=1)


def _check_no_program(ctx: click.Context, file: str) -> None:
    """Raise Failure if the command line says what to run, as the file does too."""
    sources = map(ctx.get_parameter_source, ("first", "words", "type_", "module"))
    if ctx.meta[ARGV] or ParameterSource.COMMANDLINE in sources:
        command = "run" if ctx.command is run else "job create"
        raise Failure(
            "the file says what to run, so -f can't be combined with arguments, -t or --module",
            remedy=f"Use `jobctl {command} -f {shlex.quote(file)}`. To rename the job, add --name.",
            exit_code=USAGE,
        )


def _noun_of(spec: _Spec) -> str:
    """Return whether a job's spec creates a job, a schedule or a trigger.

    Raises Failure for another kind of spec.
    """
    if isinstance(spec, dict) and "trigger" not in spec:
        return "job"  # without loading the spec reader
    document = _as_document(spec)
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


def _as_document(spec: _Spec) -> Document:
    return spec if isinstance(spec, Document) else Document("-", 1, json.dumps(spec).encode())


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


def _print_made(form: str, made: dict[str, Any]) -> None:
    if form == "table":
        click.echo(made.get("defined") or made["id"])
    else:
        print_one(form, made, name=made.get("defined") or f"job/{made['id']}")


def submit_spec(
    session: Session, spec: _Spec, key: str | None, resumes: str | None, retry_of: str | None = None
) -> dict[str, Any]:
    """Submit a spec whose files have been sent, and return the response. Raises Failure."""
    body, key = spec.text if isinstance(spec, Document) else spec, mint_key(key)
    advice = (
        "jobctl: the job may have been created; `jobctl job list` shows whether it was",
        f"  Repeat the command with `--idempotency-key {shlex.quote(key)}` to continue without "
        "creating a second job.",
    )
    try:
        with advising_on_signal(advice):
            request = Ops.submit_job(body=body, resume=resumes, retry_of=retry_of)
            return dict(session.client.call(request.with_key(key)))
    except InvalidSpec as error:
        keys = (re.sub(r"\[\d+\]", "[]", problem.path) for problem in error.problems)
        newer = [_NEWER_KEYS[key] for key in keys if key in _NEWER_KEYS]
        if newer and not findings(_as_document(spec))[0]:  # this release would accept it
            raise too_old(newer[0]) from None
        file = spec.file if isinstance(spec, Document) and spec.line else None
        raise rejected_spec(file, error) from None
    except JobdError as error:
        if may_be_done(error):
            note(*advice)
        raise
