"""The decorator `step`, and the exceptions that it records."""

from __future__ import annotations

import json
import subprocess
from urllib.error import HTTPError

import pytest

import jobd
from actors import limits
from actors.core.python.recorded_error import rebuild_error, record_error
from jobd.functions.recorded_step import RecordedStep
from tests.integration.python.steps import Declined


@pytest.mark.parametrize(
    ("error", "attribute"),
    [
        (KeyError("k"), "args"),
        (Declined(status=402), "status"),
        (FileNotFoundError(2, "No such file", "a.txt"), "filename"),
        (json.JSONDecodeError("bad", "{" * 100_000, 1), "pos"),
        (subprocess.CalledProcessError(3, ["ls"]), "returncode"),
        (HTTPError("u", 503, "Busy", {}, None), "code"),
        (UnicodeDecodeError("utf-8", b"\xff", 0, 1, "bad"), "__cause__"),
        (ValueError(object()), "__cause__"),
    ],
    ids=lambda each: type(each).__name__,
)
def test_a_recorded_exception_keeps_its_class_message_and_attributes(error, attribute):
    text = record_error(error, str)
    again = rebuild_error(text)
    assert len(text) < limits.STEP_RESULT_BYTES
    assert isinstance(again, type(error))
    assert (str(again), getattr(again, attribute)) == (str(error), getattr(error, attribute))


def test_a_recorded_exception_has_no_secret():
    text = record_error(Declined(status="hunter2"), lambda text: text.replace("hunter2", "***"))
    assert ("hunter2" in text, str(rebuild_error(text))) == (False, "Declined ***")


def test_settings_that_would_have_no_effect_are_refused():
    with pytest.raises(TypeError, match="yield"):
        jobd.step(lambda: (yield))
    with pytest.raises(TypeError, match="without retry"):
        jobd.step(retry_for=OSError)(print)
    with pytest.raises(TypeError, match="max_attempts"):
        RecordedStep(print, {"max_attempt": 2}, Exception)
