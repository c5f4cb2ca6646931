"""`@jobd.server` on a real node."""

from __future__ import annotations

import asyncio
import itertools
import os
import socket
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import date

import pytest

import jobd
from actors import limits
from actors.errors import Busy, Conflict, Forbidden, InvalidSpec, NotFound, TooLarge
from jobd.client import Client
from jobd.dev.free_port import free_port
from jobd.functions import channel
from tests.integration.node_process import until
from tests.integration.python import patches
from tests.integration.python.classes import Model, once_all_slots_are_taken, through_a_job
from tests.integration.python.deploying import as_default, stop_jobs
from tests.integration.servers.servers import Server
from tests.support.parts import need


@pytest.fixture(scope="module", autouse=True)
def model(node):
    with as_default(node):
        yield Model.deploy()


@pytest.fixture
def own(node, request):
    """A name for a server of the test's own."""
    server = Server(node, f"s{request.node.location[1]}")
    yield server
    node.call("DELETE", f"/triggers/{server.name}")
    stop_jobs(node, f"&name={server.name}")


@pytest.fixture
def pool():
    made = ThreadPoolExecutor()
    yield made
    made.shutdown(wait=False)


def test_one_instance_serves_calls_maps_and_other_handles(model, node):
    assert (model.add(1), model.add(1, b=5), jobd.get_server("model").add(2, 2)) == (2, 6, 4)
    assert list(model.add.map(range(1000))) == list(range(1, 1001))
    assert model.repeat("é\n", 100_000) == "é\n" * 100_000
    assert Model.deploy().who() == model.who()
    assert len(Server(node, "model").jobs) == 1


def test_annotations_convert_and_check_values(model):
    assert asyncio.run(model.after(date(2030, 1, 31), date.min))[0] == date(2030, 2, 1)
    assert jobd.get_server("model").after("2030-01-31") == ["2030-02-01"]
    for handle in (model, jobd.get_server("model")):
        with pytest.raises(TypeError, match=r"argument a doesn't fit.*got `str`"):
            handle.add("1")
        with pytest.raises(TypeError, match="missing a required argument: 'a'"):
            handle.add()
        with pytest.raises(jobd.NotJson):
            handle.repeat({1})
    with pytest.raises(jobd.JobFailed, match="the result doesn't fit") as raised:
        model.repeat(1)
    assert raised.value.reason == "output"


def test_an_exception_fails_only_its_call_and_shows_no_secret(model):
    job_id, _ = model.who()
    with pytest.raises(jobd.JobFailed, match=r"SystemExit: \*+ is secret") as raised:
        model.leak()
    assert "in leak" in raised.value.remote_traceback
    assert "* is secret" in raised.value.remote_traceback
    assert raised.value.job_id == job_id == model.who()[0]


def test_a_result_with_a_secret_fails_its_call(model):
    with pytest.raises(jobd.JobFailed, match="contains the value of a secret") as raised:
        model.settings()
    assert raised.value.reason == "output"


def test_a_narrow_token_gets_an_error_without_source_lines(node, monkeypatch):
    token = node.call("POST", "/tokens", {"name": "app", "only": ["trigger/model"]})["token"]
    problem = Server(node, "model", token).request("POST", "/invert", b'{"x": 0}').json
    assert "ZeroDivisionError" in problem["detail"]
    assert "traceback" not in problem
    monkeypatch.setenv("JOBD_TOKEN", token)
    with pytest.raises(jobd.JobFailed, match="ZeroDivisionError") as raised:
        jobd.get_server("model").invert(0)
    assert raised.value.remote_traceback == ""


@pytest.mark.thorough
def test_a_map_reads_few_items_ahead_and_names_the_item_that_failed(model):
    items = itertools.count(-1)
    with pytest.raises(jobd.JobFailed, match=r"item 1: .*ZeroDivisionError"):
        list(model.invert.map(items))
    assert next(items) < 20
    failed, half = model.invert.map([0, 2], return_exceptions=True)
    assert (failed.index, half) == (0, 0.5)


def test_other_languages_post_json(node):
    post = Server(node, "model").request
    assert post("POST", "/add", b'{\n"a": 2}').json == 3
    assert post("POST", "/add", iter([b'{"a"', b": 4}"])).json == 5
    assert post("POST", "/who").json[1] == 1
    assert "ZeroDivision" in post("POST", "/invert", b'{"x": 0}').json["traceback"]
    for body in (b"[1]", b"{", b'{"a": "x"}', b'{"a": "\xff"}', b'{"a":' + b"[" * 100_000):
        assert post("POST", "/add", body).status == 400
    for name in ("_private", "__init__", "deploy", "unready", "database", ""):
        assert post("POST", f"/{name}").status == 404
    assert post("GET", "/add").status == 405


