"""Send files to a node in memory, and leave artifacts on it."""

from __future__ import annotations

import io
import os
import tarfile

from actors.core.job import Ending
from actors.model.job_files import ArtifactRecord


def send(node, size_bytes: int = 600_000) -> str:
    return send_file(node, "out", os.urandom(size_bytes))


def send_file(node, name: str, content: bytes) -> str:
    data, info = io.BytesIO(), tarfile.TarInfo(name)
    info.size = len(content)
    with tarfile.open(fileobj=data, mode="w") as archive:
        archive.addfile(info, io.BytesIO(content))
    headers = {"Content-Type": "application/x-tar"}
    return node.call("POST", "/filesets", data.getvalue(), headers=headers)["set"]


def leave(node, job_id: str, **more) -> str:
    ending = Ending(
        "succeeded", "exit", artifacts=ArtifactRecord(set=send(node), files=1, size_bytes=1, **more)
    )
    node.do(lambda: node.node.end(node.node.start(job_id), ending))
    return job_id


def left(node, ran_s: int = 0, keep: str = "", size_bytes: int = 10, job_id="", **spec) -> str:
    """Run a job that leaves artifacts. It is costly from a minute on."""
    artifacts = {"paths": ["out"]} | ({"keep": keep} if keep else {})
    job_id = job_id or node.submit(artifacts=artifacts, **spec)
    attempt = node.do(node.node.start, job_id)
    node.pass_time(ran_s)
    record = ArtifactRecord(set=send(node, size_bytes), files=1, size_bytes=size_bytes)
    node.do(node.node.end, attempt, Ending("succeeded", "exit", artifacts=record))
    node.pass_time(0.001)
    return job_id


def deletions(node) -> list[tuple[str, str]]:
    events = node.call("GET", "/events?types=jobd:job:result_deleted")["items"]
    return [(each["data"]["job"], each["data"]["reason"]) for each in events]


def keep(node, job_id: str, duration: str | None = None) -> None:
    node.call("POST", f"/jobs/{job_id}/keep", {"duration": duration})
    node.pass_time(0)
