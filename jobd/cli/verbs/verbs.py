"""`jobctl get`, `logs`, `wait`, `retry` and `cancel`, for any kind and in each kind's group."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Sequence
from inspect import getdoc
from itertools import groupby
from typing import Any, Final

import click
from click.core import ParameterSource

from jobd.cli.base.complete import BY_KIND, TARGET
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.ending import naming_in_warnings
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure
from jobd.cli.base.job_lookup import whole_broadcast, with_sweep
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import (
    ArgumentsAfterDashes,
    follow_option,
    input_option,
    no_cache_option,
    wait_option,
)
from jobd.cli.base.output import UNIT_MS, output_option, print_one, warned_codes
from jobd.cli.base.questions import use_option
from jobd.cli.base.session import Session, Target
from jobd.cli.base.since import SINCE
from jobd.cli.base.stdio import outlive_output
from jobd.cli.base.watch import watch_option
from jobd.cli.verbs.kinds import DEFINITIONS, KINDS, WORK, doer, verbs_of
from jobd.cli.verbs.targets import find_target
from jobd.client.endpoints import Ops


class _Seconds(click.ParamType[float]):
    """A number of seconds, or 30s, 5m, 1h."""

    name = "duration"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        """Return seconds."""
        parts = re.fullmatch(r"([0-9]+(?:\.[0-9]+)?)(ms|s|m|h|d|)", str(value))
        if parts is None:
            self.fail(f"{value!r} is not a duration such as 30s or 5m", param, ctx)
        return float(parts[1]) * (UNIT_MS[parts[2] or "s"] / 1000)


def _flag(*names: str, text: str) -> Callable[[click.Command], click.Command]:
    return click.option(*names, is_flag=True, help=text)


# The options of each verb, after the kinds to which they apply.
_OPTIONS: Final[dict[str, Sequence[tuple[Sequence[str], Callable[[click.Command], Any]]]]] = {
    "get": (
        ((*WORK, "node"), watch_option),
        (
            ("broadcast",),
            click.option("--wait", is_flag=True, hidden=True, help="The same as --watch."),
        ),
        (tuple(KINDS), output_option),
    ),
    "logs": (
        (
            (*WORK, "node", "app"),
            _flag("-f", "--follow", text="Keep printing new lines until the end."),
        ),
        (
            ("job",),
            click.option(
                "--attempt",
                type=click.IntRange(1),
                help="The number of a job's attempt.  [default: the latest]",
            ),
        ),
        (
            ("job",),
            click.option(
                "--task",
                type=click.IntRange(0),
                help="Only the task with this index, for a job with several tasks.",
            ),
        ),
        (
            (*WORK, "app"),
            click.option(
                "--since",
                type=SINCE,
                metavar="TIME|DURATION",
                help="Only output since this time, or since this long ago, such as 10m.",
            ),
        ),
        (
            (*WORK, "node", "app"),
            click.option(
                "-n", "--tail", type=click.IntRange(1), metavar="N", help="Only the last N lines."
            ),
        ),
        (("node",), _flag("--json", "as_json", text="Print a node's messages as lines of JSON.")),
    ),
    "wait": (
        (
            WORK,
            click.option(
                "--timeout",
                type=_Seconds(),
                help="Stop waiting after this long and exit with code 75.",
            ),
        ),
        (
            ("job",),
            click.option(
                "--until",
                type=click.Choice(["terminal", "running"]),
                default="terminal",
                help="Wait until a job has finished (`terminal`, the default) or started "
                "(`running`).",
            ),
        ),
        (WORK, output_option),
    ),
    "retry": (
        (("job", "run"), _flag("--resume", text="Continue from the saved checkpoints.")),
        (
            ("job",),
            click.option(
                "-f",
                "--file",
                metavar="FILE|-",
                help="With --resume, replace the job's spec with this file.",
            ),
        ),
        (
            ("job",),
            _flag(
                "--older-copy",
                text="With --resume, continue a job from the older of the two copies of "
                "checkpoint.copy_every.",
            ),
        ),
        (("job",), use_option),
        (
            ("run",),
            click.option(
                "--from",
                "since",
                metavar="failed|start|STEP",
                help="Repeat a run from its failed steps, from the start, or from this step.",
            ),
        ),
        (
            ("job", "run"),
            _flag("--latest", text="Use the current definition, with the old run's changes."),
        ),
        (("run",), no_cache_option),
        (("job", "run"), input_option),
        *((("job", "run", "app"), each) for each in (wait_option, follow_option)),
        (("job", "run"), output_option),
        (("job",), click.argument("args", nargs=-1, metavar="[-- ARGS…]")),
    ),
    "cancel": (
        (
            (*WORK, "app"),
            click.option("--reason", default="", help="A reason to record with the cancellation."),
        ),
    ),
}
_FOR_ANY_KIND: Final = {
    "get": "Show a job, a run or a definition.",
    "logs": "Print the logs of a job, a run, an app or a node.",
    "wait": "Wait for jobs or runs to finish.\n\nThe command waits for all of them, and exits with "
    "the code of the first in your list that did not succeed. A sweep's name means all its jobs.",
    "retry": "Repeat a finished job or run, or the failed calls of an app.\n\nFor the details, "
    "see `jobctl job retry --help` and `jobctl runs rerun --help`.",
    "cancel": "Cancel jobs or runs.\n\nIf a name matches several unfinished jobs or runs, they "
    "are listed and nothing is cancelled. Schedules and other definitions don't change.",
}
_FOR_DEFINITIONS: Final = {
    "logs": "Print the logs of a {kind}'s newest {work}.",
    "wait": "Wait for a {kind}'s newest {work}, and exit with its code.",
    "retry": "Repeat a {kind}'s newest finished {work}.",
    "cancel": "Cancel a {kind}'s unfinished {work}.\n\nThe {kind} itself doesn't change. If "
    "several are unfinished, they are listed and nothing is cancelled.",
}


def add_verbs(group: KindGroup, kind: str, **names: str) -> None:
    """Add a kind's verbs to its group. `names` gives verbs other names there."""
    for verb in verbs_of(kind):
        if verb in KINDS[kind]:
            text = getdoc(doer(verb, kind))
        else:
            work = "run" if kind == "pipeline" else "job or run"
            text = _FOR_DEFINITIONS[verb].format(kind=kind, work=work)
        command = _command(verb, kind, text)
        command.name = names.get(verb, verb)
        group.add_copy(command, verb)


