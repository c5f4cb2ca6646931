"""Build the `Launch` of an attempt from the store and from the settings of its node."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from msgspec.structs import replace

from actors import limits
from actors.core import job
from actors.core.defined_images import is_defined
from actors.core.gpu.cards import cuda_indexes
from actors.core.health.unattended import definition_revision
from actors.core.job.attempt.launch import launch, with_calls
from actors.core.job.caching.reuse import with_reuse
from actors.core.job.files.value_files import is_call, with_value_folders
from actors.core.job.origin.run_date import date_of
from actors.core.schedule.moment import nominal_time
from actors.core.security.job_token import job_token
from actors.core.spec.job_types import JobType
from actors.core.store.view import View
from actors.core.supervisor.launch import Container, Launch
from actors.core.text.image_names import is_latest
from actors.execution.attempt.slot_attempt import SlotAttempt
from actors.execution.inputs.working_directories import WorkingDirectories
from actors.model import keys
from actors.model.gpu import Card
from actors.model.job import Job


class LaunchBuilder:
    """One per slot. It keeps nothing from one attempt to the next."""

    def __init__(
        self,
        view: View,
        node_name: str,
        open_secret: Callable[[str], str],
        job_types: Mapping[str, JobType[Any, Any]],
        cards: Callable[[], Iterable[Card]],
        directories: WorkingDirectories | None,
    ) -> None:
        self._view = view
        self._node_name = node_name
        self._open_secret = open_secret
        self._job_types = job_types
        self._cards = cards
        self._directories = directories

    def build(self, attempt: SlotAttempt, *, adopts: bool, waited_s: float, now_ms: int) -> Launch:
        """Return the launch. Raises Unavailable while the encryption key is on its way."""
        key, job_id, spec = attempt.key, attempt.job_id, attempt.spec
        entry = self._view.get(keys.job(job_id))
        trace = run = step = nominal = date = ""
        if entry is not None:
            trace, run, step = entry.record.trace, entry.record.run, entry.record.step
            nominal = nominal_time(self._view, entry.record.cause)
            date = date_of(self._view, entry.record)
        claim = self._view.get(key)
        gpus = claim.record.gpus if claim is not None else ()
        made = launch(
            job.whole(self._view, spec),
            self._open_if_stored if adopts else self._open_secret,
            may_wait=adopts or waited_s < limits.SECRETS_WAIT_S,
            job_id=job_id,
            task_index=attempt.task,
            n=attempt.n,
            fence=attempt.fence,
            node=self._node_name,
            trace=job.attempt_span(job.job_span(job_id, trace), key),
            run=run,
            step=step,
            nominal=nominal,
            date=date,
            gpus=[grant.uuid for grant in gpus],
            gpu_indexes=cuda_indexes(gpus, self._cards()) if gpus else (),
            job_types=self._job_types,
        )
        if entry is not None and entry.record.timeout_ms:
            made = replace(made, timeout_ms=entry.record.timeout_ms)
        made = self._with_submission(made, attempt, now_ms)
        if (job_type := self._job_types[spec.type]).has_token:
            # A job that is isolated only because it is confined keeps its submitter's scopes.
            is_walled = bool(made.isolation) and (spec.isolated or job_type.rules.is_forced)
            token = job_token(self._view, key, is_isolated=is_walled)
            made = replace(made, token=token)
        if spec.server is not None and claim is not None:
            environment = made.environment | {"JOBD_PORT": str(claim.record.port)}
            made = replace(made, environment=environment)
        if entry is not None:
            made = with_reuse(made, self._view, spec, entry.record.principal, gpus)
            if self._directories is not None and is_call(spec):
                top = str(self._directories.store.running_path(key))
                made = with_value_folders(made, spec, entry.record, top)
            if spec.durable:
                made = with_calls(made, self._view, job_id, spec, entry.record.fails)
        if attempt.batch is not None:
            made = attempt.batch.given_to(made)
        return made

    def _with_submission(self, made: Launch, attempt: SlotAttempt, now_ms: int) -> Launch:
        """Tell a container when and how its job was submitted, for its tag and its build."""
        job_id = attempt.job_id
        if made.container is None or (entry := self._view.get(keys.job(job_id))) is None:
            return made
        if (build := made.container.build) is not None:
            # A retry that continues from a checkpoint must not get other packages.
            no_cache = build.no_cache and not (entry.record.retry_of and entry.record.resumes)
            build = replace(build, no_cache=no_cache, submitted_ms=entry.record.submitted_ms)
        container = replace(
            made.container,
            build=build,
            waited_ms=max(now_ms - entry.record.submitted_ms, 0),
            definition=definition_revision(self._view, job_id, entry.record),
            wants_newest=self._wants_newest(made.container, entry.record, attempt),
        )
        return replace(made, container=container)

    def _wants_newest(self, container: Container, record: Job, attempt: SlotAttempt) -> bool:
        """Only new work that you start by hand updates `latest`, unless saved work shares it."""
        is_new = attempt.n == 1 and not record.resumes
        is_by_hand = record.cause is None and not record.run
        is_open = not (container.has_pull or container.build or attempt.spec.placement.pool)
        if not (is_new and is_by_hand and is_open and is_latest(container.image)):
            return False
        return not is_defined(self._view, container.image)

    def _open_if_stored(self, name: str) -> str:
        """Open a secret. One that has been deleted doesn't fail an attempt that is running."""
        return self._open_secret(name) if self._view.get(keys.secret(name)) is not None else ""
