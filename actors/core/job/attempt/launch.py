"""Translate a job's spec into a launch for the job supervisor, and an exit record into `Ending`.

These functions are pure: the slot actor supplies the inputs and sends the results.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.job.apps.deployed import misfit
from actors.core.job.files.checkpoint import CHECKPOINT_GONE
from actors.core.job.files.copies import POOL_COPY_MS, copy_every_ms
from actors.core.job.finish import LOST, Ending, with_cause
from actors.core.job.output import SEVERAL_DOCUMENTS, TRUNCATED_OUTPUT, marked_offset
from actors.core.job.stopping.interrupted import may_start_again
from actors.core.job.stopping.stop_reasons import (
    DRAINED,
    EVICTED,
    ISOLATED,
    NO_CHECKPOINT,
    cancel_text,
    split_eviction,
)
from actors.core.job.stopping.unfinished_work import UNFINISHED_WORK, unfinished_work
from actors.core.job.waiting.priority import rank_of
from actors.core.job.waiting.retry import may_retry
from actors.core.job.work import is_costly_run, load, waits_since_ms
from actors.core.python.durable import RECORDED_CALLS, SUSPENSIONS, TIMEOUT_IS_FINAL
from actors.core.python.failures import split_reason
from actors.core.python.variables import LOCAL_PROJECTS, PROJECT, PROJECT_ORIGIN
from actors.core.security.confinement import check_confined
from actors.core.spec.job_types import JOB_TYPES, JobType
from actors.core.spec.job_types.job_type import LaunchContext
from actors.core.spec.output import read_output
from actors.core.spec.strict_shell import script_failure
from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.core.supervisor.launch import (
    FolderTerms,
    InPool,
    Launch,
    PoolDataset,
    SecretValues,
    Volume,
)
from actors.core.supervisor.supervisor_protocol import (
    NOT_STARTED,
    NOT_STARTED_IN_TIME,
    SHUTDOWN,
    ExitRecord,
)
from actors.core.upgrade.earlier import released_cause
from actors.errors import JobdError, TooLarge, Unavailable
from actors.model import keys
from actors.model.call import SUSPENDED
from actors.model.job import Output
from actors.model.spec import Checkpoint, JobSpec
from actors.model.trace import SpanContext
from actors.model.used_image import UsedImage

_ENCODER: Final = msgspec.json.Encoder()


class FiledOutput(NamedTuple):
    """An output that was stored as a file. If it is invalid, `reason` says why.

    `data` is the output for the other steps of a run. It is empty if the output is too large for
    them.
    """

    digest: str
    size_bytes: int = 0
    reason: str = ""
    detail: str = ""
    data: bytes = b""


def launch(
    spec: JobSpec,
    open_secret: Callable[[str], str],
    *,
    may_wait: bool,
    job_id: str,
    task_index: int,
    n: int,
    fence: int,
    node: str,
    trace: SpanContext,
    run: str = "",
    step: str = "",
    nominal: str = "",
    date: str = "",
    gpus: Sequence[str] = (),
    gpu_indexes: tuple[int, ...] = (),
    job_types: Mapping[str, JobType[Any, Any]] = JOB_TYPES,
) -> Launch:
    """Return the launch of an attempt, with its secrets decrypted.

    `run` and `step` are set for a step of a pipeline, and `nominal` for a scheduled job. `gpus` are
    the GPUs that the attempt was granted, and `job_types` are the types as this node has configured
    them.

    The launch is a refusal if a secret is unavailable. With `may_wait`, it raises Unavailable
    instead while this node is still waiting for the encryption key.
    """
    job_type = job_types[spec.type]
    try:
        check_confined(spec)
        common = Launch(
            argv=spec.argv,
            environment=_given(TRACEPARENT=trace.traceparent, JOBD_DATE=date)  # a spec may set them
            | _environment(spec, job_id, task_index, n, fence, node)
            | _given(JOBD_RUN_ID=run, JOBD_STEP=step, JOBD_NOMINAL_TIME=nominal),
            cwd=spec.cwd,
            user=spec.user,
            umask=spec.umask,
            kill_signal=spec.kill_signal,
            kill_grace_ms=spec.kill_grace_ms,
            **_input_and_output(spec),
            **_limits(spec, job_type),
            secrets=_opened(spec, open_secret),
            gpus=tuple(gpus),
            gpu_indexes=gpu_indexes,
            interactive=spec.interactive,
        )
        own = job_type.keys_of(spec)
        context = LaunchContext(spec, own, job_type.rules, open_secret, job_id, n, node)
        return job_type.launch(common, context)
    except JobdError as error:
        if not isinstance(error, Unavailable):
            return Launch(argv=("",), refusal=error.message)
        if may_wait:
            raise
        waited = f"{error.message} after {limits.SECRETS_WAIT_S:g} s (SECRETS_WAIT_S)"
        return Launch(argv=("",), refusal="; ".join(filter(None, (waited, error.remedy))))


def _keeps_all_after_ms(spec: JobSpec) -> int | None:
    """Return the run time from which a container is costly work, which a server's never is."""
    if spec.type != "container" or spec.server is not None or spec.placement.pool is not None:
        return None
    return _costly_after_ms(spec)