def _for_any_kind(verb: str) -> click.Command:
    kinds = ", ".join(kind for kind in KINDS if verb in verbs_of(kind))
    text = (
        f"{_FOR_ANY_KIND[verb]}\n\nTARGET is an id, the name of a job or a definition, a step "
        f"written as RUN/STEP or RUN/STEP/STEP, or KIND/NAME. The kinds are {kinds}."
    )
    if verb != "get":
        text += " A definition, such as a schedule, stands for the job or run that it has started."
    else:
        text += " A definition's name means its newest work, which a terminal shows below it."
    return _command(verb, "", text)


def _command(verb: str, kind: str, text: str | None) -> click.Command:
    """Return a verb as a command for one kind, or for any kind if `kind` is empty."""
    applies: dict[str, Sequence[str]] = {}  # the name of an option → its kinds

    def perform(**options: Any) -> None:
        ctx = click.get_current_context()
        session, given = ctx.ensure_object(Session), options.pop("reference")
        session.needs_quorum = verb != "cancel" or kind not in ("", "job")
        if options.get("spec"):
            _print_spec(ctx, session, kind, given)
            return
        targets = [
            find_target(session, verb, kind, each, resume=bool(options.get("resume")))
            for each in (given if takes_several else [given])
        ]
        fitting = {each.kind: _options_for(ctx, each.kind, applies) for each in targets}
        if verb == "wait":
            _wait(session, given, targets, fitting)
        elif verb == "cancel":
            for of, same in groupby(targets, lambda each: each.kind):
                doer(verb, of)(session, list(same), **fitting[of])
        else:
            if verb == "get" and targets[0].definition and is_screen(options["form"]):
                _print_header(session, targets[0].definition)
            doer(verb, targets[0].kind)(session, targets[0].name, **fitting[targets[0].kind])
            if verb == "logs" and warned_codes() & {"log_expired", "incomplete_log"}:
                raise Failure("", exit_code=NOT_FOUND)

    takes_several = verb in ("wait", "cancel")
    word = "NAME" if kind in DEFINITIONS else kind.upper() or "TARGET"
    argument = click.Argument(
        ["reference"],
        type=BY_KIND[kind] if kind else TARGET,
        metavar=f"{word}…" if takes_several else word,
        nargs=-1 if takes_several else 1,
        required=True,
    )
    cls = ArgumentsAfterDashes if verb == "retry" else click.Command
    command = cls(verb, callback=perform, params=[argument], help=text)
    for kinds, option in _OPTIONS[verb]:
        if not kind or set(kinds) & _acted_on(verb, kind):
            option(command)
            applies[str(command.params[-1].name)] = kinds
    if verb == "get" and kind in ("", "job", "run", *DEFINITIONS):
        _flag("--spec", text="Print only the spec, in the form that `jobctl apply` reads.")(command)
        applies["spec"] = ()  # it replaces the function of every kind
    return command


