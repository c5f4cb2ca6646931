"""The table of extras agrees with pyproject.toml."""

import sys
import tomllib
from importlib.util import find_spec
from pathlib import Path

import pytest

from actors.model.extras import EXTRAS
from jobd.node.upgrade.machine import _extras_from_pip


def test_a_node_recognises_every_extra_that_adds_a_package():
    project = tomllib.loads((Path(__file__).parents[3] / "pyproject.toml").read_text())["project"]
    declared = project["optional-dependencies"].keys() - {"python", "test"}
    assert {extra.name for extra in EXTRAS if find_spec(extra.package)} == declared


@pytest.mark.parametrize("missing", ["opentelemetry", "opentelemetry.sdk"])
def test_the_part_of_opentelemetry_that_mcp_installs_is_not_the_extra_otel(missing, monkeypatch):
    monkeypatch.setitem(sys.modules, missing, None)
    assert {"mcp", "otel"} & {*_extras_from_pip()} == {"mcp"}
