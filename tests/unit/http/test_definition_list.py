"""GET /definitions shows saved jobs, schedules, triggers and pipelines as one kind of thing."""

import pytest

from tests.unit.http.facade import facade

STEP = {"type": "command", "cmd": "true"}
CRON = {"cron": "0 2 * * *"}
OPEN = {"auth": {"scheme": "none"}}
INPUTS = {"properties": {"env": {"default": "staging"}, "rows": {"default": 5}}}


@pytest.fixture(scope="module")
def served():
    etl = {"inputs": INPUTS, "schedule": CRON | {"inputs": {"env": "prod"}}}
    waiting = STEP | {"trigger": {"webhook": OPEN | {"path": "signed"}}}
    with facade() as served:
        for path, spec in {
            "/pipelines/both": {"jobs": {"a": STEP, "b": waiting}},
            "/triggers/both": STEP | {"trigger": "manual", "input": {"region": "eu"}},
            "/pipelines/etl": {"jobs": {"a": STEP}, **etl},
            "/triggers/etl-on-push": {"event": "push", "pipeline": "etl"},
            "/triggers/github": {"webhook": OPEN | {"path": "in"}, "emit": "push"},
            "/schedules/backup": STEP | {"trigger": {"every": "2h"}},
        }.items():
            response = served.api("PUT", path, spec | {"name": path.rpartition("/")[2]})
            assert response.status == 200, response.json
        served.api("POST", "/schedules/etl/pause")
        yield served


@pytest.mark.parametrize("limit", [1, 2, 50])
def test_the_pages_have_each_definition_once(served, limit):
    page = served.api("GET", f"/definitions?limit={limit}").json
    items = page["items"]
    while page["next_cursor"]:
        page = served.api("GET", f"/definitions?limit={limit}&cursor={page['next_cursor']}").json
        items += page["items"]
    fields = "name", "kind", "runs", "started_by", "paused"
    assert [tuple(map(item.get, fields)) for item in items] == [
        ("backup", "schedule", "true", "every 2h", False),
        ("both", "pipeline", "2 steps", "manual", False),
        ("both", "trigger", "true", "manual", False),
        ("etl", "pipeline", "1 step", "0 2 * * * (UTC)", True),
        ("etl-on-push", "trigger", "pipeline etl", "event push", False),
        ("github", "trigger", "emits push", "webhook in", False),
    ]
    assert [item["name"] for item in items if item["next_at"]] == ["backup"]


@pytest.mark.parametrize(
    ("path", "kind", "saved"),
    [
        ("both", "pipeline", {}),
        ("both?kind=trigger", "trigger", {"region": "eu"}),
        ("etl?kind=schedule", "pipeline", {"env": "prod", "rows": 5}),
        ("etl-on-push", "trigger", {"env": "staging", "rows": 5}),
        ("github", "trigger", None),
    ],
)
def test_a_definition_has_its_saved_input(served, path, kind, saved):
    found = served.api("GET", f"/definitions/{path}").json
    assert (found["kind"], found["input"]) == (kind, saved)


def test_a_name_must_match_exactly(served):
    assert served.api("GET", "/definitions?name=et").json["items"] == []
    assert served.api("GET", "/definitions/backup?kind=pipeline").status == 404
