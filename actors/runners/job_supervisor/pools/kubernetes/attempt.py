"""The task that takes one attempt from the creation of its Pod to its result.

The task looks at the Pod and takes the next step, so any holder can continue at any point.

    the Pod                  next step
    missing, never seen      create it with a scheduling gate, if this holder may start the attempt
    refused by a quota       wait for its turn in `quota.py`
    gated                    create its Secret, confirm the epoch, release it; an adopter deletes it
    waiting                  report why, and copy the files in; delete it if it can never start
    its image has failed     delete it; perhaps create a second Pod that uses the machine's copy
    running                  follow its log, and pass on a kill
    its job has ended        read the rest of the log, fetch its output and files, report the result
    its files can't be read  keep the Pod, and try again for `KUBERNETES_FETCH_S`
    being evicted            send its stop plan, and fetch its files once its job has stopped
    deleted, evicted, gone   the attempt is lost; `witness.py` says whether its job never ran

Invariants
1. A Pod is created only by the handover that may start the attempt.
2. An attempt's end is reported only when its job can't run any more, or its node is lost.
3. A second Pod is released only if the job is known not to have run in the first, even if a delayed
   request creates a Pod after a deletion.

For invariant 3, the spool records the released Pod's UID. An adopter deletes a gated Pod only if
that Pod is unchanged, and reports the attempt as lost.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from tarfile import TarError
from typing import Final, NamedTuple

from actors import limits
from actors.backends.job_folders.other_files import LastCopy, Pace
from actors.backends.job_folders.work_files import entries_of
from actors.core.files.listing import FileEntry
from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.core.supervisor.supervisor_protocol import NOT_STARTED
from actors.errors import JobdError
from actors.runners.job_supervisor.attempt import NEVER
from actors.runners.job_supervisor.pools.copying import CopyError
from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.kubernetes import outcome, programs, signals
from actors.runners.job_supervisor.pools.kubernetes.api import Api
from actors.runners.job_supervisor.pools.kubernetes.holding import Holding
from actors.runners.job_supervisor.pools.kubernetes.log import UNREAD_END, PodLog
from actors.runners.job_supervisor.pools.kubernetes.manifest import (
    Holder,
    Json,
    awaits_files,
    may_use_copy,
    pod_manifest,
    secret_manifest,
)
from actors.runners.job_supervisor.pools.kubernetes.pod import INIT, JOB, PODS, SIDECAR, Pod
from actors.runners.job_supervisor.pools.kubernetes.pod_state import (
    PodFiles,
    PodState,
    state_for_pod,
)
from actors.runners.job_supervisor.pools.kubernetes.pods import Pods
from actors.runners.job_supervisor.pools.kubernetes.pulls import FailedPull, Pulls, copy_notice
from actors.runners.job_supervisor.pools.kubernetes.quota import Place, QuotaQueue
from actors.runners.job_supervisor.pools.kubernetes.script import ROOT, TOP, stopping
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.runners.job_supervisor.pools.kubernetes.transfers import Collected, Transfers
from actors.runners.job_supervisor.pools.kubernetes.witness import Witness
from actors.runners.job_supervisor.pools.port import CTRL_C_KILL, PROGRESS_STREAM, End, Handover
from actors.runners.ray_gateway.wire import until_first

_SECRETS: Final = "/api/v1/namespaces/{}/secrets"
_FIRST_PAUSE_S: Final = 0.5  # after a failed request; it doubles up to `_LOOK_S`
_LOOK_S: Final = 10.0  # between two looks at something of which the watch says nothing
_PATIENCE_S: Final = 30.0  # with failing requests, and with a sidecar that should have ended a job
_RESCUE_S: Final = 1.0
_LAST_LINES_S: Final = 3.0


class Cluster:
    """The parts that all attempts of a pool share. `usable` is set while there is no problem."""

    def __init__(
        self, holder: Holder, settings: KubernetesSettings, changed: Callable[[Pod, str], None]
    ) -> None:
        self.holder, self.settings, self.api = holder, settings, Api(settings)
        self.usable = asyncio.Event()
        self.holding = Holding(self.api, holder)
        self.pods = Pods(self.api, holder, changed)
        self.sidecars = Sidecars(self.api)
        self.quota = QuotaQueue()
        self.pace = Pace()


class _Stop(NamedTuple):
    reason: str
    grace_s: float


class PodAttempt:
    """One attempt. Its steps return its end, or the seconds after which to look again."""

    def __init__(self, cluster: Cluster, handover: Handover) -> None:
        self.changed = asyncio.Event()
        self._cluster = cluster
        self._handover = handover
        self._key, self._launch, self._events = handover.key, handover.launch, handover.events
        self._may_create = handover.may_start
        self._place = Place.of(self._key, self._launch, self.changed)
        self._is_created = self._is_released = self._has_files = self._has_plan = False
        self._stop: _Stop | None = None
        self._is_killed = asyncio.Event()
        self._sent_stop: _Stop | None = None
        self._expire_at = NEVER  # then the kubelet has to stop the job
        self._ended_as: End | None = None  # if this task has ended the Pod
        self._seen: Pod | None = None
        self._witness, self._pulls = Witness(), Pulls()
        self._failed_pull = ""  # the error for which its first Pod is replaced
        self._waits_for = ""
        self._warnings_at = NEVER
        self._failing_since = NEVER
        self._has_complained = False
        self._unfetched: tuple[float, _Stop | None] | None = None  # at the first failed fetch
        self._started_at = 0.0
        self._log: PodLog | None = None
        self._state: PodState | None = None
        self._files: PodFiles | None = None
        self._last_copy: LastCopy | None = None  # once no other file is left to fetch

    def see(self, pod: Pod, change: str) -> None:
        """Note a version of its Pod. The task itself looks only at the latest version."""
        self._seen = pod
        self._witness.see(pod, change, self._cluster.api.now())
        self.changed.set()

    def kill(self, reason: str, grace_s: float) -> None:
        """Have the attempt ended."""
        self._stop = _Stop(reason, grace_s)
        self._is_killed.set()
        self.changed.set()

    async def run(self) -> End:
        """Take steps until the attempt has ended."""
        pause_s = _FIRST_PAUSE_S
        try:
            while True:
                if not self._cluster.usable.is_set():
                    await self._cluster.usable.wait()
                    self._failing_since = NEVER
                self.changed.clear()
                try:
                    step = await self._step()
                    pause_s, self._failing_since = _FIRST_PAUSE_S, NEVER
                except (PoolError, RejectedError) as error:
                    step = self._failed(error) or pause_s
                    pause_s = min(2 * pause_s, _LOOK_S)
                if isinstance(step, End):
                    if self._log is not None:
                        self._log.mark_end()
                    if (last := self._last_copy) is not None:
                        step = step._replace(has_folder_terms=True, skipped_caches=last.caches)
                    return step if self._state is None else self._state.completed(step)
                with suppress(TimeoutError):
                    await asyncio.wait_for(self.changed.wait(), None if step == NEVER else step)
        finally:
            self._cluster.quota.leave(self._place)
            for part in (self._state, self._files, self._log):
                if part is not None:
                    await part.close()

    def _failed(self, error: PoolError | RejectedError) -> End | None:
        """Explain requests that keep failing. They must not keep a kill from ending the attempt."""
        self._failing_since = min(self._failing_since, time.monotonic())
        if (
            time.monotonic() < self._failing_since + _PATIENCE_S
            or not self._cluster.usable.is_set()
        ):
            return None
        if self._log is None:
            self._wait_for(f"a request about its Pod keeps failing: {error}")
        elif not self._has_complained:
            self._has_complained = True
            self._events.noted(f"a request about its Pod keeps failing: {error}")
        if self._stop and self._seen and self._seen.container(JOB).state.terminated:
            return End("killed", kill_reason=self._stop.reason)
        return None

    async def _step(self) -> End | float:
        if self._may_create and not self._is_created:
            return await self._create()
        pod = await self._cluster.pods.find(self._key)
        if self._is_replaced(pod):
            return self._start_over() if pod is None else _LOOK_S
        if pod is None:
            return await self._lost(None)
        self._seen = pod
        job = pod.container(JOB).state
        if (since := job.running or job.terminated) and since.started_at and self._log is None:
            self._started(pod, since.started_at.timestamp())
        now, is_expired = self._cluster.api.now(), self._ended_as is not None
        files, ran_s = self._files, max(0, now - self._started_at)
        is_leaving = outcome.is_leaving(pod, now, is_expired=is_expired)
        if is_leaving and files is not None and ran_s >= files.others.costly_after_s:
            return await self._rescue(pod, files, ran_s)
        if outcome.has_result(pod):
            return await self._collect(pod)
        if outcome.awaits_cause(pod) and self._stop is None:
            return _LOOK_S
        if pod.is_over or job.terminated or outcome.is_overdue(pod, now):
            return await self._lost(pod)
        if pod.metadata.deletion_timestamp is not None:
            return _LOOK_S
        return await self._supervise(pod) if job.running else await self._prepare(pod)

    # -- before the job starts

    async def _create(self) -> End | float:
        if self._stop is not None:  # a Pod of a failed request stays gated until it is removed
            return End("killed", kill_reason=self._stop.reason)
        cluster = self._cluster
        if not cluster.quota.may_try(self._place):
            self._wait_for(self._waits_for or "it is in line for room in the namespace's quota")
            return NEVER
        try:
            entries = self._entries()
        except OSError as error:
            return End("spawn", f"its files can't be read: {error.strerror}", obstacle="files")
        if not self._waits_for:
            self._wait_for("its Pod is being created")
        manifest = pod_manifest(
            cluster.holder, cluster.settings, self._key, self._launch, entries, self._failed_pull
        )
        return await self._submit(manifest)

    async def _submit(self, manifest: Json) -> End | float:
        quota = self._cluster.quota
        try:
            await self._cluster.pods.create(PODS, manifest)
        except PoolError:
            quota.leave(self._place)
            raise
        except RejectedError as error:
            step = self._rejected(error)
            if outcome.is_over_quota(error):
                quota.refused(self._place)
                return NEVER
        else:
            step, self._is_created = _FIRST_PAUSE_S, True
        quota.leave(self._place)
        return step

    def _rejected(self, error: RejectedError) -> End | float:
        verdict = outcome.rejection(error)
        if isinstance(verdict, End):
            return verdict
        self._wait_for(verdict)
        return _LOOK_S / 2

    async def _prepare(self, pod: Pod) -> End | float:
        if self._stop is not None:
            return await self._give_up(pod, End("killed", kill_reason=self._stop.reason))
        if pod.is_gated and not self._is_released:
            return await self._release(pod)
        if (failed := self._pulls.failure(pod, time.monotonic())) is not None:
            return await self._give_up_pull(pod, failed)
        if (obstacle := outcome.obstacle(pod)) is not None:
            return await self._give_up(pod, obstacle)
        if not pod.spec.node_name:
            self._wait_for(outcome.waiting_text(pod))
            return NEVER
        if pod.container(INIT).state.running and not self._has_files:
            return await self._copy_in(pod)
        self._warnings_at = min(self._warnings_at, time.monotonic() + _LOOK_S)
        is_slow = time.monotonic() >= self._warnings_at
        warning = await self._cluster.pods.warning(pod) if is_slow else ""
        self._wait_for(": ".join(filter(None, (outcome.waiting_text(pod), warning))))
        return _LOOK_S

    async def _release(self, pod: Pod) -> End | float:
        in_pool = self._launch.pool
        is_own = in_pool is not None and not in_pool.is_adopted
        if not self._may_create and not (
            is_own and pod.metadata.epoch == self._cluster.holder.epoch
        ):
            lost = End("lost", "the pool changed its holder while the attempt was handed over")
            return await self._give_up(pod, lost)
        if (obstacle := self._commit_to(pod)) is not None:
            return await self._give_up(pod, obstacle)
        try:
            if (secret := secret_manifest(pod, self._launch)) is not None:
                await self._cluster.pods.create(_SECRETS, secret)
        except RejectedError as error:
            return self._rejected(error)
        await self._cluster.holding.confirm()
        await self._cluster.pods.release(pod)
        self._is_released = True
        return 0

    def _commit_to(self, pod: Pod) -> End | None:
        """Record the only Pod that may be released, or return why this Pod may not (3)."""
        record = Path(self._handover.directory, "second-pod" if pod.failed_pull else "pod")
        try:
            with suppress(FileExistsError):
                record.symlink_to(pod.metadata.uid)  # a link is written in one step
            is_first = record.readlink().name == pod.metadata.uid
        except OSError as error:
            return End("lost", f"the spool can't be written ({error.strerror})")
        return None if is_first else End("lost", "its Pod was deleted")

    async def _copy_in(self, pod: Pod) -> End | float:
        try:
            entries = self._entries()
            has_state = bool(self._launch.checkpoint)
            if awaits_files(self._launch, entries):
                self._wait_for("its input and files are being copied into its Pod")
                state = await asyncio.to_thread(state_for_pod, self._handover) if has_state else ()
                copying = self._transfers(pod).copy_in(self._launch, entries, state)
                await until_first(copying, self._is_killed.wait())
        except (CopyError, JobdError, OSError) as error:
            why = f"its files can't be copied into its Pod: {error}"
            return await self._give_up(pod, End("spawn", why, obstacle="files"))
        self._has_files = True
        return 0

    def _transfers(self, pod: Pod) -> Transfers:
        return Transfers(self._cluster.sidecars, pod)

    def _entries(self) -> list[FileEntry]:
        return entries_of(self._launch.work) if self._launch.work is not None else []

    async def _give_up(self, pod: Pod, end: End) -> float:
        """Delete a Pod whose job hasn't started. The attempt ends when the Pod is gone."""
        await self._cluster.holding.confirm()
        self._ended_as = end
        if not await self._cluster.pods.delete(pod, 1, if_unchanged=True):
            self._ended_as = None
        return _LOOK_S

    async def _give_up_pull(self, pod: Pod, failed: FailedPull) -> float:
        """A Pod's policy can't change, so the machine's copy takes another Pod or attempt."""
        container = self._launch.container
        is_first = failed.cause and not pod.failed_pull
        if not (is_first and container and may_use_copy(self._cluster.settings, container)):
            return await self._give_up(pod, failed.end)
        self._failed_pull = failed.cause
        return await self._give_up(pod, End("lost", f"its image can't be pulled: {failed.cause}"))

    def _is_replaced(self, pod: Pod | None) -> bool:
        """Return whether this task has ended the first Pod in time, and will create a second."""
        if not (self._failed_pull and self._ended_as and self._seen) or self._seen.failed_pull:
            return False
        if pod is not None and outcome.is_overdue(pod, self._cluster.api.now()):
            return False
        return self._may_create and self._stop is None and self._witness.never_ran

    def _start_over(self) -> float:
        self._is_created = self._is_released = self._has_files = False
        self._ended_as = self._seen = None
        self._waits_for = ""
        self._witness, self._pulls = Witness(), Pulls()
        return 0

    def _wait_for(self, text: str) -> None:
        if text != self._waits_for:
            self._waits_for = text
            self._events.waiting(text)

    # -- while the job runs

    def _started(self, pod: Pod, started_at: float) -> None:
        cluster, self._started_at = self._cluster, started_at
        ran_s = cluster.api.now() - started_at - 1  # the time of the start is rounded down
        self._events.started(int(max(0, ran_s) * 1000))
        if pod.failed_pull:
            self._events.warned(copy_notice(pod))
        self._log = PodLog(cluster.api, self._handover, pod, started_at)
        if self._launch.checkpoint:
            self._state = PodState(self._transfers(pod), self._handover)
        self._files = PodFiles(self._transfers(pod), self._handover, cluster.pace)
        if pod.container(JOB).state.running:
            self._log.follow(cluster.usable)

    async def _supervise(self, pod: Pod) -> float:
        stop, now = self._stop, time.monotonic()
        sidecar = pod.container(SIDECAR).state
        has_died = sidecar.terminated and sidecar.terminated.exit_code
        if stop is None:
            if has_died and pod.signpost:  # the job may wait for ever for a reader of its output
                await self._expire(pod, outcome.loss(pod))
            return NEVER
        self._expire_at = min(self._expire_at, now + stop.grace_s + _PATIENCE_S)
        if now >= self._expire_at or has_died:
            await self._expire(pod, End("killed", kill_reason=stop.reason))
            return NEVER
        if stop != self._sent_stop and sidecar.running:
            await self._cluster.holding.confirm()
            cause = outcome.cause_of_kill(stop.reason)
            is_ctrl_c = stop.reason == CTRL_C_KILL
            how = (*stopping(self._launch, stop.grace_s), "yes" if is_ctrl_c else "")
            await self._cluster.sidecars.run(pod, ("stop", cause, *how))
            await self._send_plan(pod, stop.grace_s, is_ctrl_c=is_ctrl_c)
            self._sent_stop = stop
        return self._expire_at - now

    async def _send_plan(self, pod: Pod, grace_s: float, *, is_ctrl_c: bool = False) -> None:
        if (is_ctrl_c or self._state is not None) and not self._has_plan:
            self._has_plan = await signals.send_plan(
                self._cluster.sidecars, pod, self._launch, grace_s, is_ctrl_c=is_ctrl_c
            )

    async def _expire(self, pod: Pod, end: End) -> None:
        await self._cluster.holding.confirm()
        if pod.container(SIDECAR).state.terminated:  # the kubelet would also wait for a rescue
            await self._cluster.pods.delete(pod, math.ceil(self._launch.kill_grace_ms / 1000) or 1)
        else:
            await self._cluster.pods.expire(pod)
        self._ended_as = end

    # -- after the job has ended

    async def _rescue(self, pod: Pod, files: PodFiles, ran_s: float) -> float:
        """Fetch the files of a Pod that is being evicted, once its job has stopped."""
        await self._send_plan(pod, self._launch.kill_grace_ms / 1000)
        if self._last_copy is None:
            # The kubelet reports the job's end too late.
            if "yes" not in await self._cluster.sidecars.run(pod, ("has_stopped",)):
                return _RESCUE_S
            if self._state is not None:
                await self._state.fetch_last()
            artifacts, _ = await self._fetch_artifacts(pod)  # or else they are among the others
            self._last_copy = await files.fetch_last(artifacts, ran_s, None)
        await self._cluster.sidecars.run(pod, ("saved",))  # the sidecar may now exit
        return _RESCUE_S

    async def _collect(self, pod: Pod) -> End | float:
        sidecar = pod.container(SIDECAR).state
        if not sidecar.running and not sidecar.terminated:
            failed = self._pulls.failure(pod, time.monotonic())
            return failed.end if failed else outcome.obstacle(pod) or _LOOK_S
        cause = state_error = output_error = ""
        output = Path(self._handover.directory, "output")
        if sidecar.running:
            try:
                cause = await self._transfers(pod).fetch_result(self._launch, output)
                self._launch = programs.with_result_files(self._launch, output)
            except (CopyError, OSError) as error:
                output_error = _uncopied("output", error)
        artifacts, artifacts_error = await self._fetch_artifacts(pod)
        if sidecar.running and self._state is not None:
            state_error = await self._state.fetch_last()
        await self._finish_log()
        problem = state_error or output_error or artifacts_error
        if problem and sidecar.running and (pause_s := self._pause_after(pod, problem)):
            return pause_s
        end = (
            End("lost", output_error) if output_error else outcome.result(pod, self._launch, cause)
        )
        job, code = pod.container(JOB).state.terminated, None if cause else end.code
        if sidecar.running and self._files and job and job.finished_at:
            ran_s = max(0, job.finished_at.timestamp() - self._started_at)
            self._last_copy = await self._files.fetch_last(artifacts, ran_s, code)
        elif sidecar.terminated and not sidecar.terminated.exit_code:  # it has found no such files
            self._last_copy = LastCopy()
        end = programs.with_failure(end, self._launch, output)
        return end._replace(artifacts_error=artifacts_error)

    async def _fetch_artifacts(self, pod: Pod) -> tuple[Collected, str]:
        """Return the artifacts, or why they can't be fetched."""
        if (work := self._launch.work) is None or not (work.artifacts or work.changes):
            return Collected(), ""
        try:
            if not pod.container(SIDECAR).state.running:
                raise CopyError("its sidecar was killed")
            return await self._transfers(pod).fetch_artifacts(self._launch), ""
        except (CopyError, OSError, TarError) as error:
            return Collected(), _uncopied("artifacts", error)

    def _pause_after(self, pod: Pod, problem: str) -> float:
        """Return the time until the next try to fetch a Pod's files, or 0 to give them up."""
        now, most_s = time.monotonic(), limits.KUBERNETES_FETCH_S
        if self._unfetched is None:
            self._unfetched = now, self._stop
            text = (
                f"{problem}; JobD tries again for {most_s // 60} minutes, and meanwhile the Pod "
                f"{pod.metadata.name} has the files in {TOP}/{ROOT}jobd of its container {SIDECAR}"
            )
            self._events.noted(text)
            self._events.missing(text)
        since, stop = self._unfetched
        pause_s = min(max(_LOOK_S, (now - since) / 2), since + most_s - now)
        return max(0, pause_s) if stop == self._stop else 0  # a new kill ends the wait

    async def _finish_log(self) -> None:
        if self._log is not None and self._seen is not None:
            await self._log.finish(self._seen)

    async def _lost(self, pod: Pod | None) -> End:
        if self._log is not None:
            with suppress(PoolError, RejectedError, TimeoutError):
                await asyncio.wait_for(self._finish_log(), _LAST_LINES_S)
        elif self._seen is None and not self._may_create:
            self._events.noted(UNREAD_END)
        end = self._ended_as or outcome.loss(pod or self._seen, is_gone=pod is None)
        if end.obstacle == "install" and pod is not None:
            with suppress(PoolError, RejectedError):
                log = await self._cluster.pods.installer_log(pod)
                self._events.wrote(0, PROGRESS_STREAM, log)
        end = programs.with_image_remedy(end, self._launch)
        is_unstarted = end.reason == "lost" and self._witness.never_ran
        return end._replace(obstacle=NOT_STARTED) if is_unstarted else end


def _uncopied(part: str, error: Exception) -> str:
    return f"its {part} can't be copied out of its Pod: {getattr(error, 'strerror', None) or error}"
