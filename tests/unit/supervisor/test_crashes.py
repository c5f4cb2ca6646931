"""An attempt gets an exit record even if the steps around its crash fail too."""

import time
from unittest import mock

from actors.core.supervisor.launch import Launch, SecretValues
from actors.core.supervisor.supervisor_protocol import encode_frame
from actors.runners.job_supervisor.attempts import Attempts


def detail_of(directory, runner, **fields):
    ends, spool = {}, mock.Mock(path=lambda _: str(directory))
    ignored = dict.fromkeys(("on_started", "on_waiting", "on_called", "on_wrote"), mock.Mock())
    attempts = Attempts(spool, runner, mock.Mock(), on_ended=ends.__setitem__, **ignored)
    attempts.start("a", Launch(argv=(), **fields))
    attempts.on_time(time.monotonic())
    encode_frame(ends["a"])
    return ends["a"].detail


def test_the_message_is_left_out_if_the_secrets_cannot_be_masked(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("actors.runners.job_supervisor.attempt.forms_of", int)
    detail = detail_of(tmp_path, mock.Mock(), secrets=SecretValues({"KEY": "hunter2"}))
    assert "internal error (ValueError)" in detail
    assert "hunter2" not in capsys.readouterr().err


def test_an_exit_record_that_cannot_be_encoded_never_reaches_the_journal(tmp_path):
    runner = mock.Mock(start=lambda attempt: attempt.ended("exit", cpu_ms=2**64))
    assert "OverflowError" in detail_of(tmp_path, runner)


def test_the_detail_says_if_the_runner_could_not_discard_the_attempt(tmp_path):
    assert "may still be running" in detail_of(tmp_path, mock.Mock(start=None, discard=None))
