"""Look up runs that exist only in the history, and list them after the store's."""

from __future__ import annotations

from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

from msgspec.structs import replace

from actors.core import dag
from actors.core.history.history_port import ListRuns
from actors.core.history.list_order import Rank
from actors.core.store.view import Entry
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.ids import is_id
from actors.model.run import RUN_TERMINAL, Run, RunSummary
from jobd.api.history.past_pages import add_past
from jobd.api.history.sorted_pages import sorted_page
from jobd.api.views.run_views import RunView, ended_run_view, run_view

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
            f"run {run_id} has moved to the history", remedy="Trigger its pipeline again."
        )


async def add_past_runs(
    gateway: Gateway, items: list[RunView], limit: int, place: str, asked: ListRuns
) -> str | None:
    """Fill a page of runs up from the history; return where the list goes on, None at its end."""

    async def page_of(before: str, left: int) -> tuple[list[tuple[str, RunView | None]], bool]:
        query = replace(asked, before=before, limit=left)
        page = await gateway.past.list_runs(query)
        return [(run.id, _shown(gateway, run)) for run in page.runs], page.more

    return await add_past(items, limit, place, page_of)


async def sorted_runs(
    gateway: Gateway, present: AsyncIterator[tuple[str, Entry[Run]]], asked: ListRuns
) -> tuple[list[RunView], str | None]:
    """Return a page of the store's and the history's runs, and the place where it ends."""

    def rank(run_id: str, run: Run) -> Rank:
        has_run = run.state in RUN_TERMINAL and run.started_ms
        run_ms = run.since_ms - run.started_ms if has_run else None
        return asked.order.rank(run_id, run.pipeline, run_ms)

    async def in_history() -> tuple[list[tuple[Rank, RunView | None]], bool]:
        if asked.states and RUN_TERMINAL.isdisjoint(asked.states):
            return [], False
        page = await gateway.past.list_runs(asked)
        return [(rank(each.id, each.run), _shown(gateway, each)) for each in page.runs], page.more

    def from_store(run_id: str) -> RunView | None:
        entry = gateway.view.get(keys.run(run_id))
        return None if entry is None else run_view(gateway.view, run_id, entry)

    in_store = (rank(run_id, entry.noun) async for run_id, entry in present)
    return await sorted_page(asked.order, asked.limit, in_store, in_history, from_store)


def _shown(gateway: Gateway, run: RunSummary) -> RunView | None:
    return ended_run_view(run) if gateway.view.get(keys.run(run.id)) is None else None
