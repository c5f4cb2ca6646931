"""Start a saved job or a pipeline by its name, whatever its trigger."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import click

from actors.errors import NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.complete import BY_KIND, DEFINITION
from jobd.cli.base.failure import USAGE, Failure, too_old
from jobd.cli.base.given_input import input_key
from jobd.cli.base.options import follow_option, input_option, wait_option
from jobd.cli.base.output import note, output_option
from jobd.cli.base.session import Session, pass_session
from jobd.cli.pipelines.run_request import run_inputs, run_request
from jobd.cli.pipelines.starting import start
from jobd.cli.specs.documents import as_single_job
from jobd.cli.specs.job_spec import pairs
from jobd.cli.verbs.definitions import parts_to_start, split_kind
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation
from jobd.client.sent_again import sent_paths

_REQUESTS: Final = {"trigger": Ops.fire_trigger, "schedule": Ops.fire_schedule}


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


def start_command(verb: str, text: str, group: str = "") -> click.Command:
    """Return the command that starts a definition now, for a group or for the top level."""

    @click.command(
        verb,
        cls=_ArgumentsAfterDashes,
        help=f"{text}\n\nThe flags change only this run. ARGS, after `--`, replace a job's "
        "arguments, or a container's `command`. A pipeline takes only --input.",
    )
    @click.argument("name", type=BY_KIND.get(group, DEFINITION))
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
    def command(session: Session, /, name: str, inputs: tuple[str, ...], **options: Any) -> None:
        variables, args = pairs("--env", options.pop("env")) or None, options.pop("args") or None
        given = {"environment": variables, "args": args, "tasks": options.pop("tasks")}
        changes = {key: value for key, value in given.items() if value is not None}
        client, key = session.client, options.pop("idempotency_key")
        parts = parts_to_start(client, name, group)
        _, name = split_kind(name)
        for noun, found in parts:
            kind, request = _request(client, noun, name, found, inputs, changes)
            try:
                start(client, kind, request.with_key(key), **options)
                return
            except NotFound:
                if found is not None or noun == parts[-1][0]:
                    raise
            except SystemExit as end:
                if end.code and kind == "job" and found and sent_paths(found["spec"] or {}):
                    note(
                        f"jobctl: the {noun} keeps the files that were sent when you saved it",
                        "  If you have edited them, repeat its `jobctl job create` or `apply`.",
                    )
                raise

    return command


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
        if target not in ("", name) and found and "paused" in found:  # 0.6.0 or later
            # Only a run that goes through the trigger can later be found by the trigger's name.
            return "run", Ops.fire_trigger(name, body={"input": run_inputs(client, target, inputs)})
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
    return "job", _REQUESTS[noun](name, body=body)


def schedule_input(client: Client, name: str, inputs: Sequence[str]) -> dict[str, Any]:
    """Return the key that --input gives a request to a schedule."""
    found = parts_to_start(client, name, "schedule")[0][1] if inputs else None
    if found is None or found["starts"] == "job":
        return input_key(inputs, found and found["spec"])
    return {"input": run_inputs(client, name, inputs)}
