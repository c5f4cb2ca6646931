"""A new version becomes current only after its checks, and may wait for a node to wake."""

from __future__ import annotations

import sys
from types import ModuleType

import pytest

from actors import limits
from actors.core import job
from actors.core.cluster import session
from actors.core.scheduling.explain import explain
from actors.model import keys
from actors.model.job import Output
from actors.model.node import NodeRecord
from actors.runners.python.environments.choice import installer_variables
from actors.runners.python.environments.uv import UvError
from actors.runners.python.tracebacks import describe
from jobd.functions.app_progress import follow
from tests.unit.deploys.shop import CLOUD, GPU, PC, Shop, schedule, warm_class
from tests.unit.jobs.home import CARD, profile

ONLY_TEXT = {"input_schema": {"properties": {"text": {}}, "additionalProperties": False}}


@pytest.fixture
def shop():
    shop = Shop()
    shop.deploy("1", functions={"mail": ONLY_TEXT})
    return shop


@pytest.fixture
def asleep(shop):
    shop.stop_node(PC)
    return shop


def why(shop, job_id):
    return explain(shop.state, job_id, shop.rooms(), shop.now)["reasons"][0]["message"]


@pytest.mark.parametrize(("exit_code", "code"), [(0, "2"), (1, "1")])
def test_a_node_that_wakes_checks_the_version_before_it_takes_calls(asleep, exit_code, code):
    shop, queued = asleep, asleep.call("embed")
    shop.deploy("2", [schedule("nightly")])
    assert (shop.latest.state, shop.latest.unchecked, shop.code) == ("waiting", ["embed"], "1")
    assert shop.get(keys.schedule("shop-nightly")) is shop.latest.problem is None
    shop.update(queued)
    shop.start_node(PC)
    assert shop.try_start(queued, PC).reason == "version", "even before the controller has acted"
    assert "check of version 2" in why(shop, queued)
    shop.start_on(shop.call("mail"), CLOUD)
    shop.advance()
    shop.update(queued)
    shop.run_check(exit_code)
    assert job.due_at(shop.state, keys.job(queued)), "a new revision makes schedulers look again"
    shop.start_on(queued, PC)
    assert shop.spec(queued).backend["code"] == shop.code == code
    assert bool(shop.get(keys.schedule("shop-nightly"))) == (code == "2")


@pytest.mark.parametrize("is_awake", [True, False])
@pytest.mark.parametrize(
    ("needs", "lack"),
    [
        ({"resources": {"gpu": {"memory": "80GiB"}}}, f"{PC}: needs a GPU with 80 GiB"),
        ({"placement": {"labels": {"site": "attic"}}}, f"{PC}: needs label site=attic"),
        ({"placement": {"pool": "ray"}}, "no node has a pool ray"),
    ],
)
def test_a_version_that_no_known_node_could_run_says_why(shop, caplog, is_awake, needs, lack):
    if not is_awake:
        shop.stop_node(PC)
    shop.deploy("2", functions={"embed": needs})
    assert not follow(None, "shop", shop.latest, pytest.fail)
    (said,) = caplog.messages
    assert "no known node can run embed" in said and lack in said
    assert "awake" not in said and "--now" not in said


def test_a_first_version_that_no_known_node_could_run_says_why():
    shop = Shop()
    shop.deploy("1", functions={"embed": {"resources": {"gpu": 8}}})
    assert "unchecked, because no known node can run embed" in shop.latest.warnings[0]


def test_calls_go_on_while_nodes_that_are_awake_check_a_version(shop):
    shop.begin("2")
    shop.start_on(queued := shop.call("embed"), PC)
    assert shop.spec(queued).backend["code"] == "1"


def test_only_a_failure_that_nobody_watches_raises_an_alert(shop):
    shop.begin("2")
    shop.run_check(1, detail="ImportError: torch")
    shop.look("app/shop")
    assert shop.latest.state == "failed" and not shop.deliver()
    shop.stop_node(PC)
    shop.deploy("2")
    shop.start_node(PC)
    shop.advance()
    shop.run_check(1, detail="ImportError: torch")
    for lines in [["App shop failed for a deploy on pc: version 2 failed its check, "]], []:
        shop.look("app/shop")
        assert [[e.partition("and")[0] for e in m.lines] for m in shop.deliver()] == lines
    assert shop.latest.problem == "ImportError: torch"


