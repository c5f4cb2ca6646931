"""Combine the steps of a GitHub job into one shell script.

As on GitHub, each step runs in its own shell, so a failure, `cd` or variable doesn't carry over to
the next. The script tracks failures, and the values that a step passes to later steps: any program
that a step calls may write to GitHub's environment files.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from jobd.cli.importers.github_checkout import CHECKOUT, Repository, checkout
from jobd.cli.importers.github_expressions import (
    Expressions,
    NoEquivalentError,
    status_of,
)
from jobd.cli.importers.github_uses import replacement
from jobd.cli.importers.imported import Imported
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.source import listing, mapping, text_of, whole

STEP: Final[Keys] = {
    "id": same("the name for the step's outputs"),
    "if": same("the same condition in the script: `always()`, `failure()`, comparisons of data"),
    "name": same("a comment in the script"),
    "run": same("the commands; left out if they use `::set-output`, `::add-mask` or similar"),
    "shell": same(
        "`bash`, `sh`, `python`, or `CMD {0}`; the default is `bash -e`, or `sh -e` in a container"
    ),
    "working-directory": same("the shell's working directory"),
    "env": same("the shell's environment"),
    "continue-on-error": same("the step's failure is ignored"),
    "timeout-minutes": same("`timeout`"),
    "uses": refused("only `actions/checkout` and the actions below have an equivalent"),
    "with": noted("the action's inputs"),
}

# What GitHub runs the commands by; they stand behind -c here.
_SHELLS: Final = {
    "bash": "bash --noprofile --norc -eo pipefail",
    "sh": "sh -e",
    "python": "python",
}
_WITH_C: Final = re.compile(r"((?:ba|da|z|k)?sh|python3?)(\s+[\w\s.=-]+)?\s+\{0\}")
# GitHub acts on these when a step prints them. Here they would only be logged.
_WORKFLOW_COMMANDS: Final = {
    "::set-output": "write to $GITHUB_OUTPUT",
    "::set-env": "write to $GITHUB_ENV",
    "::add-path": "write to $GITHUB_PATH",
    "::add-mask": "the log would show the value; make it a secret",
}
_ON_A_NODE: Final = {
    "git push": "the node's git needs write access",
    "git config --global": "this changes the settings of the node's user: remove --global",
}

# Enough for steps that all run in turn, and pass on no more than single-line variables.
_SHORT_RUNNER: Final = """\
export GITHUB_WORKSPACE="$PWD" RUNNER_TEMP="$(mktemp -d)" GITHUB_STEP_SUMMARY=/dev/null
export GITHUB_ENV="$RUNNER_TEMP/ENV" GITHUB_PATH="$RUNNER_TEMP/PATH" GITHUB_OUTPUT=/dev/null
trap 'rm -rf "$RUNNER_TEMP"' EXIT
line() { IFS= read -r _line || [ -n "$_line" ]; }
step() { # ID DIRECTORY SHELL
  : > "$GITHUB_ENV" > "$GITHUB_PATH"
  (cd "$2" && shift 2 && "$@" -c "$(cat)" < /dev/null) || exit
  while line; do [ -z "$_line" ] || export "$_line" || exit; done < "$GITHUB_ENV"
  while line; do PATH=$_line:$PATH; done < "$GITHUB_PATH"
}
"""
_RUNNER: Final = """\
export GITHUB_WORKSPACE="$PWD" RUNNER_TEMP="$(mktemp -d)"
trap 'rm -rf "$RUNNER_TEMP"' EXIT
for _file in ENV PATH OUTPUT STEP_SUMMARY; do
  : > "$RUNNER_TEMP/$_file"
  export "GITHUB_$_file=$RUNNER_TEMP/$_file"
