"""Options for paging, conditional writes and starting work, which many commands share."""

from __future__ import annotations

import click

limit_option = click.option(
    "--limit",
    type=click.IntRange(1, 500),
    default=50,
    help="The maximum number of results. By default, a table has 50, and other formats have all.",
)
cursor_option = click.option(
    "--cursor", help="Show the next page of results. Pass the `next_cursor` from `-o json`."
)
if_match_option = click.option(
    "--if-match",
    type=int,
    metavar="REVISION",
    help="Make the change only if this is the current revision.",
)
create_option = click.option(
    "--create", is_flag=True, help="Only create. Fail if the name is already in use."
)

wait_option = click.option(
    "--wait",
    is_flag=True,
    help="Wait until the work has finished. Exit with the job's exit code, or for other work with "
    "0 only if it succeeded.",
)
follow_option = click.option(
    "--follow",
    is_flag=True,
    help="Like --wait, but also print a job's output, or the progress of other work.",
)
input_option = click.option(
    "--input",
    "inputs",
    multiple=True,
    metavar="JSON|@FILE|K=V",
    help="Set keys of the input from JSON or a file, or set the key K. V is read as JSON if "
    "possible, unless the key's type is text. Repeatable.",
)
no_cache_option = click.option(
    "--no-cache", is_flag=True, help="Run even if a result is cached, and replace that result."
)
task_option = click.option(
    "--task",
    type=click.IntRange(0),
    default=0,
    help="The index of the task, for a job with several tasks.",
)


class ArgumentsAfterDashes(click.Command):
    """A command whose parameter `args` takes a job's arguments."""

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
