"""Ask the slots of a running job what they are doing, since only they know its phase."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.cluster.pool_lease import node_of
from actors.core.scheduling.reasons import new_reason
from actors.model import keys
from jobd.api.gateway.actor_reports import NoReport
from jobd.api.view_builders.reports import slot_summary

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_SHOWN: Final = 3  # of a fan-out's tasks
# The codes of the reasons that say more about a phase than its slot does.
_BETTER: Final = {
    "preparing": {"fetching", "file_sets", "unpacking"},
    "starting": {"pool_wait"},
    "stopping": {"displaced", "stopping"},
    "collecting": {"file_sets"},
}


async def slot_reasons(
    gateway: Gateway, job_id: str, given: Collection[dict[str, Any]]
) -> list[dict[str, Any]]:
    """Return a reason for each phase but `running`, unless one that is `given` says more.

    Of a fan-out, only the first attempts are asked. They have usually run the longest.
    """
    view, codes = gateway.view, {reason["code"] for reason in given}
    lost = {reason["node"] for reason in given if reason["code"] == "node_lost"}
    attempts = islice(view.scan(keys.attempts_of(job_id)), limits.REPORT_ITEMS)
    nodes = {key: node_of(view, entry.record) for key, entry in attempts}
    asked = [_reason(gateway, node, key) for key, node in nodes.items() if node not in lost]
    found = {each["message"]: each for each in await asyncio.gather(*asked) if each is not None}
    news = [each for each in found.values() if codes.isdisjoint(_BETTER.get(each["phase"], ()))]
    return sorted(news, key=lambda each: -each.get("phase_s", float("inf")))[:_SHOWN]


async def _reason(gateway: Gateway, node: str, attempt: str) -> dict[str, Any] | None:
    name = name_of(gateway.view, node)
    try:
        report = await gateway.reports.of_attempt(node, attempt)
    except NoReport as error:
        text = f"the job's slot on node {name} is stuck, or that node is not responding"
        return new_reason("slot", text, node=node, phase="stuck") if error.is_stuck else None
    if report is None or report.phase in ("free", "running"):
        return None
    text = f"node {name} has been {slot_summary(gateway.view, report)}"
    return new_reason("slot", text, node=node, phase=report.phase, phase_s=report.phase_s)
