"""The handles of the six kinds of actors that report, with their commands.

A command is an ordinary request of the API. It commits a transaction that the actor then follows,
so it needs the same scope as anywhere else, and works while the actor's node is down.
"""

from __future__ import annotations

from typing import Any, TypeVar

from actors import addresses
from actors.errors import ActorUnavailable, AskTimeout, Conflict
from actors.model.ids import short_id
from actors.model.reports import (
    GpusReport,
    PartitionReport,
    ReplicaReport,
    RunReport,
    SchedulerReport,
    SlotReport,
)
from actors.model.topic import partition_id
from jobd.api.views.gpu_views import GpuPause
from jobd.api.views.job_views import JobDetail, QueueView
from jobd.api.views.log_views import LogLine, LogPageView
from jobd.api.views.node_views import DrainMode, NodeView
from jobd.api.views.run_views import RunDetail
from jobd.api.views.story_views import RunStory
from jobd.api.views.topic_views import TopicSettings
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.jobs import JobLike
from jobd.client.node_actor import PLANS, NodeActor, Site
from jobd.client.streams import Records
from jobd.client.verb import verb

C = TypeVar("C")


class LogLines(list[LogLine]):
    """Lines of a log. `str` returns their text."""

    def __str__(self) -> str:
        return b"".join(line.data for line in self).decode(errors="replace")


def _report(actor: NodeActor[Any]) -> Flow[Any]:
    view = yield from actor._view()
    if view.report is not None:
        return view.report
    message = f"{actor._title(view.node_name)}: {view.summary}"
    raise AskTimeout(message) if view.stuck else ActorUnavailable(message, maybe_executed=False)


class SchedulerHandle(NodeActor[C]):
    """A node's `/scheduler`, which claims jobs for its slots."""

    node: str

    @verb
    def report(self) -> Flow[SchedulerReport]:
        """Return the holders of its slots, its undecided claims, and why it claims no more."""
        return _report(self)

    @verb
    def why(self, job: JobLike) -> Flow[dict[str, Any]]:
        """Explain what a job is waiting for, as `client.explain` does."""
        return PLANS.explain(job)

    @verb
    def queue(self, limit: int = 50) -> Flow[QueueView]:
        """List the cluster's running and waiting jobs in starting order."""
        return PLANS.queue(limit)

    @verb
    def start_next(self, job: JobLike) -> Flow[JobDetail]:
        """Move a waiting job to the front of the cluster's queue."""
        return PLANS.start_next(job)

    @verb
    def cordon(self) -> Flow[NodeView]:
        """Keep new jobs off its node."""
        return PLANS.cordon(self.node)

    @verb
    def uncordon(self) -> Flow[NodeView]:
        """Let its node take new jobs again."""
        return PLANS.uncordon(self.node)

    @verb
    def drain(
        self, mode: DrainMode = "finish", *, deadline: str | None = None, evacuate: bool = False
    ) -> Flow[NodeView]:
        """Cordon its node, and let the jobs there finish or requeue them."""
        return PLANS.drain(self.node, mode, deadline=deadline, evacuate=evacuate)


class SlotHandle(NodeActor[C]):
    """A `/slot/N`, which manages one attempt at a time. Its commands begin with a report."""

    node: str

    @verb
    def report(self) -> Flow[SlotReport]:
        """Return its attempt, and the phase that the attempt is in."""
        return _report(self)

    @verb
    def logs(self, tail: int = 100) -> Flow[LogLines]:
        """Return the last lines of its attempt's log. Raises Conflict if the slot is free."""
        job, held = yield from self._held()
        read = Ops.read_logs(job, task=held.task, attempt=held.attempt, tail=tail)
        page: LogPageView = yield read.into(LogPageView)
        return LogLines(page.items)

    @verb
    def cancel(self, reason: str = "") -> Flow[JobDetail]:
        """Cancel its whole job, and return that job. Raises Conflict if the slot is free."""
        job, _ = yield from self._held()
        return (yield from PLANS.cancel(job, reason))

    def _held(self) -> Flow[tuple[str, SlotReport]]:
        report: SlotReport = yield from _report(self)
        if report.job is None:
            raise Conflict(f"{self._title()} is free, so it has no job")
        return report.job, report


class RunHandle(NodeActor[C]):
    """A `/run/ID`, which advances a pipeline run. Only `report` needs the run to be unfinished."""

    def __init__(self, client: Any, run_id: str, site: Site | None) -> None:
        address, label = addresses.pipeline_run(run_id), addresses.pipeline_run(short_id(run_id))
        super().__init__(client, address, site, label)
        self.id = run_id

    @verb
    def report(self) -> Flow[RunReport]:
        """Return its owner, its open steps and its undecided transaction."""
        return _report(self)

    @verb
    def why(self) -> Flow[RunStory]:
        """Return the chain of causes that led to the run, and how its steps finished."""
        return PLANS.runs.why(self.id)

    @verb
    def approve(self, step: str, comment: str = "") -> Flow[RunDetail]:
        """Approve a step that waits for approval. Raises NotFound, Conflict."""
        return PLANS.runs.answer(self.id, step, approve=True, comment=comment)

    @verb
    def reject(self, step: str, comment: str = "") -> Flow[RunDetail]:
        """Reject a step that waits for approval. Raises NotFound, Conflict."""
        return PLANS.runs.answer(self.id, step, approve=False, comment=comment)

    @verb
    def cancel(self, reason: str = "") -> Flow[RunDetail]:
        """Cancel the run. A second call also cancels its `finally` steps."""
        return PLANS.runs.cancel(self.id, reason)

    @verb
    def wait(self, timeout_s: float | None = None) -> Flow[RunDetail]:
        """Wait until the run has finished, and log its warnings. Raises AskTimeout on timeout."""
        return PLANS.runs.wait(self.id, timeout_s=timeout_s)


class PartitionHandle(NodeActor[C]):
    """A `/partition/TOPIC/N`, which keeps one replica of a partition."""

    def __init__(self, client: Any, topic: TopicSettings, number: int, site: Site | None) -> None:
        address = addresses.partition(partition_id(topic.id, number))
        super().__init__(client, address, site, addresses.partition(f"{topic.name}/{number}"))
        self.topic = topic.name
        self.partition = number

    @verb
    def report(self) -> Flow[PartitionReport]:
        """Return its role and its offsets. The owner also reports on its followers."""
        return _report(self)

    @verb
    def fetch(self, offset: int | None = None) -> Flow[Records]:
        """Read the partition from its start or an offset. Its owner supplies the records."""
        return PLANS.streams.fetch(self.topic, self.partition, offset)


class ReplicaHandle(NodeActor[C]):
    """A node's `/replica`, which orders and applies transactions."""

    @verb
    def report(self) -> Flow[ReplicaReport]:
        """Return its pending consensus commands, its peers, and the nodes that it ignores."""
        return _report(self)


class GpusHandle(NodeActor[C]):
    """A node's `/gpus`, which measures the cards and decides whether they may take jobs."""

    node: str

    @verb
    def report(self) -> Flow[GpusReport]:
        """Return each card's state and holders."""
        return _report(self)

    @verb
    def pause(self, duration: str | None = None) -> Flow[GpuPause]:
        """Free the node's GPUs for a duration such as `3h`, or until you resume."""
        return PLANS.pause_gpus(self.node, duration=duration)

    @verb
    def resume(self) -> Flow[GpuPause]:
        """Let jobs use the node's GPUs again."""
        return PLANS.resume_gpus(self.node)
