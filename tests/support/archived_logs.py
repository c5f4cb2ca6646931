"""Archive, read and prune the logs of cheap jobs, without a node."""

from __future__ import annotations

import shutil
from pathlib import Path

import msgspec

from actors.backends.logs.job_logs import JobLogs
from actors.core.retention.logs import surplus_logs
from actors.core.supervisor.log_record import STDOUT
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.core.worth import Result
from actors.runners.job_supervisor.log_writer import LogWriter


def key(job: str) -> str:
    return f"attempt/{job}/00000/0001"


def spooled(data: Path, job: str, text: bytes) -> Path:
    """Leave an exited attempt in the spool."""
    directory = data / "spool" / f"{job}.00000.0001"
    directory.mkdir(parents=True)
    writer = LogWriter(str(directory))
    for start in range(0, len(text), 65536):
        writer.feed(STDOUT, text[start : start + 65536], 0)
    writer.close(0)
    end = ExitRecord(reason="exit", code=0, log_seq=writer.chunks.next_seq)
    (directory / "exit").write_bytes(msgspec.json.encode((1, end)))
    return directory


def archived(data: Path, logs: JobLogs, job: str, text: bytes, ended_ms: int = 0) -> None:
    directory = spooled(data, job, text)
    logs.archive(key(job), ended_ms)
    shutil.rmtree(directory)


def text_of(logs: JobLogs, job: str) -> bytes:
    page = logs.read(key(job), limit=1_000_000)
    assert page.gaps == []
    assert page.end
    return b"".join(record.data for record in page.records)


def prune(logs, now_ms, keep_s, keep_bytes):
    """Return how many logs were deleted."""
    stored = {
        Result(
            key=log.key,
            name="",
            ended_ms=log.ended_ms,
            until_ms=log.ended_ms + keep_s * 1000 + 1,
            size_bytes=log.size_bytes,
        ): log
        for log in logs.stored()
    }
    going = surplus_logs(stored, keep_bytes, now_ms).values()
    return sum(logs.drop(stored[each]) for some in going for each in some)
