"""The steps by which a scheduler frees the room of a plan.

The job first reserves the room. Then the plan's servers stop, and only then are its jobs
interrupted. A server may refuse because a request has just arrived, and no job should have been
interrupted in vain if it does.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from actors.core.job.stopping.displace import reserve
from actors.core.scheduling.planner import Plan
from actors.core.scheduling.tenancy import Booking, Tenancy, Tenant
from actors.core.scheduling.worker_tenants import reason_to_give_way
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.job import Reservation


class ReservationChange(NamedTuple):
    """A transaction, and the room to keep free until its result is known, by the job's record."""

    txn: Txn
    booked: Mapping[str, Booking] = {}


def next_reservation(node: Tenancy, plans: Sequence[Plan], now_ms: int) -> ReservationChange | None:
    """Return the next change to a reservation, which may also interrupt jobs."""
    planned = {each.asker.work.key for each in plans}
    for work, *_ in node.reserved:
        if work.key not in planned:
            return ReservationChange(reserve(work, None, (), now_ms))
    # A job with `pass` reserves too, or a less important job's reservation would take its room.
    last = max((at for at, each in enumerate(plans) if each.step == "reserve"), default=-1)
    for each in plans[: last + 1]:
        are_jobs = all(use is None and keys.kind(key) == "attempt" for key, _, use in each.victims)
        jobs = [victim.work for victim in each.victims] if are_jobs else []
        if each.step in ("reserve", "pass") and (jobs or not _is_reserved(node, each)):
            work, _, gpus = each.booking
            txn = reserve(work, Reservation(node.room.node, gpus), jobs, now_ms)
            return ReservationChange(txn, {work.key: each.booking})
    return None


def servers_to_stop(node: Tenancy, plans: Sequence[Plan]) -> list[Tenant]:
    """Return the servers and workers that must stop."""
    ready = (e for e in plans if _is_reserved(node, e))
    return [victim for each in ready for victim in each.victims if victim.use is not None]


def workers_to_dismiss(node: Tenancy, plans: Sequence[Plan]) -> dict[str, str]:
    """Return the workers among `servers_to_stop`, each with the reason."""
    return {
        victim.key: reason_to_give_way(victim, plan.asker.work)
        for plan in plans
        for victim in servers_to_stop(node, [plan])
        if victim.is_worker
    }


def _is_reserved(node: Tenancy, plan: Plan) -> bool:
    held = plan.asker.work.record.reservation
    if held is None or held.node != node.room.node:
        return False
    return {each.uuid for each in held.gpus} == {each.uuid for each in plan.booking.gpus}
