"""A module is rejected for its own faults, never for those of an overloaded node."""

import asyncio

import pytest

from actors.backends import module_check
from actors.errors import Unavailable

SOUND = {"code": "export const run = () => 1"}


def checked(code=SOUND):
    return asyncio.run(module_check.check_module("a.js", code))


@pytest.mark.slow
def test_a_sound_module_and_one_with_a_syntax_error():
    assert checked() == ""
    assert "a.js:1:9" in checked({"code": "let x = ;"})


def test_a_check_that_gets_no_time_can_be_retried(monkeypatch):
    monkeypatch.setattr(module_check, "_ANSWER_S", 0.001)
    with pytest.raises(Unavailable, match="too busy"):
        checked()


def test_a_check_that_the_kernel_kills_can_be_retried(monkeypatch):
    monkeypatch.setattr(module_check, "_PROGRAM", ("-c", "import os; os.kill(os.getpid(), 9)"))
    with pytest.raises(Unavailable, match="too busy"):
        checked()


@pytest.mark.slow
def test_a_module_that_takes_too_much_cpu_time_is_rejected(monkeypatch):
    spin = "import resource as r; r.setrlimit(r.RLIMIT_CORE, (0, 0))\nwhile True: pass"
    monkeypatch.setattr(module_check, "_PROGRAM", ("-c", spin))
    monkeypatch.setattr(module_check, "_CPU_S", 1)
    assert "more than 1 s of CPU time" in checked()
