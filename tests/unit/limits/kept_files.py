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
