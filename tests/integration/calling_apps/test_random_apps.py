"""No generated app hangs, and each gives the result of `testing.inline()` or fails for a reason.

After a repair, `app retry` leaves no failure behind, and repeats none twice.
`JOBD_TEST_SEEDS=0+100` tries more apps.
"""

import importlib
import sys

import pytest

from jobd import testing
from tests.integration.calling_apps.home import one_node, two_nodes
from tests.integration.calling_apps.random_app import random_functions, source_of
from tests.integration.node_process import until
from tests.support.seeds import chosen_seeds

pytestmark = pytest.mark.thorough

INPUTS = ("1", "2", "3")  # enough calls to take every slot


@pytest.fixture(scope="module", params=[one_node, two_nodes])
def nodes(request, tmp_path_factory):
    """Their bound is so low that small apps reach it."""
    root = tmp_path_factory.mktemp("home")
    with request.param(root, WAITING_CALLS=1, HEALTH_UNPLACED_S=2) as home:
        yield home


@pytest.fixture
def home(nodes):
    yield nodes
    nodes.cancel_all()


def take(ledger):
    """Return the calls that are done, and empty the ledger."""
    paths = sorted(ledger.read_text().split())
    ledger.write_text("")
    return paths


def reasons_to_fail(functions):
    """Return the texts of which a failure must have one."""
    texts = ["directly"] * any(each.may_stall for each in functions)
    texts += ["mail server"] * any(each.fault == "raises" for each in functions)
    return texts + ["timeout", "Timeout"] * any(each.may_time_out for each in functions)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("seed", chosen_seeds() or (7, 15))  # a failure, and a stall
def test_an_app_ends_and_a_retry_completes_it(home, seed, tmp_path, monkeypatch):
    app, ledger = f"calling{seed}", tmp_path / "ledger"
    functions = random_functions(seed, home.cpus)
    ledger.touch()
    repaired = source_of(app, functions, ledger, is_repaired=True)
    (tmp_path / f"{app}.py").write_text(repaired)
    monkeypatch.syspath_prepend(tmp_path)
    sys.modules.pop(app, None)  # the case with other nodes has another ledger
    with testing.inline():
        expected = [importlib.import_module(app).f0.submit(path).result() for path in INPUTS]
    all_calls = take(ledger)

    home.deploy(app, source_of(app, functions, ledger, is_repaired=False))
    calls = [home.call(app, "f0", path=path) for path in INPUTS]
    until(lambda: not home.unfinished(), 120)

    failures = [job for job in home.jobs("failed") if job["name"].startswith(f"{app}-")]
    for job in failures:
        why = f"{job['reason']} {job['detail']}"
        assert any(text in why for text in reasons_to_fail(functions)), why
    for call, result in zip(calls, expected, strict=True):
        if home.voter.ended(call)["state"] != "failed":
            assert home.result(call) == result
            assert not functions[0].must_stall
    done = take(ledger)
    if not failures:
        assert done == all_calls
        return

    home.deploy(app, repaired)
    home.jobctl("app", "retry", app, code=0)
    until(lambda: not home.unfinished(), 120)

    assert [home.result(home.latest(call)) for call in calls] == expected
    status = home.voter.call("GET", f"/apps/{app}/status")
    assert not any(each["failed"] for each in status["functions"])
    done_again = take(ledger)
    assert set(done + done_again) == set(all_calls)
    assert len(set(done_again)) == len(done_again)
