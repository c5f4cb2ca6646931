"""The command that starts a saved job, a schedule or a pipeline, with changes for that run."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import click

from actors.errors import Forbidden, JobdError, NotFound
from jobd.api.base.exchange import ApiReply
from jobd.cli.base.complete import BY_KIND, DEFINITION
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import read_input
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import (
    ArgumentsAfterDashes,
    follow_option,
    input_option,
    no_cache_option,
    wait_option,
)
from jobd.cli.base.output import output_option
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.stdio import outlive_output
from jobd.cli.pipelines.run_request import check_scheduled_inputs, run_inputs, with_numbers_as_typed
from jobd.cli.pipelines.starting import after_start
from jobd.cli.specs.job_spec import pairs
from jobd.cli.specs.working_directory import with_sent_files
from jobd.cli.verbs.definitions import parts_to_start, split_kind
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation, as_it_is

# The kind of a definition with its details, which are None if the token may not read them.
Candidate = tuple[str, dict[str, Any] | None]

_FIRE: Final = {"trigger": Ops.fire_trigger, "schedule": Ops.fire_schedule}
_CHANGES_OF_JOB: Final = (
    click.argument("args", nargs=-1, metavar="[-- ARGS…]"),
    click.option(
        "-e", "--env", multiple=True, metavar="K=V", help="Set an environment variable. Repeatable."
    ),
    click.option(
        "--send",
        multiple=True,
        metavar="PATH",
        help="Add this file or folder to the saved files, or replace its saved copy. Repeatable.",
    ),
    click.option("--tasks", type=int, help="Split the job into this many numbered tasks."),
    click.option("--pool", metavar="NAME", help="Run the job in this pool."),
)
_ABOUT_CHANGES: Final = (
    "The flags change only this run and its retries. ARGS, after `--`, replace a job's arguments, "
    "or a container's `command`. A pipeline takes only --input and --no-cache. "
)


def add_start(group: KindGroup, verb: str, text: str) -> None:
    """Add `jobctl start` to a group, under the name `verb`."""
    group.add_copy(start_command(verb, text, str(group.name)), "start")


def start_command(verb: str, text: str, group: str = "") -> click.Command:
    """Return the command that starts a definition now, for a group or for the top level."""
    takes_jobs = group != "pipeline"

    def own_options(function: Callable[..., None]) -> Callable[..., None]:
        for option in reversed((*(_CHANGES_OF_JOB if takes_jobs else ()), no_cache_option)):
            function = option(function)
        return function

    @click.command(
        verb,
        cls=ArgumentsAfterDashes,
        help=f"{text}\n\n{_ABOUT_CHANGES if takes_jobs else ''}The run's date and inputs are "
        "printed on stderr.",
    )
    @click.argument("name", type=BY_KIND.get(group, DEFINITION))
    @input_option
    @own_options
    @wait_option
    @follow_option
    @click.option(
        "--idempotency-key",
        metavar="KEY",
        help="Repeating the command with the same key within 24 hours doesn't start a second run.",
    )
    @output_option
    @pass_session
    def command(
        session: Session, /, name: str, wait: bool, follow: bool, form: str, **flags: Any
    ) -> None:
        _, bare_name = split_kind(name)
        start = _Start(session, bare_name, group, **flags)
        if wait or follow:
            outlive_output()
        kind, reply = start.first_of(parts_to_start(session.client, name, group))
        after_start(session.client, kind, reply, wait=wait, follow=follow, form=form)

    return command


class _Start(NamedTuple):
    """Turns the command's flags into the request that suits a definition."""

    session: Session
    name: str
    group: str
    inputs: tuple[str, ...]
    idempotency_key: str | None
    args: tuple[str, ...] = ()
    env: tuple[str, ...] = ()
    send: tuple[str, ...] = ()
    tasks: int | None = None
    pool: str | None = None
    no_cache: bool = False

    @property
    def changes_spec(self) -> bool:
        return bool(self.args or self.env or self.send or self.pool) or self.tasks is not None

    def first_of(self, candidates: Sequence[Candidate]) -> tuple[str, ApiReply]:
        """Start the first candidate that exists for this token. Its work is a `job` or a `run`."""
        errors: dict[str, JobdError] = {}
        for noun, found in candidates:
            if errors and noun == "pipeline" and self.changes_spec:
                continue  # it would refuse the flags, and so hide the real error
            try:
                return self._start(noun, found)
            except (Forbidden, NotFound) as error:
                errors[noun] = error
        # Only the trigger's error tells a narrow token why it can't start a saved job.
        raise errors.get("trigger", errors[candidates[0][0]])

    def _start(self, noun: str, found: dict[str, Any] | None) -> tuple[str, ApiReply]:
        if noun == "pipeline":
            return "run", self._start_pipeline(noun, self.name)
        if self.no_cache:  # only a pipeline's own route takes that
            if found and found["starts"] not in ("pipeline", f"pipeline/{self.name}"):
                cause = f"--no-cache applies to pipelines, and {self.name} isn't one"
                raise Failure(cause, exit_code=USAGE)
            return "run", self._start_pipeline("pipeline", self.name)
        if found is None:
            return "job", self._start_job(noun, {})
        kind, _, target = (found["starts"] or "").partition("/")
        if kind == "pipeline":
            # A trigger with a name of its own later finds only the runs that went through it.
            if noun == "trigger" and target == self.name:
                noun = "pipeline"
            return "run", self._start_pipeline(noun, target or self.name)
        if not kind or found.get("serve"):
            cause = f"the trigger {self.name} has no job that can run by itself"
            raise Failure(cause, remedy="Send it a request.", exit_code=USAGE)
        return "job", self._start_job(noun, found["spec"] or {})

    def _start_pipeline(self, noun: str, pipeline: str) -> ApiReply:
        client = self.session.client
        if self.pool:
            line = f"jobctl apply --pool {self.pool} -f FILE"
            cause = f"{self.name} is a pipeline, whose steps get their pool when you save it"
            raise Failure(cause, remedy=f"Run `{line}`, and then start it.", exit_code=USAGE)
        if self.changes_spec:
            raise Failure(f"{self.name} is a pipeline, so it takes only --input", exit_code=USAGE)
        inputs = run_inputs(client, pipeline, self.inputs)
        if noun != "pipeline":
            given = with_numbers_as_typed({"input": inputs} if self.inputs else {})
            return self._call(_FIRE[noun](self.name, body=given))
        if self.group or self.no_cache:  # otherwise the schedule would have started the run
            check_scheduled_inputs(client, pipeline, inputs, no_cache=self.no_cache)
        body = {"inputs": inputs} | ({"no_cache": True} if self.no_cache else {})
        return self._call(Ops.trigger_pipeline(pipeline, body=with_numbers_as_typed(body)))

    def _start_job(self, noun: str, spec: dict[str, Any]) -> ApiReply:
        """`spec` is empty if the token may not read it."""
        changes = self._changes(spec)
        if self.inputs:
            own_keys = read_input(self.inputs, None, spec.get("input_schema"))
            changes |= {"input": own_keys, "merge_input": True}  # which 0.9.0 doesn't assume
        return self._call(_FIRE[noun](self.name, body=changes))

    def _changes(self, spec: dict[str, Any]) -> dict[str, Any]:
        changes: dict[str, Any] = {}
        if self.env:
            changes["environment"] = pairs("--env", self.env)
        if self.args:
            changes["args"] = self.args
        if self.tasks is not None:
            changes["tasks"] = self.tasks
        if self.pool:
            changes["pool"] = self.pool
        if self.send:
            from jobd.client.resuming import files_to_send  # it loads the code for files

            local = self.session.client.run(files_to_send(spec, self.send))
            job = {"type": spec.get("type", "command"), "files": local}
            changes["files"] = with_sent_files(self.session, job, Path())["files"]
        return changes

    def _call(self, request: Operation[Any]) -> ApiReply:
        return self.session.client.call(request.with_key(self.idempotency_key).reading(as_it_is))