def _costly_after_ms(spec: JobSpec) -> int:
    return 0 if is_costly_run(spec, 0) else int(limits.COSTLY_WORK_S * 1000)


def _project_origin(spec: JobSpec) -> dict[str, str]:
    """Identify a job's project by its folder on the sender's machine."""
    if PROJECT not in spec.environment and LOCAL_PROJECTS not in spec.environment:
        return {}
    if spec.origin is not None:
        origin = spec.origin.folder
    elif PROJECT in spec.environment and spec.files:  # a function's code has an absolute path
        origin = spec.files[0].source
    else:
        origin = spec.name
    return {PROJECT_ORIGIN: f"{zlib.crc32(origin.encode()):08x}"}


def _input_and_output(spec: JobSpec) -> dict[str, Any]:
    return {
        "input_json": _ENCODER.encode(spec.input) if spec.has_input else None,
        "stdin_input": spec.stdin == "input",
        "has_text_output": spec.output_format == "text",
        "ignore": spec.ignore,
    }


def _limits(spec: JobSpec, usual: JobType[Any, Any]) -> dict[str, Any]:
    """Return the limits of an attempt: those of its spec, else the defaults of its type."""
    check_ms = spec.poll.timeout_ms if spec.poll else 0  # or a check that hangs would never end
    return {
        "timeout_ms": spec.timeout_ms or usual.timeout_ms or check_ms,
        "idle_timeout_ms": spec.idle_timeout_ms,
        "memory_bytes": spec.resources.memory_bytes or usual.memory_bytes,
        "cpu_milli": spec.resources.cpu_milli,
        "nofile": spec.limits.nofile,
        "fsize_bytes": spec.limits.fsize_bytes,
        "nproc": spec.limits.nproc,
        "log_bytes": limits.LOG_ATTEMPT_BYTES,
        "line_bytes": limits.LOG_LINE_BYTES,
        "output_bytes": limits.OUTPUT_BYTES,
        "keeps_all_after_ms": _keeps_all_after_ms(spec),
    }


def with_checkpoint(launched: Launch, checkpoint: Checkpoint, directory: str) -> Launch:
    """Add a checkpoint directory to a launch. A container gets it at the checkpoint's `path`."""
    path = directory if launched.container is None else checkpoint.path
    launched = with_own_volume(launched, Volume(directory, path, is_own=True))
    environment = launched.environment | {"JOBD_CHECKPOINT": path}
    return replace(launched, environment=environment, checkpoint=directory)


def with_calls(launched: Launch, view: View, job_id: str, spec: JobSpec, fails: int) -> Launch:
    """Tell a durable function how many calls it has to replay, and fix the order of its sets."""
    recorded = {RECORDED_CALLS: str(view.count(keys.calls_of(job_id)))}
    if not may_retry(spec.retry, fails + 1, "timeout", None):
        recorded[TIMEOUT_IS_FINAL] = "1"
    return replace(launched, environment={"PYTHONHASHSEED": "0"} | launched.environment | recorded)


