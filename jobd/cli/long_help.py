"""The layout of a help that is longer than a screen: examples first, and options in groups."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from typing import Any

import click


class LongHelp(click.Command):
    """A command whose help shows examples after its summary, and its options under titles.

    `examples` maps each task to its command line. `sections` maps each title to its long options,
    separated by spaces. The remaining options come last.
    """

    def __init__(
        self,
        *args: Any,
        examples: Mapping[str, str] | None = None,
        sections: Mapping[str, str] | None = None,
        **settings: Any,
    ) -> None:
        super().__init__(*args, **settings)
        self.examples, self.sections = examples or {}, sections or {}

    def format_help_text(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the summary, the examples, and then the rest of the description."""
        if not self.examples:
            super().format_help_text(ctx, formatter)
            return
        summary, _, details = inspect.cleandoc(self.help or "").partition("\n\n")
        formatter.write_paragraph()
        with formatter.indentation():
            formatter.write_text(summary)
        with formatter.section("Examples"):
            for task, line in self.examples.items():
                formatter.write(f"  # {task}\n  {line}\n")  # unwrapped, so that it can be pasted
        with formatter.section("Description"):
            formatter.write_text(details)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the options of each section, in the section's order."""
        if not self.sections:
            super().format_options(ctx, formatter)
            return
        rows = {
            max(option.opts, key=len): row
            for option in self.get_params(ctx)
            if isinstance(option, click.Option) and (row := option.get_help_record(ctx))
        }
        for title, names in self.sections.items():
            with formatter.section(title):
                formatter.write_dl([rows.pop(name) for name in names.split()])
        with formatter.section("Other options"):
            formatter.write_dl(list(rows.values()))
