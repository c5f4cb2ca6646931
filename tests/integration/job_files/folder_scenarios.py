"""The life of a job's files across interruptions and resumes, for commands and for containers."""

from __future__ import annotations

from typing import Any

import pytest

from tests.integration.job_files.conftest import (
    artifacts,
    kept_files,
    succeeded,
    upload,
    work_directories,
)
from tests.integration.job_files.sent_times import READS_TIMES, SENT_TIMES, send_with_times
from tests.integration.node_process import NodeProcess, until

RESUMABLE = {"folder": True}
RAW = {"Content-Type": "application/octet-stream"}
WAITS = "echo up; exec sleep 99"


def log_of(node: NodeProcess, job_id: str) -> str:
    return "".join(line["text"] for line in node.logs(job_id))


def hold(node: NodeProcess, job_id: str, n: int = 1) -> None:
    until(lambda: node.job(job_id)["attempt"] == n and "up\n" in log_of(node, job_id))
    node.call("POST", f"/jobs/{job_id}/hold")
    until(lambda: node.job(job_id)["state"] == "pending")


def left(node: NodeProcess, job_id: str) -> dict[str, list[str]]:
    return {each["place"]: each["paths"] for each in node.job(job_id)["left_files"]}


class FolderScenarios:
    keys: dict[str, Any]

    def submit(self, node: NodeProcess, shell: str, resumes: str = "", **spec: Any) -> str:
        key = "command" if self.keys["type"] == "container" else "shell"
        spec = {"name": "train", key: shell} | self.keys | spec
        return node.call("POST", "/jobs" + f"?resume={resumes}" * bool(resumes), spec)["id"]

    def code(self, node: NodeProcess, files: dict[str, bytes]) -> dict[str, Any]:
        """Return the keys with which a job starts among these files."""
        return {"files": [upload(node, files)]}

    def resume_warnings(self, job: dict[str, Any]) -> list[str]:
        return job["file_warnings"]

    def test_the_newest_written_artifact_outlasts_interruptions(self, node):
        script = f"""cd model; test ! -e early || exit 9
        case $JOBD_ATTEMPT in
        1) for name in best last early; do echo one >$name; done; {WAITS};;
        2) echo two >best; {WAITS};;
        3) echo old >last;;
        esac"""
        code = self.code(node, {f"model/{name}": b"old\n" for name in ("best", "last", "config")})
        job_id = self.submit(node, script, checkpoint={}, artifacts=["model"], **code)
        for n in (1, 2):
            hold(node, job_id, n)
            assert kept_files(node, job_id, "artifacts=true")["model/early"] == b"one\n"
            node.call("POST", f"/jobs/{job_id}/release")
        assert artifacts(node, succeeded(node, job_id)) == {
            "model/best": b"two\n",
            "model/last": b"old\n",
            "model/early": b"one\n",
            "model/config": b"old\n",
        }
        assert (left(node, job_id), node.job(job_id)["file_warnings"]) == ({}, [])
        until(lambda: len(work_directories(node, job_id)) == 1)

    def test_sent_files_keep_their_times_and_still_count_as_sent(self, node, tmp_path):
        sent = send_with_times(node, tmp_path)
        for checkpoint in ({}, RESUMABLE):
            job_id = self.submit(node, READS_TIMES, checkpoint=checkpoint, **sent)
            assert artifacts(node, succeeded(node, job_id)) == SENT_TIMES
            written = [path for each in node.job(job_id)["left_files"] for path in each["paths"]]
            assert written == ["now"]

    def test_a_job_that_writes_none_of_its_artifacts_has_a_warning(self, node):
        spec = self.code(node, {"model/w": b"old\n"}) | {"artifacts": ["model"]}
        (warning,) = node.ended(self.submit(node, "false", **spec))["file_warnings"]
        assert "wrote none of its artifacts" in warning
        rewrites = "test $JOBD_ATTEMPT = 2 && echo old >model/w"
        job_id = self.submit(node, rewrites, retry={"max_attempts": 2, "delay": "1ms"}, **spec)
        assert not node.job(succeeded(node, job_id))["file_warnings"]

    def test_an_empty_output_folder_does_not_cost_the_files_beside_it(self, node):
        spec = self.code(node, {"model/w": b""}) | {"artifacts": ["model"]}
        job_id = self.submit(node, "rm model/w; echo new >w", **spec)
        assert node.ended(job_id)["reason"] == "artifacts"
        assert kept_files(node, job_id) == {"w": b"new\n"}

    @pytest.mark.parametrize("is_cancelled", [False, True])
    def test_a_quick_job_keeps_what_it_wrote(self, node, is_cancelled):
        self.check_quick_folder(node, is_cancelled, **self.code(node, {"code": b""}))

    def check_quick_folder(self, node, is_cancelled, **spec):
        job_id = self.submit(node, f"echo >.model; {WAITS if is_cancelled else ''}", **spec)
        if is_cancelled:
            until(lambda: "up\n" in log_of(node, job_id))
            node.call("POST", f"/jobs/{job_id}/cancel")
        assert node.ended(job_id)["state"] == ("cancelled" if is_cancelled else "succeeded")
        assert (left(node, job_id), node.job(job_id)["file_warnings"]) == ({}, [])
        assert kept_files(node, job_id)[".model"] == b"\n"
        node.call("DELETE", f"/jobs/{job_id}")
        until(lambda: not work_directories(node, job_id))

    def test_a_quick_job_keeps_its_folder_only_for_files_beside_its_artifacts(self, node):
        spec = self.code(node, {"code": b""}) | {"artifacts": ["table"]}
        with_plot = succeeded(node, self.submit(node, "echo >table; echo >plot", **spec))
        without = succeeded(node, self.submit(node, "echo >table", **spec))
        until(lambda: not work_directories(node, without))
        assert kept_files(node, with_plot)["plot"] == b"\n"

    def test_a_job_that_fails_only_for_its_output_keeps_its_folder(self, node):
        script = 'echo >model; truncate -s 65M "$JOBD_OUTPUT"'
        job_id = self.submit(node, script, **self.code(node, {"code": b""}))
        assert node.ended(job_id)["reason"] == "output"
        assert kept_files(node, job_id)["model"] == b"\n"

    def test_artifacts_of_a_failed_attempt_stay_in_its_folder(self, node):
        script = "mkdir m; echo $JOBD_ATTEMPT >m/last; test $JOBD_ATTEMPT = 2 || ! echo x >m/best"
        retry = {"max_attempts": 2, "delay": "1ms"}
        job_id = self.submit(node, script, checkpoint={}, artifacts=["m"], retry=retry)
        assert artifacts(node, succeeded(node, job_id)) == {"m/last": b"2\n"}
        (warning,) = node.job(job_id)["file_warnings"]
        assert "lack m/best as written by attempt 1" in warning and "--resumable" in warning
        assert kept_files(node, job_id, "attempt=1")["m/best"] == b"x\n"

    def test_a_job_that_becomes_resumable_names_the_artifacts_of_its_failure(self, node):
        script = "touch $JOBD_CHECKPOINT/a best.pt last.pt; false"
        first = node.ended(self.submit(node, script, checkpoint={}, artifacts=["*.pt"]))["id"]
        second = self.submit(node, "touch last.pt", first, checkpoint=RESUMABLE, artifacts=["*.pt"])
        (warning,) = node.job(succeeded(node, second))["file_warnings"]
        assert "lack best.pt as written" in warning and first in warning

    def test_a_success_leaves_its_uncollected_files_until_the_job_is_deleted(self, node):
        script = "echo >>$JOBD_CHECKPOINT/epochs; echo model >model; echo log >log"
        spec = self.code(node, {"a": b"a"}) | {"checkpoint": {}, "artifacts": ["log"]}
        first = succeeded(node, self.submit(node, script, **spec))
        assert left(node, first) == {"folder": ["model"], "checkpoint": ["epochs"]}
        assert kept_files(node, first)["model"] == b"model\n"
        second = succeeded(node, self.submit(node, script, first, **spec))
        node.call("DELETE", f"/jobs/{first}")
        until(lambda: len(work_directories(node, first)) == 1)
        assert kept_files(node, second, "checkpoint=true") == {"epochs": b"\n\n"}
        node.call("DELETE", f"/jobs/{second}")
        until(lambda: not work_directories(node, first) + work_directories(node, second))

    def test_a_resumable_job_continues_in_its_folder(self, node):
        node.call("PUT", "/secrets/key", b"very-secret", RAW)
        script = """set -e; test -s key; pwd >>places; mkdir -p -m 700 out; echo >>out/epochs
        chmod 600 out/epochs; test -e todo || exit 0; rm todo
        trap 'echo job >config; exit' TERM; echo up; sleep 99 & wait"""
        files = {"todo": b"", "config": b"one\n", "code": b"one", "old/gone": b""}

        def spec() -> dict[str, Any]:
            code = self.code(node, files)
            sent = [*code.get("files", ()), {"secret": "key"}]
            return code | {"checkpoint": RESUMABLE, "files": sent, "artifacts": ["out"]}

        first = self.submit(node, script, **spec())
        hold(node, first)
        assert "unchanged" not in node.job(first)["detail"]
        assert "key" not in kept_files(node, first, "checkpoint=true")
        node.call("POST", f"/jobs/{first}/release")
        assert artifacts(node, succeeded(node, first)) == {"out/epochs": b"\n\n"}
        assert left(node, first) == {"folder": ["places", "config"]}

        files = {"todo": b"", "config": b"two\n", "code": b"two", "out/new": b""}
        second = succeeded(node, self.submit(node, script, first, **spec()))
        (warning,) = self.resume_warnings(node.job(second))
        assert "set aside the node's config," in warning and warning in log_of(node, second)
        kept = kept_files(node, second)
        assert len(set(kept.pop("places").split())) == 1
        (aside,) = (path for path in kept if path.startswith(".jobd-replaced/"))
        assert kept.pop(aside) == b"job\n"
        assert kept == {"config": b"two\n", "code": b"two", "out/new": b"", "out/epochs": b"\n" * 3}

        # Nothing says whether another version of an artifact is an edit or an old download.
        files["out/epochs"] = b"\n"
        stopped = node.ended(self.submit(node, script, second, **spec()))
        assert stopped["state"] == "failed" and "another version of out/epochs" in stopped["detail"]
        del files["out/epochs"]
        last = succeeded(node, self.submit(node, script, stopped["id"], **spec()))
        assert artifacts(node, last)["out/epochs"] == b"\n" * 4

    def test_the_place_of_a_secret_is_no_artifact(self, node):
        node.call("PUT", "/secrets/key", b"very-secret", RAW)
        spec = {"files": [{"secret": "key", "target": "out/"}], "artifacts": ["out"]}
        spec["ignore"] = ["unmatched_artifacts"]
        jobs = [
            self.submit(node, "test -s out/key", **spec | keys)
            for keys in ({}, {"checkpoint": {}}, {"checkpoint": RESUMABLE})
        ]
        for job_id in jobs:
            assert not (found := artifacts(node, succeeded(node, job_id))), found
        failed = node.ended(self.submit(node, "touch log; false", **spec))["id"]
        assert kept_files(node, failed) == {"log": b""}

    def test_a_resumable_job_needs_no_files(self, node):
        script = "mkdir -p -m 700 a a/b; echo >>a/b/epochs; test $(wc -l <a/b/epochs) = 2"
        retry = {"max_attempts": 2, "delay": "1ms"}
        job_id = succeeded(node, self.submit(node, script, checkpoint=RESUMABLE, retry=retry))
        assert kept_files(node, job_id) == {"a/b/epochs": b"\n\n"}
        node.call("DELETE", f"/jobs/{job_id}")
        until(lambda: not [*work_directories(node, job_id), *node.data.glob("work/.trash/*")])
