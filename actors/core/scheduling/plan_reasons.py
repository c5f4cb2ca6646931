"""Put the planner's answers into words, as reasons like those of `explain`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from actors import limits
from actors.core.job.display.display_name import named
from actors.core.job.work import Work
from actors.core.placement import fits
from actors.core.scheduling.planner import NoPlan, Plan, Refusal, fewest
from actors.core.scheduling.precedence import may_displace
from actors.core.scheduling.tenancy import Tenancy, Tenant
from actors.core.spec.quantity import duration_text


class Prospect(NamedTuple):
    """The planner's answer for a job, on a node that meets the job's requirements."""

    node: Tenancy
    answer: Plan | NoPlan


def plan_reasons(prospects: Sequence[Prospect]) -> list[dict[str, Any]]:
    """Return who makes room for a job, or who keeps room from it other than by simply running."""
    reasons: list[dict[str, Any]] = []
    for node, answer in prospects:
        if isinstance(answer, Plan):
            return [_making_room(node, answer)] if answer.step == "reserve" else []
        if answer.cause == "room":
            reasons += _obstacles(node, answer)
        elif answer.cause == "permit":
            reasons += _permit_takers(node, answer)
    return reasons


def _making_room(node: Tenancy, plan: Plan) -> dict[str, Any]:
    for _, work, use in plan.victims:
        if use is not None and use.doing:
            return _about(node, "preempting", work, use.doing)
    leaving = plan.victims or [each for each in node.tenants.values() if each.key in node.leaving]
    names = list(dict.fromkeys(_name(node, each) for each in leaving))
    who = f"{names[0]} is" if len(names) == 1 else "other jobs are"
    name = node.room.capacity.name or node.room.node
    return {"code": "preempting", "message": f"{who} exiting to make room on node {name}"}


def _permit_takers(node: Tenancy, answer: NoPlan) -> Iterator[dict[str, Any]]:
    wanted = {each.key for each in answer.asker.spec.concurrency}
    for work, spec, _ in answer.booked:
        if any(each.key in wanted for each in spec.concurrency):
            yield _about(node, "reserved", work, "gets the concurrency key first")


def _obstacles(node: Tenancy, answer: NoPlan) -> Iterator[dict[str, Any]]:
    """Yield a reason for each of the fewest obstacles without which the job would have a plan.

    Jobs that simply run count only if the other obstacles don't explain the wait.
    """
    work, spec = answer.asker.work, answer.asker.spec
    loans = {each.lender.key: each for each in node.loans_against(work)}
    booked = {each.work.key: each for each in answer.booked if not may_displace(work, each.work)}
    if not (loans or booked or spec.preempt or set(answer.refusals.values()) - {"job"}):
        return

    def suffice(removed: Sequence[str]) -> bool:
        gone = [key for key in node.tenants if key in removed or key not in answer.refusals]
        owed = [each for key, each in loans.items() if key not in removed]
        taken = [each for key, each in booked.items() if key not in removed]
        return fits(spec, node.beside(node.soon(gone), owed, gone, taken))

    servers = [key for key, refusal in answer.refusals.items() if refusal != "job"]
    unusual = list(dict.fromkeys([*loans, *booked, *servers]))
    obstacles = unusual if suffice(unusual) else list(dict.fromkeys([*unusual, *answer.refusals]))
    if not suffice(obstacles):
        return
    for key in fewest(obstacles, suffice):
        if key in loans:
            lender = loans[key].lender
            unless = f"unless you run `jobctl job hold {lender.job_id}`"
            yield _about(node, "lent", lender, f"was interrupted and continues first, {unless}")
        elif key in booked:
            yield _about(node, "reserved", booked[key].work, "gets the resources first")
        elif (tenant := node.tenants[key]).is_worker:
            text = f"{_name(node, tenant)} {_worker_text(tenant, answer.refusals[key])}"
            yield {"code": "worker", "message": text, "job": tenant.work.job_id}
        elif tenant.use is not None:
            text = _server_text(tenant, answer.refusals[key], work)
            yield _about(node, "server", tenant.work, text)
        elif spec.preempt:
            text = f"can't be interrupted, because {_job_text(tenant.work, work)}"
            yield _about(node, "no_preemption", tenant.work, text)


def _name(node: Tenancy, tenant: Tenant) -> str:
    if tenant.is_worker:
        return f"the idle worker of {tenant.work.job.name}"
    return named(node.view, tenant.work.job_id)


def _about(node: Tenancy, code: str, other: Work, text: str) -> dict[str, Any]:
    return {
        "code": code,
        "message": f"{named(node.view, other.job_id)} {text}",
        "job": other.job_id,
    }


def _job_text(holder: Work, asker: Work) -> str:
    if not holder.spec.can_resume:
        return "it has no checkpoint"
    if holder.job.priority >= asker.job.priority:
        return f"it has priority {holder.job.priority}"
    return "it submitted this job"


def _server_text(server: Tenant, refusal: Refusal, asker: Work) -> str:
    _, work, use = server
    assert use is not None and work.spec.server is not None, "it is a server"
    source = work.spec.server.source
    quiet = duration_text(source.warm_ms)
    later = f"gives way once it has been quiet for {quiet} (set `yield_after` to change that)"
    if refusal == "busy":
        waits_longer = source.warm_ms > source.yield_after_ms and use.state == "busy"
        was_interrupted = asker.record.displaced_by == work.job_id
        return f"{use.doing}, and {later}" if waits_longer and was_interrupted else use.doing
    return later if refusal == "warm" else _urgent_text(work, refusal)


def _worker_text(worker: Tenant, refusal: Refusal) -> str:
    if refusal not in ("busy", "warm"):
        return _urgent_text(worker.work, refusal)
    quiet_s = limits.GPU_WORKER_YIELD_S if refusal == "busy" else limits.REUSED_WORKER_IDLE_S
    return (
        f"gives way once it has had no call for {duration_text(quiet_s * 1000)}, because its "
        f"calls have a higher priority ({worker.work.job.priority})"
    )


def _urgent_text(work: Work, refusal: Refusal) -> str:
    whom = {
        "urgent": "this job",
        "front": "the job that is to start next",
        "interrupter": "the job that interrupted this job",
    }[refusal]
    return f"is urgent (priority {work.job.priority}), so it keeps its resources from {whom}"
