"""jobctl says once why no node can run the job that you wait for."""

from __future__ import annotations

import click
import pytest

from jobd.cli.base import progress, status_line
from jobd.cli.base.output import warned_codes
from jobd.client import Client
from tests.integration.node_process import until


@pytest.mark.parametrize("was_warned", [False, True])
def test_a_terminal_gets_the_reason_unless_it_shows_the_warning(
    served, monkeypatch, capsys, was_warned
):
    monkeypatch.setattr(progress, "FIRST_S", 0)
    monkeypatch.setattr(status_line, "can_redraw", lambda: True)
    with Client(served.url, token=served.token) as client, click.Context(click.Command("run")):
        job = client.submit({"name": "j", "type": "container", "image": "alpine"})
        if was_warned:
            warned_codes().add("no_fitting_node")
        with progress.telling_why(client, job.id):
            until(status_line.is_drawn)
    assert (f"job/{job.id}" in capsys.readouterr().err) != was_warned
