"""The table of extras agrees with pyproject.toml."""

import tomllib
from importlib.util import find_spec
from pathlib import Path

from actors.model.extras import EXTRAS


def test_a_node_recognises_every_extra_that_adds_a_package():
    project = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())["project"]
    declared = project["optional-dependencies"].keys() - {"python", "test"}
    assert {extra.name for extra in EXTRAS if find_spec(extra.package)} == declared
