"""The rates of requests, and the ages of credentials."""

from __future__ import annotations

from contextlib import closing
from http.client import HTTPConnection

import pytest

from actors import limits
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.secret import Secret
from jobd.node.http import guard
from jobd.node.http.rates import Rates
from tests.integration.node_process import Refused, until
from tests.unit.http.webhooks import NEW, OLD, post, secret, webhook
from tests.unit.limits.reaching import reach, refused


@pytest.fixture
def rates_follow_the_clock(node, monkeypatch) -> None:
    """Serve again, with rates that refill as the node's time passes."""
    monkeypatch.setattr(guard, "Rates", lambda *args: Rates(*args[:3], node.node.clock.monotonic_s))
    node.stop_serving()
    node.serve(0)


@pytest.mark.limits(REQUESTS_PER_S=2, REQUESTS_BURST=3)
def test_the_rate_of_a_token(node, rates_follow_the_clock) -> None:
    full = reach("REQUESTS_PER_S", lambda _: node.call("GET", "/status"), after=3)
    node.call("GET", "/status", token=node.do(node.node.mint))
    with full.remedy(""):
        node.pass_time(0.5)


@pytest.mark.limits(REFUSED_PER_S=1, REFUSED_BURST=2)
def test_the_rate_of_invalid_tokens(node, rates_follow_the_clock) -> None:
    def status() -> int:
        return node.api("GET", "/status", token="jobd_wrong").status

    assert [status() for _ in range(3)] == [401, 401, 429]
    full = refused("REFUSED_PER_S", lambda: node.call("GET", "/status", token="jobd_wrong"))
    full.advises("valid credentials")
    node.call("GET", "/status")
    node.pass_time(1)
    assert status() == 401


@pytest.mark.limits("WEBHOOK_WINDOW_S")
def test_the_age_of_a_webhook(node, caplog) -> None:
    secret(node, "old", OLD)
    secret(node, "new", NEW)
    webhook(node)
    assert post(node, at=-limits.WEBHOOK_WINDOW_S - 1).status == 401
    assert f"{limits.WEBHOOK_WINDOW_S + 1} s off the current time" in caplog.text
    assert post(node, at=-limits.WEBHOOK_WINDOW_S).status == 202


@pytest.mark.limits(FILE_ARCHIVES=1)
def test_archives_that_arrive_at_once(node) -> None:
    empty, headers = bytes(1024), {"Content-Type": "application/x-tar"}
    with closing(HTTPConnection("127.0.0.1", node.port)) as slow:
        own = {"Authorization": f"Bearer {node.token}", "Content-Length": "1024"}
        slow.request("POST", "/api/v1/filesets", headers=headers | own)
        until(lambda: node.node.files._archives)
        full = refused(
            "FILE_ARCHIVES", lambda: node.call("POST", "/filesets", empty, headers=headers)
        )
        with full.remedy("try again"):
            slow.close()


@pytest.mark.limits("LOGIN_LINK_S")
def test_a_login_link(node) -> None:
    def redeem(age_s: int) -> None:
        code = node.call("POST", "/sessions/links")["code"]
        node.pass_time(age_s)
        node.call("POST", "/sessions", {"code": code}, token=None)

    with pytest.raises(Refused, match="expired") as raised:
        redeem(limits.LOGIN_LINK_S)
    assert (raised.value.status, "get a new link" in raised.value.body["remedy"]) == (401, True)
    redeem(limits.LOGIN_LINK_S - 1)


@pytest.mark.limits(RULES_RETRIES=2)
def test_a_write_that_keeps_losing_to_others(node, monkeypatch) -> None:
    def others_are_faster(txn: Txn) -> None:
        add(Txn((), ((keys.secret("s"), encode(Secret(1, b"", b"", 0))),)))
        add(txn)

    order = node.node.replica._order
    add = order.add
    monkeypatch.setattr(order, "add", others_are_faster)
    full = refused("RULES_RETRIES", lambda: node.call("PUT", "/secrets/s", b"a long value"))
    with full.remedy("try again"):
        monkeypatch.undo()
