"""An app keeps its last versions, with their files, classes and schedules."""

from __future__ import annotations

import msgspec
import pytest

from actors.core.deploy.definitions import owned
from actors.core.deploy.requests import put_app
from actors.core.files.references import is_referenced
from actors.core.server.starting import next_step
from actors.core.server.status import find_server
from actors.core.store.txn import Txn
from actors.errors import Conflict, NotFound
from actors.model import codec, keys
from actors.model.codec import encode
from actors.model.level import FLOOR
from actors.model.origin import Origin
from actors.model.spec import JobSpec
from tests.unit.deploys.shop import GPU, PC, Shop, contents, schedule, warm_class
from tests.unit.jobs.file_sets import A, store


@pytest.fixture
def shop():
    return Shop()


def put(shop, code, **functions):
    who = {"principal": "old", "is_checked": False, "now_ms": shop.now}
    shop.commit(put_app(shop.state, "shop", contents(code, None, **functions), **who))


@pytest.mark.limits("APP_VERSIONS")
def test_the_last_five_current_versions_are_kept_with_their_files(shop):
    store(shop, A)
    shop.deploy("1", functions={"mail": {"files": [{"set": A}]}}, now=True)
    shop.begin("broken")
    shop.run_check(1)
    for code in "2345":
        shop.deploy(code, now=True)
    assert is_referenced(shop.state, A)
    shop.deploy("6", now=True)
    assert [each.version for each in shop.app.versions] == [7, 6, 5, 4, 3]
    assert not is_referenced(shop.state, A)
    with pytest.raises(NotFound, match="no version 1"):
        shop.rollback(1)
    for _ in range(2):  # a client may repeat its request
        shop.rollback(5)
        assert (shop.code, shop.app.version, shop.app.restores) == ("4", 8, 5)
    shop.rollback(7)
    assert [each.restores or each.version for each in shop.app.versions] == [7, 5, 6, 4, 3]


@pytest.mark.parametrize("ending", ["rollback", "current code", "released request"])
def test_no_number_is_used_for_two_versions(shop, ending):
    put(shop, "1")
    if ending == "current code":
        shop.deploy("1")
    first = shop.app.version
    shop.stop_node(PC)
    for code, later in ("a", 1), ("a", 1), ("b", 2):
        shop.deploy(code)
        assert shop.latest.version.version == first + later
    if ending == "rollback":
        shop.rollback(first)
    elif ending == "current code":
        shop.deploy("1")
    else:
        put(shop, "1")
    assert shop.app.version == first
    shop.deploy("c", now=True)
    assert shop.app.version == first + 3


def test_a_commit_does_not_make_a_new_version(shop):
    for origin in Origin("", "a1", True), Origin("", "b2"):
        shop.deploy("1", origin=origin)
        assert (shop.app.version, shop.app.origin) == (1, origin)


def test_a_rollback_restores_classes_and_schedules_as_its_caller(shop):
    shop.deploy("0", [schedule("undeclared")])
    shop.deploy("1", [schedule("nightly"), warm_class("old")], origin=Origin("", "a1"))
    shop.deploy("2", [schedule("nightly", "0 4 * * *"), schedule("new"), warm_class("new")])
    request = {"awaited": "", "new_id": shop.new_id, "now_ms": shop.now, "caller": ""}
    shop.commit(next_step(shop.state, find_server(shop.state, "shop-till"), **request))
    shop.rollback(2, "colleague")
    server, nightly = find_server(shop.state, "shop-till"), shop.get(keys.schedule("shop-nightly"))
    assert list(owned(shop.state, "shop")) == ["shop-nightly", "shop-till", "shop-undeclared"]
    assert (server.template.backend["code"], server.work.job.state) == ("old", "cancelled")
    assert nightly.recurrence.cron == ("0 3 * * *",)
    assert {shop.app.principal, nightly.principal, server.record.principal} == {"colleague"}
    assert (shop.code, shop.app.origin.commit) == ("1", "a1")
    shop.deploy("3", [schedule("nightly")], prune=True)
    assert list(owned(shop.state, "shop")) == ["shop-nightly"]


@pytest.mark.parametrize(("number", "current"), [(1, 4), (2, 2)])
def test_a_rollback_discards_a_waiting_version(shop, number, current):
    shop.deploy("1")
    shop.deploy("2")
    shop.stop_node(PC)
    shop.deploy("3")
    shop.rollback(number, "colleague")
    shop.start_node(PC)
    shop.advance()
    assert (shop.code, shop.app.version) == (str(number), current)
    expected = (3, "deployer") if number == current else (None, "colleague")
    assert (shop.latest.discarded, shop.app.principal) == expected


def test_the_request_of_a_released_client_takes_effect_at_once(shop):
    shop.deploy("1", [schedule("nightly")])
    shop.begin("2")
    check = shop.latest.job
    put(shop, "3")
    assert (shop.code, shop.latest, shop.job(check).state) == ("3", None, "cancelled")
    shop.deploy("4", [schedule("nightly")])
    shop.rollback(3)
    assert shop.get(keys.schedule("shop-nightly"))


def test_a_function_that_an_older_node_cannot_read_is_refused(shop, monkeypatch):
    """As a later release would have it: `reuse` is a new key."""
    monkeypatch.setattr(codec, "schema_of_spec", lambda spec: FLOOR + ("reuse" in spec.backend))
    shop.set_level(FLOOR)
    older = msgspec.structs.replace(shop.get(keys.node(PC)), level=FLOOR)
    shop.commit(Txn((), ((keys.node(PC), encode(older)),)))
    put(shop, "1")
    with pytest.raises(Conflict, match=r"f can't be deployed yet, because .* this feature: .*pc"):
        put(
            shop,
            "2",
            embed=GPU | {"reuse": True},
        )
    assert shop.code == "1"


def test_a_name_that_is_taken_is_refused_or_else_reported(shop):
    def take(name):
        shop.commit(Txn((), ((keys.template(name), encode(JobSpec(name=name, type="command"))),)))

    take("shop-taken")
    with pytest.raises(Conflict, match="doesn't belong to the app"):
        shop.begin("1", [schedule("taken")])
    shop.begin("1", [schedule("later"), schedule("nightly")])
    take("shop-later")
    shop.run_check()
    shop.run_check()
    assert "shop-later can't be stored" in shop.latest.problem
    assert list(owned(shop.state, "shop")) == ["shop-nightly"]
