"""Each app gives the result of `testing.inline()`, unless it needs the only GPU twice at once.

`JOBD_TEST_SEEDS=0+100` tries more apps.
"""

import importlib

import pytest

from jobd import testing
from tests.integration.calling_apps.home import two_nodes
from tests.integration.calling_apps.random_app import random_functions, source_of
from tests.integration.node_process import until
from tests.support.seeds import chosen_seeds

INPUTS = (1, 2, 3)  # enough calls to take every slot


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    """Its bound is so low that small apps reach it."""
    with two_nodes(tmp_path_factory.mktemp("home"), WAITING_CALLS=1) as home:
        yield home


@pytest.mark.parametrize("seed", chosen_seeds() or range(2))
def test_an_app_behaves_as_it_does_inline(home, seed, monkeypatch):
    app, functions = f"calling{seed}", random_functions(seed)
    path = home.deploy(app, source_of(app, functions))
    monkeypatch.syspath_prepend(path.parent)
    with testing.inline():
        expected = [importlib.import_module(app).f0.submit(n).result() for n in INPUTS]

    calls = [home.call(app, "f0", n=n) for n in INPUTS]

    if functions[0].gpus_at_once <= 1:
        assert [home.result(call) for call in calls] == expected
    else:
        for job in map(home.voter.ended, calls):
            assert job["state"] == "failed"
            assert "directly" in job["detail"]
    until(lambda: not any(map(home.jobs, ("waiting", "pending", "running"))))
