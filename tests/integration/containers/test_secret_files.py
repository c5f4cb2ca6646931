"""A container gets a secret as a read-only mount."""

from __future__ import annotations

import pytest

from tests.integration.containers.jobs import submit
from tests.integration.job_files.conftest import artifacts, succeeded


@pytest.mark.parametrize(("user", "mode"), [(None, b"600"), ("1234", b"644")])
def test_the_user_can_read_it_and_it_is_no_artifact(node, user, mode):
    node.call("PUT", "/secrets/pem", b"swordfish", {"Content-Type": "application/octet-stream"})
    files = [{"secret": "pem"}, {"secret": "pem", "target": "/run/secrets/"}]
    shell = "cmp pem /run/secrets/pem && stat -c '%a %s' pem > mode"
    found = artifacts(
        node, succeeded(node, submit(node, shell, user=user, files=files, artifacts=["*"]))
    )
    assert found == {"mode": mode + b" 9\n"}
