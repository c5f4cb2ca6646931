"""Run, pause and resume a saved job or a pipeline by its name, whatever its trigger."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import click

from actors.errors import Forbidden, NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.complete import BY_KIND
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure, too_old
from jobd.cli.base.given_input import input_key
from jobd.cli.base.options import follow_option, input_option, wait_option
from jobd.cli.base.output import note, output_option
from jobd.cli.base.session import Session, pass_session
from jobd.cli.pipelines.run_request import run_inputs, run_request
from jobd.cli.pipelines.starting import start
from jobd.cli.specs.documents import as_single_job
from jobd.cli.specs.job_spec import pairs
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.operation import Operation
from jobd.client.sent_again import sent_paths

# Where the commands of a group look for a name, in this order.
_NOUNS: Final = {
    "trigger": ("trigger", "schedule", "pipeline"),
    "schedule": ("schedule",),
    "pipeline": ("pipeline",),
}
_REQUESTS: Final = {
    "trigger": {"fire": Ops.fire_trigger, "pause": Ops.pause_trigger, "resume": Ops.resume_trigger},
    "schedule": {
        "fire": Ops.fire_schedule,
        "pause": Ops.pause_schedule,
        "resume": Ops.resume_schedule,
    },
}


class _ArgumentsAfterDashes(click.Command):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Refuse a stray word, which would silently replace the job's arguments."""
        after = args[args.index("--") + 1 :] if "--" in args else []
        left = super().parse_args(ctx, args)
        if (
            len(words := list(ctx.params.get("args") or ())) > len(after)
            and not ctx.resilient_parsing
        ):
            ctx.fail(f"Got unexpected extra argument ({words[0]}). A job's arguments follow `--`.")
        return left


def add_run(group: click.Group, verb: str, text: str) -> None:
    """Add the command that starts a definition now."""
    nouns = _NOUNS[str(group.name)]

    @group.command(
        verb,
        cls=_ArgumentsAfterDashes,
        help=f"{text}\n\nThe flags change only this run. ARGS, after `--`, replace a job's "
        "arguments, or a container's `command`. A pipeline takes only --input.",
    )
    @click.argument("name", type=BY_KIND[nouns[0]])
    @click.argument("args", nargs=-1, metavar="[-- ARGS…]")
    @input_option
    @click.option(
        "-e", "--env", multiple=True, metavar="K=V", help="Set an environment variable. Repeatable."
    )
    @click.option("--tasks", type=int, help="Split the job into this many numbered tasks.")
    @wait_option
    @follow_option
    @click.option(
        "--idempotency-key",
        metavar="KEY",
        help="Repeating the command with the same key within 24 hours doesn't start a second job.",
    )
    @output_option
    @pass_session
    def _(session: Session, /, name: str, inputs: tuple[str, ...], **options: Any) -> None:
        variables, args = pairs("--env", options.pop("env")) or None, options.pop("args") or None
        given = {"environment": variables, "args": args, "tasks": options.pop("tasks")}
        changes = {key: value for key, value in given.items() if value is not None}
        client, key = session.client, options.pop("idempotency_key")
        for noun, found in _candidates(client, name, nouns):
            kind, request = _request(client, noun, name, found, inputs, changes)
            try:
                start(client, kind, request.with_key(key), **options)
                return
            except NotFound:
                if found is not None or noun == nouns[-1]:
                    raise
            except SystemExit as end:
                if end.code and kind == "job" and found and sent_paths(found["spec"] or {}):
                    note(
                        f"jobctl: the {noun} keeps the files that were sent when you saved it",
                        "  If you have edited them, repeat its `jobctl job create` or `apply`.",
                    )
                raise


def _candidates(
    client: Client, name: str, nouns: Sequence[str]
) -> Sequence[tuple[str, dict[str, Any] | None]]:
    """Return the definition of a name, or each kind if the token may only run it."""
    try:
        return [_find(client, name, nouns)]
    except Forbidden:
        return [(noun, None) for noun in nouns]


