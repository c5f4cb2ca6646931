"""`@jobd.server` rejects a class that can't be served, before it needs a node."""

from __future__ import annotations

import pytest

import jobd
from actors.errors import InvalidInput


@pytest.fixture(autouse=True)
def _no_node(monkeypatch, tmp_path):
    monkeypatch.setenv("JOBD_DATA", str(tmp_path))


def _words(self):
    yield "word"


@pytest.mark.parametrize(
    ("members", "message"),
    [
        ({"__qualname__": "main.<locals>.Model"}, "at the top level"),
        ({"deploy": lambda self: None}, "rename your own `deploy`"),
        ({"__init__": lambda self, size: None}, "__init__ needs arguments"),
        ({"words": _words}, "Model.words can't be served, because it yields"),
    ],
)
def test_a_class_is_rejected(members, message):
    with pytest.raises(TypeError, match=message):
        jobd.server(type("Model", (), members)).deploy()


def test_a_subclass_does_not_replace_the_server_of_its_parent():
    class Child(jobd.server(type("Parent", (jobd.Server,), {}))):
        pass

    with pytest.raises(TypeError, match="Child is not a server"):
        Child.deploy()


def test_a_name_is_not_a_path():
    with pytest.raises(InvalidInput, match="not the name of a server"):
        jobd.get_server("a/b")
