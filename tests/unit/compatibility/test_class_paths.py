"""The classes that the client of 0.1.0 accepts or returns keep their import paths."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

import pytest

import jobd.client
from tests.unit.compatibility.listing import parse

CLASSES = sorted(parse(Path(__file__).with_name("class_paths.txt").read_text("utf-8")))


@pytest.mark.parametrize(("module", "name"), CLASSES)
def test_a_class_is_exported_and_keeps_its_released_path(module, name):
    assert name in jobd.client.__all__
    assert getattr(import_module(module), name) is getattr(jobd.client, name)
