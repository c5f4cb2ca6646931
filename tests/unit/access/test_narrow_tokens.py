"""Create narrow tokens, and follow their runs through changes of pipelines and tokens."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from msgspec.structs import replace

from actors.core import dag
from actors.core.dag.narrow import trigger_for
from actors.core.dag.risky_templates import risky_templates
from actors.core.history.history import EndedJob
from actors.core.server.status import server_named
from actors.core.server.waiting import too_late
from actors.core.store.txn import Txn
from actors.errors import Conflict
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.pipeline import MapOver, PipelineSpec, StepSpec
from tests.unit.access.narrow import HIDDEN, INPUTS, STEP, UPGRADE, Shop
from tests.unit.limits.reaching import reach, refused


@pytest.fixture
def shop() -> Iterator[Shop]:
    with closing(Shop()) as node:
        yield node


def id_of(token: str) -> str:
    return token.split("_")[1]


def stored(shop: Shop, key: str):
    return shop.do(shop.node.state.get, key).record


def test_a_narrow_token_has_grants_and_no_scopes(shop):
    listed = shop.call("GET", "/tokens")["items"][-1]
    own = shop.call("GET", "/sessions/self", token=shop.narrow)
    for shown in (listed, own):
        assert (shown["scopes"], shown["only"]) == ([], ["pipeline/embed", "trigger/ollama"])


def test_invalid_grants_are_rejected(shop):
    wrong = ("embed", "run/embed", "pipeline/", "pipeline/*", "pipeline/a/b", "pipeline/a\n", "own")
    bodies = [{}, {"scopes": []}, {"scopes": ["read"], "only": ["pipeline/embed"]}]
    for body in (*bodies, *({"only": [grant]} for grant in wrong)):
        for path in ("/tokens", "/invites"):
            answer = shop.api("POST", path, {"name": "t", **body})
            assert (answer.status, bool(answer.json["remedy"])) == (400, True), body


@pytest.mark.slow
@pytest.mark.limits(TOKEN_GRANTS=2)
def test_too_many_grants(shop):
    full = refused("TOKEN_GRANTS", lambda: shop.mint("pipeline/a", "pipeline/b", "pipeline/c"))
    full.advises("Split")
    assert shop.mint("pipeline/a", "pipeline/b", "pipeline/a")


def test_steps_and_sub_runs_act_as_the_token_that_defined_the_pipeline(shop):
    definer = shop.do(shop.node.mint, "write", "run")
    shop.define("embed", definer, a=STEP, b={"pipeline": "payroll"})
    run = shop.finished_run(shop.narrow)
    sub_run = shop.call("GET", f"/runs/{run['graph'][1]['run']}", token=shop.narrow)
    for each in (run, sub_run):
        job = each["graph"][0]["job"]
        assert each["caller"] == id_of(shop.narrow)
        assert stored(shop, keys.job(job)).principal == id_of(definer)
        assert shop.call("GET", f"/jobs/{job}", token=shop.narrow)["spec"] == {}
        assert HIDDEN in str(shop.call("GET", f"/jobs/{job}")["spec"])
    assert id_of(shop.narrow) in str(shop.call("GET", f"/runs/{run['id']}/why"))


def test_an_ordinary_token_stays_the_principal_of_its_run(shop):
    runner = shop.do(shop.node.mint, "run")
    run = stored(shop, keys.run(shop.trigger(runner)))
    assert (run.principal, run.caller) == (id_of(runner), "")


def test_the_same_spec_takes_over_a_pipeline_only_from_a_revoked_token(shop):
    definer, path = shop.do(shop.node.mint, "write", "run"), "/pipelines/embed"
    shop.define("embed", definer, b=STEP)
    shop.define("embed", b=STEP)
    assert shop.call("GET", path)["updated_by"] == id_of(definer)
    shop.do(shop.node.revoke, definer)
    assert shop.finished_run(shop.narrow)["state"] == "succeeded"
    shop.define("embed", b=STEP)
    assert stored(shop, keys.run(shop.trigger(shop.narrow))).principal == id_of(shop.token)


def test_reruns_and_retries_by_others_are_not_its_own(shop):
    run = shop.finished_run(shop.narrow)
    rerun = shop.call("POST", f"/runs/{run['id']}/rerun", {"from": "start"})["run_id"]
    retry = shop.call("POST", f"/jobs/{run['graph'][0]['job']}/retry")["id"]
    for path in (f"/runs/{rerun}", f"/jobs/{retry}"):
        assert shop.api("GET", path, token=shop.narrow).status == 404


def test_it_cannot_skip_the_cleanup_of_its_run(shop):
    steps = {"jobs": {"a": STEP}, "finally": {"clean": STEP, "bill": {"pipeline": "payroll"}}}
    shop.call("PUT", "/pipelines/embed", {"name": "embed", **steps})
    path = f"/runs/{shop.trigger(shop.narrow)}"
    for _ in range(2):
        shop.pass_time(0)
        shop.call("POST", f"{path}/cancel", token=shop.narrow)
    shop.pass_time(0)
    graph = shop.call("GET", path)["graph"]
    assert [step["state"] for step in graph] == ["cancelled", "running", "running"]


def test_it_cannot_skip_a_step_by_cancelling_its_sub_run(shop):
    check = {"pipeline": "payroll", "continue_on_failure": True}
    shop.define("embed", check=check, publish=STEP | {"needs": "check"})
    run_id = shop.trigger(shop.narrow)
    shop.pass_time(0)
    sub_run = f"/runs/{shop.call('GET', f'/runs/{run_id}')['graph'][0]['run']}"
    assert shop.api("POST", f"{sub_run}/cancel", token=shop.narrow).status == 403
    shop.call("POST", f"/runs/{run_id}/cancel", token=shop.narrow)
    shop.pass_time(0)
    assert shop.call("GET", sub_run, token=shop.narrow)["state"] == "cancelled"


def test_it_does_not_learn_what_a_step_waits_for(shop):
    shop.define("embed", a=STEP | {"placement": {"node": "pc"}})
    run_id = shop.trigger(shop.narrow)
    shop.pass_time(0)
    for token, text in ((shop.token, "queued for node pc"), (shop.narrow, "pending")):
        (step,) = shop.call("GET", f"/runs/{run_id}", token=token)["graph"]
        assert step["detail"] == f"its job is {text}"


@pytest.mark.slow
def test_it_lists_only_the_jobs_of_one_of_its_runs(shop):
    shop.define("embed", each=STEP | {"map": {"over": [1, 2]}})
    run, other = shop.finished_run(shop.narrow), shop.finished_run(shop.token)
    jobs = shop.call("GET", f"/jobs?run={run['id']}", token=shop.narrow)["items"]
    assert sorted(job["step"] for job in jobs) == ["each/0", "each/1"]
    for query in ("", "?run=", "?name=each", f"?run={run['id']}&run={other['id']}"):
        assert shop.api("GET", f"/jobs{query}", token=shop.narrow).status >= 400, query


@pytest.mark.slow
def test_its_runs_stay_its_own_in_the_history(shop):
    run, other = shop.finished_run(shop.narrow), shop.mint("pipeline/embed")
    job, state, past = run["graph"][0]["job"], shop.node.state, shop.node.past
    past.runs[run["id"]] = shop.do(dag.summary_of, state, run["id"])
    records = stored(shop, keys.job(job)), stored(shop, keys.spec(job))
    past.jobs[job] = EndedJob(job, 1, *records, None, None)
    shop.pass_time(15 * 86_400)
    shop.pass_time(3_600)
    assert shop.stored("run") == shop.stored("job") == []
    for path in (f"/runs/{run['id']}", f"/jobs/{job}", f"/jobs/{job}/logs"):
        answer = shop.api("GET", path, token=shop.narrow)
        assert (answer.status, HIDDEN.encode() in answer.body) == (200, False)
        assert shop.api("GET", path, token=other).status == 404
    for path in (f"/jobs/{job}/exec", f"/jobs/{job}/ports/80"):
        refused = shop.api("GET", path, headers=UPGRADE)
        assert refused.json["detail"] == f"job {job} has ended (succeeded)"


def test_a_grant_follows_the_name_of_a_pipeline(shop):
    run_id = shop.trigger(shop.narrow)
    shop.call("DELETE", "/pipelines/embed")
    shop.define("embeds")
    for method, path in (("GET", "/pipelines/embed"), ("POST", "/pipelines/embed/trigger")):
        answer = shop.api(method, path, token=shop.narrow)
        assert (answer.status, answer.json["detail"]) == (404, "there is no pipeline 'embed'")
    assert shop.call("POST", f"/runs/{run_id}/cancel", token=shop.narrow)["stop_requested"]
    shop.define("embed")
    assert shop.trigger(shop.narrow)
    spec = shop.call("GET", "/pipelines/embed", token=shop.narrow)["spec"]
    assert spec == {"name": "embed", "inputs": INPUTS}


def test_a_call_of_a_missing_app_names_no_other_app(shop):
    answer = shop.api("POST", "/apps/sites/functions/site", {}, token=shop.mint("app/sites"))
    assert (answer.status, answer.json["detail"]) == (404, "there is no app sites")


def test_a_new_token_of_the_same_name_inherits_nothing(shop):
    key = {"headers": {"Idempotency-Key": "order-7"}}
    run_id = shop.trigger(shop.narrow, **key)
    assert shop.trigger(shop.narrow, **key) == run_id
    shop.call("DELETE", f"/tokens/{id_of(shop.narrow)}")
    assert shop.stored("seat") == []
    assert shop.api("GET", f"/runs/{run_id}", token=shop.narrow).status == 401
    again = shop.mint("pipeline/embed")
    assert shop.api("GET", f"/runs/{run_id}", token=again).status == 404
    assert shop.trigger(again, **key) != run_id


def test_the_seats_of_an_expired_token_are_deleted(shop):
    shop.trigger(shop.narrow)
    kept, old = shop.stored("seat"), shop.mint("pipeline/embed")
    shop.trigger(old)
    key = keys.token(id_of(old))
    expired = replace(shop.node.state.get(key).record, expires_ms=1)
    shop.do(shop.node.commit, Txn((), ((key, encode(expired)),)))
    shop.pass_time(31)
    assert shop.stored("seat") == kept


def test_a_narrow_token_is_told_only_the_reasons_that_are_known_to_be_harmless(shop):
    shop.submit(name="ollama", trigger={"serve": {}})
    why = {"reasons": [{"code": "failed", "message": f"attempt 1: {HIDDEN} was not found"}]}
    view = shop.node.state
    refusal = shop.do(lambda: too_late(view, server_named(view, "ollama"), why, ""))
    assert (HIDDEN in refusal.message, HIDDEN in refusal.detail) == (False, True)


def test_the_caller_of_a_late_warm_class_is_told_the_key_of_its_decorator(shop):
    spec = {"type": "python", "code": "class A: ...", "function": "A", "methods": {}}
    shop.call("POST", "/jobs", spec | {"name": "a", "trigger": {"serve": {}}})
    view = shop.node.state
    refusal = shop.do(lambda: too_late(view, server_named(view, "a"), {"reasons": []}, ""))
    assert refusal.remedy.startswith("Try again, or raise `wait` in the class's decorator")


def test_a_missing_grant_is_audited_as_a_denial(shop):
    answer = shop.api("POST", "/pipelines/payroll/trigger", token=shop.narrow)
    assert "limited to pipeline/embed, trigger/ollama" in answer.json["remedy"]
    last = shop.node.audit.records[-1]
    assert (last.decision, last.subject) == ("denied", "/pipelines/payroll/trigger")


@pytest.mark.slow
@pytest.mark.limits(RUNS_PER_NARROW_TOKEN=2)
def test_unfinished_runs_of_one_token(shop):
    shop.define("embed", a={"pipeline": "payroll"})  # sub-runs don't count
    key = {"headers": {"Idempotency-Key": "first"}}
    first = shop.trigger(shop.narrow, **key)
    full = reach("RUNS_PER_NARROW_TOKEN", lambda _: shop.trigger(shop.narrow), after=1)
    assert shop.trigger(shop.narrow, **key) == first
    assert shop.trigger(shop.mint("pipeline/embed"))
    with full.remedy("cancel"):
        shop.call("POST", f"/runs/{first}/cancel", token=shop.narrow)


@pytest.mark.limits(RUNS_PER_NARROW_TOKEN=1)
def test_two_nodes_cannot_both_take_the_last_seat(shop):
    def decide():
        asked = {"inputs": {}, "now_ms": 1, "cause": Cause("request", ""), "trace": ""}
        return trigger_for(shop.node.state, "embed", caller="t", run_id=shop.node.new_id(), **asked)

    first, second = shop.do(decide), shop.do(decide)
    shop.do(shop.node.commit, first)
    with pytest.raises(Conflict):
        shop.do(shop.node.commit, second)


@pytest.mark.slow
def test_a_burst_of_requests_gets_exactly_100_runs(shop):
    def start(_: int) -> int:
        return shop.api("POST", "/pipelines/embed/trigger", token=shop.narrow).status

    with ThreadPoolExecutor(20) as pool:
        assert sorted(pool.map(start, range(105))) == [202] * 100 + [429] * 5


def test_templates_that_choose_code_are_warned_about(shop):
    risky = {"type": "container", "image": "${inputs.text}", "command": ["x"]}
    safe = STEP | {"cmd": "/opt/${run.pipeline}", "environment": {"TEXT": "${inputs.text}"}}
    assert shop.define("payroll", a=risky, b=safe)["warnings"] == []
    (own,) = shop.define("embed", a=STEP | {"cmd": "${inputs.text}"})["warnings"]
    assert own["path"] == "$.jobs.a.cmd"
    (nested,) = shop.define("embed", a={"pipeline": "payroll"})["warnings"]
    assert "step a of the pipeline payroll has a template in `image`" in nested["message"]
    assert len(shop.define("payroll", a=risky, b=safe)["warnings"]) == 1
    made = shop.call("POST", "/tokens", {"name": "t", "only": ["pipeline/embed", "pipeline/embd"]})
    assert made["warnings"] == [
        "there is no pipeline embd; did you mean embed?",
        nested["message"],
    ]


def test_a_grant_for_a_trigger_that_is_not_a_server_is_warned_about(shop):
    for name, trigger in (("ollama", {"serve": {}}), ("orders", {"event": "order:*"})):
        shop.call("POST", "/jobs", STEP | {"name": name, "trigger": trigger})
    made = shop.call("POST", "/tokens", {"name": "t", "only": ["trigger/ollama", "trigger/orders"]})
    assert [each["text"] for each in made["notices"]] == [
        "the trigger orders is not a server, so its grant allows nothing"
    ]


@pytest.mark.parametrize(
    ("job", "key"),
    [
        ({"cmd": "${steps.a.output.tool}"}, "cmd"),
        ({"cmd": "/bin/bash", "args": ["-ec", "echo ${inputs.text}"]}, "args"),
        ({"entrypoint": ["python3", "-c"], "command": ["print(${item})"]}, "command"),
        ({"command": "${inputs.words}"}, "command"),
        ({"environment": "${inputs.all}"}, "environment"),
        ({"volumes": ["${inputs.folder}:/data"]}, "volumes"),
        ({"environment": {"KEY": {"secret": "${inputs.name}"}}}, "environment"),
        ({"registry_auth": "${inputs.name}"}, "registry_auth"),
        ({"network": "${inputs.name}"}, "network"),
        ({"placement": {"node": "${inputs.name}"}}, "placement"),
        ({"artifacts": [{"path": "a", "to": "s3://${inputs.name}/"}]}, "artifacts"),
        ({"cmd": "python3", "args": ["-u", "-c", "${inputs.text}"]}, "args"),
        ({"cmd": "env", "args": ["node", "-e", "f(${inputs.text})"]}, "args"),
        ({"cmd": "bash", "args": ["-o", "pipefail", "${inputs.script}"]}, "args"),
        ({"entrypoint": ["tini"], "command": "echo ${inputs.text}"}, "command"),
        ({"cmd": "python", "args": ["train.py", "-c", "${inputs.config}"]}, "args"),
        ({"code": "f(`${item}`)", "timeout": "${inputs.time}", "input": "${inputs}"}, None),
        ({"cmd": "sh", "args": ["-c", 'echo "$0"', "${inputs.text}"]}, "args"),
        ({"cmd": "timeout", "args": ["60", "${inputs.x}", "hello"]}, "args"),
        ({"cmd": "awk", "args": ["BEGIN{print ${steps.a.output}}"]}, "args"),
        ({"cmd": "ls", "environment": {"LD_PRELOAD": "${inputs.x}"}}, "environment"),
        ({"module": "m", "args": ["${inputs.text}"], "environment": {"A": "${item}"}}, "args"),
    ],
)
def test_which_templates_are_risky(job, key):
    spec = PipelineSpec(name="p", steps=(StepSpec(name="s", job=job),))
    assert [each.path for each in risky_templates(spec)] == ([f"$.jobs.s.{key}"] if key else [])


@pytest.mark.parametrize(
    ("schema", "is_free"),
    [
        *((each, True) for each in (True, {}, {"minimum": 1}, {"type": ["integer", "string"]})),
        *(
            (each, False)
            for each in ({"enum": ["a b"]}, {"const": 1}, {"type": ["number", "null"]})
        ),
        ({"type": "string", "maxLength": 20, "format": "date"}, True),
        ({"anyOf": [{"type": "integer"}, {"const": "all"}]}, False),
        ({"oneOf": [{"type": "integer"}, {"type": "string"}]}, True),
        ({"type": "array", "items": {"type": "integer"}}, False),
        ({"type": "array", "items": {"type": "integer"}, "prefixItems": [{}]}, True),
        ({"pattern": "^a$"}, True),  # which allows any list
        *(
            ({"type": "string", "pattern": each}, False)
            for each in ("^[a-z0-9_.-]{1,20}$", r"^\d{4}-\d\d$", r"^(v1|v2)\.\w+$")
        ),
        *(
            ({"type": "string", "pattern": each}, True)
            for each in ("[a-z]+", "^.*$", "^a|b$", "^[^;]+$", r"^\S+$", "^[.-z]+$", "^[a-z/.]+$")
        ),
    ],
)
def test_an_argument_is_risky_unless_its_schema_rules_out_free_text(schema, is_free):
    inputs = {"properties": {"x": schema, "xs": {"type": "array", "items": schema}}}
    for argument, over in (
        ("${inputs.x}", None),
        ("--n=${inputs.xs[0]}", None),
        ("${item}", MapOver("${inputs.xs}")),
        ("${item}", MapOver(["a b", "${inputs.x}"])),
    ):
        step = StepSpec(name="s", job={"cmd": "cat", "args": [argument]}, map=over)
        assert any(risky_templates(PipelineSpec(name="p", steps=(step,), inputs=inputs))) == is_free
