"""A stopped node's data directory moves to a larger disk, while its jobs are still running."""

import pytest

from actors.backends.spool.spool import read_exit
from actors.model import keys
from jobd.service.uninstall import kill_job_supervisors
from tests.integration.job_files.conftest import kept_files, succeeded
from tests.integration.node.data_moves import copy, move_to_another_disk, rename, replace_the_disk
from tests.integration.node_process import running, until
from tests.integration.supervisor.node import is_alive

# Its second attempt succeeds only if the first has ended.
TRAINING = """if [ -e pid ]; then ! kill -0 $(cat pid); exit; fi
trap 'sleep 0.5; exit' TERM; echo $$ | tee pid; sleep 100 & wait"""


def start_training(node):
    job_id = node.submit(shell=TRAINING, checkpoint={"folder": True})
    return job_id, int(until(lambda: node.logs(job_id))[0]["text"])


@pytest.mark.sampled
@pytest.mark.parametrize("move", [move_to_another_disk, replace_the_disk, copy])
def test_a_resumable_job_continues_only_after_its_old_process_has_ended(tmp_path, move):
    with running(tmp_path / "data") as node:
        job_id, _ = start_training(node)
        supervisor = node.supervisor_pid()
        node.stop()
        with running(move(node.data)) as moved:
            succeeded(moved, job_id)
            until(lambda: not is_alive(supervisor))


@pytest.mark.parametrize("move", [move_to_another_disk, rename])
def test_jobs_that_ended_before_the_move_keep_their_files_and_outputs(tmp_path, move):
    wait = f"echo up; until [ -e {tmp_path}/go ]; do sleep 0.02; done"
    with running(tmp_path / "data", "--slots=2") as node:
        failure = node.submit(shell=f"{wait}; echo w >model; exit 1")
        success = node.submit(shell=f'{wait}; echo "[$(seq -s, 50000)]" >$JOBD_OUTPUT')
        until(lambda: node.logs(failure) and node.logs(success))
        node.stop()
        (tmp_path / "go").touch()
        attempts = [keys.attempt(job_id, 0, 1) for job_id in (failure, success)]
        until(lambda: all(read_exit(node.data / "spool", attempt) for attempt in attempts))
        with running(move(node.data)) as moved:
            moved.ended(failure)
            assert kept_files(moved, failure) == {"model": b"w\n"}
            assert len(moved.call("GET", f"/jobs/{succeeded(moved, success)}/output")) == 50000


def test_uninstalling_ends_the_jobs_at_the_former_path(tmp_path):
    with running(tmp_path / "data") as node:
        _, pid = start_training(node)
        node.stop()
        kill_job_supervisors(move_to_another_disk(node.data))
        until(lambda: not is_alive(pid), 20)
