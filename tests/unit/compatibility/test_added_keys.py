"""Work that was saved with earlier defaults keeps its meaning, until you ask for new ones."""

import re

import pytest
import yaml
from msgspec.structs import replace

from actors.core import dag
from actors.core.attention.earlier_defaults import NAMED, added_keys, earlier_defaults_item
from actors.core.job.apps.deployed import find_function
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.spec import job_from_mapping
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.added_keys import DEFAULTS_SCHEMA, codes_in, pipeline_with_added_keys
from actors.model.app import AppCall
from actors.model.codec import decode, encode
from actors.model.job_defaults import with_earlier_defaults, with_new_defaults
from actors.model.job_files import Artifacts, FileSource
from actors.model.pipeline import Pipeline, PipelineSpec, StepSpec
from actors.model.spec import JobSpec
from tests.support.tables import table
from tests.unit.cli.conftest import jobctl, served
from tests.unit.deploys.shop import Shop, schedule
from tests.unit.http.jobs import forget
from tests.unit.rules.work import set_level, settle

__all__ = ["jobctl", "served"]

BEFORE = DEFAULTS_SCHEMA - 1
OF_COMMANDS = ("process_out_of_memory", "truncated_output", "unfinished_work")
OF_SCRIPTS = (
    "ignored_locale",
    "undecoded_response",
    "records_removed",
    "replaced_work",
    "node_branch",
)
OF_CALLS = ("process_out_of_memory", "unfinished_work")
OPTIONAL = [*OF_COMMANDS, "unmatched_artifacts"]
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
        ({}, (*OF_COMMANDS, "umask")),
        ({"umask": 0o027, "has_own_umask": True, "ignore": OF_COMMANDS}, ()),
        ({"argv": ("/bin/sh", "-c", "a | b")}, (*OF_COMMANDS, "umask", "shell")),
        ({"argv": ("/bin/sh", "-c", "#!/bin/sh\na | b")}, (*OF_COMMANDS, "umask")),
        ({"artifacts": Artifacts(("out",))}, (*OPTIONAL, "umask")),
        (CALL, ("discarded_changes", *OF_CALLS, "umask")),
        (CALL | {"files": ()}, (*OF_CALLS, "umask")),
        (CALL | {"backend": {}}, (*OF_COMMANDS, "umask")),
        (CALL | {"type": "js"}, OF_SCRIPTS),
        ({"type": "js", "backend": {"code": "1"}}, ()),
        ({"type": "js", "input_schema": {}}, ("unclear_entry", *OF_SCRIPTS, "malformed_date")),
        ({"type": "js", "backend": {"code": "function run() {}"}}, ()),
        ({"type": "js", "backend": {"code": "function run() {} use(run)"}}, ("unclear_entry",)),
        ({"type": "js", "backend": {"code": "jobd.register(a)"}}, ("replaced_work",)),
        ({"type": "js", "backend": {"code": "typeof process"}}, ("node_branch",)),
        ({"type": "wasm"}, ("truncated_output",)),
        ({"type": "container"}, OF_COMMANDS[:2]),
    ],
)
def test_only_work_that_a_new_default_could_change_gets_keys(fields, added):
    spec = JobSpec(**{"name": "n", "type": "command"} | fields)
    stored = encode(spec)
    assert (stored[0] == DEFAULTS_SCHEMA) == bool(added)
    assert decode("spec", stored) == spec

    earlier = decode("spec", bytes([BEFORE]) + stored[1:])
    assert earlier == replace(spec, ignore=(*spec.ignore, *codes_in(added)), added=added)
    assert encode(earlier)[0] <= BEFORE and decode("spec", encode(earlier)) == earlier
    assert encode(replace(spec, added=added)) == encode(earlier), "0.9.0 must still warn"


