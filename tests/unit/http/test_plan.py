"""POST /jobs/plan: a dry run."""

from __future__ import annotations

from tests.unit.http.facade import Facade

YAML = {"Content-Type": "application/yaml"}


def test_plan_is_the_normal_form_and_the_outlook_and_no_job(served: Facade) -> None:
    reader = served.do(served.node.mint, "read")
    text = b"name: j\ntype: command\nshell: 'echo hi'\ntimeout: 1m\n"
    plan = served.api("POST", "/jobs/plan", text, headers=YAML, token=reader).json
    assert plan["spec"] == {
        "name": "j",
        "type": "command",
        "argv": ["/bin/sh", "-ec", "echo hi", "jobd-script"],
        "timeout_ms": 60_000,
    }
    assert (plan["state"], plan["fits"]) == ("pending", True)
    assert served.api("GET", "/jobs").json["items"] == []
    made = served.api("POST", "/jobs", text, headers=YAML).json["id"]
    assert served.api("GET", f"/jobs/{made}").json["spec"] == plan["spec"]


def test_plan_says_why_nothing_fits(served: Facade) -> None:
    spec = {"name": "j", "type": "container", "image": "alpine"}
    plan = served.api("POST", "/jobs/plan", spec).json
    assert not plan["fits"]
    assert [reason["code"] for reason in plan["reasons"]] == ["executor"]
    assert plan["nodes"][0]["reasons"][0]["permanent"] is True
    later = {"name": "j", "type": "command", "cmd": "true", "trigger": {"delay": "1h"}}
    plan = served.api("POST", "/jobs/plan", later).json
    assert (plan["state"], plan["fits"]) == ("scheduled", True)


def test_plan_of_a_wrong_spec_is_every_problem_with_its_place(served: Facade) -> None:
    text = b"name: j\ntype: command\nvolums: []\npriority: 900\n"
    refused = served.api("POST", "/jobs/plan", text, headers=YAML)
    assert refused.status == 422
    assert {3, 4} <= {problem["line"] for problem in refused.json["errors"]}


def test_plan_lists_the_next_times_of_a_cron_trigger(served):
    def local_times(trigger):
        spec = {"name": "j", "type": "command", "cmd": "true", "trigger": trigger}
        cron = served.api("POST", "/jobs/plan", spec).json["cron"]
        return cron and [each["local"][11:] for each in cron["upcoming"]]

    nightly = {"cron": "30 3 * * *", "timezone": "Asia/Tokyo"}
    assert local_times(nightly) == ["03:30:00+09:00"] * 5
    assert len(local_times(nightly | {"max_fires": 2})) == 2
    assert local_times({"delay": "1h"}) is None


def test_a_preview_has_the_numbers_that_the_saved_schedule_will_use(served):
    pipeline = {"name": "nightly", "schedule": "H 1~4 * * *", "jobs": {"ask": {"gate": {}}}}
    cron = served.api("POST", "/pipelines/validate", pipeline).json["cron"]
    served.api("PUT", "/pipelines/nightly", pipeline)
    saved = served.api("GET", "/schedules/nightly/preview").json["items"]
    assert cron["upcoming"] == saved[:5]
    hour, minute = map(int, saved[0]["local"][11:16].split(":"))
    assert cron["expressions"] == [f"{minute} {hour} * * *"]
