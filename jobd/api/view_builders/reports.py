"""Put an actor's report into words, for `jobctl`, `job why`, the UI and the REPL alike."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from actors.core.cluster.node_names import name_of
from actors.core.job.display.display_name import display_name
from actors.core.store.view import View
from actors.core.text.amounts import count, span
from actors.core.text.sizes import size_text
from actors.model import keys
from actors.model.ids import short_id
from actors.model.reports import (
    ActorReport,
    CardHolder,
    CardReport,
    Follower,
    GpusReport,
    IdleReason,
    OpenStep,
    PartitionReport,
    PendingCommand,
    ReplicaPeer,
    ReplicaReport,
    RunReport,
    SchedulerReport,
    SlotHolder,
    SlotPhase,
    SlotReport,
    Undecided,
)

_PHASES: Final[dict[SlotPhase, str]] = {
    "free": "free",
    "cut_off": "waiting for the cluster before it starts {}",
    "connecting": "waiting to connect to the job supervisor of {}",
    "reading": "reading the records for {}",
    "preparing": "preparing the files of {}",
    "starting": "waiting for the job supervisor to start {}",
    "running": "running {}",
    "stopping": "waiting for the job supervisor to stop {}",
    "archiving": "archiving the log of {}",
    "collecting": "collecting the artifacts of {}",
    "recording": "recording the result of {}",
    "releasing": "cleaning up after {}",
}
_IDLE_REASONS: Final[dict[IdleReason, str]] = {
    "shutting_down": "its machine is shutting down",
    "cut_off": "its node is cut off from the cluster",
    "unrecorded_cancel": "a cancellation on its node hasn't been recorded yet",
    "not_ready": "its node has no session or no job supervisor yet",
    "cluster_hold": "the cluster is on hold",
    "cordoned": "its node is cordoned",
    "no_work": "no job is waiting for a slot",
    "no_slot": "no slot is free",
    "no_fit": "no waiting job can start here now",
}
_UNDECIDED: Final[dict[Undecided, str]] = {
    "advance": "its next decision",
    "hand_over": "the hand-over of a step's end",
}


class Wording(NamedTuple):
    """A report in one line, and its details by label."""

    summary: str
    details: dict[str, list[str]]


def in_words(view: View, report: ActorReport) -> Wording:
    """Return the wording of a report, with the names of its jobs and nodes."""
    match report:
        case SchedulerReport():
            summary, details = _scheduler(view, report)
        case SlotReport():
            summary, details = slot_summary(view, report), {}
        case RunReport():
            summary, details = _run(view, report)
        case PartitionReport():
            summary, details = _partition(view, report)
        case ReplicaReport():
            summary, details = _replica(view, report)
        case GpusReport():
            summary, details = _gpus(view, report)
    return Wording(summary, {label: lines for label, lines in details.items() if lines})


def slot_summary(view: View, report: SlotReport) -> str:
    """Return a text such as `collecting the artifacts of train (6vq73k) for 6s`."""
    doing = _PHASES[report.phase].format(_work(view, report.job or "", report.task))
    problem = f"; the last try failed: {report.problem}" if report.problem else ""
    return f"{doing} for {span(report.phase_s)}{problem}"


def _work(view: View, job_id: str, task: int = 0) -> str:
    job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
    name = display_name(job.record) if job is not None else ""
    named = f"{name} ({short_id(job_id)})" if name else f"job {short_id(job_id)}"
    return f"task {task} of {named}" if spec is not None and spec.record.fanned_out else named


def _listed(lines: Iterable[str], total: int) -> list[str]:
    shown = list(lines)
    return [*shown, f"and {total - len(shown):,} more"] if total > len(shown) else shown


def _nodes(view: View, nodes: Iterable[str], total: int) -> list[str]:
    return _listed((name_of(view, node) for node in nodes), total)


def _scheduler(view: View, report: SchedulerReport) -> Wording:
    def line(holder: SlotHolder) -> str:
        return f"/slot/{holder.slot}: {_work(view, holder.job, holder.task)}"

    doing = f"claiming {count(report.claims_total, 'slot')}"
    if report.idle_reason is not None:
        doing = f"claiming nothing, because {_IDLE_REASONS[report.idle_reason]}"
    return Wording(
        f"{count(report.holders_total, 'slot')} in use, {report.queued:,} queued; {doing}",
        {
            "Slots": _listed(map(line, report.holders), report.holders_total),
            "Undecided claims": _listed(map(line, report.claims), report.claims_total),
            "Conditions": list(report.conditions),
            "Skipped nodes": _nodes(view, report.skipped, report.skipped_total),
        },
    )


def _run(view: View, report: RunReport) -> Wording:
    def line(step: OpenStep) -> str:
        what = f", {count(step.items, 'open item')}" if step.items else ""
        return f"{step.name}: {step.state}{f' (job {short_id(step.job)})' if step.job else what}"

    doing = count(report.steps_total, "open step")
    if report.steps_total == len(report.steps) == 1:
        doing = f"the step {report.steps[0].name} is {report.steps[0].state}"
    if report.undecided is not None:
        doing += f"; {_UNDECIDED[report.undecided]} is undecided after {span(report.undecided_s)}"
    owner = name_of(view, report.owner)
    return Wording(
        f"{doing}; standing by for {owner}" if report.rank else doing,
        {
            "Owner": [f"{owner}; this node has rank {report.rank}" if report.rank else owner],
            "Open steps": _listed(map(line, report.steps), report.steps_total),
        },
    )


def _partition(view: View, report: PartitionReport) -> Wording:
    def line(follower: Follower) -> str:
        facts = ["end unknown" if follower.end is None else f"end {follower.end:,}"]
        if follower.end is not None and follower.end < report.end:
            facts.append(f"{report.end - follower.end:,} behind")
        if follower.silent_s >= 1:
            facts.append(f"silent for {span(follower.silent_s)}")
        if follower.disk_full:
            facts.append("its disk is full")
        return f"{name_of(view, follower.node)}: {', '.join(facts)}"

    name, owner = f"{report.topic}/{report.partition}", name_of(view, report.owner)
    if report.role == "none":
        return Wording(f"has no usable replica of {name}", {"Owner": [owner]})
    doing = f"{'owns' if report.role == 'owner' else 'follows'} {name} up to offset {report.end:,}"
    if report.followers:
        in_sync = sum(follower.in_sync for follower in report.followers)
        doing += f"; {in_sync} of {count(report.followers_total, 'follower')} in sync"
    ends = f"start {report.start:,}, end {report.end:,}, acknowledged {report.acknowledged:,}"
    return Wording(
        doing,
        {
            "Owner": [f"{owner}, in epoch {report.epoch}"],
            "Offsets": [ends],
            "Followers": _listed(map(line, report.followers), report.followers_total),
        },
    )


def _replica(view: View, report: ReplicaReport) -> Wording:
    def command(each: PendingCommand) -> str:
        names = ", ".join(name_of(view, node) for node in each.acknowledged_by)
        text = f"{each.id} from {name_of(view, each.coordinator)}: {each.phase}"
        text += f", ballot {each.ballot}, {span(each.age_s)} old"
        return f"{text}, acknowledged by {names}" if names else text

    def peer(each: ReplicaPeer) -> str:
        executed = "" if each.executed is None else f", {each.executed:,} executed"
        return f"{name_of(view, each.node)}: {'linked' if each.linked else 'no link'}{executed}"

    role = {"solo": "the only voter", "learner": "a worker"}.get(report.role, "a voter")
    doing = (
        f"{role}; {count(report.executed, 'command')} executed, {report.pending_total:,} pending"
    )
    if report.pending:
        doing += f" for up to {span(report.pending[0].age_s)}"
    return Wording(
        doing,
        {
            "Epoch": [str(report.epoch)],
            "Waiting requests": [f"{report.waiting:,}"] if report.waiting else [],
            "Pending commands": _listed(map(command, report.pending), report.pending_total),
            "Peers": _listed(map(peer, report.peers), report.peers_total),
            "Ignored nodes": _nodes(view, report.ignored, report.ignored_total),
        },
    )


def _gpus(view: View, report: GpusReport) -> Wording:
    def holder(each: CardHolder) -> str:
        work = _work(view, each.job, each.task)
        who = f"the idle worker of {work}" if each.idle_worker else work
        return f"{who} holds {size_text(each.memory_bytes)}"

    def lines(card: CardReport) -> list[str]:
        state = f"{card.name}: {card.state}" + (f" ({card.reason})" if card.reason else "")
        return [state, *_listed(map(holder, card.holders), card.holders_total)]

    if not report.cards_total:
        return Wording("no GPUs", {})
    facts = [count(report.cards_total, "GPU")]
    facts.append(f"{sum(card.holders_total > 0 for card in report.cards)} in use")
    if closed := sum(card.state != "ok" for card in report.cards):
        facts.append(f"{closed} unavailable")
    age = "not measured" if report.age_s is None else f"measured {span(report.age_s)} ago"
    details = dict[str, list[str]]()
    for card in report.cards:  # the instances of a card share its index
        details.setdefault(f"GPU {card.index}", []).extend(lines(card))
    details["Other GPUs"] = _listed((), report.cards_total - len(report.cards))
    return Wording(f"{', '.join(facts)}; {age}", details)