def test_a_narrow_token_calls_only_its_server(node, monkeypatch):
    with pytest.raises(NotFound, match="there is no server other"):
        jobd.get_server("other").add(1)
    made = node.call("POST", "/tokens", {"name": "shop", "only": ["trigger/model"]})
    monkeypatch.setenv("JOBD_TOKEN", made["token"])
    assert jobd.get_server("model").add(1) == 2
    with pytest.raises(Forbidden):
        jobd.get_server("other").add(1)


@pytest.mark.limits("METHOD_VALUE_BYTES")
def test_large_values_are_rejected(model, node):
    most = limits.METHOD_VALUE_BYTES
    with pytest.raises(TooLarge, match=r"the call of repeat .*METHOD_VALUE_BYTES"):
        model.repeat("x" * most)
    with pytest.raises(TooLarge, match="the result of repeat"):
        model.repeat("x", most)
    assert Server(node, "model").request("POST", "/repeat", b" " * (most + 1)).status == 413
    assert len(model.repeat("x" * (most - 20))) == most - 20


@pytest.mark.thorough
@pytest.mark.limits("METHOD_CALLS_WAITING")
def test_only_so_many_calls_wait(model, pool, tmp_path):
    pool.submit(model.hold, str(held := tmp_path / "held"))
    until(held.exists)

    async def flood():
        calls = [asyncio.create_task(model.after()) for _ in range(limits.METHOD_CALLS_WAITING + 1)]
        with pytest.raises(Busy, match="METHOD_CALLS_WAITING"):
            await calls.pop()
        held.unlink()
        return await asyncio.gather(*calls)

    assert asyncio.run(flood()) == [[]] * limits.METHOD_CALLS_WAITING


@pytest.mark.thorough
def test_mistakes_in_a_definition_are_explained(node):
    with pytest.raises(InvalidSpec, match="64"):
        Model.deploy(threads=0)
    with pytest.raises(TypeError, match="sets `trigger` itself"):
        Model.deploy(trigger={})
    with pytest.raises(InvalidSpec, match=r"trigger\.serve"):
        through_a_job.options(methods={}).submit(1)


@pytest.mark.thorough
def test_jobs_that_fill_all_slots_can_call_a_cold_server(own, tmp_path):
    Model.deploy(name=own.name, wait="25s")
    stop_jobs(own.node, "")
    calls = [once_all_slots_are_taken.submit(own.name, str(tmp_path), 4) for _ in range(6)]
    assert len({call.result() for call in calls}) == 1


def test_a_job_calls_a_server(index):
    assert through_a_job.submit(4).result() == 5
    in_own_environment = through_a_job.options(dependencies=["captures"], environment=index)
    assert in_own_environment.submit(4).result() == 5


@pytest.mark.thorough
def test_threads_run_calls_at_the_same_time(own):
    assert sorted(Model.deploy(name=own.name, threads=3).meet.map(range(3))) == [0, 1, 2]


def test_a_deployment_lets_the_running_call_finish_and_moves_the_others(own, pool, tmp_path):
    old = Model.deploy(name=own.name, kill_grace="1m")
    running = pool.submit(old.hold, str(held := tmp_path / "held"))
    until(held.exists)
    waiting = pool.submit(old.who)
    deploying = pool.submit(Model.deploy, name=own.name, environment={"VERSION": "2"})
    until(lambda: own.shown["state"] == "stopping")
    time.sleep(1)
    assert not running.done()
    held.unlink()
    new = deploying.result()
    assert (new.who()[1], running.result()[1]) == (2, 1)
    assert waiting.result() == new.who()


@pytest.mark.thorough
def test_a_server_stops_when_idle_but_not_during_a_call(own, pool, tmp_path):
    model = Model.deploy(name=own.name, idle="2s", threads=2)
    running = pool.submit(model.hold, str(held := tmp_path / "held"))
    until(held.exists)
    first, _ = model.who()  # now the server has spoken last
    time.sleep(3.5)
    assert own.shown["state"] == "ready"
    held.unlink()
    assert running.result()[0] == first
    assert own.node.ended(first)["reason"] == "idle"
    assert model.who()[0] != first


@pytest.mark.parametrize(("idempotent", "runs"), [(False, 1), (True, 4)])
def test_only_an_idempotent_call_is_repeated_after_a_crash(own, tmp_path, idempotent, runs):
    model = Model.deploy(name=own.name, idempotent=idempotent)
    with pytest.raises(jobd.ServerUnavailable, match="the call may have run") as raised:
        model.crash(str(tmp_path / "runs"), runs)
    assert raised.value.maybe_executed
    assert (tmp_path / "runs").read_text() == "x" * runs
    assert model.add(1) == 2


