"""The state of one call doesn't reach the next call in the same process."""

from __future__ import annotations

import pytest

from actors.core.python import groups
from tests.integration.python.jobs import log_of, output_of, run_code

_CODE = """
import contextlib, contextvars, os, sys, threading, jobd
TENANT, PENDING = contextvars.ContextVar("tenant"), []

def setup():
    TENANT.set("nobody")
    def hook(kind, error, frames, earlier=sys.excepthook):  # as Sentry's
        print("told", kind.__name__, TENANT.get())
        earlier(kind, error, frames)
    sys.excepthook = hook
    if "LINGER" in os.environ:
        threading.Thread(target=threading.Event().wait).start()

@contextlib.contextmanager
def session():
    token = TENANT.set("guest")
    try:
        yield
    finally:
        PENDING.clear()
        TENANT.reset(token)

@contextlib.asynccontextmanager
async def async_session():
    with session():
        yield

def run(error=""):
    found = [os.getpid(), TENANT.get(), *PENDING]
    TENANT.set("ada")
    if error:
        PENDING.append("half done")
        raise eval(error)
    return found

async def run_async(error=""):
    return run(error)
"""
_KEYS = {"reuse": True, "setup": "main:setup"}


def _group(*items):
    group = {groups.ITEMS: items, groups.SECONDS: 60, groups.RAISES: False}
    return {"input": group, "labels": {"map": "0" * 26}}


@pytest.mark.parametrize("function", ["run", "run_async"])
def test_each_call_starts_with_the_context_variables_of_the_setup(node, function):
    first, second = (output_of(node, _CODE, function=function, **_KEYS) for _ in range(2))
    assert first == second == [first[0], "nobody"]


def test_an_exception_retires_a_worker_without_waiting_for_its_threads(node):
    keys = _KEYS | {"environment": {"LINGER": "1"}, "timeout": "4s"}
    pids = {output_of(node, _CODE, **keys)[0]}
    for error, told in ("KeyError", 1), ("jobd.Fatal", 1), ("jobd.Retry", 0), ("SystemExit", 0):
        job = run_code(node, _CODE, input={"error": error}, **keys)
        log = log_of(node, job["id"])
        assert job["reason"] in ("exit", "fatal")
        assert (log.count("told"), log.count(" ada\n"), log.count("Traceback")) == (told, told, 1)
        pid, *state = output_of(node, _CODE, **keys)
        assert state == ["nobody"]
        pids.add(pid)
    assert len(pids) == 5


def test_a_failed_item_ends_its_group(node):
    output = output_of(node, _CODE, **_group("", "KeyError", ""), **_KEYS)
    assert output[groups.SUMMARY] == "1 of 2 items failed: 1; 1 item was left to other jobs"
    assert output_of(node, _CODE, **_KEYS)[0] != output[groups.VALUES][0][0]


@pytest.mark.sampled
@pytest.mark.parametrize("function", ["run", "run_async"])
@pytest.mark.parametrize("around", ["main:session", "main:async_session"])
def test_around_cleans_up_and_keeps_the_worker(node, function, around):
    keys = _KEYS | {"function": function, "around": around}
    clean = [output_of(node, _CODE, **keys)[0], "guest"]
    assert run_code(node, _CODE, input={"error": "KeyError"}, **keys)["detail"] == "KeyError"
    output = output_of(node, _CODE, **_group("", "KeyError", ""), **keys)
    assert output[groups.VALUES] == [clean, None, clean]
    assert output_of(node, _CODE, **keys | {"reuse": False})[1:] == ["guest"]


@pytest.mark.parametrize(
    ("around", "cause"),
    [("main:typo", "no attribute 'typo'"), ("os:getpid", "os:getpid returned int")],
)
def test_a_wrong_around_fails_the_call(node, around, cause):
    assert cause in run_code(node, _CODE, around=around)["detail"]


def test_django_needs_no_around_even_for_async_queries(node, tmp_path):
    code = f"""
        import django, os
        from asgiref.sync import sync_to_async
        from django.conf import settings
        from django.db import connection
        def setup():
            sqlite = dict(ENGINE="django.db.backends.sqlite3", NAME="{tmp_path}/db")
            settings.configure(DATABASES=dict(default=sqlite))
        def query(divisor):
            was_closed = connection.connection is None
            connection.cursor()
            return [os.getpid() // divisor, was_closed]
        async def run(divisor): return await sync_to_async(query)(divisor)
    """
    first = output_of(node, code, input=1, **_KEYS)
    assert run_code(node, code, input=0, **_KEYS)["state"] == "failed"
    assert output_of(node, code, input=1, **_KEYS) == first == [first[0], True]


def test_the_hook_of_a_script_gets_its_exception(node):
    job = run_code(node, "import sys\nsys.excepthook = lambda *_: print('told')\n1 / 0")
    assert "told\n" in log_of(node, job["id"])
