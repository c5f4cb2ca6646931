"""Login links and browser sessions."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from actors import limits
from actors.errors import ReadOnly
from actors.model import keys
from tests.unit.http.facade import Answer, Facade, facade
from tests.unit.memory.node import NOW_MS

DAY_MS = 86_400_000
JOB = {"name": "j", "type": "command", "cmd": "true"}


def link(served: Facade, token: str = "") -> str:
    return str(served.api("POST", "/sessions/links", token=token).json["code"])


def redeem(served: Facade, code: str) -> Answer:
    return served.api("POST", "/sessions", {"code": code}, token=None)


def log_in(served: Facade, token: str = "") -> str:
    return str(redeem(served, link(served, token)).json["token"])


def works(served: Facade, session: str) -> bool:
    return served.api("GET", "/sessions/self", token=session).status == 200


def test_a_link_works_once(served: Facade) -> None:
    code = link(served)
    assert redeem(served, code[:-1]).status == 401
    with ThreadPoolExecutor() as pool:
        statuses = pool.map(lambda _: redeem(served, code).status, range(4))
    assert sorted(statuses) == [201, 401, 401, 401]


def test_a_link_expires(served: Facade) -> None:
    code = link(served)
    served.node.clock.time_ms += limits.LOGIN_LINK_S * 1000
    assert b"jobctl ui" in redeem(served, code).body


def test_a_link_is_no_session_and_a_session_no_link(served: Facade) -> None:
    assert not works(served, f"jobd_{link(served)}")
    session = log_in(served)
    assert not works(served, session[:-1])
    assert redeem(served, session.removeprefix("jobd_")).status == 401
    assert served.api("POST", "/sessions/links", token=session).status == 403


def test_a_session_has_the_scopes_of_its_token_and_ends_with_it(served: Facade) -> None:
    reader = served.do(served.node.mint, "read")
    brief = served.do(served.node.mint, expires_ms=NOW_MS + 1)
    session, other, code = log_in(served, reader), log_in(served, brief), link(served, reader)
    assert served.api("GET", "/sessions/self", token=session).json["scopes"] == ["read"]
    assert served.api("POST", "/jobs", JOB, token=session).status == 403
    served.do(served.node.revoke, reader)
    served.node.clock.time_ms += 1
    assert not works(served, session)
    assert not works(served, other)
    assert redeem(served, code).status == 401


def test_what_a_session_creates_belongs_to_its_token(served: Facade) -> None:
    job_id = served.api("POST", "/jobs", JOB, token=log_in(served)).json["id"]
    job = served.do(served.node.state.get, keys.job(job_id))
    assert job is not None
    assert job.record.principal == served.token.split("_")[1]


@pytest.mark.limits("SESSION_IDLE_S")
def test_use_renews_a_session_and_seven_idle_days_end_it(served: Facade) -> None:
    session = log_in(served)
    before = served.node.state.revision
    for step_ms in (6 * DAY_MS, 1_000, 6 * DAY_MS):
        served.node.clock.time_ms += step_ms
        assert works(served, session)
    assert served.node.state.revision == before + 2
    served.node.clock.time_ms += 7 * DAY_MS
    assert not works(served, session)


def test_a_session_reads_on_while_it_cannot_be_renewed(served: Facade) -> None:
    session = log_in(served)
    served.node.replica.broken = ReadOnly("the disk is full")
    served.node.clock.time_ms += DAY_MS
    assert works(served, session)


def test_logging_out_ends_the_session_and_its_streams(served: Facade) -> None:
    session, other = log_in(served), log_in(served)
    with served.stream("/events/stream", Authorization=f"Bearer {session}") as events:
        assert served.api("DELETE", "/sessions/self", token=session).status == 204
        served.api("POST", "/jobs", JOB)
        assert list(events) == []
    assert not works(served, session)
    assert works(served, other)
    assert served.api("DELETE", "/sessions/self").status == 409


@pytest.mark.limits("LOGINS_PER_TOKEN")
def test_logins_are_bounded(served: Facade, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "LOGINS_PER_TOKEN", 3)
    session = log_in(served)
    for _ in range(5):
        link(served)
    assert served.node.state.count("login") == 3
    assert works(served, session)
    served.node.clock.time_ms += 7 * DAY_MS
    link(served)
    assert served.node.state.count("login") == 1


def test_without_authentication_nobody_logs_in() -> None:
    with facade(auth_enabled=False) as one:
        assert one.api("POST", "/sessions/links", token=None).json["path"] == "/"
        assert one.api("GET", "/sessions/self", token=None).json["name"] == "local"
