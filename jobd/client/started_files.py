"""Compare the stored copies in a spec with your files. Most specs have none, and load nothing."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from actors.errors import JobdError, NotFound
from actors.model.json_path import MISSING, follow
from actors.model.labels import COPY_OF
from jobd.client.endpoints import Ops
from jobd.client.flow import Call, Flow, Work
from jobd.files.cache_files import has_sent_files
from jobd.files.stored_copies import has_copies
from jobd.notices import repeating

if TYPE_CHECKING:
    from jobd.client.edited_files import Occasion


def check_spec_files(call: Call, spec: dict[str, Any], start: Path, resumed: str) -> None:
    """Refuse a new spec that has copies of files that you have edited. Raises InvalidInput."""
    if has_copies(spec):
        from jobd.client.edited_files import check_stored_copies

        is_copy = follow(spec, ("labels", COPY_OF)) is not MISSING
        with repeating(is_copy or bool(resumed)):
            check_stored_copies(call, spec, start)


def compare_started(
    kind: str, id_: str, occasion: Occasion, *, is_outdated: bool = False
) -> Flow[None]:
    """Warn if new work has copies of files that you have edited. It raises no JobdError.

    `kind` is "job", "run", or "" if you don't know which of them has started. A retry that
    `is_outdated` has a warning that recommends --latest, so its files are only mentioned.
    """
    if has_sent_files():  # otherwise, spare the node a request for each start
        yield Work(lambda call: _compare(call, kind, id_, occasion, is_outdated))


def compare_redriven(topic: str, group: str) -> Flow[None]:
    """Like `compare_started`, for the trigger that processes a group's dead letters again."""
    if has_sent_files():
        yield Work(lambda call: _compare_consumer(call, topic, group))


def _compare_consumer(call: Call, topic: str, group: str) -> None:
    with suppress(JobdError):
        if trigger := call(Ops.get_group(topic, group))["trigger"]:
            _warn(call, call(Ops.get_trigger(trigger)), "start", is_outdated=False)


def _compare(call: Call, kind: str, id_: str, occasion: Occasion, is_outdated: bool) -> None:
    with suppress(JobdError):  # the work has begun, and the token may be narrow
        work = _started(call, kind, id_)
        is_outdated |= occasion == "retry" and bool(work.get("outdated"))
        _warn(call, work, occasion, is_outdated=is_outdated)


def _warn(call: Call, work: Mapping[str, Any], occasion: Occasion, *, is_outdated: bool) -> None:
    if has_copies(work.get("spec")):
        from jobd.client.edited_files import warn_of_edits

        origin = sent["folder"] if (sent := work.get("origin")) else ""
        warn_of_edits(call, work["spec"], origin, occasion, is_outdated=is_outdated)


def _started(call: Call, kind: str, id_: str) -> Any:
    if kind != "run":
        with suppress(NotFound):
            return call(Ops.get_job(id_))
    return call(Ops.get_run_definition(id_))
