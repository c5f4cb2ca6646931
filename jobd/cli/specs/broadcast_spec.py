"""Build a broadcast spec from the flags or the file given to `jobctl broadcast run`."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, TypeVar

import click

from actors.errors import InvalidSpec, TooLarge
from actors.limits import SPEC_BYTES
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import input_key
from jobd.cli.base.job_name import name_of
from jobd.cli.base.options import input_option
from jobd.cli.base.session import Session
from jobd.cli.specs.documents import Document, values_of
from jobd.cli.specs.job_options import env_file_option, set_option
from jobd.cli.specs.job_spec import environment_of, pairs, read_spec, what_runs, with_env_file_flag
from jobd.cli.specs.module_files import with_module_files
from jobd.cli.specs.program import with_program, with_typed_program
from jobd.cli.specs.run_command import apply_ignore
from jobd.cli.specs.working_directory import with_sent_files

_F = TypeVar("_F", bound=Callable[..., Any])
_STRATEGIES: Final = click.Choice(["collect", "merge", "sum", "concat", "min", "max", "avg"])
_OPTIONS: Final = (
    click.option("--code", metavar="JS", help="Run this JavaScript code."),
    click.option(
        "--module", metavar="FILE|NAME", help="Run this JavaScript file or stored module."
    ),
    click.option("--image", help="Run a container from this image."),
    click.option("--name", help="The name of the broadcast and its jobs."),
    input_option,
    click.option(
        "--env", multiple=True, metavar="K=V", help="Set an environment variable. Repeatable."
    ),
    env_file_option,
    click.option(
        "--secret",
        multiple=True,
        metavar="K=NAME",
        help="Set the environment variable K to the secret NAME. Repeatable.",
    ),
    click.option(
        "--reduce", type=_STRATEGIES, help="How to combine the outputs.  [default: collect]"
    ),
    click.option(
        "--reduce-js",
        metavar="FILE|NAME",
        help="Combine the outputs with this JavaScript file or stored module.",
    ),
    click.option(
        "--reduce-sql",
        metavar="SQL",
        help="Combine the outputs with a SELECT from the table `results`.",
    ),
    click.option(
        "--node-label",
        multiple=True,
        metavar="K=V",
        help="Run only on nodes with this label. Repeatable.",
    ),
    click.option(
        "--exclude", multiple=True, metavar="NODE", help="Don't run on this node. Repeatable."
    ),
    click.option("--count", type=int, help="Run on only this many nodes."),
    click.option("--percent", type=int, help="Run on only this percentage of the nodes."),
    click.option(
        "--stagger",
        metavar="DURATION",
        help="Time to wait before starting on the next node, such as 5s.",
    ),
    click.option(
        "--max-unavailable", type=int, metavar="N", help="Run on at most N nodes at the same time."
    ),
    click.option(
        "--min-success", metavar="N|N%", help="How many nodes must succeed.  [default: all]"
    ),
    click.option(
        "--timeout", metavar="DURATION", help="Time limit for the whole broadcast.  [default: 10m]"
    ),
    set_option,
)


def broadcast_options(command: _F) -> _F:
    """Add the options of a broadcast's spec to a command."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


def make_broadcast(
    session: Session, file: str | None, argv: Sequence[str] | None, options: dict[str, Any]
) -> bytes:
    """Return the spec of a file, or that of the options. Raises Failure."""
    settings = options.pop("settings")
    if file is not None:
        if argv or any(value not in (None, (), {}) for value in options.values()):
            remedy = "Put the other settings in the file, or use --set."
            raise Failure(
                "-f can't be combined with a command or with other job options",
                remedy=remedy,
                exit_code=USAGE,
            )
        return _from_file(session, file, settings)
    least = options["min_success"]
    targets = {key: options[key] for key in ("exclude", "count", "percent")}
    spec = with_typed_program(_job(argv, options)) | {
        "environment": environment_of(options["env"], options["secret"]),
        "broadcast": {
            "targets": targets | {"labels": pairs("--node-label", options["node_label"])},
            "min_success": int(least) if least and least.isdecimal() else least,
            **{key: options[key] for key in ("stagger", "max_unavailable", "timeout")},
        },
        "reduce": _reduce(options),
    }
    spec = with_env_file_flag(spec, options | {"settings": settings}, {})
    spec = _finished(spec | input_key(options["inputs"]), settings)
    return json.dumps(with_sent_files(session, spec, Path.cwd())).encode()


def _finished(spec: dict[str, Any], settings: Sequence[str]) -> dict[str, Any]:
    """Return a spec with the keys of --set, and follow its `ignore` from now on."""
    from jobd.cli.specs.settings import with_settings  # it loads the spec reader

    apply_ignore(click.get_current_context(), spec := with_settings(spec, settings))
    return spec


def _job(argv: Sequence[str] | None, options: dict[str, Any]) -> dict[str, Any]:
    words, code, module, image = (options[key] for key in ("words", "code", "module", "image"))
    if sum(map(bool, (code, module, image or words or argv))) != 1:
        raise Failure(
            "a broadcast needs exactly one thing to run",
            remedy="Give a command, --code, --module, --image or -f.",
            exit_code=USAGE,
        )
    if code or module:
        type_ = "js"
    elif image:
        type_, words = "container", (image, *words)
    else:
        type_ = "command"
    runs = {"code": code} if code else what_runs(type_, words, argv, module)
    return {
        "name": options["name"] or name_of(words or argv or [module or "script"]),
        "type": type_,
        **runs,
    }


def _reduce(options: dict[str, Any]) -> dict[str, Any]:
    strategy, module, query = given = [
        options[key] for key in ("reduce", "reduce_js", "reduce_sql")
    ]
    if given.count(None) < 2:
        raise Failure("give one of --reduce, --reduce-js and --reduce-sql", exit_code=USAGE)
    if module is not None:
        reducer = {"strategy": "js", **what_runs("js", (), None, module)}
        _check_size(reducer)
        return reducer
    return {"strategy": strategy} if query is None else {"strategy": "sql", "query": query}


def _check_size(reducer: Any) -> None:
    """Raise Failure if a reducer's code doesn't fit into a spec, since it can't have files."""
    if isinstance(reducer, dict) and len(str(reducer.get("code"))) > SPEC_BYTES:
        raise Failure(
            f"the code of the reducer is larger than {SPEC_BYTES} bytes (SPEC_BYTES)",
            remedy="Store it with `jobctl module put FILE --name NAME`, and give that name.",
            exit_code=USAGE,
        )


def _from_file(session: Session, file: str, settings: Sequence[str]) -> bytes:
    """Return the text of a file, with the modules and the files that its job and reducer name."""
    text, start = read_spec(file), Path(file).absolute().parent
    with suppress(InvalidSpec, TooLarge):  # the node says where it makes no sense
        spec = values_of(Document(file, 1, text))
        whole = with_program(_finished(spec, settings), start) if isinstance(spec, dict) else spec
        whole = with_sent_files(session, with_module_files(whole, start), start)
        if isinstance(whole, dict) and "reduce" in whole:
            whole = whole | {"reduce": with_module_files(whole["reduce"], start)}
            _check_size(whole["reduce"])
        if whole != spec:
            return json.dumps(whole).encode()
    return text