def with_own_volume(launched: Launch, volume: Volume) -> Launch:
    """Mount a part of the data directory, if the launch has a container or is isolated."""
    if (isolation := launched.isolation) is not None:
        return replace(launched, isolation=replace(isolation, volumes=(*isolation.volumes, volume)))
    if (container := launched.container) is None:
        return launched
    container = replace(container, volumes=(*container.volumes, volume))
    return replace(launched, container=container)


def with_build_files(launched: Launch, directory: str, chunks: str) -> Launch:
    """Tell a launch's build, if it has any, where the node keeps its files."""
    container = launched.container
    if container is None or container.build is None:
        return launched
    build = replace(container.build, directory=directory, chunks=chunks)
    return replace(launched, container=replace(container, build=build))


def in_pool(launched: Launch, view: View, attempt: str, now_ms: int, *, adopts: bool) -> Launch:
    """Return a launch for a pool, in which it may wait for the rest of its `schedule_timeout`."""
    job_id, task_index, n = keys.attempt_parts(attempt)
    work = load(view, job_id, task_index)
    assert work is not None, "an attempt has its job and spec"
    gpu, timeout_ms = work.spec.gpu, work.spec.schedule_timeout_ms
    start_within_ms = 0  # no limit
    if timeout_ms:
        deadline_ms = waits_since_ms(work.record, work.job) + timeout_ms
        start_within_ms = max(deadline_ms - now_ms, 1)
    secret_paths = [file.secret_path for file in work.spec.secret_files]
    datasets = [
        PoolDataset(use.dataset, use.set, use.folder, use.copy) for use in work.spec.datasets
    ]
    costly_after_ms = _costly_after_ms(work.spec)
    pool = replace(
        launched.pool or InPool(),
        gpus=gpu.count if gpu is not None else 0,
        start_within_ms=start_within_ms,
        is_adopted=adopts,
        has_other_secrets=adopts and has_newer_secret(view, attempt),
        level=level_of(view),
        copy_every_ms=copy_every_ms(work.spec) or POOL_COPY_MS,
        continues=n > 1 or bool(work.job.resumes),
        secret_paths=tuple(secret_paths),
        datasets=tuple(datasets),
        rank=rank_of(work.record, work.job),
        folder_terms=None if work.spec.is_resumable else FolderTerms(costly_after_ms),
    )
    return replace(launched, pool=pool)


def has_newer_secret(view: View, attempt: str) -> bool:
    """Return whether a secret has been replaced or deleted since the attempt was claimed."""
    work = load(view, *keys.attempt_parts(attempt)[:2])
    if work is None:
        return False
    secrets = (view.get(keys.secret(name)) for name in work.spec.secret_names)
    return any(each is None or each.record.updated_ms > work.record.since_ms for each in secrets)


def _given(**variables: str) -> dict[str, str]:
    """Return the variables that aren't empty."""
    return {name: value for name, value in variables.items() if value}


def _opened(spec: JobSpec, open_secret: Callable[[str], str]) -> SecretValues:
    """Raises NotFound, SealingKeyLost, TooLarge, Unavailable."""
    values = {variable: open_secret(name) for variable, name in spec.secrets.items()}
    size = sum([len(name) + len(value.encode()) + 2 for name, value in values.items()])
    if size > limits.ENV_BYTES:
        raise TooLarge(
            f"the job's secrets total {size} bytes; the limit is {limits.ENV_BYTES} (ENV_BYTES)"
        )
    return SecretValues(values, tuple([open_secret(each.secret) for each in spec.secret_files]))


