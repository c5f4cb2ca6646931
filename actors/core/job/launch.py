"""Translate a job's spec into a launch for the job supervisor, and an exit record into `Ending`.

These functions are pure: the slot actor supplies the inputs and sends the results.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.job.finish import LOST, Ending
from actors.core.job.slot import DRAINED, EVICTED, ISOLATED
from actors.core.job.work import Work, load
from actors.core.spec.job_types import JOB_TYPES, JobType
from actors.core.spec.job_types.job_type import LaunchContext
from actors.core.spec.output import read_output
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import (
    NOT_STARTED_IN_TIME,
    ExitRecord,
    InPool,
    Launch,
    SecretValues,
    Volume,
)
from actors.errors import Conflict, JobdError, TooLarge, Unavailable
from actors.model import keys
from actors.model.job import Output
from actors.model.spec import Checkpoint, JobSpec
from actors.model.trace import SpanContext

_ENCODER: Final = msgspec.json.Encoder()


class FiledOutput(NamedTuple):
    """An output that has become an artifact; a `reason` says that it isn't what was promised.

    `data` is what other steps of a run may take, nothing where it is too large for them.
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
    can: Collection[str],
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
    gpus: Sequence[str] = (),
    gpu_indexes: tuple[int, ...] = (),
    job_types: Mapping[str, JobType[Any, Any]] = JOB_TYPES,
) -> Launch:
    """Return what to start for an attempt, its secrets opened.

    `run` and `step` are what the job is a part of, `nominal` the time of a schedule that it is for,
    `gpus` the cards that it was granted, `job_types` the types as this node has configured them. If
    a secret can't be had, or the job needs more than the supervisor `can`, the launch is a refusal.

    Raises Unavailable, if it `may_wait`, when another node will give this one the key.
    """
    job_type = job_types[spec.type]
    try:
        _check(spec, can)
        common = Launch(
            argv=spec.argv,
            environment={"TRACEPARENT": trace.traceparent}  # a spec may name another
            | _environment(spec, job_id, task_index, n, fence, node)
            | _given(JOBD_RUN_ID=run, JOBD_STEP=step, JOBD_NOMINAL_TIME=nominal),
            cwd=spec.cwd,
            user=spec.user,
            umask=spec.umask,
            kill_signal=spec.kill_signal,
            kill_grace_ms=spec.kill_grace_ms,
            input_json=_ENCODER.encode(spec.input) if spec.has_input else None,
            stdin_input=spec.stdin == "input",
            **_limits(spec, job_type),
            secrets=_opened(spec, open_secret),
            gpus=tuple(gpus),
            gpu_indexes=gpu_indexes,
        )
        own = job_type.keys_of(spec)
        context = LaunchContext(spec, own, job_type.rules, open_secret, job_id, n, node)
        return job_type.launch(common, context)
    except JobdError as error:
        if may_wait and isinstance(error, Unavailable):
            raise
        return Launch(argv=("",), refusal=error.message)


def _limits(spec: JobSpec, usual: JobType[Any, Any]) -> dict[str, Any]:
    """Return the limits of an attempt: those of its spec, else the defaults of its type."""
    return {
        "timeout_ms": spec.timeout_ms or usual.timeout_ms,
        "idle_timeout_ms": spec.idle_timeout_ms,
        "memory_bytes": spec.resources.memory_bytes or usual.memory_bytes,
        "cpu_milli": spec.resources.cpu_milli,
        "nofile": spec.limits.nofile,
        "fsize_bytes": spec.limits.fsize_bytes,
        "nproc": spec.limits.nproc,
        "log_bytes": limits.LOG_ATTEMPT_BYTES,
        "line_bytes": limits.LOG_LINE_BYTES,
        "output_bytes": limits.OUTPUT_BYTES,
    }


def with_checkpoint(launched: Launch, checkpoint: Checkpoint, directory: str) -> Launch:
    """Return a launch that finds this directory of its node, in a container at its own path."""
    container, path = launched.container, directory
    if container is not None:
        path = checkpoint.path
        container = replace(
            container,
            volumes=(*container.volumes, Volume(directory, path)),
            volume_roots=(*container.volume_roots, directory),
        )
    environment = launched.environment | {"JOBD_CHECKPOINT": path}
    return replace(launched, environment=environment, container=container, checkpoint=directory)


def in_pool(launched: Launch, view: View, attempt: str, now_ms: int, *, adopts: bool) -> Launch:
    """Return a launch for a pool, in which it may wait for the rest of its `schedule_timeout`."""
    work = load(view, *keys.attempt_parts(attempt)[:2])
    assert work is not None, "an attempt has its job and spec (I-h)"
    gpu, timeout_ms = work.spec.gpu, work.spec.schedule_timeout_ms
    pool = InPool(
        gpus=gpu.count if gpu is not None else 0,
        start_within_ms=max(work.record.eligible_ms + timeout_ms - now_ms, 1) if timeout_ms else 0,
        is_adopted=adopts,
        has_other_secrets=adopts and _has_newer_secret(view, work),
    )
    return replace(launched, pool=pool)


