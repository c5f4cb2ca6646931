"""jobctl ui."""

from __future__ import annotations

import webbrowser

import pytest

from jobd.cli.base.client import Client
from jobd.cli.ui import _open_through_this_machine
from jobd.discovery.choice import Given, discover
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade, facade


def test_it_opens_a_link_that_logs_in(
    served: Facade, jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    opened: list[str] = []
    monkeypatch.setenv("DISPLAY", ":0")
    monkeypatch.setattr(webbrowser, "open", opened.append)
    printed, shown = (jobctl("ui", *args).text.strip() for args in (["--print"], []))
    assert opened == [shown]
    for link in (printed, shown):
        code = link.removeprefix(f"{served.url}/#login=")
        assert served.api("POST", "/sessions", {"code": code}, token=None).status == 201


def test_forwarding_ends_cleanly_if_the_node_needs_no_login(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """A proxy with a private CA may stand before such a node."""
    monkeypatch.setattr("jobd.cli.base.forwarder.forward", lambda url, ca, listening: listening(1))
    with facade(auth_enabled=False) as served:
        client = Client(lambda: discover(Given(), {"JOBD_URL": served.url}))
        _open_through_this_machine(client, only_print=True)
    assert capsys.readouterr().out == "http://127.0.0.1:1/\n"


@pytest.mark.slow
def test_a_public_link_needs_a_public_address(served: Facade, jobctl: InProcess) -> None:
    ran = jobctl("ui", "--public")
    assert (ran.code, ran.out) == (66, b"")
    assert "Set http.public" in ran.err
    assert served.node.state.count("login") == 0