def _environment(
    spec: JobSpec, job_id: str, task_index: int, n: int, fence: int, node: str
) -> dict[str, str]:
    """Return the job's own variables together with JobD's, which can't be overridden.

    Cloud Run's variables are set too, so that its images work unchanged. It counts attempts from 0.
    """
    own = spec.environment | _project_origin(spec)
    return own | {
        "JOBD_JOB_ID": job_id,
        "JOBD_ATTEMPT": str(n),
        "JOBD_FENCE": str(fence),
        "JOBD_NODE": node,
        "JOBD_TASK_INDEX": str(task_index),
        "JOBD_TASK_COUNT": str(spec.tasks),
        "CLOUD_RUN_JOB": spec.name,
        "CLOUD_RUN_EXECUTION": job_id,
        "CLOUD_RUN_TASK_INDEX": str(task_index),
        "CLOUD_RUN_TASK_COUNT": str(spec.tasks),
        "CLOUD_RUN_TASK_ATTEMPT": str(n - 1),
    }


def output_to_file(exit_: ExitRecord | None, spec: JobSpec) -> str | bytes | None:
    """Return the output that must be stored as a file before the attempt finishes, if any.

    This is the path of an output that is too large for a record, or the bytes of an invalid output,
    which the job's author needs to see. A failed attempt's output is deleted with its spool.
    """
    if exit_ is None or not _is_success(exit_) or unfinished_work(spec, exit_.unfinished):
        return None
    if exit_.output is None:
        return exit_.output_path
    _, refused, _ = read_output(exit_.output, spec.output_schema)
    return exit_.output if refused else None


def _is_success(exit_: ExitRecord) -> bool:
    return exit_.reason == "exit" and exit_.code == 0


def ending(exit_: ExitRecord, spec: JobSpec, filed: FiledOutput | None) -> Ending:
    """Return the ending that an exit implies. `filed` is the file made from its output."""
    found = _ending(exit_, spec, filed)
    if exit_.notices:  # even if the attempt was lost
        found = replace(found, notices=(*exit_.notices, *found.notices))
    return replace(found, lacks_state=True) if exit_.lacks_state and spec.checkpoint else found


def _ending(exit_: ExitRecord, spec: JobSpec, filed: FiledOutput | None) -> Ending:
    reason, retry_after_ms = split_reason(exit_.obstacle or exit_.reason)
    ran_ms = max(exit_.ended_ms - exit_.started_ms, 0) if exit_.started_ms else 0
    failed = Ending(
        "failed",
        reason,
        retry_after_ms=retry_after_ms,
        exit_code=exit_.code,
        signal=exit_.signal,
        detail=exit_.detail,
        cpu_ms=exit_.cpu_ms,
        max_rss_bytes=exit_.max_rss_bytes,
        log_lines=exit_.log_seq,
        used_image=(exit_.used_image or UsedImage(exit_.image)) if exit_.image else None,
        has_saved=exit_.has_saved,
        ran_ms=ran_ms if spec.placement.pool else None,
    )
    if exit_.reason == "lost":
        reason = NOT_STARTED if exit_.obstacle == NOT_STARTED else LOST.reason
        return with_cause(replace(LOST, reason=reason), "vanished", exit_.detail)
    if exit_.kill_reason == NOT_STARTED_IN_TIME and spec.placement.pool is not None:
        detail = f"it did not start in pool {spec.placement.pool} in time"
        detail += f": {exit_.detail}" if exit_.detail not in ("", "killed") else ""
        return Ending("failed", NOT_STARTED_IN_TIME, detail=detail)
    if _is_lost_at_shutdown(exit_, spec):
        return replace(LOST, cause="shutdown", detail="its machine was shut down")
    if exit_.reason == "killed":
        is_last = _has_started(exit_) and not may_start_again(spec)
        return _killed(failed, exit_.kill_reason, is_last=is_last)
    if reason == "spawn" and released_cause(reason, exit_.detail) == "no_checkpoint":
        return _killed(failed, NO_CHECKPOINT)  # before its node was upgraded
    if spec.durable and (number := SUSPENSIONS.get(failed.reason)):
        return replace(failed, outcome="preempted", reason=SUSPENDED, exit_code=None, awaits=number)
    if reason == "input" and (call := spec.app_call) and call.first_version != call.version:
        return replace(failed, detail=misfit(call, call.version, failed.detail, of_arguments=True))
    if _is_success(exit_) and spec.is_actor:
        if exit_.output:  # its host has ended it, because its owner had vanished
            return replace(failed, outcome="succeeded", detail="its owner has vanished")
        return replace(failed, detail="its process exited with code 0")
    if _is_success(exit_) and (why := unfinished_work(spec, exit_.unfinished)):
        return replace(failed, reason=UNFINISHED_WORK, detail=why)
    if _is_success(exit_):
        return _with_output(failed, exit_, spec, filed)
    where = (
        script_failure(spec.command_line, exit_.code, exit_.failed_line) if reason == "exit" else ""
    )
    return replace(failed, detail="; ".join(filter(None, (where, failed.detail))))


