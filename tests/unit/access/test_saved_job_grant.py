"""The grant `job/NAME` starts one saved job with an input, and allows nothing else."""

from contextlib import closing

import pytest

from actors.model import keys
from tests.unit.access.narrow import HIDDEN, STEP, Shop

pytestmark = pytest.mark.slow
FIRE = "/triggers/ship/fire"


@pytest.fixture
def shop():
    with closing(Shop()) as node:
        node.site = node.mint("job/ship")
        yield node


def test_the_job_acts_as_its_owner_and_the_caller_sees_no_saved_value(shop):
    body, inside = {"input": {"order": 7}, "merge_input": True}, {"JobD-Job": shop.submit()}
    answer = shop.call("POST", FIRE, body, token=shop.site, headers=inside)
    job = shop.node.state.get(keys.job(answer["id"])).record
    assert (job.principal, job.caller) == (shop.token.split("_")[1], shop.site.split("_")[1])
    assert job.cause.id == "trigger/ship"
    assert shop.call("GET", f"/jobs/{answer['id']}")["spec"]["input"] == {"key": HIDDEN, "order": 7}
    assert HIDDEN not in str(answer)


def test_only_a_valid_input_can_be_given(shop):
    shop.save("ship", input_schema={"type": "object"})
    files = [{"set": "0" * 64}]
    for body in {"args": []}, {"environment": {"A": "1"}}, {"tasks": 1}, {"files": files}:
        assert shop.api("POST", FIRE, body, token=shop.site).status == 403, body
    assert shop.api("POST", FIRE, {"input": 7}, token=shop.site).status == 400
    assert shop.api("POST", "/filesets", {}, token=shop.site).status == 403
    assert shop.api("GET", "/jobs?name=ship", token=shop.site).status == 403
    shop.api("POST", "/triggers/ship/pause")
    assert shop.api("POST", FIRE, {}, token=shop.site).status == 409
    assert not shop.stored("job")


def test_other_grants_gain_nothing(shop):
    grants = ["app/ship", "pipeline/ship", "trigger/ship", "job/shi"]
    made = shop.call("POST", "/tokens", {"name": "old", "only": grants})
    assert "grant job/ship instead" in str(made["warnings"])
    assert "there is no saved job shi;" in str(made["warnings"])
    assert shop.api("POST", FIRE, {}, token=made["token"]).status == 403
    repeat = {"repeats": shop.trigger(shop.narrow)}
    assert shop.api("POST", "/pipelines/embed/trigger", repeat, token=shop.narrow).status == 403


def test_the_grant_starts_no_other_kind_of_definition(shop):
    shop.save("event", trigger={"event": "x"})
    shop.save("timed", trigger={"cron": "0 2 * * *"})
    shop.save("server", trigger={"serve": {}})
    shop.call("PUT", "/pipelines/p", {"name": "p", "trigger": {"event": "x"}, "jobs": {"a": STEP}})
    for name in "event", "timed", "server", "p", "shop":
        token = shop.mint(f"job/{name}")
        answer = shop.api("POST", f"/triggers/{name}/fire", {}, token=token)
        assert answer.status == 404 and "ship" not in str(answer.json)
        for path in f"/schedules/{name}/fire", f"/pipelines/{name}/trigger":
            assert shop.api("POST", path, {}, token=token).status == 403


@pytest.mark.limits(RUNS_PER_NARROW_TOKEN=2)
def test_jobs_and_runs_share_the_tokens_limit(shop):
    token = shop.mint("job/ship", "pipeline/embed")
    first, _ = shop.start(token), shop.start(token)
    for path in FIRE, "/pipelines/embed/trigger":
        assert shop.api("POST", path, {}, token=token).status == 429
    shop.call("POST", f"/jobs/{first}/cancel", {}, token=token)
    shop.start(token)


@pytest.mark.limits(RUNS_PER_NARROW_TOKEN=1)
@pytest.mark.parametrize("how", ["retry", "retry?latest=true", "edit"])
def test_the_token_follows_the_retries_of_its_job(shop, how):
    old, stranger = shop.start(shop.site), shop.mint("job/ship")
    shop.call("POST", f"/jobs/{old}/cancel", {})
    shop.start(shop.site)  # the token's limit doesn't hold up your retry
    for _ in range(2):
        if how == "edit":
            new = shop.call("POST", f"/jobs?retry_of={old}", STEP | {"name": "ship"})["id"]
        else:
            new = shop.call("POST", f"/jobs/{old}/{how}", {})["id"]
        for path in f"/jobs/{old}", f"/jobs/{old}/outcome":
            assert shop.call("GET", path, token=shop.site)["retried_by"] == new
        assert HIDDEN not in str(shop.call("GET", f"/jobs/{new}", token=shop.site))
        assert shop.api("GET", f"/jobs/{new}", token=stranger).status == 404
        shop.call("POST", f"/jobs/{new}/cancel", {}, token=shop.site)
        old = new


@pytest.mark.parametrize(
    "schema",
    [
        {"maxProperties": 1},
        {"dependentSchemas": {"order": {"properties": {"key": {"maxLength": 1}}}}},
    ],
)
def test_a_refusal_shows_nothing_of_the_saved_input(shop, schema):
    shop.save("ship", input_schema=schema)
    body = {"input": {"order": 7}, "merge_input": True}
    refusal = shop.api("POST", FIRE, body, token=shop.site)
    assert refusal.status == 400 and HIDDEN not in str(refusal.json)
    assert "key" not in refusal.json["detail"]


def test_a_refusal_names_the_callers_own_mistake(shop):
    schema = {"required": ["key"], "properties": {"order": {"type": "string"}}}
    shop.save("ship", input_schema=schema)
    refusal = shop.api("POST", FIRE, {"input": {"order": 3}, "merge_input": True}, token=shop.site)
    assert refusal.json["detail"] == "$.order: 3 is not of type 'string'"


def test_a_repeated_key_names_only_the_tokens_own_job(shop):
    shop.save("ship", idempotency={"key": "daily"})
    first = shop.start(shop.site)
    for token, sees in (shop.site, True), (shop.token, True), (shop.mint("job/ship"), False):
        refusal = shop.api("POST", FIRE, {}, token=token)
        assert (refusal.status, first in str(refusal.json)) == (409, sees)


def test_a_start_keeps_the_saved_keys_without_showing_them(shop):
    shop.save("ship", input={"bucket": HIDDEN})
    answer = shop.call("POST", FIRE, {"input": {"order": 7}}, token=shop.site)
    assert "bucket" not in str(answer) and HIDDEN not in str(answer)
    job = shop.call("GET", f"/jobs/{answer['id']}")
    assert job["spec"]["input"] == {"bucket": HIDDEN, "order": 7}