done
_failed=0
ok() { [ "$_failed" = 0 ]; }
line() { IFS= read -r _line || [ -n "$_line" ]; }
step() { # ID DIRECTORY SHELL
  _id=$1 _place=$2 _text=$(cat)
  shift 2
  export "OUTCOME_$_id=success" "CONCLUSION_$_id=success"
  (cd "$_place" && "$@" -c "$_text") < /dev/null || {
    _failed=$?
    export "OUTCOME_$_id=failure" "CONCLUSION_$_id=failure"
  }
  keep "$GITHUB_ENV" ""
  keep "$GITHUB_OUTPUT" "STEP_${_id}_"
  while line; do PATH=$_line:$PATH; done < "$GITHUB_PATH"
  : > "$GITHUB_PATH"
}
may_fail() {
  _before=$_failed
  step "$@"
  _failed=$_before
  export "CONCLUSION_$_id=success"
}
keep() { # FILE PREFIX: its lines NAME=VALUE, or NAME<<END to END, are variables of later steps
  while line; do
    _name=${_line%%=*} _value=${_line#*=}
    case $_name in *'<<'*)
      _name=${_line%%<<*} _end=${_line#*<<} _value=
      while line && [ "$_line" != "$_end" ]; do
        _value="$_value$_line
"
      done
      _value=${_value%?}
    esac
    [ -z "$_name" ] || export "$2$(printf %s "$_name" | tr -c A-Za-z0-9_ _)=$_value"
  done < "$1"
  : > "$1"
}
"""
_SAME: Final = """\
same() { # as GitHub compares text: without its case
  [ "$(printf %s "$1" | tr A-Z a-z)" = "$(printf %s "$2" | tr A-Z a-z)" ]
}
"""
_OUTPUT: Final = """\
json() {
  printf '"%s"' "$(printf %s "$1" | sed -e ':a' -e '$!{' -e N -e ba -e '}' \\
    -e 's/[\\\\"]/\\\\&/g' -e 's/\\t/\\\\t/g' -e 's/\\n/\\\\n/g')"
}
"""


class _Step(NamedTuple):
    """A step as it stands in the script; `call` says when it runs, with which variables."""

    title: str
    call: str
    id: str
    place: str
    shell: str
    commands: str


def script_of(
    made: Imported,
    about: str,
    job: Mapping[str, Any],
    defaults: Mapping[str, Any],
    expressions: Expressions,
    own: Mapping[str, Any],
    shell: str,
    repository: Repository,
) -> str:
    """Return the script of a job's steps, "" where none runs a command.

    `own` are variables that only the script can make. What has no equivalent is left out.
    """
    steps, runs = [], False
    for number, given in enumerate(map(mapping, listing(job.get("steps"))), 1):
        title = " ".join(str(given.get("name") or given.get("id") or f"step {number}").split())
        try:
            step = _commands(made, f"{about}: {title}", given, repository)
            if step:
                steps.append(_step(title, {**defaults, **step}, expressions, own, shell))
                runs = runs or not given.get("uses")
            if _has_outputs(given):
                expressions.steps.add(str(given.get("id")))
        except NoEquivalentError as e:
            made.leave_out(f"{about}: {title}", str(e))
    if not runs:  # the checkout only served steps that were left out
        return ""
    outputs = {}
    for name, value in mapping(job.get("outputs")).items():
        try:
            outputs[str(name)] = expressions.quoted(value)
        except NoEquivalentError as e:
            made.leave_out(f"{about}: outputs.{name}", str(e))
    expressions.outputs = frozenset(outputs)
    return "".join(_lines(steps, outputs))


def _has_outputs(step: Mapping[str, Any]) -> bool:
    """Return whether later steps can refer to a step. A cache without outputs means a miss."""
    action = text_of(step.get("uses"))
    return not action or action.startswith(("actions/checkout@", "actions/cache@"))


def _commands(
    made: Imported, about: str, given: dict[str, Any], repository: Repository
) -> dict[str, Any]:
    """Return a step that runs commands, {} for none. Raises NoEquivalentError."""
    action = str(given.get("uses") or "")
    if action.startswith("actions/checkout@"):
        if not made.look(about, "with.", mapping(given.get("with")), CHECKOUT):
            return {}
        step = checkout(given, repository)
        if not mapping(given.get("with")).get("ref"):
            made.note(about.partition(":")[0], "it clones the default branch, as for a schedule")
        return _in_place_of(given, step)
    if action:
        return _in_place_of(given, replacement(made, about, given))
    for command, effect in _ON_A_NODE.items():
        if command in str(given.get("run")):
            made.note(about, f"{command}: {effect}")
    has_commands = bool(str(given.get("run") or "").strip())
    return given if made.look(about, "", given, STEP) and has_commands else {}


def _in_place_of(action: dict[str, Any], commands: dict[str, Any]) -> dict[str, Any]:
    """Return a step that runs commands whenever an action would run."""
    return commands and {**action, **commands, "shell": "sh", "working-directory": "."}


def _step(
    title: str,
    given: dict[str, Any],
    expressions: Expressions,
    own: Mapping[str, Any],
    shell: str,
) -> _Step:
    for command, remedy in _WORKFLOW_COMMANDS.items():
        if command in str(given["run"]):
            raise NoEquivalentError(f"{command} has no equivalent: {remedy}")
    environment = {**own, **mapping(given.get("env"))}
    commands = expressions.script(str(given["run"]).strip("\n"), environment)
    call = [f"{name}={value}" for name, value in expressions.variables_of(environment).items()]
    may_fail = text_of(given.get("continue-on-error") or False)
    if may_fail not in ("true", "false"):
        raise NoEquivalentError(f"`continue-on-error: {may_fail}` has no equivalent")
    call.append("may_fail" if may_fail == "true" else "step")
    program = _shell(str(given.get("shell") or ""), shell)
    if "python" in program and commands != str(given["run"]).strip("\n"):
        raise NoEquivalentError("the Python code contains expressions: read their values from env")
    if given.get("timeout-minutes"):
        if not (minutes := whole(given["timeout-minutes"])):
            raise NoEquivalentError(
                f"`timeout-minutes: {given['timeout-minutes']}` has no equivalent"
            )
        program = f"timeout {minutes * 60} {program}"
    return _Step(
        title,
        _before(text_of(given.get("if")), expressions) + " ".join(call),
        re.sub(r"\W", "_", str(given.get("id") or "")),
        expressions.quoted(given.get("working-directory") or "."),
        program,
        commands,
    )


def _shell(asked: str, usual: str) -> str:
    if not asked:
        return f"{usual} -e"
    if asked in _SHELLS:
        return _SHELLS[asked]
    own = _WITH_C.fullmatch(asked.strip())
    if own is None:
        raise NoEquivalentError(f"the shell {asked} has no equivalent")
    return " ".join(asked.split()[:-1])


def _before(condition: str, expressions: Expressions) -> str:
    """Return the shell condition that runs a step whenever GitHub would."""
    status, rest = status_of(condition)
    before = {
        "success": "ok && ",
        "!failure": "ok && ",
        "always": "",
        "!cancelled": "",
        "failure": "! ok && ",
    }
    if status not in before:
        raise NoEquivalentError(f"`if: {condition}` has no equivalent")
    return before[status] + (f"{expressions.test(rest)} && " if rest else "")


def _is_plain(step: _Step) -> bool:
    """Return whether the short runner is enough for a step."""
    is_unconditional = re.fullmatch(r"ok && [^&]*step", step.call) is not None
    needs_parsing = "GITHUB_ENV" in step.commands and (
        "<<" in step.commands or re.search(r"\w[-.]\w+=", step.commands)
    )
    return is_unconditional and not step.id and not needs_parsing


def _lines(steps: list[_Step], outputs: dict[str, str]) -> Iterator[str]:
    is_short = not outputs and all(map(_is_plain, steps))
    yield _SHORT_RUNNER if is_short else _RUNNER
    if any(re.search(r"\bsame ", step.call) for step in steps):
        yield _SAME
    for step in steps:
        end = "END"
        while end in step.commands.splitlines():
            end += "_"
        call = f"{step.call} '{step.id}' {step.place} {step.shell}"
        call = call.removeprefix("ok && ") if is_short else call
        yield f"# {step.title}\n{call} <<'{end}'\n{step.commands}\n{end}\n"
    if outputs:
        yield _OUTPUT
        pairs = ", ".join(f'"{name}": %s' for name in outputs)
        values = " ".join(f'"$(json {value})"' for value in outputs.values())
        yield f"printf '{{{pairs}}}' {values} > \"$JOBD_OUTPUT\"\n"
    if not is_short:
        yield 'exit "$_failed"\n'