def _print_spec(ctx: click.Context, session: Session, kind: str, text: str) -> None:
    from jobd.cli.verbs.spec_text import print_spec  # it loads PyYAML

    if ctx.params["form"] not in ("table", "yaml") or ctx.params.get("watch"):
        remedy = "Leave out --output and --watch."
        raise Failure("--spec prints the spec once, as YAML", remedy=remedy, exit_code=USAGE)
    print_spec(session, kind, text)


def _print_header(session: Session, definition: str) -> None:
    from jobd.cli.verbs.definition_screens import print_header  # a plain job needn't load it

    print_header(session.client, definition)


def _acted_on(verb: str, kind: str) -> set[str]:
    if verb in KINDS[kind]:
        return {kind}
    return {"run"} if kind == "pipeline" else {"job", "run"}


def _options_for(
    ctx: click.Context, kind: str, applies: dict[str, Sequence[str]]
) -> dict[str, Any]:
    """Return the options that apply to a kind. Raises Failure if another option was given."""
    for option in ctx.command.params[1:]:
        name = str(option.name)
        is_argument = isinstance(option, click.Argument)
        is_default = ctx.get_parameter_source(name) == ParameterSource.DEFAULT
        if kind not in applies[name] and not is_default:
            raise Failure(
                f"{'`-- ARGS`' if is_argument else option.opts[-1]} doesn't apply to {kind}s",
                remedy=f"It applies to {' and '.join(f'{each}s' for each in applies[name])}.",
                exit_code=USAGE,
            )
    return {name: ctx.params[name] for name, kinds in applies.items() if kind in kinds}


def _wait(
    session: Session,
    given: Sequence[str],
    targets: list[Target],
    fitting: dict[str, dict[str, Any]],
) -> None:
    outlive_output()
    for options in fitting.values():
        form, timeout = options.pop("form"), options.pop("timeout")
    deadline = None if timeout is None else time.monotonic() + timeout
    ends = []
    for text, (kind, id_, typed, _) in zip(given, targets, strict=True):
        awaits_end = fitting[kind].get("until") == "terminal"
        if awaits_end and (group_id := whole_broadcast(session, typed or text, id_)):
            _, code = doer("wait", "broadcast")(session, group_id, deadline)
            ends.append((f"job/{id_}", session.client.call(Ops.get_job(id_)), code))
            continue
        ids = with_sweep(session, typed or text, id_)
        own = []
        for each in ids:
            with naming_in_warnings(f"{kind}/{each}" if len(targets) * len(ids) > 1 else ""):
                body, code = doer("wait", kind)(session, each, deadline, **fitting[kind])
            own.append((f"{kind}/{each}", body, code))
        # A name prints one object, which for a sweep is the job that decides the exit code.
        ends.append(next((end for end in own if end[2]), own[-1]))
    if form in ("json", "yaml") and len(ends) > 1:
        print_one(form, {"items": [body for _, body, _ in ends]}, name="")
    elif form != "table":
        for name, body, _ in ends:
            print_one(form, body, name=name)
    raise SystemExit(next((code for _, _, code in ends if code), 0))


get: Final = _for_any_kind("get")
logs: Final = _for_any_kind("logs")
wait: Final = _for_any_kind("wait")
retry: Final = _for_any_kind("retry")
cancel: Final = _for_any_kind("cancel")
