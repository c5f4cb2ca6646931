"""Pykka's own proxy over blocking methods."""

from __future__ import annotations

import gc
import threading
from typing import Any

import pykka
import pytest

import actors
from actors.user.proxy import proxy_of
from tests.unit.remote.actor_classes import Counter


def test_calls_run_in_order_and_return_refs() -> None:
    gate, calls = threading.Event(), list[int]()
    proxy = proxy_of("/a", {"block": gate.wait, "note": calls.append, "address": "/a", "abs": abs})
    blocked, *noted = proxy.block(60), *map(proxy.note, range(100))
    assert type(proxy) is pykka.ActorProxy and proxy.address.get() == "/a"
    assert actors.wait(noted, timeout=0.01)[0] == []
    assert not actors.cancel(blocked)
    added = Counter.remote().add.remote(proxy.abs(-2))
    del proxy
    gc.collect(0)
    gate.set()
    assert added.get(timeout=60) == 2
    assert calls == list(range(100))


def test_a_method_that_waits_holds_up_no_later_call() -> None:
    gate = threading.Event()
    proxy = proxy_of("/a", {"wait": gate.wait, "open": gate.set}, waiting=["wait"])
    assert list(pykka.get_all([proxy.wait(60), proxy.open()], timeout=30)) == [True, None]


def test_an_error_reaches_the_ref_or_else_the_log(caplog: pytest.LogCaptureFixture) -> None:
    proxy = proxy_of("/a", {"parse": int})
    proxy.parse.defer("x")
    with pytest.raises(ValueError, match="'y'"):
        proxy.parse("y").get(timeout=60)
    (message,) = caplog.messages
    assert message.startswith("the deferred parse() of /a failed: ") and "'x'" in message


def test_a_proxy_has_nothing_but_its_members() -> None:
    proxy: Any = proxy_of("/a", {"address": "/a"})
    with pytest.raises(AttributeError, match="can't set 'address'"):
        proxy.address = "/b"
    with pytest.raises(AttributeError, match="has no attribute 'stop'"):
        proxy.stop()
    with pytest.raises(TypeError, match="/a can't be stopped"):
        proxy.actor_ref.stop()
    with pytest.raises(TypeError, match="only the calls of its proxy"):
        proxy.actor_ref.tell("hello")


def test_the_ref_of_a_proxy_has_pykkas_public_attributes() -> None:
    proxy = proxy_of("/a", {"parse": int})
    ref = proxy.actor_ref
    assert ref.actor_urn == "/a" and isinstance(ref.actor_class, type)
    assert ref.is_alive() and not ref.actor_stopped.is_set()
    assert not hasattr(proxy, "actor_stopped"), "the proxy offers only the members"
