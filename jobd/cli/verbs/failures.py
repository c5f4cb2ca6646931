"""The one list of a definition's failures, which `get` shows and for which `retry` asks.

It is what `status` lists. `status` forgets a failure after a day, so the list also has the events
and the backfilled days that are still undone.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from actors import limits
from jobd.cli.base.client import Client
from jobd.cli.base.screen_reads import available_items
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, RunJson, WorkHealthJson


class FailedWork(NamedTuple):
    """`work` is like `job/ID`, and the latest of `failures`. `problem` is like `failed for DAY`."""

    work: str
    problem: str
    detail: str
    at: str | None
    failures: int = 1


def open_failures(
    client: Client,
    subjects: Iterable[str],
    health: WorkHealthJson | None,
    work: Iterable[JobJson | RunJson],
) -> list[FailedWork]:
    """Return the failures that nothing has repaired. `work` is the definition's, newest first."""
    found = {}
    for item in available_items(client, Ops.list_attention()):
        if f"{item['kind']}/{item['id']}" in subjects and item["work"] and item["failures"]:
            found[item["work"]] = FailedWork(
                item["work"], item["problem"], item["detail"], item["since"], item["failures"]
            )
    for undone in _undone(health, work):
        found.setdefault(undone.work, undone)
    return list(found.values())


def _undone(health: WorkHealthJson | None, work: Iterable[JobJson | RunJson]) -> list[FailedWork]:
    """Return the recorded failures for an event or a day for which no later work has succeeded."""
    failures = [
        FailedWork(each["work"], f"failed for {each['input']}", each["problem"], each["at"])
        for each in (health.get("failed_work", []) if health else [])
        if each["work"] and each["input"]
    ]
    if not failures:
        return []
    purposes: dict[str, str] = {}  # by the work's id
    successes: dict[str, str] = {}  # the newest id for each purpose
    for item in reversed(list(islice(work, limits.LIST_ITEMS))):
        purposes[item["id"]] = purpose = _purpose(item, purposes)
        if item["state"].startswith("succeeded"):
            successes[purpose] = item["id"]

    def is_undone(failure: FailedWork) -> bool:
        failed_id = failure.work.partition("/")[2]
        newest_success = successes.get(purposes.get(failed_id, failed_id), "")
        return newest_success <= failed_id  # ids sort by time

    return list(filter(is_undone, failures))


def _purpose(item: JobJson | RunJson, earlier: dict[str, str]) -> str:
    """Return the id of the event or the day for which work has run. A retry has its original's."""
    cause = item["cause"]
    if cause is None or cause["kind"] == "request":
        return str(item["id"])
    if cause["kind"] == "retry":
        return earlier.get(cause["id"], str(cause["id"]))
    return str(cause["id"])
