"""A command's files follow its `umask`, so that `docker build` passes on usable modes."""

import pytest

from tests.integration.job_files.conftest import artifacts, succeeded, upload

pytestmark = pytest.mark.shares_node


@pytest.mark.parametrize("keys", [{}, {"checkpoint": {"folder": True}}])
@pytest.mark.parametrize(
    ("umask", "modes"), [("077", "700 600 700"), (None, "755 644 755"), ("007", "770 660 770")]
)
def test_sent_files_follow_the_umask_but_secrets_stay_private(node, keys, umask, modes):
    node.call("PUT", "/secrets/modes", b"hush-hush", {"Content-Type": "application/octet-stream"})
    sent = upload(node, {"src/a.txt": b"a", "src/run": b"#!/bin/sh"})
    job = node.submit(
        shell="stat -c %a . src/key src src/a.txt src/run > modes",
        files=[sent, {"secret": "modes", "target": "src/key"}],
        artifacts=["modes"],
        umask=umask,
        **keys,
    )
    found = artifacts(node, succeeded(node, job))["modes"].decode()
    assert found.split() == ["700", "600", *modes.split()]
