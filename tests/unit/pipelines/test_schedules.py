"""A pipeline with a schedule: one transaction for both, and runs as its fires."""

from __future__ import annotations

from typing import Any

from actors.core import schedule
from actors.core.schedule.moment import rfc3339
from actors.core.store.txn import Txn
from actors.model import keys
from tests.unit.http.facade import Facade

YAML = {"Content-Type": "application/yaml"}
TIMED = b'name: demo\nschedule: "* * * * *"\njobs: {only: {type: command, cmd: a}}\n'


def test_a_pipeline_brings_its_schedule_and_takes_it_along(served: Facade) -> None:
    made = served.api("PUT", "/pipelines/demo", TIMED, headers=YAML)
    assert made.status == 200, made.json
    timed = served.node.state.get(keys.schedule("demo"))
    assert timed is not None
    assert (timed.record.target.kind, timed.record.target.name) == ("pipeline", "demo")
    assert served.api("GET", "/pipelines/demo").json["spec"]["schedule"] == "* * * * *"
    again = served.api("PUT", "/pipelines/demo", TIMED, headers=YAML)
    assert again.json["revision"] == made.json["revision"]
    served.api(
        "PUT", "/pipelines/demo", TIMED.replace(b'schedule: "* * * * *"\n', b""), headers=YAML
    )
    assert served.node.state.get(keys.schedule("demo")) is None
    served.api("PUT", "/pipelines/demo", TIMED, headers=YAML)
    served.api("DELETE", "/pipelines/demo")
    assert served.node.state.get(keys.schedule("demo")) is None


def test_a_fire_is_a_run(served: Facade) -> None:
    served.api("PUT", "/pipelines/demo", TIMED, headers=YAML)
    node = served.node
    node.clock.time_ms += 61_000
    view, now_ms = node.state, node.clock.time_ms
    txn = schedule.due(view, keys.schedule("demo"), now_ms=now_ms)
    assert isinstance(txn, Txn)
    served.do(node.commit, txn)
    (run,) = served.api("GET", "/runs").json["items"]
    assert run["cause"]["kind"] == "schedule"
    assert run["cause"]["id"].startswith("demo@")


def test_a_pipeline_brings_its_trigger_and_takes_it_along(served: Facade) -> None:
    started = TIMED.replace(b'schedule: "* * * * *"', b'trigger: {event: "order:*"}')
    made = served.api("PUT", "/pipelines/demo", started, headers=YAML)
    assert made.status == 200, made.json
    held = served.node.state.get(keys.trigger("demo"))
    assert held is not None
    assert (held.record.target.kind, held.record.target.name) == ("pipeline", "demo")
    again = served.api("PUT", "/pipelines/demo", started, headers=YAML)
    assert again.json["revision"] == made.json["revision"]
    timed = started.replace(b'{event: "order:*"}', b"{every: 5m}")
    served.api("PUT", "/pipelines/demo", timed, headers=YAML)
    assert served.node.state.get(keys.trigger("demo")) is None
    assert served.node.state.get(keys.schedule("demo")) is not None
    served.api("PUT", "/pipelines/demo", started, headers=YAML)
    assert served.node.state.get(keys.schedule("demo")) is None
    served.api("DELETE", "/pipelines/demo")
    assert served.node.state.get(keys.trigger("demo")) is None


def test_a_pipeline_runs_once_at_a_moment_or_after_a_delay(served: Facade) -> None:
    node, key = served.node, keys.schedule("demo")

    def apply(trigger: str) -> Any:
        text = TIMED.replace(b'schedule: "* * * * *"', f"trigger: {trigger}".encode())
        return served.api("PUT", "/pipelines/demo", text, headers=YAML).json

    def fired() -> int:
        txn = schedule.due(node.state, key, now_ms=node.clock.time_ms)
        if isinstance(txn, Txn):
            served.do(node.commit, txn)
        return len(served.api("GET", "/runs").json["items"])

    made = apply("{delay: 5m}")
    node.clock.time_ms += 200_000
    assert apply("{delay: 5m}")["revision"] == made["revision"]  # it goes on to wait
    assert fired() == 0
    node.clock.time_ms += 100_000
    assert (fired(), fired()) == (1, 1)
    apply("{delay: 5m}")
    assert served.api("GET", "/schedules/demo").json["state"] == "finished"
    at = rfc3339(node.clock.time_ms // 1000 * 1000 + 60_000)
    apply(f'{{at: "{at}"}}')
    (listed,) = served.api("GET", "/schedules").json["items"]
    assert [listed[key][:19] for key in ("at", "next_at")] == [at[:19], at[:19]]
    node.clock.time_ms += 61_000
    assert (fired(), fired()) == (2, 2)
    (warning,) = apply(f'{{at: "{at}"}}')["warnings"]
    assert warning["code"] == "past_time"


def test_the_name_of_a_jobs_schedule_is_taken(served: Facade) -> None:
    job = b'name: demo\ntype: command\ncmd: a\ntrigger: {cron: "* * * * *"}\n'
    assert served.api("PUT", "/schedules/demo", job, headers=YAML).status == 200
    refused = served.api("PUT", "/pipelines/demo", TIMED, headers=YAML)
    assert (refused.status, refused.json["detail"]) == (
        409,
        "the schedule demo belongs to job demo",
    )


def test_a_wrong_schedule_is_told_with_its_place(served: Facade) -> None:
    wrong = TIMED.replace(b'"* * * * *"', b'"* * 31 2 *"')
    answer = served.api("PUT", "/pipelines/demo", wrong, headers=YAML)
    assert answer.status == 422
    assert answer.json["errors"][0]["line"] == 2


def test_a_schedule_gives_its_runs_checked_inputs(served: Facade) -> None:
    text = TIMED.replace(b'"* * * * *"', b'{cron: "* * * * *", inputs: {python: 3.10}}')
    assert served.api("PUT", "/pipelines/demo", text, headers=YAML).status == 200
    text += b"inputs: {properties: {python: {type: string}}, required: [python]}\n"
    assert served.api("PUT", "/pipelines/demo", text, headers=YAML).json["warnings"] == []
    wrong = served.api("PUT", "/pipelines/demo", text.replace(b"python", b"pyton", 1), headers=YAML)
    assert "did you mean python" in str(wrong.json)
    node = served.node
    node.clock.time_ms += 61_000
    served.do(
        node.commit, schedule.due(node.state, keys.schedule("demo"), now_ms=node.clock.time_ms)
    )
    assert [run.record.inputs for _, run in node.state.scan(keys.RUNS)] == [{"python": "3.10"}]
