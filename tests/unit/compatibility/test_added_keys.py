"""Work that was saved with earlier defaults keeps its meaning, until you ask for new ones."""

import re

import pytest
import yaml
from msgspec.structs import replace

from actors.core.attention.earlier_defaults import added_codes, earlier_defaults_item
from actors.core.job.apps.deployed import find_function
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.model import keys
from actors.model.added_keys import DEFAULTS_SCHEMA, missing_codes
from actors.model.app import AppCall
from actors.model.codec import decode, encode
from actors.model.job_files import Artifacts, FileSource
from actors.model.spec import JobSpec
from tests.support.tables import table
from tests.unit.cli.conftest import jobctl, served
from tests.unit.deploys.shop import Shop, schedule
from tests.unit.http.jobs import forget
from tests.unit.rules.work import set_level, settle

__all__ = ["jobctl", "served"]

BEFORE, OPTIONAL = DEFAULTS_SCHEMA - 1, ["unmatched_artifacts"]
JOB = {"type": "command", "cmd": "true", "artifacts": ["out"]}
DEFINITIONS = {
    "trigger": JOB | {"trigger": "manual"},
    "schedule": JOB | {"trigger": {"cron": "0 3 * * *"}},
    "pipeline": {"jobs": {"a": JOB}},
    "hook": {"on": ["order:*"], "job": JOB | {"name": "n"}},
}


def save(served, kind, query="", **edits):
    text = yaml.safe_dump({"name": "n"} | DEFINITIONS[kind] | edits).encode()
    as_yaml = {"Content-Type": "application/yaml"}
    saved = served.api("PUT", f"/definitions/n?file=n.yaml&set=s{query}", text, headers=as_yaml)
    assert saved.status == 200, saved.json
    return saved.json


def ignored_by(served, job_id):
    return served.api("GET", f"/jobs/{job_id}").json["spec"].get("ignore")


def printed(served, path):
    return yaml.safe_load(served.api("GET", f"{path}/source").json["source"]).get("ignore")


def submit(served, **more):
    text = yaml.safe_dump({"name": "n"} | JOB | more).encode()
    as_yaml = {"Content-Type": "application/yaml"}
    return served.api("POST", "/jobs", text, headers=as_yaml).json["id"]


def listed(served):
    items = served.api("GET", "/attention").json["items"]
    return [item["detail"] for item in items if item["kind"] == "definition"]


def newest_job(served):
    served.do(settle, served.node)
    return served.api("GET", "/jobs").json["items"][0]["id"]


CALL = {"type": "python", "backend": {"function": "f"}, "files": (FileSource(set="a"),)}


@pytest.mark.parametrize(
    ("fields", "added"),
    [
        ({}, ()),
        ({"artifacts": Artifacts(("out",))}, ("unmatched_artifacts",)),
        ({"artifacts": Artifacts(("out",)), "ignore": ("unmatched_artifacts",)}, ()),
        (CALL, ("discarded_changes",)),
        (CALL | {"files": (), "artifacts": Artifacts(("a",))}, ("unmatched_artifacts",)),
        (CALL | {"backend": {}}, ()),
        (CALL | {"type": "js"}, ()),
    ],
)
def test_only_work_that_a_new_default_could_fail_gets_keys(fields, added):
    spec = JobSpec(**{"name": "n", "type": "command"} | fields)
    stored = encode(spec)
    assert (stored[0] == DEFAULTS_SCHEMA) == bool(added)
    assert decode("spec", stored) == spec

    earlier = decode("spec", bytes([BEFORE]) + stored[1:])
    assert earlier == replace(spec, ignore=(*spec.ignore, *added), added=added)
    assert encode(earlier)[0] <= BEFORE and encode(earlier)[1:] == stored[1:]


def test_a_job_keeps_its_defaults_in_its_text_its_retry_and_the_history(served, jobctl):
    set_level(served, BEFORE)
    old = submit(served, ignore=["unused_gpu"])
    set_level(served, DEFAULTS_SCHEMA)
    new = submit(served)
    for job_id, expected in ((old, ["unused_gpu", *OPTIONAL]), (new, None)):
        assert ignored_by(served, job_id) == printed(served, f"/jobs/{job_id}") == expected
        served.do(served.node.run, job_id, code=1)
        retried = served.api("POST", f"/jobs/{job_id}/retry", {}).json["id"]
        assert ignored_by(served, retried) == expected

    forget(served, new, kept=True)
    ended = served.node.past.jobs[new]
    served.node.past.jobs[new] = replace(ended, has_added_keys=True)
    assert printed(served, f"/jobs/{new}") is None
    served.node.past.jobs[new] = replace(ended, has_added_keys=False)  # as 0.9.0 has recorded it
    assert printed(served, f"/jobs/{new}") == OPTIONAL


