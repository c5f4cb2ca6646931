"""A node refuses an alert's URL that can never work. A real process of Apprise judges it."""

from __future__ import annotations

import sys

import pytest

OCTETS = {"Content-Type": "application/octet-stream"}


def put_url(served, url):
    return served.api("PUT", "/secrets/alert-phone?alert_url=true", url, headers=OCTETS)


def names_in(served, path):
    return [item["name"] for item in served.api("GET", path).json["items"]]


def test_an_alert_with_a_misspelled_scheme_is_not_saved(served, jobctl, monkeypatch):
    monkeypatch.setattr("jobd.cli.triggers.alert.send_test", lambda *_: None)
    refused = jobctl("alert", "add", "phone", "jsno://127.0.0.1/t0ps3cret", code=64)
    assert "not a valid Apprise URL" in refused.err and "t0ps3cret" not in refused.err
    assert names_in(served, "/hooks") == names_in(served, "/secrets") == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("url", "reason"),
    [
        (b"\xff phone", "not a valid Apprise URL"),
        (b"syslog://", "the node's own machine"),
        (b"tgram://123456:abc-DEF/?to=", "tgram://BOT_TOKEN/CHAT_ID"),
    ],
)
def test_the_refusal_names_its_reason(served, url, reason):
    refused = put_url(served, url)
    assert refused.status == 400 and reason in str(refused.json)
    assert "abc-DEF" not in str(refused.json)


@pytest.mark.slow
def test_a_url_of_telegram_with_its_chat_is_saved(served):
    assert put_url(served, b"tgram://123456:abc-DEF/42").status == 200


@pytest.mark.parametrize("python", ["/bin/false", "/missing"])
def test_a_check_that_cannot_run_refuses_nothing(served, monkeypatch, python):
    monkeypatch.setattr(sys, "executable", python)
    assert put_url(served, b"jsno://127.0.0.1").status == 200


def test_a_node_without_the_check_still_gets_each_url(served, jobctl, monkeypatch):
    monkeypatch.setattr("jobd.cli.triggers.alert.send_test", lambda *_: None)
    monkeypatch.setattr("jobd.api.routing.query._fields", lambda _: {"min_revision": None})
    revisions = set()
    for url in ("json://127.0.0.1/first", "json://127.0.0.1/second"):
        jobctl("alert", "add", "phone", url, code=0)
        (secret,) = served.api("GET", "/secrets").json["items"]
        revisions.add(secret["revision"])
    assert len(revisions) == 2
