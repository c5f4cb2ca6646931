"""A job's `files` can come from secrets."""

from __future__ import annotations

import pytest

from tests.integration.job_files.conftest import artifacts, kept_files
from tests.integration.node_process import Refused

KEY = b"first-line-of-the-key\nsecond-line-of-the-key\n"


@pytest.mark.parametrize("more", [{}, {"artifacts": ["**"]}])
def test_the_file_is_private_masked_and_never_kept(node, more):
    node.call("PUT", "/secrets/file-key", KEY, {"Content-Type": "application/octet-stream"})
    files = [{"secret": "file-key", "target": "ssh/id"}, {"secret": "file-key"}]
    shell = "stat -c '%a %s' ssh/id > mode; cat file-key; false"
    job_id = node.ended(node.submit(shell=shell, files=files, **more))["id"]
    log = "".join(record["text"] for record in node.logs(job_id))
    assert "***" in log
    assert "line-of" not in log
    assert not list(node.data.glob(f"work/{job_id}.*/files/ssh/id"))
    assert (artifacts if more else kept_files)(node, job_id) == {"mode": b"600 %d\n" % len(KEY)}


def test_an_unknown_secret_is_rejected(node):
    with pytest.raises(Refused, match="no-such-key"):
        node.submit(shell="true", files=[{"secret": "no-such-key"}])
