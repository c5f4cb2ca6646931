"""Derive a server's state from its trigger and the trigger's last job."""

from __future__ import annotations

from typing import Final, NamedTuple
from zlib import crc32

from actors.core.job.waiting import retry
from actors.core.job.work import Work, load, load_job
from actors.core.scheduling.precedence import may_displace
from actors.core.store.view import View
from actors.errors import NotFound
from actors.model import keys
from actors.model.job import TERMINAL, Job
from actors.model.spec import SAVE_GRACE_MS, JobSpec
from actors.model.trigger import ServerJob, ServerState, ServeSource, TriggerRecord

# A job that ends for one of these reasons was interrupted, so another job may do better at once.
_INTERRUPTIONS: Final = frozenset(("idle", "evicted", "drained", "expired", "node_lost"))


class Server(NamedTuple):
    """A server's trigger. `work` is its last job, if that is still in the store.

    `definition` is what a job that starts now would serve.
    """

    name: str
    revision: int
    record: TriggerRecord
    template: JobSpec
    definition: ServerJob
    work: Work | None

    @property
    def source(self) -> ServeSource:
        """The settings under `trigger.serve`."""
        return self.definition.source

    @property
    def saving_ms(self) -> int:
        """How much longer than the default `wait` a request waits while interrupted jobs save."""
        is_default = self.source.wait_ms == ServeSource().wait_ms
        return SAVE_GRACE_MS if is_default and self.template.preempt else 0

    @property
    def current(self) -> Work | None:
        """The last job, unless the definition has changed since it was accepted."""
        is_current = self.work is not None and self.work.spec.server == self.definition
        return self.work if is_current else None

    @property
    def failed_start(self) -> Work | None:
        """The last job, if it ended by its own fault before it was ready."""
        work = self.current
        if work is None or self.record.is_ready or work.job.state == "cancelled":
            return None
        return work if has_given_up(work.job) else None

    def next_start_ms(self, view: View) -> int:
        """Return when the backoff after a failed start ends, or 0. All nodes agree on that time."""
        if (work := self.failed_start) is None:
            return 0
        policy, fails = work.spec.retry, self.record.failed_starts + 1
        if _has_successor(view, work):
            return work.job.since_ms + policy.max_delay_ms
        before_ms = retry.backoff_ms(policy, fails - 1) if fails > 1 else 0
        rand = crc32(work.job_id.encode()) / 2**32
        return work.job.since_ms + retry.delay_ms(policy, fails, before_ms, rand)


def _has_successor(view: View, failed: Work) -> bool:
    """Return whether a server could displace work that has started on its node since it failed."""
    if not (failed.spec.preempt and failed.job.last):
        return False
    end = failed.job.last[-1]
    later = (
        load(view, *keys.attempt_parts(key)[:2])
        for key, entry in view.scan(keys.ATTEMPTS)
        if entry.record.node == end.node and entry.record.started_ms >= end.ended_ms
    )
    return any(may_displace(failed, each) for each in later if each is not None)


def find_server(view: View, name: str) -> Server | None:
    """Return the server of a name, or None if no `serve` trigger has that name."""
    entry, template = view.get(keys.trigger(name)), view.get(keys.template(name))
    if entry is None or template is None or entry.record.serve is None:
        return None
    record = entry.record
    work = load_job(view, record.last) if record.last else None
    if work is not None and work.spec.server is None:
        work = None  # the trigger was of another kind when it started that job
    definition = ServerJob(entry.record.serve, template.revision)
    return Server(name, entry.revision, record, template.record, definition, work)


def server_named(view: View, name: str) -> Server:
    """Return the server of a name. Raises NotFound."""
    if (server := find_server(view, name)) is None:
        raise NotFound(
            f"there is no server {name}",
            remedy="`jobctl definitions` lists the servers. To define one, apply a job spec with "
            "`trigger.serve`.",
        )
    return server


def has_given_up(job: Job) -> bool:
    """Return whether a server's job has exited, failed or been cancelled by a user."""
    return job.state in TERMINAL and job.reason not in _INTERRUPTIONS


def attempt_of(work: Work) -> str:
    """Return the key of a running job's attempt."""
    return keys.attempt(work.job_id, 0, work.job.n)


def node_of(view: View, work: Work) -> str:
    """Return the node on which a server's job runs, or ""."""
    entry = view.get(keys.attempt(work.job_id, 0, work.job.n))
    return entry.record.node if entry is not None else ""


def state_of(view: View, server: Server) -> ServerState:
    """Return the state that users see."""
    work = server.work
    if server.record.paused:
        return "paused"
    if work is None or work.job.state in TERMINAL:
        return "failed" if server.failed_start is not None else "stopped"
    if work.job.state != "running":
        return "waiting"
    session = view.get(keys.session(node_of(view, work)))
    if session is None or session.record.state != "up":
        return "away"
    if work.stopping:
        return "stopping"
    return "ready" if server.record.is_ready else "starting"
