"""The holder records the copies that a pool sends, or warns that it can't keep up with them."""

import asyncio

from actors.core.files.work_port import CopyReport
from actors.core.job.files.copies import copy_notice
from actors.errors import NotFound
from actors.execution.folder_service.kept import Membership
from actors.execution.moving.state_copies import LiveState, StateCopies
from actors.model import keys
from tests.integration.node_process import until
from tests.unit.http.facade import facade
from tests.unit.http.jobs import submit


class RestlessFolder:
    """A job folder that the pool replaces whenever the holder begins to read it."""

    def __init__(self, attempt):
        self._attempt, self._at_ms = attempt, 0

    def report(self, folder):
        return CopyReport(self._attempt, self._at_ms, "", "")

    def stamps(self, folder, check):
        self._at_ms += 1
        raise NotFound("a file has gone")


def test_a_job_is_warned_if_each_copy_is_replaced_before_the_holder_has_stored_it():
    with facade() as served:
        node, job_id = served.node, submit(served, checkpoint={"copy_every": "1s"})
        attempt = served.do(node.start, job_id)

        async def commit(txn):
            node.commit(txn)
            return node.replica.last

        membership = Membership(node.name, node.state, lambda: True, commit)
        parts = StateCopies(None, RestlessFolder(attempt), None, membership, node.peers, node.clock)
        state = LiveState(parts, attempt, node.state.get(keys.spec(job_id)).record, node.files)
        tasks = [
            served.do(asyncio.create_task, each)
            for each in (state.follow_pool(0.03), state.record_notes())
        ]
        job = node.state.get(keys.job(job_id)).record
        assert (
            "raise `checkpoint.copy_every`"
            in until(lambda: served.do(copy_notice, node.state, job_id, job), 20).text
        )
        assert not any(task.done() for task in tasks)