@pytest.mark.parametrize(
    ("written", "line", "umask"),
    [
        ({"shell": "a | b"}, ("/bin/sh", "-c", "a | b"), 0o077),
        ({"shell": "a | b", "umask": "022"}, ("/bin/sh", "-c", "a | b"), 0o022),
        ({"cmd": "/bin/sh", "args": ["-c", "a"], "umask": "077"}, ("/bin/sh", "-c", "a"), 0o077),
        ({"shell": "#!/bin/sh\na"}, ("/bin/sh", "-c", "#!/bin/sh\na"), 0o077),
        ({"type": "container", "image": "a", "command": "a"}, ("/bin/sh", "-c", "a"), 0o077),
    ],
)
def test_new_defaults_take_away_only_the_keys_that_nobody_chose(written, line, umask):
    new = job_from_mapping({"name": "n"} | written, now_ms=0)
    earlier = decode("spec", encode(with_earlier_defaults(new)))
    assert (earlier.command_line, earlier.umask) == (line, umask)
    assert with_earlier_defaults(earlier) == earlier
    assert with_new_defaults(earlier) == new


@pytest.mark.parametrize(
    ("fields", "added"),
    [
        ({"umask": 0o022}, ("shell",)),
        ({"source": "shell: a\numask: '077'"}, ("shell",)),
        ({"source": "cmd: /bin/sh\nargs: [-c, a]"}, ("umask",)),
    ],
)
def test_a_choice_that_a_release_has_stored_outlasts_new_defaults(fields, added):
    spec = JobSpec(name="n", type="command", argv=("/bin/sh", "-c", "a"), **fields)
    earlier = decode("spec", bytes([BEFORE]) + encode(spec)[1:])
    assert earlier.added == (*OF_COMMANDS, *added)


@pytest.mark.parametrize("kind", ["trigger", "pipeline"])
def test_a_saved_script_keeps_its_shell_and_its_umask(served, jobctl, kind):
    def started():
        jobctl("start", "n", code=0)
        spec = served.api("GET", f"/jobs/{newest_job(served)}").json["spec"]
        return spec["argv"][1:3], spec.get("umask")

    job = {"type": "command", "cmd": None, "shell": "a | b"}
    edits = {"jobs": {"a": job}} if kind == "pipeline" else job
    set_level(served, BEFORE)
    save(served, kind, **edits)
    set_level(served, DEFAULTS_SCHEMA)
    assert save(served, kind, **edits)["result"] == "unchanged"
    assert started() == (["-c", "a | b"], 0o077)
    text = yaml.safe_load(served.api("GET", f"/{kind}s/n/source").json["source"])
    shown = text["jobs"]["a"] if kind == "pipeline" else text
    assert (shown["shell"], shown["umask"]) == ("#!/bin/sh\na | b", "077")
    jobctl("new-defaults", "n", code=0)
    assert started() == (["-ec", "a | b"], None)


def test_a_saved_pipeline_goes_on_after_a_skipped_step(served, jobctl):
    def state_of_b():
        jobctl("start", "n", code=0)
        served.do(settle, served.node)
        run = served.api("GET", "/runs").json["items"][0]["id"]
        steps = served.api("GET", f"/runs/{run}").json["graph"]
        return next(step["state"] for step in steps if step["name"] == "b")

    jobs = {"a": JOB | {"if": "run.id == 'other'"}, "b": JOB | {"needs": ["a"]}}
    set_level(served, BEFORE)
    save(served, "pipeline", jobs=jobs)
    set_level(served, DEFAULTS_SCHEMA)
    assert save(served, "pipeline", jobs=jobs)["result"] == "unchanged"
    assert state_of_b() == "running"
    assert "a.skipped" in served.api("GET", "/pipelines/n/source").json["source"]
    jobctl("new-defaults", "n", code=0)
    assert state_of_b() == "omitted"


def test_status_names_the_work_that_would_now_be_refused(served):
    set_level(served, BEFORE)
    save(served, "pipeline")
    step = StepSpec(name="a", job={"type": "command", "cmd": "ssh", "args": ["pc", "${inputs.a}"]})
    spec = PipelineSpec(name="old", steps=(step,), inputs={"properties": {"a": {}}})
    digest, ops = dag.define(spec, keeps_defaults=True)
    head = (keys.pipeline("old"), encode(Pipeline(definition=digest, steps=1, updated_ms=0)))
    served.do(served.node.commit, Txn((), (*ops, head)))
    set_level(served, DEFAULTS_SCHEMA)
    (detail,) = listed(served)
    assert "pipeline/n, pipeline/old." in detail and "refuse to save pipeline/old;" in detail


