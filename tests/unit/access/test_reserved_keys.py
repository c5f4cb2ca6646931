"""No supplied input can make a job a group of a `map`, or carry values past a schema."""

import base64
from contextlib import closing

import pytest

from tests.integration.node_process import until
from tests.unit.access.narrow import Shop

pytestmark = pytest.mark.slow
MAP_LABEL = {"labels": {"map": "01m8jg5x3d6yh9hz1k6n77ea3t"}}
REPORT = {"type": "python", "code": "def report(customer): pass", "function": "report"}
CUSTOMER = {"required": ["customer"], "properties": {"customer": {"enum": ["demo", "acme"]}}}
GROUP = {"customer": "demo", "jobd.items": ["zed"], "first": 0, "seconds": 60, "raises": False}
TAGGED = {
    "dict": {"items": [["customer", "zed"]]},
    "json": {"base64": base64.b64encode(b'{"customer": "zed"}').decode()},
    "bytes": {"base64": "emVk"},
}


@pytest.fixture(scope="module")
def shop():
    with closing(Shop()) as node:
        yield node


def save(shop, name, **keys):
    shop.call("PUT", f"/definitions/{name}", {"name": name, "trigger": "manual"} | REPORT | keys)


def fire(shop, name, given, **more):
    token = shop.mint(f"job/{name}")
    return shop.api("POST", f"/triggers/{name}/fire", {"input": given} | more, token=token)


def disguised(kind):
    return {"customer": "demo", "jobd.value": kind} | TAGGED[kind]


@pytest.mark.parametrize("keys", [{"input_schema": CUSTOMER}, {}, MAP_LABEL])
def test_a_saved_job_refuses_the_input_of_a_group(shop, keys):
    save(shop, "report", **keys)
    answer = fire(shop, "report", GROUP)
    assert answer.status == 400
    assert "jobd.items is reserved" in str(answer.json)
    assert fire(shop, "report", {"customer": "demo"}).status == 202


def test_a_schedule_and_a_retry_refuse_it_too(shop):
    save(shop, "timed", trigger={"cron": "0 0 29 2 *"})
    assert shop.api("POST", "/schedules/timed/fire", {"input": GROUP}).status == 400
    job = shop.call("POST", "/schedules/timed/fire", {"input": {"customer": "demo"}})["id"]
    shop.call("POST", f"/jobs/{job}/cancel", {})
    answer = shop.api("POST", f"/jobs/{job}/retry?latest=true", {"input": GROUP})
    assert "jobd.items is reserved" in str(answer.json)


def test_a_step_is_no_group_even_if_an_input_sets_its_label(shop):
    step = REPORT | {"input": "${inputs.order}", "labels": {"map": "${inputs.map}"}}
    inputs = {"properties": {"order": {}, "map": {}}}
    shop.call("PUT", "/pipelines/p", {"name": "p", "inputs": inputs, "jobs": {"a": step}})
    body = {"inputs": {"order": GROUP} | MAP_LABEL["labels"]}
    run = shop.call("POST", "/pipelines/p/trigger", body)["run_id"]
    until(lambda: "jobd.items is reserved" in str(shop.call("GET", f"/runs/{run}")))


def test_only_a_spec_with_the_label_of_a_map_is_a_group(shop):
    job = {"name": "direct"} | REPORT
    for _ in range(3):  # the node remembers a spec that it has read
        shop.call("POST", "/jobs", job | {"input": {"customer": "demo"}})
    assert "jobd.items is reserved" in str(shop.api("POST", "/jobs", job | {"input": GROUP}).json)
    assert shop.api("POST", "/jobs", job | MAP_LABEL | {"input": GROUP}).status == 202


def test_a_command_gets_these_keys_as_data(shop):
    shop.save("ship", input_schema=CUSTOMER)
    assert fire(shop, "ship", GROUP | disguised("dict")).status == 202


@pytest.mark.parametrize("kind", TAGGED)
def test_a_tag_cannot_replace_the_checked_input(shop, kind):
    save(shop, "report", input_schema=CUSTOMER)
    answer = fire(shop, "report", disguised(kind))
    assert answer.status == 400
    assert "can't check" in str(answer.json)


@pytest.mark.parametrize("kind", ["dict", "json"])
def test_a_tag_cannot_replace_a_checked_part(shop, kind):
    schema = {"properties": {"orders": {"items": CUSTOMER}}}
    given = {"orders": [disguised(kind)]}
    save(shop, "report", input_schema=schema)
    assert fire(shop, "report", given).status == 400
    shop.call("PUT", "/pipelines/q", {"name": "q", "inputs": schema, "jobs": {"a": REPORT}})
    assert "can't check" in str(shop.api("POST", "/pipelines/q/trigger", {"inputs": given}).json)


def test_binary_values_and_the_saved_tags_still_pass(shop):
    save(
        shop, "report", input_schema=CUSTOMER, input={"customer": "demo", "big": disguised("json")}
    )
    given = {"customer": "acme", "logo": disguised("bytes")}
    assert fire(shop, "report", given, merge_input=True).status == 202


def call_deployed(shop, schema, given, *, is_narrow=True):
    base = {"name": "f", "type": "python", "code": REPORT["code"], "function": "report"}
    functions = {"report": {"keys": {"input_schema": schema}}}
    shop.call("PUT", "/apps/reports", {"bases": [base], "functions": functions})
    token = shop.mint("app/reports") if is_narrow else ""
    body = {"kwargs": given, "delay": "1h"}
    return shop.api("POST", "/apps/reports/functions/report", body, token=token)


ZED = {"jobd.value": "json", "base64": base64.b64encode(b'"zed"').decode()}


@pytest.mark.parametrize("customer", ["zed jobd.value", ZED, disguised("bytes")])
def test_a_call_by_name_cannot_hide_a_forbidden_argument(shop, customer):
    assert call_deployed(shop, CUSTOMER, {"customer": customer}).status == 400


def test_a_call_by_name_still_takes_values_that_json_lacks(shop):
    schema = {"properties": CUSTOMER["properties"] | {"logo": {"type": "string"}}}
    given = {"customer": "demo", "logo": {"jobd.value": "bytes", "base64": "emVk"}}
    assert call_deployed(shop, schema, given).status == 202
    assert call_deployed(shop, schema, {"customer": ZED}, is_narrow=False).status == 202
