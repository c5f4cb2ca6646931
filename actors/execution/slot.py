"""An executor slot, which manages one attempt from its claim to its final cleanup.

Whenever the attempt changes in the store or at the job supervisor, the slot compares the two and
takes the next step: start, leave alone, kill, finish, report as lost, or acknowledge (see
`docs/internals/job-lifecycle.md`). The slot has no state that must survive a restart. It decrypts
secrets just before the spawn, and masks them in every ending that it submits.

When an attempt exits, the slot receives the exit record and submits the finish transaction while
the log is archived. Once the change feed shows that the attempt is gone, the slot acknowledges it
and becomes free. `attempt_files.py` adds the steps for a job with `files` or `artifacts`, and
`attempt_launch.py` builds the launch.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Any, ClassVar, Final, Literal

import msgspec

from actors import addresses, limits
from actors.core import job
from actors.core.cluster.peers import Peers
from actors.core.consumer.commit import finish_batch
from actors.core.consumer.input import BatchInput
from actors.core.gpu.eviction import gives_way
from actors.core.job.abandonment import Awaited, abandons_calls, cancel_awaited, naming_calls
from actors.core.job.files.value_files import may_have_result_files
from actors.core.job.finish import LOST
from actors.core.job.kept_files.artifacts import release_gpus
from actors.core.job.launch import ending, in_pool, late_ending, output_to_file
from actors.core.job.local_stops import LocalStops
from actors.core.job.stop_reasons import NO_CHECKPOINT
from actors.core.python.worker_settings import worker_files
from actors.core.spec.job_types import JOB_TYPES, JobType
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import View
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import (
    Ack,
    ExitRecord,
    Held,
    Kill,
    SetTimeout,
    Start,
)
from actors.errors import JobdError, Unavailable
from actors.execution.attempt.attempt_files import (
    INTERRUPTED,
    AttemptFiles,
    FilesStep,
    needs_directory,
)
from actors.execution.attempt.attempt_launch import LaunchBuilder
from actors.execution.attempt.attempt_secrets import AttemptSecrets
from actors.execution.attempt.finish_route import FinishRoute, alone
from actors.execution.inputs.working_directories import WorkingDirectories
from actors.execution.results.run_log import Archive, Archived
from actors.execution.supervisor_link import Follow, HeldNow, ReportStart, Unfollow
from actors.model import keys
from actors.model.end_cause import Interruption
from actors.model.gpu import Card, GpuGrant
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.reports import Report, SlotPhase, SlotReport
from actors.model.spec import JobSpec
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    LoopActor,
    PassOn,
    Reply,
    Tell,
    handles,
)

_RETRY_S = 1.0
_NOT_PREPARED: Final = "the attempt could not be prepared; the node's log has the cause"


class Begin(msgspec.Struct, frozen=True):
    """Manage this attempt, which was just claimed or was found in the store after a restart."""

    attempt: Key[Attempt]
    fence: int


class Look(msgspec.Struct, frozen=True):
    """The attempt or its job has changed in the state."""

    system_lane: ClassVar[bool] = True


class CutOff(msgspec.Struct, frozen=True):
    """Whether the node has been out of contact with a majority for long: it must start nothing."""

    system_lane: ClassVar[bool] = True
    is_cut_off: bool


class MachineStops(msgspec.Struct, frozen=True):
    """The machine is shutting down: start nothing, and stop the running attempts."""

    system_lane: ClassVar[bool] = True


class SlotFree(msgspec.Struct, frozen=True):
    """To the scheduler: the attempt has been cleaned up."""

    slot: int
    attempt: str


class _Finish(msgspec.Struct, frozen=True):
    attempt: str


class _Cancel(msgspec.Struct, frozen=True):
    attempt: str


class _Archive(msgspec.Struct, frozen=True):
    attempt: str


class _Read(msgspec.Struct, frozen=True):
    attempt: str


class _Late(msgspec.Struct, frozen=True):
    attempt: str


class _FreeGpus(msgspec.Struct, frozen=True):
    attempt: str


_Tag = _Archive | _Cancel | _Finish | _FreeGpus | _Late | _Read | FilesStep


class ExecutorSlot(LoopActor):
    """One per slot of the node.

    While the node `is_worker`, a voter gets copies of its logs and outputs. `awaited` returns the
    jobs for which an attempt has waited since a monotonic time. `share_bytes` is the node's
    share for files.
    """

    is_urgent = True

    def __init__(
        self,
        view: View,
        *,
        index: int,
        node: str,
        name: str,
        open_secret: Callable[[str], str],
        job_types: Mapping[str, JobType[Any, Any]] = JOB_TYPES,
        cards: Callable[[], Iterable[Card]] = tuple,
        directories: WorkingDirectories | None = None,
        is_worker: Callable[[], bool] = bool,
        local_stops: Callable[[], LocalStops] = LocalStops,
        route: FinishRoute | None = None,
        awaited: Callable[[str, float], Awaited] = lambda *_: Awaited(),
        share_bytes: int = 0,
    ) -> None:
        super().__init__()
        self._launches = LaunchBuilder(view, name, open_secret, job_types, cards, directories)
        self._is_cut_off = False
        self._machine_stops = False
        self._view = view
        self._open_secret = open_secret
        self._cards = cards
        self._directories = directories
        self._is_worker = is_worker
        self._local_stops = local_stops
        self._route = route or FinishRoute(view, Peers(node))
        self._awaited_since = awaited
        self._in_pool = partial(in_pool, share_bytes=share_bytes)
        self._index = index
        self._node = node
        self._phase: SlotPhase = "free"
        self._phase_since_s = 0.0
        self._clear()

    def _clear(self) -> None:
        self.attempt = keys.NO_ATTEMPT
        self._fence = 0
        self._began_s = 0.0
        self._spec: JobSpec | None = None
        self._supervisor = ""  # the link to that of its job's executor
        self._input: BatchInput | None = None  # of a batch, until it is sent
        self._held: Held | None = None
        self._instance = ""  # of the supervisor; empty until its mirror is complete
        self._link = 0
        self._epoch = 0  # under which the supervisor holds its pool
        self._can: frozenset[str] = frozenset()
        self._awaited: Awaited | None = None  # when its stop began
        self._finishing = False
        self._was_refused = False  # a finish
        self._finish_problem = ""
        self._late: Literal["", "telling", "told"] = ""
        self._to_file: str | bytes | None = None  # an output, before the record that names it
        self._archived: Archived | None = None
        self._archiving = False
        self._awaits_metrics = False
        self._archive_failed = False  # then the job finishes without its metrics
        self._files: AttemptFiles | None = None
        self._secrets: AttemptSecrets | None = None
        self._freeing_gpus = False
        self._sent = ""
        self._sent_timeout_ms = 0

    def on_start(self) -> Effects:
        """Note since when the slot is free."""
        self._phase_since_s = self.clock.monotonic_s()
        return None

    def on_stop(self) -> None:
        """Stop guarding the job folder. The next slot or the agent takes the attempt over."""
        if self._files is not None:
            self._files.leave_slot()

    @handles(Begin)
    def begin(self, message: Begin, context: Context) -> Effects:
        """Hold an attempt from now on; a repeated message changes nothing."""
        if self.attempt == message.attempt:
            return None
        assert not self.attempt, "a slot holds one attempt at a time"
        self.attempt, self._fence = message.attempt, message.fence
        self._began_s = self.clock.monotonic_s()
        job_id, _, _ = keys.attempt_parts(message.attempt)
        entry = self._view.get(keys.spec(job_id))
        assert entry is not None, "an attempt has its spec"
        self._spec = entry.record
        self._secrets = AttemptSecrets(self._view, self.attempt, self._spec, self._open_secret)
        has_job_folder = self._spec.checkpoint is not None and self._directories is not None
        if has_job_folder or needs_directory(self._spec):
            self._files = self._new_files()
        self._supervisor = addresses.supervisor(entry.record.executor)
        return [Tell(self._supervisor, Follow(message.attempt)), *self._act()]

    @property
    def _may_have_folder(self) -> bool:
        """Whether the job supervisor may have made a folder for an attempt that had no files."""
        if self._exit is not None and self._exit.left_in:
            return True
        is_container = self._spec is not None and self._spec.executor == "container"
        return is_container and self._directories is not None

    def _new_files(self) -> AttemptFiles:
        assert self._spec is not None, "Begin brought the spec"
        assert self._directories is not None, "a node that runs jobs with files has a disk"
        return AttemptFiles(self._directories, self._view, self.attempt, self._spec)

    @handles(HeldNow)
    def held_now(self, message: HeldNow, context: Context) -> Effects:
        """Note the attempt's state at the supervisor; on a new link send again what may be lost."""
        if message.attempt != self.attempt:
            return None
        if message.link != self._link:
            self._sent, self._sent_timeout_ms = "", 0
        self._held, self._instance, self._link = message.held, message.instance, message.link
        self._can, self._epoch = message.can, message.epoch
        if self._awaited is None and (exit_ := self._exit) and exit_.reason != "exit":
            since_s = self.clock.monotonic_s() - exit_.stopping_ms / 1000
            self._awaited = self._awaited_since(self.attempt, since_s)
        return self._act()

    @handles(Look)
    def look(self, message: Look, context: Context) -> Effects:
        """Compare the store with the supervisor again."""
        return self._act()

    @handles(CutOff)
    def cut_off(self, message: CutOff, context: Context) -> Effects:
        """Note whether the node is cut off, and compare again."""
        self._is_cut_off = message.is_cut_off
        return self._act()

    @handles(MachineStops)
    def machine_stops(self, message: MachineStops, context: Context) -> Effects:
        """Note the shutdown, and compare again."""
        self._machine_stops = True
        return self._act()

    # -- reporting

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Say what this slot is doing, and since when."""
        job_id, task, n = keys.attempt_parts(self.attempt) if self.attempt else (None, 0, 0)
        report = SlotReport(
            phase=self._phase,
            phase_s=round(self.clock.monotonic_s() - self._phase_since_s, 3),
            job=job_id,
            task=task,
            attempt=n,
            problem=self._finish_problem if self._phase == "recording" else "",
        )
        if self._phase in ("starting", "running"):  # a message at each start would slow all jobs
            return [PassOn(self._supervisor, ReportStart(self.attempt, report))]
        return [Reply(context.reply, report)]

    def _note_phase(self) -> None:
        if (phase := self._present_phase()) != self._phase:
            self._phase, self._phase_since_s = phase, self.clock.monotonic_s()

    def _present_phase(self) -> SlotPhase:
        if not self.attempt:
            return "free"
        if self._finishing and self._late != "told":
            return "recording"
        if not self._instance:
            return "connecting"
        if self._files is not None and (phase := self._files.phase):
            return phase
        if self._archiving and self._archived is None:
            return "archiving"
        if self._exit is not None or self._finishing:
            return "releasing"
        if self._sent == "kill":
            return "stopping"
        if self._held is not None:
            return "running" if self._held.state == "running" else "starting"
        if self._input is not None:
            return "reading"
        return "cut_off" if self._is_cut_off else "preparing"

    # -- comparing store and supervisor

    def _act(self) -> Iterator[Effect]:
        if self.attempt and self._instance:
            yield from self._compare()
        elif self.attempt and self._is_cut_off:
            # A node that restarted while cut off may have an old view, so it only sends kills.
            action = self._action(job.HeldAttempt("running"))
            if isinstance(action, job.SendKill):
                yield from self._kill(action.reason)
        self._note_phase()

    def _action(self, held: job.HeldAttempt | None) -> job.SlotAction:
        gpus = self._gpus
        return job.slot_action(
            self._view,
            self.attempt,
            held,
            self._instance,
            now_ms=self.clock.now_ms(),
            epoch=self._epoch,
            is_cut_off=self._is_cut_off,
            machine_stops=self._machine_stops,
            gives_way=self._gives_way(gpus) if gpus else None,
            local_cancel=self._local_stops().cancels.get(self.attempt),
        )

    def _gives_way(self, gpus: tuple[GpuGrant, ...]) -> Interruption | None:
        until_ms = self._local_stops().pause_end_ms(self._view, self._node, self.clock.now_ms())
        return gives_way(gpus, self._cards(), is_paused=until_ms > 0)

    def _compare(self) -> Iterator[Effect]:
        if self._files is not None:
            is_running = self._held is not None and self._exit is None
            yield from self._files.copy_while(is_running)
        if self._exit is not None and not self._archiving and self._archived is None:
            yield from self._archive()
        if (self._to_file is not None or self._awaits_metrics) and self._archived is None:
            return
        held = self._seen()
        match self._action(held):
            case job.SendStart(adopts=adopts):
                yield from self._start(adopts=adopts)
            case job.SendKill(reason=reason):
                yield from self._kill(reason)
            case job.Finish(ending=ending):
                yield from self._finish(ending)
            case job.ReportLost():
                yield from self._report_lost()
            case job.SendAck():
                yield from self._tell_late_result()
                if self._late != "telling":
                    yield from self._release()
            case job.Leave():
                if held is not None:
                    yield from self._set_timeout()
                    yield from self._supply_worker()
                elif self._view.get(self.attempt) is None:
                    yield from self._release()

    @property
    def _gpus(self) -> tuple[GpuGrant, ...]:
        entry = self._view.get(self.attempt)
        return entry.record.gpus if entry is not None else ()

    @property
    def _exit(self) -> ExitRecord | None:
        return self._held.exit if self._held is not None else None

    def _seen(self) -> job.HeldAttempt | None:
        if self._held is None:
            return None
        exit_, spec = self._exit, self._spec
        assert spec is not None, "Begin brought the spec"
        filed = self._archived.output if self._archived is not None else None
        is_open = self._view.get(self.attempt) is not None  # else its ending is recorded already
        end = ending(exit_, spec, filed) if exit_ is not None and is_open else None
        return job.HeldAttempt("left" if self._held.is_left else self._held.state, end)

    def _start(self, *, adopts: bool) -> Iterator[Effect]:
        """Send the attempt to the supervisor, once for each link, since repeats have no effect."""
        if self._sent == "start":
            return
        assert self._spec is not None, "Begin brought the spec"
        job_id, _, n = keys.attempt_parts(self.attempt)
        if self._spec.batch is not None:
            self._input = self._input or BatchInput(self._view, job_id, n, self._spec.batch)
            if not self._input.is_complete:
                if fetch := self._input.request():
                    yield Ask(addresses.TOPIC_ROUTER, fetch, _Read(self.attempt))
                return
        if self._files is not None and self._files.lacks_checkpoint:
            yield from self._kill(NO_CHECKPOINT)
            return
        if self._files is not None and not self._files.is_prepared:
            yield from self._files.prepare(adopts=adopts, is_held=self._held is not None)
            return
        try:
            what = self._launch(self._spec, adopts=adopts)
        except Unavailable:
            yield After(_RETRY_S, Look(), key="look")
            return
        except Exception as error:  # after a crash, the slot would be given the same attempt
            self.report_failure(self.attempt, error)
            what = Launch(argv=("",), refusal=_NOT_PREPARED)
        if self._spec.placement.pool is not None:
            what = self._in_pool(what, self._view, self.attempt, self.clock.now_ms(), adopts=adopts)
        if self._held is None and not adopts:  # else it may be running, with earlier values
            assert self._secrets is not None, "Begin brought the spec"
            self._secrets.launched(what)
        self._sent, self._input = "start", None
        self._held = Held(self.attempt, self._fence, "registered")  # if not, a new link tells
        yield Tell(self._supervisor, Start(self.attempt, self._fence, what))
        if self._files is not None:
            yield from self._files.copy_while(is_running=True)
        if adopts:
            yield from self._compare()  # it may have to be killed

    def _launch(self, spec: JobSpec, *, adopts: bool) -> Launch:
        """Return the launch, given the results of the earlier steps. Raises Unavailable."""
        made = self._launches.build(
            self.attempt,
            self._fence,
            spec,
            self._input,
            can=self._can,
            adopts=adopts,
            now_ms=self.clock.now_ms(),
            waited_s=self.clock.monotonic_s() - self._began_s,
        )
        return made if self._files is None or made.refusal else self._files.given_to(made)

    def _set_timeout(self) -> Iterator[Effect]:
        """Tell the supervisor of a timeout that a user has changed."""
        entry = self._view.get(keys.job(keys.attempt_parts(self.attempt)[0]))
        timeout_ms = entry.record.timeout_ms if entry is not None else 0
        if timeout_ms not in (0, self._sent_timeout_ms) and "set_timeout" in self._can:
            self._sent_timeout_ms = timeout_ms
            yield Tell(self._supervisor, SetTimeout(self.attempt, timeout_ms))

    def _supply_worker(self) -> Iterator[Effect]:
        """Unpack the files of a new worker, if the supervisor has asked for them."""
        assert self._spec is not None, "Begin brought the spec"
        if self._held is not None and self._held.waiting and worker_files(self._spec):
            self._files = self._files or self._new_files()
            yield from self._files.supply_worker(self._supervisor)

    def _kill(self, reason: str) -> Iterator[Effect]:
        if self._sent == "kill":
            return
        self._sent = "kill"
        assert self._spec is not None, "Begin brought the spec"
        grace_ms = self._spec.kill_grace_ms
        if self._machine_stops:
            grace_ms = min(grace_ms, limits.SHUTDOWN_GRACE_S * 1000)
        yield Tell(self._supervisor, Kill(self.attempt, reason, grace_ms))

    # -- the end

    def _archive(self) -> Iterator[Effect]:
        """Request the archiving of the log and of an output that needs a file, if there are any."""
        assert self._spec is not None, "Begin brought the spec"
        self._to_file = output_to_file(self._exit, self._spec)
        log_seq = self._exit.log_seq if self._exit is not None else 0
        needs_copy = self._is_worker()  # even of an empty log, or readers couldn't tell that it is
        is_long = self._exit is None or (
            0 < self._exit.started_ms <= self._exit.ended_ms - 1000 * limits.USAGE_AFTER_S
        )
        if not (is_long or log_seq or needs_copy) and self._to_file is None:
            self._archived = Archived(self.attempt, None)
            return
        self._archiving = True
        has_metrics = self._exit is not None and self._exit.may_have_metrics
        self._awaits_metrics = has_metrics and not self._archive_failed
        archive = Archive(
            self.attempt,
            self._to_file,
            self._spec.output_schema,
            log_seq,
            needs_copy,
            has_metrics,
            is_long,
        )
        yield Ask(addresses.RUN_LOG, archive, _Archive(self.attempt), timeout_s=None)

    def _finish(self, ending_: job.Ending) -> Iterator[Effect]:
        """End an attempt that has exited. If it has artifacts, free its GPUs and collect them."""
        exit_ = self._exit
        assert self._spec is not None, "Begin brought the spec"
        if exit_ is not None and (
            self._may_have_folder or may_have_result_files(self._spec, exit_)
        ):
            self._files = self._files or self._new_files()
        files = self._files
        if files is None or exit_ is None:
            yield from self._end(ending_)
        elif not files.must_collect(exit_):
            final = files.ending(exit_, ending_)
            if files.must_keep(exit_, final):
                yield from files.keep(exit_, final)
            else:
                yield from self._end(final)
        else:
            txn = release_gpus(self._view, self.attempt, self.clock.now_ms())
            if txn is not None and not self._freeing_gpus:
                self._freeing_gpus = True
                yield alone(txn, _FreeGpus(self.attempt))
            yield from files.collect(ending_)

    def _report_lost(self) -> Iterator[Effect]:
        """End an attempt of a dead supervisor. One that was still fetching files starts again."""
        if self._files is None or self._files.may_have_run:
            yield from self._end(None)
        elif self._files.may_have_run is None:
            yield from self._files.look()
        else:
            yield from self._end(INTERRUPTED)

    def _end(self, ending_: job.Ending | None) -> Iterator[Effect]:
        """Submit the end of the attempt; without an ending, report it lost with its supervisor."""
        if self._finishing:
            return
        now_ms, rand = self.clock.now_ms(), self.rng.random()
        if ending_ is not None and self._awaited is not None and abandons_calls(ending_):
            if txn := cancel_awaited(self._view, self.attempt, self._awaited, now_ms):
                self._finishing = True
                yield alone(txn, _Cancel(self.attempt))
                return
            ending_ = naming_calls(self._view, self.attempt, self._awaited, ending_)
        if ending_ is not None:
            ending_ = self._masked(ending_)
            if (log := self._archived) is not None and (log.metrics or log.percent):
                ending_ = msgspec.structs.replace(ending_, metrics=log.metrics, percent=log.percent)
            txn = self._finish_txn(ending_, now_ms, rand)
        else:
            txn = job.lost_by_own_node(self._view, self.attempt, now_ms=now_ms, rand=rand)
        if txn is not None:
            self._finishing = True
            yield self._submit_end(txn, ending_)

    def _finish_txn(self, ending_: job.Ending, now_ms: int, rand: float) -> Txn | None:
        assert self._spec is not None, "Begin brought the spec"
        if self._spec.batch is not None and self._exit is not None and self._exit.output:
            output = self._exit.output
            return finish_batch(self._view, self.attempt, ending_, output, now_ms=now_ms, rand=rand)
        return job.finish(self._view, self.attempt, ending_, now_ms=now_ms, rand=rand)

    def _masked(self, ending_: job.Ending) -> job.Ending:
        assert self._secrets is not None, "Begin brought the spec"
        return self._secrets.masked(ending_, self._exit)

    def _submit_end(self, txn: Txn, ending_: job.Ending | None) -> Ask:
        """After a failed try, submit the finish alone, so that nothing else can hold it up."""
        assert self._spec is not None, "Begin brought the spec"
        if ending_ is None or self._was_refused:
            return alone(txn, _Finish(self.attempt))
        return self._route.ask(txn, self.attempt, self._spec, ending_, _Finish(self.attempt))

    def _tell_late_result(self) -> Iterator[Effect]:
        """Record the result of an attempt that the other nodes had given up."""
        late = None if self._late else late_ending(self._exit)
        if late is None:
            return
        txn = job.superseded(
            self._view,
            self.attempt,
            self._masked(late),
            node=self._node,
            now_ms=self.clock.now_ms(),
        )
        if txn is not None:
            self._late = "telling"
            yield alone(txn, _Late(self.attempt))

    def _release(self) -> Iterator[Effect]:
        """Let the supervisor forget an attempt that is gone from the store and no longer runs."""
        if self._held is not None and self._archived is None:  # what is unknown there has no log
            if self._archiving:
                return
            yield from self._archive()
            if self._archived is None:
                return
        attempt = self.attempt
        if self._may_have_folder:
            self._files = self._files or self._new_files()
        if self._files is not None:
            if (lost := self._files.unkept_loss(self._exit)) is not None:
                yield from self._files.keep(lost, LOST)
                return
            yield from self._files.discard(self._exit)
        yield Tell(self._supervisor, Unfollow(attempt) if self._held is None else Ack(attempt))
        yield Tell(addresses.SCHEDULER, SlotFree(self._index, attempt))
        self._clear()

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Continue after a read of records, the archive or the finish transaction."""
        assert isinstance(message.tag, _Tag), "a slot asks for these"
        if message.tag.attempt != self.attempt:
            return
        match message.tag:
            case _Archive():
                self._archived = message.value
            case _Cancel():
                self._finishing = False
            case _Finish() if not isinstance(message.value, Committed):
                self._finishing, self._was_refused = False, True  # decide from the new state
            case _Finish():
                self._late = "told"  # by the finish itself
            case _Late():
                self._late = "told" if isinstance(message.value, Committed) else ""
            case _Read() if self._input is not None:
                self._input.take(message.value)
            case FilesStep() if self._files is not None:
                self._files.answered(message.tag, message.value)
        yield from self._act()

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Try a failed request again shortly. The disk may have been full, for example."""
        assert isinstance(message.tag, _Tag), "a slot asks for these"
        if message.tag.attempt != self.attempt:
            return None
        match message.tag:
            case _Archive():
                self._archiving, self._archive_failed = False, True
            case _Cancel():
                self._finishing = False
            case _Finish() if not self._was_refused:  # for what was added, or on its way
                self._finishing, self._was_refused = False, True
                return self._act()
            case _Finish():
                self._finishing = False
                if isinstance(message.error, JobdError):
                    self._finish_problem = message.error.message
            case _Late():
                self._late = ""
            case _Read() if self._input is not None:
                self._input.fail(message.error)
            case _FreeGpus():
                self._freeing_gpus = False
            case FilesStep() if self._files is not None:
                self._files.failed(message.tag)
        return [After(_RETRY_S, Look(), key="look")]