@pytest.mark.parametrize("kind", DEFINITIONS)
def test_a_definition_keeps_its_defaults_until_the_line_in_status(served, jobctl, kind):
    def has_keys():
        if kind == "hook":
            return served.node.state.get(keys.template("hook:n")).record.ignore != ()
        jobctl("start", "n", code=0)
        started = ignored_by(served, newest_job(served))
        assert started == printed(served, f"/{kind}s/n") and started in (OPTIONAL, None)
        return started == OPTIONAL

    set_level(served, BEFORE)
    save(served, kind)
    assert listed(served) == []  # nothing could give it the new defaults yet
    set_level(served, DEFAULTS_SCHEMA)
    assert has_keys()
    assert save(served, kind)["result"] == "unchanged"
    edit = {"on": ["other"]} if kind == "hook" else {"description": "edited"}
    assert save(served, kind, **edit)["result"] == "updated"
    assert has_keys()

    (detail,) = listed(served)
    line = re.search("`jobctl (.*?)`", detail)[1]
    assert line == f"new-defaults {kind}/n"
    for _ in range(2):
        jobctl(*line.split(), code=0)
    assert save(served, kind, **edit)["result"] == "unchanged"
    assert not has_keys() and listed(served) == []


def test_a_definition_keeps_its_defaults_when_its_kind_changes(served):
    set_level(served, BEFORE)
    save(served, "schedule")
    set_level(served, DEFAULTS_SCHEMA)
    save(served, "trigger", "&replace=schedule/n")
    assert printed(served, "/triggers/n") == OPTIONAL


@pytest.mark.parametrize("kind", ["trigger", "pipeline"])
def test_new_work_and_work_with_its_own_key_get_no_keys(served, kind):
    set_level(served, BEFORE)
    save(served, kind, ignore=OPTIONAL)
    set_level(served, DEFAULTS_SCHEMA)
    assert listed(served) == []
    save(served, kind)
    assert printed(served, f"/{kind}s/n") is None


def test_a_run_finishes_with_its_defaults(served, jobctl):
    set_level(served, BEFORE)
    save(served, "pipeline")
    set_level(served, DEFAULTS_SCHEMA)
    jobctl("start", "n", code=0)
    jobctl("new-defaults", "n", code=0)
    assert ignored_by(served, newest_job(served)) == OPTIONAL


def test_a_missing_definition_is_named(served, jobctl):
    assert "there is no hook absent" in jobctl("new-defaults", "hook/absent", code=66).both
    assert (
        "there is no saved job, schedule or pipeline a" in jobctl("new-defaults", "a", code=66).err
    )
    assert "job/a is a job, not a saved job" in jobctl("new-defaults", "job/a", code=66).err


def test_an_app_keeps_its_defaults_until_it_is_deployed_again():
    def ignored():
        called = find_function(shop.state, AppCall("shop", "mail")).template.ignore
        assert called == added_codes(shop.state, "app/shop")
        assert called == shop.get(keys.template("shop-own")).ignore
        assert added_codes(shop.state, "schedule/shop-own") == ()  # the app stands for it
        return list(called)

    own = JOB | {"name": "shop-own", "trigger": schedule("")["trigger"]}
    shop, version = Shop(), {"functions": {"mail": {"artifacts": ["out"]}}, "definitions": [own]}
    shop.set_level(BEFORE)
    shop.deploy("same", **version)
    shop.set_level(DEFAULTS_SCHEMA)
    assert ignored() == OPTIONAL
    shop.deploy("same", **version)
    assert (shop.app.version, ignored()) == (2, [])
    shop.rollback(1)
    assert ignored() == OPTIONAL


def test_the_item_names_the_first_twenty_with_the_remedy_for_each_kind():
    codes = ("discarded_changes",)
    of_app = earlier_defaults_item({"app/a": codes}).detail
    assert of_app.endswith("instead of losing a result, deploy each app again")
    many = earlier_defaults_item({f"trigger/{n:02}": codes for n in range(21)}).detail
    assert "trigger/19 and 1 more." in many and many.endswith(" trigger/19`")


SCRIPT = {"type": "python", "code": "def run(): pass"}


@table(
    {
        "a function": (SCRIPT | {"function": "run"}, ("discarded_changes",)),
        "a script": (SCRIPT, ()),
        "a command with artifacts": (JOB, ("unmatched_artifacts",)),
        "optional artifacts": (JOB | {"ignore": OPTIONAL}, ()),
    }
)
def test_a_pipeline_gets_only_the_keys_that_its_steps_need(step, codes):
    pipeline = pipeline_from_mapping({"name": "p", "jobs": {"a": step}}, now_ms=0)
    assert missing_codes(pipeline.spec) == codes
