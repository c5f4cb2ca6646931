"""Log the warnings with which a node has accepted a spec, and where a definition will run."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from actors.core.text.placement_advice import Syntax, with_advice
from jobd.notices import mention, report, report_about

if TYPE_CHECKING:
    from actors.model.unpinned import RunsOn
    from jobd.api.base.problem import Place


def log_spec_warnings(warnings: Iterable[Place], *, is_job: bool, about: str = "") -> None:
    """Log the warnings that aren't ignored. Those of a job appear once, even in a loop.

    `about` replaces each warning's path.
    """
    for warning in warnings:
        if warning.ignored:
            continue
        notice = warning.notice
        if (subject := about or warning.path) == "$":
            report(notice, once=is_job)
        else:
            report_about(subject, notice, once=is_job)


def mention_place(runs_on: RunsOn | None, syntax: Syntax | None) -> None:
    """Log where a definition that was saved will run."""
    if runs_on is None:
        return
    unpinned = runs_on.unpinned
    mention(with_advice(unpinned, syntax) if syntax and unpinned else runs_on.message)
