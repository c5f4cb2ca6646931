"""Let `run` and `job create` take the flags of `docker run`, which their help doesn't list."""

from __future__ import annotations

import re
import shlex
from collections.abc import Container
from contextlib import AbstractContextManager
from itertools import takewhile
from typing import Any, Final

import click

from actors.model.notice import Notice
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.specs.documents import Document, ignoring_in
from jobd.cli.specs.spec_command import TYPED, SpecCommand
from jobd.notices import report_once, reporting_to

_DOCKERFILE: Final = re.compile(r"(docker|container)file[^/\\]*$", re.IGNORECASE)


def postponing_notices(ctx: click.Context) -> AbstractContextManager[None]:
    """Keep notices for `apply_ignore`, because the spec that may ignore them is incomplete."""
    return reporting_to(_postponed_notices(ctx).append)


def _postponed_notices(ctx: click.Context) -> list[Notice]:
    """Return the notices from the building of the spec."""
    notices: list[Notice] = ctx.meta.setdefault("jobd.postponed_notices", [])
    return notices


def apply_ignore(ctx: click.Context, spec: Document | dict[str, Any]) -> None:
    """Follow a finished spec's `ignore` for the rest of the command, and for earlier notices."""
    ctx.with_resource(ignoring_in(spec))
    for notice in _postponed_notices(ctx):
        report_once(notice)


class RunCommand(SpecCommand):
    """A command that gets the keys for Docker's flags in its parameter `docker_keys`."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Translate Docker's flags, and parse the others. Raises Failure."""
        typed = tuple(args)
        keys: dict[str, Any] = {}
        options = [param for param in self.params if isinstance(param, click.Option)]
        own = {name: not option.is_flag for option in options for name in option.opts}
        if _may_have_docker_flag(args, own) and not ctx.resilient_parsing:
            from jobd.cli.specs.docker_flags import translated  # its tables are slow to load

            args, keys = translated(args, own, takes_name=ctx.allow_interspersed_args)
        left = super().parse_args(ctx, args)
        ctx.meta[TYPED] = typed
        ctx.params["docker_keys"] = keys
        if ctx.params["build"] and ctx.params["file"] and not ctx.resilient_parsing:
            _check_no_dockerfile(ctx.params["file"])
        return left


def _may_have_docker_flag(args: list[str], own: Container[str]) -> bool:
    before_command = takewhile(lambda word: word != "--", args)
    flags = [word for word in before_command if word.startswith("-")]
    return any(flag == "-t" or flag not in own for flag in flags)  # both programs have -t


def _check_no_dockerfile(file: str) -> None:
    """Raise Failure if -f is used as in `docker build`."""
    if _DOCKERFILE.search(file) and not file.endswith((".yaml", ".yml", ".json")):
        raise Failure(
            "-f takes the spec of a job, not a Dockerfile",
            remedy=f"Use `--dockerfile {shlex.quote(file)}`. That path starts in the "
            "folder of --build.",
            exit_code=USAGE,
        )
