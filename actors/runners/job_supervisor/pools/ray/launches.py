"""Translate a launch, and the files that belong to it, into the forms that the gateway takes."""

from __future__ import annotations

import hashlib
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Final, cast

import msgspec
from msgspec.structs import replace

from actors.backends.chunk_store import ChunkReader
from actors.backends.job_folders.work_files import archive_of, entries_of
from actors.backends.spool.spool import attempt_of
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry, read_listing
from actors.core.supervisor.launch import InPool, Work
from actors.errors import NotFound
from actors.folders.dataset_writing import dataset_archive
from actors.limits import LOG_ATTEMPT_BYTES, OUTPUT_BYTES
from actors.runners.job_supervisor.environment import JOB_DEFAULTS
from actors.runners.job_supervisor.pools.held_state import HeldState
from actors.runners.job_supervisor.pools.port import Handover
from actors.runners.job_supervisor.pools.ray.state_upload import SHARED, StateUpload
from actors.runners.job_supervisor.pools.upload import program_of
from actors.runners.ray_gateway import wire

_WORK: Final = f"{CONTAINER_WORK}/"


def launch_for_gateway(handover: Handover) -> wire.Launch:
    """Return what the attempt's task is to run. Raises OSError if its files can't be listed."""
    key, launch = handover.key, handover.launch
    rlimits = {"NOFILE": launch.nofile, "FSIZE": launch.fsize_bytes, "NPROC": launch.nproc}
    entries = _entries(launch.work) if launch.work is not None else []
    digest = hashlib.sha256(msgspec.msgpack.encode(entries)).hexdigest() if entries else ""
    pool = launch.pool or InPool()
    secrets = launch.secrets.by_variable
    datasets = [cast("wire.Dataset", msgspec.structs.asdict(dataset)) for dataset in pool.datasets]
    folder = attempt_of(Path(launch.folder or launch.checkpoint).parent.name) or key
    files, every_s = digest, pool.copy_every_ms / 1000
    state: wire.State | None = None
    if launch.checkpoint:  # saved state belongs to one attempt
        files, held = f"state of {key}", HeldState(handover)
        state = {"folders": list(held.folders), "left_out": held.left_out, "copy_every_s": every_s}
    return {
        **program_of(launch),
        "environment": JOB_DEFAULTS | secrets | launch.environment | {"JOBD_ATTEMPT_KEY": key},
        "cwd": launch.cwd,
        "umask": launch.umask,
        "rlimits": {name: value for name, value in rlimits.items() if value is not None},
        "has_input": launch.input_json is not None,
        "stdin_input": launch.stdin_input,
        "kill_signal": signal.Signals["SIG" + launch.kill_signal.upper().removeprefix("SIG")],
        "kill_grace_s": launch.kill_grace_ms / 1000,
        "timeout_s": launch.timeout_ms / 1000,
        "idle_timeout_s": launch.idle_timeout_ms / 1000,
        "cpus": launch.cpu_milli / 1000,
        "gpus": pool.gpus,
        "memory_bytes": launch.memory_bytes,
        "log_bytes": launch.log_bytes or LOG_ATTEMPT_BYTES,
        "output_bytes": launch.output_bytes or OUTPUT_BYTES,
        "files": files,
        "artifacts": list(launch.work.artifacts) if launch.work is not None else [],
        "has_result_files": bool(pool.results),
        "secret_files": launch.secret_files,
        "datasets": datasets,
        "folder": folder,
        "state": state,
        "folder_terms": pool.folder_terms,
        "copy_every_s": every_s,
    }


def files_of(handover: Handover, digest: str) -> Iterator[bytes | memoryview]:
    """Yield the archive that the gateway asks for. Raises OSError and JobdError."""
    launch = handover.launch
    work, pool = launch.work, launch.pool or InPool()
    if work is not None and any(each.digest == digest for each in pool.datasets):
        read = ChunkReader(Path(work.chunks)).read
        yield from dataset_archive(read_listing(digest, read), read)
    elif launch.checkpoint:
        upload = StateUpload(handover, _entries(work) if work else ())
        yield from upload.shared_part(digest) if digest.startswith(SHARED) else upload.own_part()
    elif work is not None:
        yield from archive_of(work, _entries(work))
    else:
        raise NotFound("the node that has taken the pool over doesn't have them")


def _entries(work: Work) -> list[FileEntry]:
    """Return the files with paths relative to the working directory."""
    inside = (entry for entry in entries_of(work) if entry.path.startswith(_WORK))
    return [replace(entry, path=entry.path.removeprefix(_WORK)) for entry in inside]
