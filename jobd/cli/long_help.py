"""The layout of a help that is longer than a screen: examples first, and options in groups."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from typing import Any

import click


class LongHelp(click.Command):
    """A command whose help shows examples after its summary, and its options under titles.

    `examples` maps each task to its command line. `everyday` maps the long options that complete
    the first screen to a few words each. `sections` maps each title to its long options, separated
    by spaces. The remaining options come last.
    """

    def __init__(
        self,
        *args: Any,
        examples: Mapping[str, str] | None = None,
        everyday: Mapping[str, str] | None = None,
        sections: Mapping[str, str] | None = None,
        **settings: Any,
    ) -> None:
        super().__init__(*args, **settings)
        self.examples, self.sections = examples or {}, sections or {}
        self.everyday = everyday or {}

    def format_help_text(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the summary, the examples, the everyday options, and then the description."""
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
        if self.everyday:
            rows = self._rows(ctx)
            with formatter.section("Everyday options (all options follow)"):
                formatter.write_dl([(rows[name][0], text) for name, text in self.everyday.items()])
        with formatter.section("Description"):
            formatter.write_text(details)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the options of each section, in the section's order."""
        if not self.sections:
            super().format_options(ctx, formatter)
            return
        rows = self._rows(ctx)
        for title, names in self.sections.items():
            with formatter.section(title):
                formatter.write_dl([rows.pop(name) for name in names.split()])
        with formatter.section("Other options"):
            formatter.write_dl(list(rows.values()))

    def _rows(self, ctx: click.Context) -> dict[str, tuple[str, str]]:
        """Return the spelling and the description of each option, by its long name."""
        return {
            max(option.opts, key=len): row
            for option in self.get_params(ctx)
            if isinstance(option, click.Option) and (row := option.get_help_record(ctx))
        }
