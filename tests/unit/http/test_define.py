"""`PUT /definitions/{name}` and its dry run, and the conditions with which editors save."""

import msgspec
import pytest

from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import decode, encode
from tests.integration.node_process import until
from tests.unit.cli.applied_folder import CRON, EVENT, job, pipeline, webhook

HOOK = {"name": "a", "on": "x", "job": job("a")}


def put(served, spec, query="", **options):
    return served.api("PUT", f"/definitions/{spec['name']}{query}", spec, **options)


def at(revision):
    return {"If-Match": f'"{revision}"'}


def test_one_commit_changes_the_kind_and_keeps_the_pause_as_planned(served):
    opened = put(served, job("a", CRON)).json["revision"]
    served.api("POST", "/schedules/a/pause")
    before, new = served.node.state.revision, pipeline("a", EVENT)
    plan = served.api("POST", "/definitions/a/plan?replace=schedule/a", new).json
    done = put(served, new, "?replace=schedule/a", headers=at(opened)).json
    assert done == plan | {"revision": before + 1}
    assert (done["replaced"], done["paused"]) == (["schedule/a"], True)
    assert served.node.state.get(keys.template("a")) is None


def test_a_refused_request_changes_nothing(served):
    put(served, job("a", CRON))
    put(served, job("b", webhook("in")))
    before = served.node.state.revision
    assert put(served, job("a", EVENT)).status == 409
    assert put(served, job("a", webhook("in")), "?replace=schedule/a").status == 409
    assert put(served, job("a", EVENT), "?replace=schedule/a&set=web&file=a").status == 409
    assert put(served, pipeline("a"), headers={"If-None-Match": "*"}).status == 412
    assert put(served, job("a")).status == 422
    assert put(served, job("a", CRON), "?replace=token/a").status == 400
    assert put(served, job("a", CRON), "?adopt=true").status == 400
    assert put(served, job("a", CRON), "?replace=trigger/b").json["result"] == "unchanged"
    assert served.node.state.revision == before


@pytest.mark.parametrize("spec", [job("a", CRON), job("a", EVENT), pipeline("a"), HOOK])
def test_the_scopes_are_those_of_the_route_for_each_kind(served, spec):
    assert put(served, spec, token=served.do(served.node.mint, "write")).status == 403
    put(served, spec)
    assert (
        put(served, spec, token=served.do(served.node.mint, "write", "run")).json["before"] is None
    )


@pytest.mark.parametrize(("noun", "trigger"), [("trigger", "manual"), ("schedule", CRON)])
@pytest.mark.parametrize("is_released_route", [False, True])
def test_only_an_edit_outdates_an_editor(served, monkeypatch, noun, trigger, is_released_route):
    monkeypatch.setattr("jobd.api.gateway.trigger_counts.FIRED_S", 0)
    spec, path = job("a", trigger), f"/{noun if is_released_route else 'definition'}s/a"
    opened = put(served, spec).json["revision"]
    served.api("POST", f"/{noun}s/a/fire", {})
    until(lambda: served.api("GET", f"/{noun}s/a").json["revision"] > opened)
    assert served.api("PUT", path, spec, headers=at(opened + 99)).status == 412
    assert served.api("PUT", path, spec | {"args": ["1"]}, headers=at(opened)).status == 200
    assert served.api("PUT", path, spec | {"args": ["2"]}, headers=at(opened)).status == 412


@pytest.mark.parametrize("spec", [job("a", CRON), job("a", EVENT), HOOK])
def test_a_record_of_an_older_node_needs_its_exact_revision(served, spec):
    created = put(served, spec).json
    key = created["id"]
    record = served.node.state.get(key).record
    fields = msgspec.msgpack.decode(encode(record)[1:])
    older = b"\x01" + msgspec.msgpack.encode(
        fields[: record.__struct_fields__.index("defined_after")]
    )
    assert decode(keys.kind(key), older) == msgspec.structs.replace(record, defined_after=0)
    served.do(served.node.commit, Txn((), ((key, older),)))
    assert put(served, spec, headers=at(created["revision"])).status == 412
    assert put(served, spec, headers=at(served.node.state.revision)).status == 200
