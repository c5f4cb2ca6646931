"""jobctl ui."""

from __future__ import annotations

import webbrowser

import pytest

from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade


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


@pytest.mark.slow
def test_a_public_link_needs_a_public_address(served: Facade, jobctl: InProcess) -> None:
    ran = jobctl("ui", "--public")
    assert (ran.code, ran.out) == (66, b"")
    assert "Set http.public" in ran.err
    assert served.node.state.count("login") == 0
