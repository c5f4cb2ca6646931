"""The executor slot: the actor that takes one attempt from its claim to its cleanup.

The scheduler claims an attempt and gives it to a free slot. The slot passes the attempt to the job
supervisor, a separate process that keeps running when the node restarts. Whenever the attempt
changes in the store or at the job supervisor, the slot compares the two and takes the next step:
start, watch, kill, finish, report as lost, or release. `slot_action` decides which. The *finish* is
the transaction that records how the attempt ended.

So a slot keeps nothing that must survive a restart. It gets `Begin` again, and finds the attempt
still running, or its exit record. The parts of an attempt are in `attempt/`.

If the node is lost, another node gives the attempt up after `node_lost.wait`. It may wait longer if
the job has a checkpoint or fits no other node (`actors/core/cluster/absence.py`). By default, an
idempotent job is then requeued, and any other job's attempt has failed. If the node returns later,
its agent stops the attempt.

A cancel flags the running job in the store. The scheduler sees that and sends `Look`, the slot
sends `Kill`, and the exit record leads to the finish as usual. A node that is cut off starts
nothing, but still kills attempts: for a cancel, to give up a GPU, or for `on_isolation: stop`. Such
a node can't commit, so `local_stop_keeper.py` keeps a cancel or a GPU pause and records it later.

By default, a job has no retries. If its `retry` policy allows another attempt after a failure or a
timeout, the finish makes the job `scheduled`, and sets a due time. At that time, the controller for
jobs (`actors/controllers/jobs.py`) queues the job again. Some failures, such as invalid input, are
never retried (`actors/core/job/waiting/retry.py`).

It takes:
- `Begin`, `Look`, `CutOff` and `MachineStops` from the scheduler.
- `HeldNow` from the link to the job supervisor, with the attempt's state there.
- `Report` from anyone who wants to know its phase.

It sends:
- `Follow`, `Start`, `SetTimeout`, `Kill`, and finally `Ack` or `Unfollow` to that link.
- `RunFileTask` for the job's files, `Fetch` for a batch of records, and `Archive` for the log.
- `CheckCuda` to the GPU gate before it starts a process on a GPU. The gate responds with `Look`.
- The finish to the store. That transaction deletes the attempt, and ends or retries the job.
- `SlotFree` to the scheduler.

For example, a job prints a line and exits:

    the slot takes                    and sends              its phase is then
    Begin                             Follow                 connecting
    HeldNow: unknown                  Start                  starting, running
    HeldNow: exited                   Archive, the finish    recording
    Answered: the log is archived     nothing                recording
    Answered: the finish committed    nothing                releasing
    Look: the attempt is gone         Ack, SlotFree          free

The release needs the log to be archived, if there is one, and the attempt to be gone from the
store. It doesn't wait for the response to the finish.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, ClassVar, Final

import msgspec

from actors import addresses, limits
from actors.core import job
from actors.core.gpu.cuda_checks import start_obstacle
from actors.core.gpu.eviction import gives_way
from actors.core.job.attempt.abandonment import Awaited
from actors.core.job.attempt.launch import in_pool
from actors.core.job.files.value_files import may_have_result_files
from actors.core.job.finish import LOST
from actors.core.job.outages.local_stops import LocalStops
from actors.core.job.stopping.stop_reasons import NO_CHECKPOINT, eviction
from actors.core.python.worker_settings import worker_files
from actors.core.spec.job_types import JOB_TYPES, JobType
from actors.core.store.view import View
from actors.core.supervisor.launch import Launch
from actors.errors import Unavailable
from actors.execution.attempt.attempt_archive import ArchiveStep
from actors.execution.attempt.attempt_end import EndStep
from actors.execution.attempt.attempt_files import INTERRUPTED, FilesStep
from actors.execution.attempt.attempt_launch import LaunchBuilder
from actors.execution.attempt.finish_route import FinishRoute
from actors.execution.attempt.slot_attempt import BatchStep, SlotAttempt
from actors.execution.inputs.working_directories import WorkingDirectories
from actors.execution.supervisor_link import HeldNow, ReportStart
from actors.model import keys
from actors.model.end_cause import Interruption
from actors.model.gpu import Card
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.reports import Report, SlotReport
from actors.runtime import (
    After,
    Answered,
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
    """The attempt or its job has changed in the store."""

    system_lane: ClassVar[bool] = True


class CutOff(msgspec.Struct, frozen=True):
    """Whether the node has long been unable to reach a majority, and so must start nothing."""

    system_lane: ClassVar[bool] = True
    is_cut_off: bool


class MachineStops(msgspec.Struct, frozen=True):
    """The machine is shutting down: start nothing, and stop the running attempts."""

    system_lane: ClassVar[bool] = True


class SlotFree(msgspec.Struct, frozen=True):
    """To the scheduler: the attempt has been cleaned up."""

    slot: int
    attempt: str


class CheckCuda(msgspec.Struct, frozen=True):
    """To the GPU gate: this slot waits for a check of CUDA."""

    slot: int


_Tag = ArchiveStep | BatchStep | EndStep | FilesStep


class ExecutorSlot(LoopActor):
    """One per slot of the node. Its `attempt` is None while it is free.

    While the node `is_worker`, a voter gets copies of its logs and outputs. `awaited` returns the
    jobs for which an attempt has waited since a monotonic time. `needs_cuda_check` is the GPU
    gate's `needs_check`.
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
        cards: Callable[[], Iterable[Card]],
        is_worker: Callable[[], bool],
        local_stops: Callable[[], LocalStops],
        route: FinishRoute,
        awaited: Callable[[str, float], Awaited],
        job_types: Mapping[str, JobType[Any, Any]] = JOB_TYPES,
        directories: WorkingDirectories | None = None,
        needs_cuda_check: Callable[[str, float], bool] = lambda attempt, submitted_s: False,
    ) -> None:
        super().__init__()
        self._view = view
        self._index = index
        self._node = node
        self._open_secret = open_secret
        self._cards = cards
        self._is_worker = is_worker
        self._local_stops = local_stops
        self._route = route
        self._awaited_since = awaited
        self._directories = directories
        self._needs_cuda_check = needs_cuda_check
        self._launches = LaunchBuilder(view, name, open_secret, job_types, cards, directories)
        self._is_cut_off = False
        self._machine_stops = False
        self._free_since_s = 0.0
        self.attempt: SlotAttempt | None = None

    def on_start(self) -> Effects:
        """Note the time at which the slot became free."""
        self._free_since_s = self.clock.monotonic_s()
        return None

    def on_stop(self) -> None:
        """Stop guarding the job folder. The restarted slot or the agent takes the attempt over."""
        if self.attempt is not None and self.attempt.files is not None:
            self.attempt.files.leave_slot()

    # -- messages

    @handles(Begin)
    def begin(self, message: Begin, context: Context) -> Effects:
        """Hold an attempt from now on; a repeated message changes nothing."""
        if self.attempt is not None:
            assert self.attempt.key == message.attempt, "a slot holds one attempt at a time"
            return None
        self.attempt = SlotAttempt(
            self._view,
            message.attempt,
            message.fence,
            began_s=self.clock.monotonic_s(),
            open_secret=self._open_secret,
            is_worker=self._is_worker,
            route=self._route,
            directories=self._directories,
        )
        return [self.attempt.supervisor.follow(), *self._act()]

    @handles(HeldNow)
    def held_now(self, message: HeldNow, context: Context) -> Effects:
        """Note the attempt's state at the job supervisor, and compare again."""
        attempt = self.attempt
        if attempt is None or attempt.key != message.attempt:
            return None
        attempt.supervisor.note(message)
        exit_ = attempt.supervisor.exit
        if exit_ is not None and exit_.reason != "exit" and attempt.end.awaited is None:
            stopping_since_s = self.clock.monotonic_s() - exit_.stopping_ms / 1000
            attempt.end.awaited = self._awaited_since(attempt.key, stopping_since_s)
        return self._act()

    @handles(Look)
    def look(self, message: Look, context: Context) -> Effects:
        """Compare the store with the job supervisor again."""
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

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Give a response to the part of the attempt that has asked for it, and compare again."""
        attempt, tag = self.attempt, message.tag
        assert isinstance(tag, _Tag), "a slot asks for these"
        if attempt is None or attempt.key != tag.attempt:
            return None
        match tag:
            case EndStep():
                attempt.end.answered(tag, message.value)
            case ArchiveStep():
                attempt.archive.answered(message.value)
            case BatchStep() if attempt.batch is not None:
                attempt.batch.take(message.value)
            case FilesStep() if attempt.files is not None:
                attempt.files.answered(tag, message.value)
        return self._act()

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Try a failed request again shortly. The disk may have been full, for example."""
        attempt, tag = self.attempt, message.tag
        assert isinstance(tag, _Tag), "a slot asks for these"
        if attempt is None or attempt.key != tag.attempt:
            return None
        match tag:
            case EndStep() if attempt.end.may_retry_at_once(tag):
                attempt.end.failed(tag, message.error)
                return self._act()
            case EndStep():
                attempt.end.failed(tag, message.error)
            case ArchiveStep():
                attempt.archive.failed()
            case BatchStep() if attempt.batch is not None:
                attempt.batch.fail(message.error)
            case FilesStep() if attempt.files is not None:
                attempt.files.failed(tag)
        return [After(_RETRY_S, Look(), key="look")]

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Say what this slot is doing, and since when."""
        attempt, now_s = self.attempt, self.clock.monotonic_s()
        if attempt is None:
            free_s = round(now_s - self._free_since_s, 3)
            return [Reply(context.reply, SlotReport(phase="free", phase_s=free_s))]
        report = attempt.report(now_s)
        # Only the link knows whether the attempt has started. Telling the slot would slow all jobs.
        if attempt.phase in ("starting", "running"):
            return [PassOn(attempt.supervisor.address, ReportStart(attempt.key, report))]
        return [Reply(context.reply, report)]

    # -- comparing the store with the job supervisor

    def _act(self) -> Iterator[Effect]:
        attempt = self.attempt
        if attempt is None:
            return
        if attempt.supervisor.is_connected:
            yield from self._compare(attempt)
        elif self._is_cut_off:
            # A node that restarted while cut off may have an old view, so it only sends kills.
            action = self._action(attempt, job.HeldAttempt("running"))
            if isinstance(action, job.SendKill):
                yield from self._kill(attempt, action.reason)
        attempt.advance_phase(self.clock, is_cut_off=self._is_cut_off)

    def _compare(self, attempt: SlotAttempt) -> Iterator[Effect]:
        """Take the attempt's next step. Each step can be repeated until it has had its effect."""
        held, exit_ = attempt.supervisor.held, attempt.supervisor.exit
        if attempt.files is not None:
            yield from attempt.files.copy_while(is_running=held is not None and exit_ is None)
        if exit_ is not None and attempt.archive.step == "due":
            yield from attempt.archive.request(exit_)
        if attempt.archive.delays_finish:
            return
        match self._action(attempt, attempt.as_held()):
            case job.SendStart(adopts=adopts):
                yield from self._start(attempt, adopts=adopts)
            case job.Leave() if held is not None:
                yield from self._watch(attempt)
            case job.SendKill(reason=reason):
                yield from self._kill(attempt, reason)
            case job.Finish(ending=ending):
                yield from self._finish(attempt, ending)
            case job.ReportLost():
                yield from self._report_lost(attempt)
            case job.SendAck():
                yield from attempt.end.tell_late(exit_, self._node, self.clock.now_ms())
                if attempt.end.result != "telling_late":
                    yield from self._release(attempt)
            case job.Leave() if self._view.get(attempt.key) is None:  # neither side has it
                yield from self._release(attempt)

    def _action(self, attempt: SlotAttempt, held: job.HeldAttempt | None) -> job.SlotAction:
        return job.slot_action(
            self._view,
            attempt.key,
            held,
            attempt.supervisor.instance,
            now_ms=self.clock.now_ms(),
            epoch=attempt.supervisor.epoch,
            is_cut_off=self._is_cut_off,
            machine_stops=self._machine_stops,
            gives_way=self._gives_way(attempt),
            local_cancel=self._local_stops().cancels.get(attempt.key),
        )

    def _gives_way(self, attempt: SlotAttempt) -> Interruption | None:
        """Return why the attempt must leave its GPUs, if it must."""
        claim = self._view.get(attempt.key)
        if claim is None or not claim.record.gpus:
            return None
        until_ms = self._local_stops().pause_end_ms(self._view, self._node, self.clock.now_ms())
        return gives_way(claim.record.gpus, self._cards(), is_paused=until_ms > 0)

    # -- the steps, in the order of an attempt's life

    def _start(self, attempt: SlotAttempt, *, adopts: bool) -> Iterator[Effect]:
        """Read the attempt's records, prepare its files, and send it to the job supervisor."""
        supervisor, files = attempt.supervisor, attempt.files
        if supervisor.last_sent == "start":
            return
        if attempt.must_read_batch():
            yield from attempt.read_batch()
            return
        if files is not None and files.lacks_checkpoint:
            yield from self._kill(attempt, NO_CHECKPOINT)
            return
        if files is not None and not files.is_prepared:
            yield from files.prepare(adopts=adopts, is_held=supervisor.held is not None)
            return
        if supervisor.held is None and (check := list(self._check_cuda(attempt))):
            yield from check
            return
        try:
            launch = self._launch(attempt, adopts=adopts)
        except Unavailable:
            yield After(_RETRY_S, Look(), key="look")
            return
        if supervisor.held is None and not adopts:  # else it may be running with older secrets
            attempt.secrets.launched(launch)
        attempt.batch = None  # the launch has the records now
        yield supervisor.start(launch)
        if files is not None:
            yield from files.copy_while(is_running=True)
        if adopts:
            yield from self._compare(attempt)  # it may have to be killed

    def _check_cuda(self, attempt: SlotAttempt) -> Iterator[Effect]:
        """Yield nothing if the attempt may start. Otherwise wait for a check, or requeue it."""
        claim, entry = self._view.get(attempt.key), self._view.get(keys.job(attempt.job_id))
        if claim is None or entry is None or not claim.record.gpus:
            return
        age_s = (self.clock.now_ms() - entry.record.submitted_ms) / 1000
        submitted_s = min(self.clock.monotonic_s() - age_s, attempt.began_s)  # clocks may differ
        if not self._needs_cuda_check(attempt.key, submitted_s):
            return
        if obstacle := start_obstacle(claim.record.gpus, self._cards()):
            yield from self._kill(attempt, eviction(obstacle))
        else:
            yield Tell(addresses.GPUS, CheckCuda(self._index))
        yield After(_RETRY_S, Look(), key="look")

    def _launch(self, attempt: SlotAttempt, *, adopts: bool) -> Launch:
        """Return what to run, with its secrets decrypted. Raises Unavailable without their key."""
        now_ms, waited_s = self.clock.now_ms(), self.clock.monotonic_s() - attempt.began_s
        try:
            launch = self._launches.build(attempt, adopts=adopts, now_ms=now_ms, waited_s=waited_s)
            if attempt.files is not None and not launch.refusal:
                launch = attempt.files.given_to(launch)
        except Unavailable:
            raise
        except Exception as error:  # crashing wouldn't help: the slot would get this attempt again
            self.report_failure(attempt.key, error)
            launch = Launch(argv=("",), refusal=_NOT_PREPARED)
        if attempt.spec.placement.pool is None:
            return launch
        return in_pool(launch, self._view, attempt.key, now_ms, adopts=adopts)

    def _watch(self, attempt: SlotAttempt) -> Iterator[Effect]:
        """Pass on a timeout that a user has changed, and the files that a new worker waits for."""
        supervisor = attempt.supervisor
        entry = self._view.get(keys.job(attempt.job_id))
        if entry is not None and entry.record.timeout_ms:
            yield from supervisor.set_timeout(entry.record.timeout_ms)
        if supervisor.held is not None and supervisor.held.waiting and worker_files(attempt.spec):
            yield from attempt.ensure_files().supply_worker(supervisor.address)

    def _kill(self, attempt: SlotAttempt, reason: str) -> Iterator[Effect]:
        """Stop the attempt. Its exit record then leads to the finish, like any other."""
        grace_ms = attempt.spec.kill_grace_ms
        if self._machine_stops:
            grace_ms = min(grace_ms, limits.SHUTDOWN_GRACE_S * 1000)
        return attempt.supervisor.kill(reason, grace_ms)

    def _finish(self, attempt: SlotAttempt, ending: job.Ending) -> Iterator[Effect]:
        """End an attempt that has exited. If it has artifacts, free its GPUs and collect them."""
        exit_ = attempt.supervisor.exit
        assert exit_ is not None, "an ending comes from an exit"
        if attempt.may_have_folder or may_have_result_files(attempt.spec, exit_):
            attempt.ensure_files()
        if (files := attempt.files) is not None:
            if files.must_collect(exit_):
                yield from attempt.end.free_gpus(self.clock.now_ms())
                yield from files.collect(ending)
                return
            ending = files.ending(exit_, ending)
            if files.must_keep(exit_, ending):
                yield from files.keep(exit_, ending)
                return
        yield from self._end(attempt, ending)

    def _report_lost(self, attempt: SlotAttempt) -> Iterator[Effect]:
        """End an attempt whose supervisor has died. If it was still fetching files, requeue it."""
        files = attempt.files
        if files is not None and files.has_run == "unknown":
            yield from files.look()
        elif files is not None and files.has_run == "no":
            yield from self._end(attempt, INTERRUPTED)
        elif not attempt.end.is_submitted:
            yield from attempt.end.lose(self.clock.now_ms(), self.rng.random())

    def _end(self, attempt: SlotAttempt, ending: job.Ending) -> Iterator[Effect]:
        if not attempt.end.is_submitted:
            exit_ = attempt.supervisor.exit
            yield from attempt.end.finish(ending, exit_, self.clock.now_ms(), self.rng.random())

    def _release(self, attempt: SlotAttempt) -> Iterator[Effect]:
        """Clean up after an attempt that is gone from the store and no longer runs."""
        exit_ = attempt.supervisor.exit
        if attempt.supervisor.held is not None:  # else it has no log
            if attempt.archive.step == "due":
                yield from attempt.archive.request(exit_)
            if attempt.archive.step != "done":
                return
        if attempt.may_have_folder:
            attempt.ensure_files()
        if (files := attempt.files) is not None:
            if (lost := files.unkept_loss(exit_)) is not None:
                yield from files.keep(lost, LOST)
                return
            yield from files.discard(exit_)
        yield attempt.supervisor.release()
        yield Tell(addresses.SCHEDULER, SlotFree(self._index, attempt.key))
        self.attempt, self._free_since_s = None, self.clock.monotonic_s()
