"""The command line: `jobctl`. It loads the API client only once a command runs."""

from __future__ import annotations

import atexit
import gc
import os
import sys
from functools import partial
from typing import Any

from jobd.system.loading import permanent_imports

with permanent_imports():
    import click

    from actors.errors import InvalidSpec, JobdError
    from jobd.cli.base.context_name import CONTEXT
    from jobd.cli.base.failure import CANCELLED, USAGE, UnknownName, of_error, remedy_lines
    from jobd.cli.base.stdio import exit_code_of, streams
    from jobd.cli.commands import Commands, Jobctl
    from jobd.cli.completion import COMPLETE_VARIABLE
    from jobd.cli.local_paths import LOCAL_PATH


def _print_version(ctx: click.Context, param: click.Parameter, wanted: bool) -> None:
    if wanted and not ctx.resilient_parsing:
        ctx.invoke(cli.commands["version"])
        ctx.exit()


@click.group(
    cls=Jobctl,
    commands=Commands(),
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
)
@click.option("--url", help="The URLs of nodes, separated by commas.  [env: JOBD_URL]")
@click.option("--token", help="The API token.  [env: JOBD_TOKEN]")
@click.option(
    "--data", type=LOCAL_PATH, help="The data directory of a local node.  [env: JOBD_DATA]"
)
@click.option("--context", type=CONTEXT, help="A saved connection.  [env: JOBD_CONTEXT]")
@click.option(
    "--version",
    is_flag=True,
    expose_value=False,
    is_eager=True,
    callback=_print_version,
    help="Show the version and exit.",
)
@click.pass_context
def cli(
    ctx: click.Context,
    url: str | None,
    token: str | None,
    data: str | None,
    context: str | None,
) -> None:
    """Submit and manage jobs on a JobD cluster.

    To see the options and examples of a command, use `jobctl help COMMAND`.
    """
    from jobd.cli.base.output import warn
    from jobd.cli.base.session import Session
    from jobd.cli.base.suggestions import suggest_options
    from jobd.discovery.choice import Given
    from jobd.notices import reporting_to

    suggest_options(url=url, data=data, context=context)  # a token is never printed
    ctx.with_resource(reporting_to(warn, is_terminal=sys.stderr.isatty()))
    ctx.obj = Session(Given(url, token, data, context))


def main(args: list[str] | None = None) -> None:
    """Run jobctl and exit: 0, the job's own code, or one of `jobd.cli.base.failure`."""
    if args is None:  # jobctl is the whole process
        Commands.is_whole_process = True
        atexit.register(_skip_final_collections)
    with streams():
        code = exit_code_of("jobctl", partial(_call, sys.argv[1:] if args is None else args))
    sys.exit(code)


def _skip_final_collections() -> None:
    """Save a sixth of a short command's time, unless DuckDB would report its objects as leaks."""
    if "duckdb" not in sys.modules:
        gc.freeze()


def _call(args: list[str]) -> int:
    if COMPLETE_VARIABLE in os.environ:
        # Somebody is typing: whatever goes wrong is not for their line.
        sys.stderr = open(os.devnull, "w")  # noqa: PTH123, SIM115
    try:
        # On Windows, click would expand the `$VARIABLES` and `*` that are meant for the job.
        result: Any = cli.main(
            args, prog_name="jobctl", standalone_mode=False, windows_expand_args=False
        )
    except JobdError as e:
        if isinstance(e, UnknownName) and (meant := _guess(args, e.name)):
            return _call(meant)
        _say(e)
        return of_error(e)
    except click.ClickException as e:
        if meant := _guess(args):
            return _call(meant)
        _say_usage(e, args)
        return USAGE
    except (KeyboardInterrupt, click.Abort):
        return CANCELLED
    return result if isinstance(result, int) else 0


def _guess(args: list[str], unknown_name: str = "") -> list[str] | None:
    from jobd.cli.guesses.rules import guess  # only a rejected line needs it

    return guess(cli, args, unknown_name)


def _say_usage(error: click.ClickException, args: list[str]) -> None:
    """One line of cause, one of remedy: the word that was meant, or where help is."""
    if isinstance(error, click.exceptions.NoArgsIsHelpError):
        error.show()
        return
    from jobd.cli.base.shown import one_line
    from jobd.cli.base.suggestions import suggest_options, with_options
    from jobd.cli.guesses.hints import explain_usage
    from jobd.cli.guesses.rules import split_line

    root, words = split_line(cli, args)
    suggest_options(**{name: root.params.get(name) for name in ("url", "data", "context")})
    cause, remedy = explain_usage(root, error, words)
    click.echo(f"jobctl: {cause}\n  {one_line(with_options(remedy))}", err=True)


def _say(failure: JobdError) -> None:
    """One line of cause, one of remedy; of a spec every problem with its place."""
    from jobd.cli.base.output import note, rejected_spec

    if isinstance(failure, InvalidSpec):
        failure = rejected_spec(None, failure)
    first, *more = failure.message.split("\n")  # more lines may be anybody's text, so mark them
    if failure.message:
        note(f"jobctl: {first}", *(f"  | {line}" for line in more))
    if lines := remedy_lines(failure):
        note(*lines)


if __name__ == "__main__":
    main()