@pytest.mark.thorough
def test_a_late_call_ends_the_job_and_is_not_repeated(own, tmp_path):
    model = Model.deploy(name=own.name, call_timeout="1s", idempotent=True)
    with pytest.raises(jobd.JobFailed, match="call_timeout of 1 s") as raised:
        model.hold(str(tmp_path / "held"))
    assert raised.value.reason == "timeout"
    assert model.who()[0] != raised.value.job_id
    assert "hold took longer" in own.node.ended(raised.value.job_id)["detail"]


@pytest.mark.thorough
def test_steady_calls_notice_a_deletion_and_the_next_deployment(own, monkeypatch):
    monkeypatch.setattr(channel, "_OLD_TICKS", 2)
    model = Model.deploy(name=own.name)
    model.who()
    own.node.call("DELETE", f"/triggers/{own.name}")
    with pytest.raises(NotFound):
        until(lambda: not model.who())
    assert Model.deploy(name=own.name, environment={"VERSION": "2"}).who()[1] == 2
    own.node.call("DELETE", f"/triggers/{own.name}")  # while the tunnel is open
    assert Model.deploy(name=own.name).who()[1] == 1


@pytest.mark.thorough
def test_only_an_edit_of_the_package_replaces_the_job(own, tmp_path):
    (package := tmp_path / "shop").mkdir()
    code = "import jobd, shop\n@jobd.server\nclass Shop:\n  def price(self): return shop.PRICE\n"
    (package / "main.py").write_text(f"{code}print(Shop.deploy(name={own.name!r}).price())")
    for price in (1, 1, 20):
        (package / "__init__.py").write_text(f"PRICE = {price}")
        said = subprocess.check_output([sys.executable, "-m", "shop.main"], cwd=tmp_path)
        assert int(said) == price == jobd.get_server(own.name).price()
    assert len(own.jobs) == 2


@pytest.mark.thorough
def test_a_failed_constructor_ends_a_map(own):
    model = Model.deploy(name=own.name, environment={"VERSION": "x"})
    with pytest.raises(jobd.ServerUnavailable, match=r"ValueError.*has not run") as raised:
        list(model.add.map(range(3)))
    assert not raised.value.maybe_executed


def test_another_kind_of_server_is_no_class(own):
    with pytest.raises(Conflict, match="is not a Python class"):
        jobd.get_server(own.define().name).echo()


def test_a_spec_serves_a_class_whose_port_is_closed_to_web_pages_and_other_users(own):
    port, code = free_port(), "class Plain:\n  def one(self): return 1"
    spec = {"name": own.name, "type": "python", "code": code, "function": "Plain", "methods": {}}
    own.node.call("POST", "/jobs", spec | {"trigger": {"serve": {"port": port}}})
    assert jobd.get_server(own.name).one() == 1
    with socket.create_connection(("127.0.0.1", port), 30) as page:
        page.sendall(b"POST /one HTTP/1.1\r\nOrigin: null\r\n\r\n")
        assert b" 403 " in page.recv(100)
    need("root", os.geteuid() == 0, "only root can give a socket to another user")
    with socket.socket() as other:
        os.fchown(other.fileno(), 65534, -1)
        other.settimeout(30)
        other.connect(("127.0.0.1", port))
        assert other.recv(1) == b""


@pytest.mark.thorough
def test_the_fields_set_travel_both_ways_and_plain_results_stay_complete(own):
    patch = patches.Patch(name="new")
    call, mirror = patches.relay.submit(patch), patches.Mirror.deploy(name=own.name)
    results = [call.result(60), *patches.same.map([patch]), mirror.same(patch)]
    assert [each.model_dump(exclude_unset=True) for each in results] == [{"name": "new"}] * 3
    with Client() as client:
        output = client.output(client.submit(patches.same.spec(patch), wait=True))
    assert own.request("POST", "/same", b'{"patch": {"name": "new"}}').json == output
    by_name = jobd.get_server(own.name).same({"name": "new"})
    assert output == by_name == jobd.Call(call.id).result() == {"name": "new", "email": None}


@pytest.mark.thorough
@pytest.mark.parametrize("size", [1, 200_000])
def test_only_a_call_sees_which_fields_are_unset(size):
    call = patches.same.submit(patch := patches.Patch(name="n" * size))
    assert call.result(60).model_fields_set == {"name"}
    with Client() as client:
        shown = client.output(call), client.get_job(call).spec["input"]["patch"]
    assert list(map(list, shown)) == [list(patch.model_dump())] * 2
