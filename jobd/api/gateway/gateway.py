"""`Gateway` bundles the API's services, plus the operations too small to need their own."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Any

from actors.core.cluster.absence import recorded_room
from actors.core.cluster.peers import Peers
from actors.core.disk.ports import OutputStore
from actors.core.files.references import put_times
from actors.core.job.files.file_sets import check_sent
from actors.core.placement import NodeRoom
from actors.core.scheduling.pool_report import why_never
from actors.core.security.sealing import Vault
from actors.core.store.job_index import JobIndex
from actors.core.store.state import State
from actors.core.store.txn import Check, Txn
from actors.core.store.view import Entry, View
from actors.errors import InvalidInput, InvalidSpec, NotFound, Problem, Unavailable
from actors.execution.folder_service.remote import JobFolders
from actors.model import keys
from actors.model.cause import Cause
from actors.model.event import EventDraft
from actors.model.job import TERMINAL, Job
from actors.model.spec import JobSpec
from actors.runtime import Clock, LoopHost
from actors.runtime.messages.trace import CURRENT
from actors.store.wakeups import ANYTHING
from jobd.api.base.audit import Audit
from jobd.api.base.catch_up import StrangersBarrier
from jobd.api.gateway import RequestKey, StagedBackup, Written
from jobd.api.gateway.access import Access
from jobd.api.gateway.actor_reports import ActorReports
from jobd.api.gateway.actor_rows import ActorRows
from jobd.api.gateway.apps import Apps
from jobd.api.gateway.backfills import Backfills
from jobd.api.gateway.broadcasts import Broadcasts
from jobd.api.gateway.cluster import Cluster
from jobd.api.gateway.consumers import Consumers
from jobd.api.gateway.contact import Contact
from jobd.api.gateway.datasets import Datasets
from jobd.api.gateway.definitions import Definitions
from jobd.api.gateway.evacuations import Evacuations
from jobd.api.gateway.groups import Groups
from jobd.api.gateway.handout import Handout
from jobd.api.gateway.hooks import Hooks
from jobd.api.gateway.job_files import JobFiles
from jobd.api.gateway.job_waits import JobWaits
from jobd.api.gateway.jobs import Jobs
from jobd.api.gateway.kv import KeyValues
from jobd.api.gateway.logins import Logins
from jobd.api.gateway.modules import Modules
from jobd.api.gateway.node_changes import NodeChanges
from jobd.api.gateway.own_node import OwnNode
from jobd.api.gateway.past import HistoryDoor, NodeHistory
from jobd.api.gateway.pauses import Pauses
from jobd.api.gateway.peer_reader import PeerReader
from jobd.api.gateway.pipelines import Pipelines
from jobd.api.gateway.reads import Reads
from jobd.api.gateway.registrations import Registrations
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.retention import Retention
from jobd.api.gateway.schedules import Schedules
from jobd.api.gateway.secrets import Secrets
from jobd.api.gateway.servers import Servers
from jobd.api.gateway.sso import SingleSignOn
from jobd.api.gateway.starts import Starts
from jobd.api.gateway.stopping import Stopping
from jobd.api.gateway.tokens import Tokens
from jobd.api.gateway.topics import Topics
from jobd.api.gateway.webhooks import Webhooks
from jobd.api.gateway.workspaces import Workspaces
from jobd.api.gateway.writer import Writer
from jobd.api.views.job_views import Until


class Gateway:
    """The API's access to its node. Every method may raise an error of `actors.errors`."""

    def __init__(
        self,
        host: LoopHost,
        state: State,
        *,
        clock: Clock,
        new_id: Callable[[], str],
        outputs: OutputStore,
        peers: Peers,
        failure_timeout_ms: int,
        own: OwnNode,
        vault: Vault,
        audit: Audit,
        history: HistoryDoor,
    ) -> None:
        self._state = state
        self._clock = clock
        self._know(own)
        contact = Contact(peers, clock, failure_timeout_ms)
        self._others = PeerReader(host, peers.node, peers.reachable, peers.voters)
        self._writer = writer = Writer(host, state, contact)
        self._repeats = repeats = Repeats(state, writer, clock=clock, new_id=new_id)
        self.reads = reads = Reads(host, state, outputs, self._others)
        self.secrets = Secrets(vault, state, writer, clock=clock)
        self.jobs = Jobs(repeats, self._check_spec)
        self.job_waits = JobWaits(host, state, reads, node=peers.node, clock=clock, rooms=own.rooms)
        self.job_folders = JobFolders(host, state, peers, own.files)
        self.evacuations = Evacuations(host, state, peers, self.job_folders, writer)
        self.datasets = Datasets(repeats, host, peers)
        self.workspaces = Workspaces(repeats, self.job_folders)
        self.audit = audit
        self.cluster = Cluster(repeats, peers, contact, self._others, own)
        self.past = NodeHistory(host, history, self._others, self.cluster.evicted_below)
        self.job_files = JobFiles(repeats, own.files, self.past)
        self.stopping = Stopping(host, state, peers.node, own, self.jobs, self.cluster)
        self._add_definition_services(repeats)
        self.access = Access(repeats, reads, self.cluster, own)
        self.handout = Handout(state, clock.now_ms, own.view, own.release)
        self.changes = NodeChanges(repeats, host, peers.node, own)
        self.perform_at = self._others.perform
        self.topics = Topics(repeats, host, peers, contact)
        self.groups = Groups(repeats, host, self.topics, contact, peers.node)
        self.consumers = Consumers(repeats, self.topics, self.groups)
        self.hooks, self.node_id = Hooks(repeats), peers.node
        self.definitions = Definitions(repeats, self._check_spec, self.consumers, own.files)
        self.registrations = Registrations(state, writer, self.consumers, clock=clock)
        self.webhooks = Webhooks(repeats, vault)
        self.servers = Servers(repeats, reads, own.explain)
        self.modules = Modules(state, writer, clock=clock, check=own.check_module)
        self.apps = Apps(repeats, self._check_spec, own.rooms)
        self.pipelines = Pipelines(repeats, reads.wait)
        self.retention = Retention(repeats, host, peers, own.overdue)
        self.kv = KeyValues(repeats)
        self.tokens = Tokens(repeats)
        self.logins = Logins(repeats)
        self.sso = SingleSignOn(repeats, vault, own.identity_providers)
        self.broadcasts = Broadcasts(repeats, reads, self._check_spec, peers, own.rooms)
        self.barrier = writer.barrier
        self.strangers_barrier = StrangersBarrier(writer.barrier).wait
        self.actors, self.reports = ActorRows(host).read, ActorReports(host, peers.node)

    def _know(self, own: OwnNode) -> None:
        self._explain = own.explain
        self.backups = own.backups
        self.event_tail = own.event_tail
        self.list_queue = own.list_queue
        self.forecast = own.forecast
        self.rooms = own.rooms
        self.load = own.load
        self.pools = own.pools
        self.pool_waits = own.pool_waits
        self.files = own.files
        self.image_of = own.image_of
        self.usage_of = own.usage_of
        self.gpu_meter = own.gpu_meter
        self.resolve_refs = own.resolve_refs
        self.check_alert_url = own.check_alert_url
        self.tunnels = own.tunnels
        self.status = own.status
        self.health = own.health
        self.node = own.view
        self.diagnostics = own.diagnostics
        self.gate = own.gate

    def _add_definition_services(self, repeats: Repeats) -> None:
        self.schedules = Schedules(repeats)
        self.backfills = Backfills(repeats)
        self.pauses = Pauses(repeats)
        self.starts = Starts(repeats)

    def _check_spec(self, spec: JobSpec) -> tuple[Check, ...]:
        """Return the checks that a spec's secrets and files exist. Raises InvalidSpec, NotFound."""
        self.check_pool(spec)
        return (*self.secrets.check(spec), *check_sent(self._state, spec))

    def known_rooms(self) -> Iterator[NodeRoom]:
        """Yield what the nodes report now, and then what all have recorded, even absent ones."""
        yield from self.rooms()
        nodes = (keys.last(key) for key, _ in self._state.scan(keys.NODES))
        yield from filter(None, (recorded_room(self._state, node) for node in nodes))

    def check_pool(self, spec: JobSpec, path: str = "$") -> None:
        """Raise InvalidSpec if a job names a known pool that can never run it."""
        if spec.placement.pool and (found := why_never(self._state, list(self.rooms()), spec)):
            raise InvalidSpec([Problem(f"{path}.placement.pool", 0, 0, text) for text in found])

    @property
    def view(self) -> View:
        """The applied state. It stays consistent only until your next `await`."""
        return self._state

    @property
    def job_index(self) -> JobIndex:
        """The index of the jobs in `view`."""
        return self._state.jobs

    def newest_jobs(
        self, before: str, among: Sequence[keys.Key[Job]] | None
    ) -> Iterator[tuple[str, Entry[Job]]]:
        """Yield jobs with ids below `before`, newest first. Don't `await` while you iterate."""
        start = keys.job(before) if before else ""
        for key, entry in self._state.newest(keys.JOBS, start, among):
            yield keys.last(key), entry

    def kinds_after(self, revision: int) -> set[str]:
        """Return the kinds of keys that were changed above a revision."""
        return self._state.kinds_after(revision)

    # -- waiting

    async def wait_revision(self, after: int, timeout_s: float) -> int:
        """Return once something newer than `after` is applied, or at the timeout."""
        await self.reads.wait(ANYTHING, lambda: self._state.revision > after, timeout_s)
        return self._state.revision

    async def wait_job(
        self,
        job_id: str,
        until: Until,
        timeout_s: float,
        *,
        attempt: str = "",
        is_untimed: bool = False,
    ) -> None:
        """Wait until a job has reached `until` or is gone, or until the timeout."""
        states = {*TERMINAL, "running"} if until == "running" else TERMINAL
        if attempt:
            await self.job_waits.wait(attempt, job_id, states, timeout_s, is_untimed=is_untimed)
        else:
            await self.reads.wait_for_state(job_id, states, timeout_s)

    # -- files

    async def put_file_times(self, digest: str, times: bytes) -> None:
        """Replace the modification times of a file set. Raises NotFound."""
        state, now_ms = self._state, self._clock.now_ms
        await self._writer.write(
            lambda: put_times(state, digest, times, now_ms()) or state.revision
        )

    # -- events

    async def emit_event(
        self,
        type_: str,
        subject: str,
        data: dict[str, Any],
        *,
        request: RequestKey,
        cause: Cause | None = None,
    ) -> Written:
        """Emit a custom event once. It is the first event of the returned revision.

        Raises IdempotencyMismatch, InFlight.
        """
        if type_.startswith("jobd:"):
            raise InvalidInput("event types that begin with `jobd:` are reserved for JobD")
        draft = EventDraft(type_, subject, data, CURRENT.get() or "", cause)
        txn = Txn((), (), (draft,), now_ms=self._clock.now_ms())
        written, _ = await self._repeats.write(lambda: txn, request)
        return written

    # -- the node

    def explain(self, job_id: str) -> dict[str, Any]:
        """Explain why a job is in its state. Raises NotFound."""
        self.jobs.find(job_id)
        return self._explain(job_id)

    async def stage_backup(self, *, without_files: bool = False) -> StagedBackup:
        """Copy everything that a backup needs. Raises Conflict, ReadOnly, ConfigError."""
        with suppress(Unavailable):
            await self.barrier()
        return await self.backups.stage(without_files=without_files)

    async def ask_node(
        self, node: str, operation: str, params: dict[str, str], query: tuple[tuple[str, str], ...]
    ) -> bytes:
        """Perform a read-only operation at another node, and return the body of its response.

        Raises the other node's error, or NodeUnreachable.
        """
        if self._state.get(keys.session(node)) is None:
            raise NotFound(
                f"there is no node {node!r}", remedy="`jobctl node list` lists the nodes"
            )
        return (await self._others.perform(node, operation, params, query)).body