@pytest.mark.parametrize(("function", "arguments"), [("new", {}), ("mail", {"to": "ada"})])
def test_a_call_that_fits_only_the_waiting_version_is_queued(asleep, function, arguments):
    shop = asleep
    shop.deploy("2", functions={"new": {}})
    queued = shop.call(function, **arguments)
    shop.update(queued)
    assert "the current version can't run this call" in shop.try_start(queued, CLOUD).detail
    shop.start_node(PC)
    shop.advance()
    shop.run_check(1)
    shop.update(queued)
    assert shop.job(queued).detail.startswith("it was queued for version 2 of shop, but")
    shop.begin("3", functions={"new": {}})
    who = {"now_ms": shop.now, "principal": "t1", "body_hash": ""}
    shop.commit(job.retry_job(shop.state, queued, again := shop.new_id(), **who))
    shop.run_check()
    shop.run_check()
    shop.start_on(again, CLOUD)
    assert shop.spec(again).backend["code"] == "3"


def test_a_first_deploy_the_same_code_and_now_do_not_wait():
    shop = Shop()
    shop.stop_node(PC)
    shop.begin("1")
    shop.run_check(1)
    assert shop.app is None, "a node that is awake still checks a first version"
    for code, now in ("1", False), ("1", False), ("2", True):
        shop.deploy(code, now=now)
        assert (shop.latest.state, shop.code, shop.app.is_checked) == ("done", code, False)
    assert shop.app.version == 2, "the same code keeps the number of its failed deploy"


def test_a_failed_first_deploy_leaves_nothing_behind():
    shop = Shop()
    shop.begin("1")
    shop.run_check(1)
    shop.now += 3_600_000
    shop.advance()
    assert shop.latest is None and not shop.state.count("content")


def test_a_check_follows_the_gpu_but_takes_none(shop):
    shop.begin("2")
    first = shop.latest.job
    spec = shop.spec(first)
    assert (spec.gpu, spec.placement.node) == (None, PC)
    assert spec.environment["CUDA_VISIBLE_DEVICES"] == ""
    record = NodeRecord("attic", profile=profile(cards=[CARD], types=("python",)))
    shop.commit(session.open_session(shop.state, "attic", 1, "attic", shop.now, record=record))
    shop.stop_node(PC)
    shop.advance()
    assert shop.job(first).state == "cancelled"
    assert shop.spec(shop.latest.job).placement.node == "attic"


@pytest.mark.parametrize(("keys", "is_constructed"), [({}, True), (GPU, False)])
def test_a_check_imports_every_class_and_constructs_those_without_a_gpu(shop, keys, is_constructed):
    made = []
    shop.begin("2", [warm_class("class Till:\n def __init__(self): made.append(1)", **keys)])
    shop.run_check()
    shop.run_check()
    module = ModuleType("till")
    module.made = made
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "till", module)
        patch.setenv("JOBD_APP_ENTRY", "")
        exec(shop.spec(shop.latest.job).backend["code"], vars(module))
        module.__file__ = "/job/main.py"
        module.jobd_check_deploy()
    assert bool(made) == is_constructed


def test_a_cancelled_check_discards_its_version(shop):
    shop.begin("2")
    shop.commit(job.cancel(shop.state, shop.latest.job, "", shop.now))
    shop.advance()
    assert (shop.latest.state, shop.code) == ("cancelled", "1")


@pytest.mark.limits("APP_CHECK_S")
def test_a_check_that_hangs_fails(shop):
    shop.begin("2")
    assert shop.spec(shop.latest.job).timeout_ms == limits.APP_CHECK_S * 1000
    shop.finish(shop.start_on(shop.latest.job, PC), "failed", "timeout")
    shop.advance()
    assert (shop.latest.state, shop.latest.problem, shop.code) == ("failed", "timeout", "1")


def test_a_check_that_passes_on_another_python_gives_no_warning(shop):
    shop.begin("2", python="3.13")
    shop.run_check(output=Output(b'["3.11",null]', 13))
    assert not shop.latest.warnings


@pytest.mark.parametrize("deployer", ["3.11", "3.13"])
def test_a_failed_installation_names_both_pythons_if_they_differ(tmp_path, monkeypatch, deployer):
    (tmp_path / "lib/python3.11/site-packages").mkdir(parents=True)
    monkeypatch.setattr("os.environ", installer_variables({"JOBD_DEPLOYER_PYTHON": deployer}))
    assert ("deployed from" in UvError("no pillow").reason(tmp_path)) == (deployer == "3.13")


def test_a_check_that_raises_names_both_pythons(monkeypatch):
    monkeypatch.setenv("JOBD_DEPLOYER_PYTHON", "3.99")
    line, _ = describe(SyntaxError("invalid syntax"))
    assert f"from Python 3.99, but runs on Python 3.{sys.version_info.minor}" in line