def _is_lost_at_shutdown(exit_: ExitRecord, spec: JobSpec) -> bool:
    """A job that can continue, or that hasn't started, is merely interrupted by a shutdown."""
    if exit_.reason != "killed" or exit_.kill_reason != SHUTDOWN:
        return False
    return not spec.can_resume and _has_started(exit_)


def _has_started(exit_: ExitRecord) -> bool:
    """An attempt that was killed before its start has no start time, or that of its end."""
    has_exited = exit_.code is not None or exit_.signal is not None
    return has_exited or exit_.started_ms not in (0, exit_.ended_ms)


def late_ending(exit_: ExitRecord | None) -> Ending | None:
    """Return the ending of a superseded attempt, or None unless it exited by itself."""
    if exit_ is None or exit_.reason in ("lost", "killed"):
        return None
    return Ending(
        "superseded",
        exit_.reason,
        exit_code=exit_.code,
        signal=exit_.signal,
        detail=exit_.detail,
        cpu_ms=exit_.cpu_ms,
        max_rss_bytes=exit_.max_rss_bytes,
    )


def _killed(failed: Ending, why: str, *, is_last: bool = False) -> Ending:
    """Return the ending of a killed attempt. If it `is_last`, an eviction is a failure."""
    if why == DRAINED:
        return with_cause(replace(failed, outcome="preempted", reason=why), "drain")
    if why.startswith(EVICTED):
        cause, detail = split_eviction(why)
        reason = DRAINED if cause == "drain" else "evicted"
        evicted = replace(failed, reason=reason, cause=cause, detail=detail)
        return evicted if is_last else replace(evicted, outcome="preempted")
    if why == ISOLATED:
        return with_cause(LOST, "isolation")
    if why == NO_CHECKPOINT:
        return with_cause(replace(failed, reason=CHECKPOINT_GONE), "no_checkpoint")
    return replace(failed, outcome="cancelled", reason=cancel_text(why) or "cancelled")


def _with_output(
    failed: Ending, exit_: ExitRecord, spec: JobSpec, filed: FiledOutput | None
) -> Ending:
    """Return the ending for exit code 0: a success, unless the attempt's output is invalid."""
    if exit_.output_error:
        return replace(failed, reason="output", detail=exit_.output_error)
    if filed is not None:
        output = Output(None, filed.size_bytes, filed.digest) if filed.digest else None
        reason, detail, data = filed.reason, filed.detail, filed.data
    else:
        data = b""
        text, reason, detail = read_output(exit_.output, spec.output_schema)
        output = Output(text, len(text)) if text is not None else None
    if reason:
        return replace(failed, reason=reason, detail=detail, output=output)
    # A batch's earlier marks are no lost output.
    is_commit = spec.batch is not None and marked_offset(exit_.output or b"") is not None
    if output is not None and exit_.output_ignores_json and not is_commit:
        if TRUNCATED_OUTPUT not in spec.ignore:
            return replace(failed, reason="output", detail=SEVERAL_DOCUMENTS, output=output)
        output = replace(output, ignores_json=True)
    detail = "; ".join(filter(None, (detail, failed.detail)))
    return replace(failed, outcome="succeeded", detail=detail, output=output, data=data)
