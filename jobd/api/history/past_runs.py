"""Look up runs that exist only in the history, and merge them into lists."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from typing import TYPE_CHECKING

from msgspec.structs import replace

from actors.core import dag
from actors.core.history.history_port import ListRuns
from actors.core.history.list_order import Order, Rank
from actors.core.store.view import Entry
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.ids import is_id
from actors.model.run import RUN_TERMINAL, Run, RunSummary
from jobd.api.history.merged_pages import Merged, merged_page
from jobd.api.view_builders.runs import ended_run_view, run_view
from jobd.api.views.run_views import RunView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


async def summary_of(gateway: Gateway, run_id: str) -> RunSummary:
    """Return a run with its steps: as it is applied, else of the history. Raises NotFound."""
    if is_id(run_id):
        run = dag.summary_of(gateway.view, run_id) or await gateway.past.find_run(run_id)
        if run is not None:
            return run
    raise NotFound(f"there is no run {run_id!r}", remedy="`jobctl runs list` lists the runs.")


async def check_present(gateway: Gateway, run_id: str) -> None:
    """Refuse a change of a run that only the history has. Raises NotFound, Conflict."""
    await summary_of(gateway, run_id)
    if gateway.view.get(keys.run(run_id)) is None:
        raise Conflict(
            f"run {run_id} has moved to the history",
            remedy="Trigger its pipeline again. `jobctl cluster retention` sets how long runs "
            "can be run again.",
        )


async def merged_runs(
    gateway: Gateway,
    present: Callable[[str], AsyncIterator[tuple[str, Entry[Run]]]],
    asked: ListRuns,
    start: str,
) -> Merged[RunView]:
    """Return a page of the store's and the history's runs.

    `present` yields the store's matching runs below an id, newest first.
    """

    async def in_history(order: Order) -> tuple[list[tuple[Rank, RunView | None]], bool]:
        if asked.states and RUN_TERMINAL.isdisjoint(asked.states):
            return [], False
        page = await gateway.past.list_runs(replace(asked, order=order))
        return [(run_rank(order, e.id, e.run), _shown(gateway, e)) for e in page.runs], page.more

    def from_store(run_id: str) -> RunView | None:
        entry = gateway.view.get(keys.run(run_id))
        if entry is None or (asked.states and entry.record.state not in asked.states):
            return None  # it has changed since the scan
        return run_view(gateway.view, run_id, entry)

    return await merged_page(
        asked.order.sort,
        start,
        asked.limit,
        in_store=lambda before: (
            run_rank(asked.order, i, e.record) async for i, e in present(before)
        ),
        in_history=in_history,
        promptly=gateway.past.promptly,
        from_store=from_store,
        evicted_below=gateway.cluster.evicted_below,
    )


def run_rank(order: Order, run_id: str, run: Run) -> Rank:
    """Return a run's place in a list."""
    has_run = run.state in RUN_TERMINAL and run.started_ms
    return order.rank(run_id, run.pipeline, run.since_ms - run.started_ms if has_run else None)


def _shown(gateway: Gateway, run: RunSummary) -> RunView | None:
    return ended_run_view(gateway.view, run) if gateway.view.get(keys.run(run.id)) is None else None