def save_mistake(served, spec):
    """Store the schedule `n` with a variable that only earlier releases have accepted."""
    served.api("POST", "/jobs", spec | {"name": "n", "trigger": {"cron": "@daily"}})
    key = keys.template("n")
    mistaken = replace(served.node.state.get(key).record, environment={"DAY": "$JOBD_DATE"})
    served.do(served.node.commit, Txn((), ((key, encode(mistaken)),)))


def test_status_checks_every_definition(served):
    set_level(served, BEFORE)
    for number in range(NAMED):
        served.api("POST", "/jobs", DEFINITIONS["schedule"] | {"name": f"a{number}"})
    save_mistake(served, JOB)
    set_level(served, DEFAULTS_SCHEMA)
    (detail,) = listed(served)
    assert "and 1 more" in detail and "refuse to save schedule/n;" in detail
    save(served, "schedule", "&adopt=true")
    assert "refuse" not in listed(served)[0]


def test_status_checks_only_earlier_work_and_each_edit_of_it(served):
    set_level(served, DEFAULTS_SCHEMA)
    save_mistake(served, JOB)
    assert not listed(served)
    set_level(served, DEFAULTS_SCHEMA)
    assert "refuse to save schedule/n;" in listed(served)[0]
    mended = served.api("PUT", "/schedules/n", JOB | {"name": "n", "trigger": {"cron": "@daily"}})
    assert mended.status == 200
    set_level(served, DEFAULTS_SCHEMA)
    assert not listed(served)


def test_status_names_refused_work_that_has_no_added_keys(served):
    set_level(served, BEFORE)
    save_mistake(served, {"type": "js", "code": "1"})
    set_level(served, DEFAULTS_SCHEMA)
    assert listed(served)[0].startswith("JobD would now refuse to save schedule/n;")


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
    own = JOB | {"umask": "022"}
    save(served, kind, ignore=OPTIONAL, **({"jobs": {"a": own}} if kind == "pipeline" else own))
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
        own = shop.get(keys.template("shop-own")).ignore
        assert set(called) <= set(own) == set(codes_in(added_keys(shop.state, "app/shop")))
        assert bool(called) == bool(own)
        assert added_keys(shop.state, "schedule/shop-own") == ()  # the app stands for it
        return list(own)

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
    assert of_app.endswith("when a part of it fails, deploy each app again")
    many = earlier_defaults_item({f"trigger/{n:02}": codes for n in range(21)}).detail
    assert "trigger/19 and 1 more." in many and many.endswith(" trigger/19`")


JS = {"type": "js", "code": "export function run() {}"}
SCRIPT = {"type": "python", "code": "def run(): pass"}


@table(
    {
        "a function": (SCRIPT | {"function": "run"}, ("discarded_changes", *OF_CALLS, "umask")),
        "a script": (SCRIPT, (*OF_COMMANDS, "umask")),
        "a command with artifacts": (JOB, (*OPTIONAL, "umask")),
        "keys of its own": (JOB | {"ignore": OPTIONAL, "umask": "022"}, ()),
        "a container's script": (
            {"type": "container", "image": "a", "command": "ls"},
            (*OF_COMMANDS[:2], "shell"),
        ),
        "a template": (JS | {"input": "${run.id}"}, ("empty_output", "missing_value")),
        "a condition": (
            JS | {"if": "run.id == 'a'"},
            ("empty_output", "mismatched_types", "missing_value"),
        ),
        "a locale": (JS | {"code": "new Date().toLocaleString('de')"}, ("ignored_locale",)),
        "a request": (JS | {"code": "jobd.http.fetch('a')"}, ("undecoded_response",)),
        "nothing new": (JS, ()),
    }
)
def test_a_pipeline_gets_only_the_keys_that_its_steps_need(step, added):
    pipeline = pipeline_from_mapping({"name": "p", "jobs": {"a": step}}, now_ms=0)
    assert pipeline_with_added_keys(pipeline.spec).added == tuple(sorted(added))
