"""A client says so if its node is too old for locks, projects for commands, or builds."""

from __future__ import annotations

import pytest

from actors.core.python.variables import PYLOCK
from jobd.client import Client
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess
from tests.support.jobctl import Jobctl


@pytest.mark.parametrize("is_old", [True, False])
def test_both_clients_warn_of_a_node_that_ignores_the_lock(is_old, tmp_path, monkeypatch, caplog):
    node = NodeProcess(tmp_path / "data")
    if is_old:
        node.use_python(Installation(tmp_path / "python", checkout_of("0.3.0")).python)
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    (tmp_path / "lock").touch()
    (spec := tmp_path / "a.yaml").write_text(
        f"{{name: a, type: python, code: pass, files: [lock], environment: {{{PYLOCK}: lock}}}}"
    )
    try:
        node.start()
        with Client() as client:
            client.submit(spec)
        ran = Jobctl(node.data)("apply", "-f", str(spec))
    finally:
        node.end()
    assert ran.code == 0, ran.err
    assert ["[node_ignores_project_files]" in text for text in (caplog.text, ran.err)] == [
        is_old
    ] * 2


def test_an_older_node_is_named_as_the_reason_why_a_command_cannot_have_a_project(tmp_path):
    node = NodeProcess(tmp_path / "data")
    node.use_python(Installation(tmp_path / "python", checkout_of("0.5.0")).python)
    (tmp_path / "project").mkdir()
    (tmp_path / "project/requirements.txt").write_text("six")
    try:
        ran = Jobctl(node.start().data, tmp_path / "project")("run", "--project", ".", "make")
    finally:
        node.end()
    assert "earlier release of JobD, which has no projects for commands" in ran.err


def test_an_older_node_is_named_as_the_reason_why_a_job_cannot_have_a_build(tmp_path):
    node = NodeProcess(tmp_path / "data")
    node.use_python(Installation(tmp_path / "python", checkout_of("0.6.0")).python)
    (tmp_path / "project").mkdir()
    (tmp_path / "project/Dockerfile").write_text("FROM scratch")
    try:
        jobctl = Jobctl(node.start().data, tmp_path / "project")
        assert "which has no image builds" in jobctl("run", "--build", ".").err
        ran = jobctl("run", "--image", "a", "--get", "log", "--get", "/app/model")
        assert "which has no artifacts with absolute paths" in ran.err
    finally:
        node.end()
