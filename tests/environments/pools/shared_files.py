"""The jobs of a resumable sweep share the sent files on the holder, and each has its own state."""

from __future__ import annotations

import os

from tests.environments.pools.pool_node import POOL
from tests.environments.pools.scenarios import FOREVER
from tests.integration.job_files.conftest import artifacts, kept_files, succeeded, upload
from tests.integration.node_process import until

RESUMABLE = {"checkpoint": {"folder": True}}
SIZE = 30_000_000


def held_bytes(node):
    """Return the size of the holder's folders, in which a file with several names counts once."""
    found = (os.lstat(f"{top}/{e}") for top, _, names in os.walk(node.data / "work") for e in names)
    return sum({each.st_ino: each.st_size for each in found}.values())


def cancelled(node, job):
    node.call("POST", f"/jobs/{job}/cancel", {})
    assert node.ended(job)["state"] == "cancelled"
    return job


def unstarted(node, sent, count):
    """Return jobs that were cancelled while they waited in the pool."""
    jobs = [node.run("true", files=sent, resources={"gpu": 64}, **RESUMABLE) for _ in range(count)]
    for job in jobs:
        until(lambda job=job: "gpu" in node.why(job).lower(), 180)
    return [cancelled(node, job) for job in jobs]


def resumed(node, job, **spec):
    return node.call("POST", f"/jobs?resume={job}", {"name": "next", **RESUMABLE, **spec})["id"]


class SharedFiles:
    """A test module subclasses this, and provides `node`."""

    def test_the_holder_has_one_copy_for_sixteen_jobs(self, node):
        sent, before = [upload(node, {"data": os.urandom(SIZE)})], held_bytes(node)
        unstarted(node, sent, 12)
        jobs = [node.run("wc -c <data >size", files=sent, **RESUMABLE) for _ in range(4)]
        for job in jobs:
            assert kept_files(node, succeeded(node, job))["size"] == b"%d\n" % SIZE
        until(lambda: not list(node.data.glob("pools/*/spool/[!.]*")))
        assert SIZE <= held_bytes(node) - before < 1.1 * SIZE

    def test_a_job_changes_only_its_own_files_through_a_retry_and_a_restart(self, node):
        files = {"edited": b"old", "deleted": b"old", "disguised": b"old", "same": b"old"}
        sent = [upload(node, files)]
        (idle,) = unstarted(node, sent, 1)
        script = (
            '[ "$JOBD_ATTEMPT" = 1 ] || { echo ready; '
            f"until [ -e {node.engine.shared}/restarted ]; do sleep 0.1; done; "
            "cat [des]* >found; exit; }; echo more >>edited; rm deleted; "
            "touch -r disguised time; printf new >disguised; touch -r time disguised; exit 1"
        )
        job = node.run(script, files=sent, retry={"max_attempts": 2}, **RESUMABLE)
        until(lambda: node.job(job)["attempt"] == 2, 180)
        node.await_line(job, b"ready")
        later = succeeded(node, node.run("cat [des]* >found", files=sent, **RESUMABLE))
        node.stop()
        node.start()
        (node.engine.shared / "restarted").touch()
        own = {"edited": b"oldmore\n", "disguised": b"new", "same": b"old", "time": b""}
        assert kept_files(node, succeeded(node, job)) == own | {"found": b"newoldmore\nold"}
        assert kept_files(node, later) == files | {"found": b"oldoldoldold"}
        assert kept_files(node, idle) == files
        inodes = {next(node.data.glob(f"work/{e}*/files/same")).stat().st_ino for e in (idle, job)}
        assert len(inodes) == 1

    def test_a_resume_on_the_holder_and_back_leaves_the_other_jobs_alone(self, node):
        sent = [upload(node, {"data": b"sent"})]
        (idle,) = unstarted(node, sent, 1)
        job = node.run(f"echo pool >saved; echo ready; {FOREVER}", files=sent, **RESUMABLE)
        node.await_line(job, b"ready")
        node.stop()
        node.start()
        local = {"type": "command", "shell": "printf ' node' >>data; echo node >>saved; exit 1"}
        job = resumed(node, cancelled(node, job), files=sent, **local)
        assert node.ended(job)["reason"] == "exit"
        back = node.engine.spec("cat saved data >found") | {"placement": {"pool": POOL}}
        job = resumed(node, job, files=sent, artifacts=["found"], **back)
        assert artifacts(node, succeeded(node, job)) == {"found": b"pool\nnode\nsent node"}
        assert kept_files(node, idle) == {"data": b"sent"}