def _find(client: Client, name: str, nouns: Sequence[str]) -> tuple[str, dict[str, Any]]:
    if len(nouns) == 1:
        return nouns[0], client.call(endpoint_named(f"get_{nouns[0]}")(name))
    for noun in nouns:
        if found := client.find(endpoint_named(f"get_{noun}")(name)):
            return noun, found
    raise Failure(
        f"there is no trigger, schedule or pipeline {name}",
        remedy="To save a job, give its spec `trigger: manual`, and use `jobctl apply`. "
        "`jobctl trigger list` lists the saved jobs and other triggers.",
        exit_code=NOT_FOUND,
    )


def _request(
    client: Client,
    noun: str,
    name: str,
    found: dict[str, Any] | None,
    inputs: Sequence[str],
    changes: dict[str, Any],
) -> tuple[str, Operation[Any]]:
    """Return whether a definition starts a job or a run, and the request for that."""
    starts = noun if noun == "pipeline" else found["starts"] or "" if found else "job"
    kind, _, target = starts.partition("/")
    if kind == "pipeline":
        if changes:
            raise Failure(f"{name} is a pipeline, so it takes only --input", exit_code=USAGE)
        if noun != "schedule":
            return "run", run_request(client, target or name, inputs)
        return "run", Ops.fire_schedule(name, body=schedule_input(client, name, inputs))
    if found and (not kind or found.get("serve")):
        cause = f"the trigger {name} has no job that can run by itself"
        raise Failure(cause, remedy="Send it a request.", exit_code=USAGE)
    if noun == "trigger" and found and "paused" not in found:  # a node before 0.6.0
        if changes:
            raise too_old("changes for one run")
        source = client.call(Ops.get_trigger_source(name))["source"]
        return "job", Ops.submit_job(body=as_single_job(source, inputs), trigger=name)
    body = input_key(inputs, found and found["spec"]) | changes
    return "job", _REQUESTS[noun]["fire"](name, body=body)


def schedule_input(client: Client, name: str, inputs: Sequence[str]) -> dict[str, Any]:
    """Return the key that --input gives a request to a schedule."""
    found = _candidates(client, name, ("schedule",))[0][1] if inputs else None
    if found is None or found["starts"] == "job":
        return input_key(inputs, found and found["spec"])
    return {"input": run_inputs(client, name, inputs)}


def add_pause_and_resume(group: click.Group, pause_text: str, resume_text: str) -> None:
    """Add `pause` and `resume`."""
    nouns = _NOUNS[str(group.name)]
    for verb, text in (("pause", pause_text), ("resume", resume_text)):

        @group.command(verb, help=text)
        @click.argument("name", type=BY_KIND[nouns[0]])
        @pass_session
        def _(session: Session, name: str, verb: str = verb) -> None:
            for noun, found in _starters(session.client, name, nouns):
                session.client.call(_REQUESTS[noun][verb](name))
                note(f"{noun}/{name} {verb}d{_effect(verb, found or {})}")


def _starters(
    client: Client, name: str, nouns: Sequence[str]
) -> list[tuple[str, dict[str, Any] | None]]:
    """Return the schedule or trigger of a name. A pipeline may have both. Raises Failure."""
    noun, found = _candidates(client, name, nouns)[0]
    if noun != "pipeline":
        return [(noun, found)]
    own = [(e, client.find(endpoint_named(f"get_{e}")(name))) for e in ("schedule", "trigger")]
    if own := [each for each in own if each[1] and each[1]["starts"] in (noun, f"{noun}/{name}")]:
        return own
    raise Failure(
        f"the pipeline {name} has no schedule or trigger of its own, so it runs only on request",
        remedy=f"To stop a run, use `jobctl pipeline cancel {name}`.",
        exit_code=USAGE,
    )


def _effect(verb: str, trigger: dict[str, Any]) -> str:
    """Say what happens to the events or requests that arrive during a pause."""
    if not trigger.get("kind") or trigger.get("stream") or trigger.get("serve"):
        return ""
    if trigger.get("manual"):
        return ": until you resume it, only retries can start it" * (verb == "pause")
    if trigger["webhook"]:
        return ": requests get the status 503 until you resume it" * (verb == "pause")
    if verb == "pause":
        return ": its events are skipped and counted, and won't run when you resume it"
    return f": it has skipped {trigger['skipped']} events in all" * bool(trigger.get("skipped"))
