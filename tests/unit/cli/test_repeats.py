"""Commands survive a response that is lost or late."""

from __future__ import annotations

import json

import pytest

from actors.errors import ActorUnavailable, AskTimeout
from jobd.cli.base.client import Client


def lose_first_response(monkeypatch, operation, error):
    send, errors = Client.send, [error]

    def losing(client, asked, *more):
        response = send(client, asked, *more)
        if asked.request.operation == operation and errors:
            raise errors.pop()
        return response

    monkeypatch.setattr(Client, "send", losing)
    return errors


@pytest.mark.parametrize(
    ("operation", "group", "words"),
    [("create_token", "token", "ci --scope read"), ("create_join_token", "cluster token", "")],
)
def test_a_token_whose_secret_was_lost_is_replaced(jobctl, monkeypatch, operation, group, words):
    def run(command):
        return json.loads(jobctl(*f"{group} {command} -o json".split()).out)

    before = run("list")["items"]
    left = lose_first_response(monkeypatch, operation, ActorUnavailable("", maybe_executed=True))
    made = run(f"create {words}")
    assert made["token"] and not left
    assert {each["id"] for each in run("list")["items"]} == {each["id"] for each in (made, *before)}


def test_a_download_continues_after_a_timeout(served, jobctl, monkeypatch):
    served.do(served.node.run, jobctl("job", "create", "a", "--", "true").text.strip())
    undisturbed = jobctl("job", "download", "a")
    left = lose_first_response(monkeypatch, "list_results", AskTimeout("late"))
    assert (jobctl("job", "download", "a"), left) == (undisturbed, [])