def _has_newer_secret(view: View, work: Work) -> bool:
    """Return whether a secret has been replaced or deleted since the attempt was claimed."""
    secrets = (view.get(keys.secret(name)) for name in work.spec.secrets.values())
    return any(each is None or each.noun.updated_ms > work.record.since_ms for each in secrets)


def _given(**variables: str) -> dict[str, str]:
    """Return those that aren't empty."""
    return {name: value for name, value in variables.items() if value}


def _check(spec: JobSpec, can: Collection[str]) -> None:
    """Raises Conflict when the job needs a capability that the job supervisor lacks."""
    asked = {
        "secrets": spec.secrets,
        "gpu": spec.gpu,
        "checkpoint": spec.checkpoint,
        "container_options": spec.has_container_options,
        "files": JOB_TYPES[spec.type].files == "container" and bool(spec.files or spec.artifacts),
        "module_files": JOB_TYPES[spec.type].files == "modules" and bool(spec.files),
    }
    needs = [need for need, is_so in asked.items() if is_so]
    if lacking := [need for need in needs if need not in can]:
        raise Conflict(
            "this node's job supervisor is from an earlier release and can't run jobs with "
            f"{', '.join(lacking)}; to replace it, restart the node while no jobs are running"
        )


def _opened(spec: JobSpec, open_secret: Callable[[str], str]) -> SecretValues:
    """Raises NotFound, SealingKeyLost, TooLarge, Unavailable."""
    values = {variable: open_secret(name) for variable, name in spec.secrets.items()}
    size = sum([len(name) + len(value.encode()) + 2 for name, value in values.items()])
    if size > limits.ENV_BYTES:
        raise TooLarge(
            f"the job's secrets total {size} bytes; the limit is {limits.ENV_BYTES} (ENV_BYTES)"
        )
    return SecretValues(values)


def _environment(
    spec: JobSpec, job_id: str, task_index: int, n: int, fence: int, node: str
) -> dict[str, str]:
    """The job's own variables, then JobD's, which can't be overridden.

    Cloud Run counts attempts from 0 and JobD from 1; its names are set so that images move over.
    """
    return spec.environment | {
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
    """Return what must become an artifact before its attempt is ended.

    That is the path of an output too large for a record, or the bytes of one that isn't what was
    promised: the author of the job needs to see them. What a failed attempt wrote goes with its
    spool.
    """
    if exit_ is None or not _is_success(exit_):
        return None
    if exit_.output is None:
        return exit_.output_path
    _, refused, _ = read_output(exit_.output, spec.output_schema)
    return exit_.output if refused else None


def _is_success(exit_: ExitRecord) -> bool:
    return exit_.reason == "exit" and exit_.code == 0


def ending(exit_: ExitRecord, spec: JobSpec, filed: FiledOutput | None) -> Ending:
    """Return what an exit means for its attempt; `filed` is the artifact that its output became."""
    failed = Ending(
        "failed",
        exit_.obstacle or exit_.reason,
        exit_code=exit_.code,
        signal=exit_.signal,
        detail=exit_.detail,
        cpu_ms=exit_.cpu_ms,
        max_rss_bytes=exit_.max_rss_bytes,
        image=exit_.image,
        ran_ms=max(exit_.ended_ms - exit_.started_ms, 0) if spec.placement.pool else None,
    )
    if exit_.reason == "lost":
        return replace(LOST, detail=exit_.detail)
    if exit_.kill_reason == NOT_STARTED_IN_TIME and spec.placement.pool is not None:
        detail = f"it did not start in pool {spec.placement.pool} in time"
        detail += f": {exit_.detail}" if exit_.detail not in ("", "killed") else ""
        return Ending("failed", NOT_STARTED_IN_TIME, detail=detail)
    if exit_.reason == "killed":
        return _killed(failed, exit_.kill_reason)
    return _with_output(failed, exit_, spec, filed) if _is_success(exit_) else failed


def late_ending(exit_: ExitRecord | None) -> Ending | None:
    """Return what an attempt came to whose fence is gone, None unless it ended by itself."""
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


def _killed(failed: Ending, why: str) -> Ending:
    """Return what a kill means: it made room, its node was cut off, or its end was asked for.

    A user's reason may be one of these words: a job that is to stop ends the same by all of them.
    """
    if why == DRAINED:
        return replace(failed, outcome="preempted", reason=why, detail="its node is draining")
    if why.startswith(EVICTED):
        detail = why.removeprefix(EVICTED)
        return replace(failed, outcome="preempted", reason="evicted", detail=detail)
    if why == ISOLATED:
        return replace(LOST, detail="its node was cut off from the others")
    return replace(failed, outcome="cancelled", reason=why or "cancelled")


def _with_output(
    failed: Ending, exit_: ExitRecord, spec: JobSpec, filed: FiledOutput | None
) -> Ending:
    """Exit code 0 is a success if the output, where there is one, is what was promised."""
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
    return replace(failed, outcome="succeeded", output=output, data=data)
