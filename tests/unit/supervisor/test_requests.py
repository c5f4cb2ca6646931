"""The job supervisor answers a script's HTTP request even if it can't send it."""

import json
import queue
import sys

from actors.runners.javascript.messages import Call
from actors.runners.job_supervisor.scripts.requests import Requests


def test_a_request_fails_if_an_upgrade_has_made_the_http_client_unloadable(monkeypatch):
    monkeypatch.setitem(sys.modules, "actors.backends.fetch.requests", None)
    answers = queue.SimpleQueue()
    call = Call(call=1, operation="http", arguments=b'[{"url": "http://127.0.0.1/"}]')
    Requests(lambda call: call()).take(call, {}, (), lambda *answer: answers.put(answer))
    is_good, error = answers.get(timeout=30)
    assert not is_good
    assert json.loads(error)["name"] == "HttpError"
    assert "restart" in json.loads(error)["message"]


def test_a_request_fails_after_an_unexpected_exception(monkeypatch, capsys):
    monkeypatch.setattr("actors.backends.fetch.requests.open_request", None)
    answers = queue.SimpleQueue()
    call = Call(call=1, operation="http", arguments=b'[{"url": "http://127.0.0.1/"}]')
    Requests(lambda call: call()).take(call, {}, (), lambda *answer: answers.put(answer))
    assert b"internal error (TypeError)" in answers.get(timeout=30)[1]
    assert "in _send" in capsys.readouterr().err
