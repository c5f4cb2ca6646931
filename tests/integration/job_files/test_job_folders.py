"""The folders of commands and Python jobs that have a checkpoint."""

from typing import ClassVar

import pytest

from tests.integration.job_files.conftest import artifacts, kept_files, succeeded, work_directories
from tests.integration.job_files.folder_scenarios import (
    RAW,
    RESUMABLE,
    WAITS,
    FolderScenarios,
    hold,
    left,
    log_of,
)
from tests.integration.node_process import until

pytestmark = pytest.mark.shares_node


class TestCommands(FolderScenarios):
    keys: ClassVar = {"type": "command"}

    def test_a_cancellation_leaves_a_temporary_directory(self, node):
        job_id = self.submit(node, f"echo model >.model; {WAITS}", checkpoint={})
        until(lambda: log_of(node, job_id))
        node.call("POST", f"/jobs/{job_id}/cancel")
        assert node.ended(job_id)["state"] == "cancelled"
        assert left(node, job_id) == {"folder": [".model"]}
        assert kept_files(node, job_id) == {".model": b"model\n"}

    @pytest.mark.parametrize("is_cancelled", [False, True])
    def test_a_short_job_keeps_the_files_of_its_temporary_directory(self, node, is_cancelled):
        self.check_quick_folder(node, is_cancelled)

    def test_a_link_to_a_sent_file_outlasts_an_interruption(self, node):
        script = f"""case $JOBD_ATTEMPT in
        1) echo early >best; ln -s base first; {WAITS};;
        2) ln -s base best;;
        esac"""
        spec = self.code(node, {"base": b"sent\n"}) | {"artifacts": ["first", "best"]}
        hold(node, job_id := self.submit(node, script, checkpoint={}, **spec))
        node.call("POST", f"/jobs/{job_id}/release")
        assert artifacts(node, succeeded(node, job_id)) == {"first": b"sent\n", "best": b"sent\n"}

    def test_a_users_own_directory_is_resumed_and_never_freed(self, node, tmp_path):
        spec = {"checkpoint": RESUMABLE, "cwd": str(tmp_path)}
        first = succeeded(node, self.submit(node, "echo >>epochs", **spec))
        second = succeeded(node, self.submit(node, "echo >>epochs", first, **spec))
        node.call("DELETE", f"/jobs/{second}")
        until(lambda: not work_directories(node, first))
        assert (tmp_path / "epochs").read_text() == "\n\n"

    def test_a_secret_in_a_files_name_is_masked(self, node):
        node.call("PUT", "/secrets/name", b"hidden-name", RAW)
        job_id = self.submit(
            node, "touch $NAME.pt", checkpoint={}, environment={"NAME": {"secret": "name"}}
        )
        (path,) = left(node, succeeded(node, job_id))["folder"]
        assert path.endswith(".pt") and "hidden" not in path


def test_a_python_function_continues_in_its_folder(node):
    code = (
        "def run():\n    with open('epochs', 'a') as file: file.write('x'); assert file.tell() > 1"
    )
    keys: ClassVar = {"code": code, "function": "run", "reuse": True, "checkpoint": RESUMABLE}
    job_id = node.submit(type="python", retry={"max_attempts": 2, "delay": "1ms"}, **keys)
    assert kept_files(node, succeeded(node, job_id)) == {"epochs": b"xx"}
