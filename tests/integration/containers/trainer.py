"""Build images, and cancel a training job that runs in one of them."""

from __future__ import annotations

from typing import Any

from tests.integration.containers.engines import Engine
from tests.integration.containers.jobs import IMAGE, lines, submit
from tests.integration.node_process import NodeProcess, until

# A copy of busybox stands in for a program that is no shell. It needs its worker to save its state.
TRAIN = """#!/own/sh
mkfifo /dev/shm/idle
{ printf pt_data_worker >/proc/self/comm; read -r _ </dev/shm/idle; } &
check() { # a wrapper dies of a TERM that overtakes its STOP
    [ "$(grep -Ecs '^State:.T|^ShdPnd:.*4000$' /proc/$PPID/status)" != 2 ] || echo TERM came early
}
trap 'sleep 0.5; check; kill -0 $! && echo saved on TERM; kill $!; exit' TERM
trap 'sleep 0.5; kill -0 $! && echo saved on INT; kill $!; exit' INT
echo up
while :; do sleep 0.1; done
"""
TRAINER = """
COPY train /bin/train
RUN mkdir /own && cp /bin/busybox /own/sh && chmod +x /bin/train && \\
    printf 'train\\necho next line\\n' > /run.sh
"""


def build(engine: Engine, name: str, instructions: str, base: str = IMAGE) -> str:
    directory = engine.directory / f"build-{name}"
    directory.mkdir()
    (directory / "train").write_text(TRAIN)
    (directory / "Dockerfile").write_text(f"FROM {base}\n{instructions}\n")
    engine.build(f"{name}:test", directory)
    return f"{name}:test"


def cancelled(node: NodeProcess, reason: str = "", **spec: Any) -> list[str]:
    """Cancel a job once it is up, and return its output. No test waits for the grace period."""
    job_id = submit(node, kill_grace="10m", **spec)
    until(lambda: lines(node, {"id": job_id}))
    node.call("POST", f"/jobs/{job_id}/cancel", {"reason": reason})
    job = node.ended(job_id)
    assert job["state"] == "cancelled", job
    return lines(node, job)
