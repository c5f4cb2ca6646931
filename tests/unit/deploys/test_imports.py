"""A deploy combines the reports of its checks."""

import json

import msgspec
import pytest

from actors.model import keys
from actors.model.deploy import Deploy
from actors.model.job import Output
from tests.unit.deploys.shop import PC, Shop

LACKS_BOTH = {"missing": [["torch", "a.py, line 1"], ["typo", "a.py, line 2"]]}
HAS_TORCH = {"missing": [["typo", "a.py, line 2"]], "found": ["torch"]}


def report(shop, value):
    text = json.dumps(["3.11", None, value]).encode()
    shop.run_check(output=Output(text, len(text)))


@pytest.mark.parametrize(
    "reports", [(LACKS_BOTH, HAS_TORCH), (HAS_TORCH, LACKS_BOTH), (HAS_TORCH, 7)]
)
def test_only_a_module_that_every_environment_lacks_gets_a_warning(reports):
    shop = Shop()
    shop.begin("v1")
    for value in reports:
        report(shop, value)
    (warning,) = shop.latest.warnings
    assert "typo (a.py, line 2)" in warning and "torch" not in warning


def test_an_unchecked_environment_may_have_the_module():
    shop = Shop()
    shop.stop_node(PC)
    shop.begin("v1")
    report(shop, LACKS_BOTH)
    (warning,) = shop.latest.warnings
    assert "unchecked" in warning


def test_a_deploy_of_schema_9_opens():
    shop = Shop()
    shop.begin("v1")
    deploy = shop.get(keys.deploy("shop"))
    old_fields = msgspec.to_builtins(deploy)[: Deploy.__struct_fields__.index("missing_imports")]
    assert msgspec.convert(old_fields, Deploy) == msgspec.structs.replace(deploy, saver=None)
