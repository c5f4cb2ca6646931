"""A job chooses its own Python, and imports JobD with it, although the node needs a later one."""

import pytest

from tests.integration.python.jobs import output_of

pytestmark = [pytest.mark.shares_node, pytest.mark.sampled]

OLDEST = "3.11"
CODE = """
    import sys
    import actors, jobd, jobd.client, jobd.testing

    def run():
        for module in (actors, jobd, jobd.client):
            for name in module.__all__:
                getattr(module, name)
        with jobd.client.Client() as client:
            child = client.wait(client.submit({"name": "c", "type": "command", "cmd": "true"}))
        return "%d.%d" % sys.version_info[:2], child.state
"""


@pytest.mark.parametrize("reuse", [False, True])
def test_a_function_uses_the_public_names_and_submits_a_job(node, reuse):
    assert output_of(node, CODE, python=OLDEST, reuse=reuse) == [OLDEST, "succeeded"]
