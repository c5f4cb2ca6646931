"""Warn where a rerun may do something other than its user expects."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress

from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.started_files import compare_started
from jobd.notices import ignoring, report


def warn_of_rerun(old_id: str, new_id: str, is_outdated: bool, unused: Sequence[str]) -> Flow[None]:
    """Report the facts of a new run. `unused` has the steps that don't use their checkpoints."""
    if notices := list(_notices(old_id, is_outdated, unused)):
        spec = None
        with suppress(JobdError):  # the run has begun, and the token may be narrow
            spec = (yield Ops.get_run_definition(new_id))["spec"]
        with ignoring(spec):
            for notice in notices:
                report(notice)
    yield from compare_started("run", new_id, "retry", is_outdated=is_outdated)


def _notices(old_id: str, is_outdated: bool, unused: Sequence[str]) -> Iterator[Notice]:
    if is_outdated:
        yield Notice(
            "outdated_spec",
            "the pipeline has changed, but this rerun has the old definition",
            f"to use the current definition, run `jobctl retry {old_id} --latest`",
        )
    for step in unused:
        yield Notice(
            "unused_checkpoint",
            f"step {step} has a checkpoint, which only a rerun with --resume uses",
            f"to continue from it, cancel this run and run `jobctl retry {old_id} --resume`",
        )
