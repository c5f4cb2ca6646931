"""A real node keeps a model through a week of being switched off, and through many small jobs."""

from __future__ import annotations

import re
from contextlib import ExitStack

import pytest

from actors.errors import Incomplete
from jobd.client import Client
from tests.integration.job_files.conftest import LATER, artifacts, succeeded
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import InProcess


def test_a_model_outlasts_small_jobs_and_two_weeks_without_power(
    tmp_path, monkeypatch, capfdbinary, caplog
) -> None:
    with ExitStack() as stack:
        node = NodeProcess(tmp_path / "data").lower(RESULTS=6)
        stack.callback(node.end)
        node.start()
        monkeypatch.setenv("JOBD_DATA", str(node.data))
        jobctl = InProcess(capfdbinary)

        def leaving(name: str, keep: dict, **spec) -> str:
            kept = {"paths": ["out"], **keep}
            return node.submit(name=name, shell=f"echo {name} >out", artifacts=kept, **spec)

        model = succeeded(node, leaving("train", {}, checkpoint={}))
        yearly = succeeded(node, leaving("yearly", {"keep": "365d"}))
        daily = succeeded(node, leaving("daily", {"keep": "1d"}, checkpoint={}))
        failed = node.submit(shell="echo w >$JOBD_CHECKPOINT/w; exit 1", checkpoint={})
        small = succeeded(node, leaving("small", {"keep": "1d"}, tasks=6))
        until(lambda: len(node.call("GET", f"/jobs/{small}/results")["items"]) == 3)
        line = r"artifacts_kept +on \S+ until .* UTC, and then while there is room"
        assert re.search(line, jobctl("job", "get", model, code=0).text)
        jobctl("node", "prune", node.job(model)["node"], "--checkpoint", model, code=0)
        assert not node.job(model)["deleted"], "its folder had only a duplicate of the artifacts"
        partial = jobctl("job", "download", small, "--to", str(tmp_path / "got"), code=66)
        assert len(list((tmp_path / "got").glob("*/out"))) == 3
        assert "the files of some tasks were deleted on" in partial.err
        assert "[task_files_deleted]" in partial.err
        with Client() as client, pytest.raises(Incomplete) as lacking:
            client.download_files(small, to=tmp_path / "all", task=None)
        assert lacking.value.result.files == len(list((tmp_path / "all").glob("*/out"))) == 3
        assert "[task_files_deleted]" in caplog.text
        assert "until you delete the job" in jobctl("job", "keep", small, code=0).text

        node.ended(failed)
        node.stop()
        node.patch(LATER)
        node.start()
        until(lambda: not node.call("GET", f"/jobs/{daily}/results")["items"])
        assert "were deleted on" in jobctl("job", "download", daily).err
        assert artifacts(node, model) == {"out": b"train\n"}
        assert artifacts(node, yearly) == {"out": b"yearly\n"}
        assert len(node.call("GET", f"/jobs/{small}/results")["items"]) == 3
        until(lambda: node.call("GET", f"/jobs/{yearly}")["archived"])
        jobctl("job", "retry", failed, "--resume", code=0)
