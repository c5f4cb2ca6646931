"""For `apply`, a name is one thing: an edit of the files replaces it, whatever its trigger."""

from __future__ import annotations

import json

import pytest

from actors import limits
from tests.unit.cli.applied_folder import AT, CRON, EVENT, LATER, Folder, job, pipeline, webhook

pytestmark = pytest.mark.slow


@pytest.fixture
def folder(served, jobctl, tmp_path):
    return Folder(served, jobctl, tmp_path)


@pytest.mark.parametrize("trigger", [CRON, EVENT])
def test_a_job_whose_trigger_is_removed_becomes_manual(folder, trigger):
    folder.apply(a=job("a", trigger))
    folder.write(a=job("a"))
    assert "+  manual: true" in folder.jobctl("diff", "-f", str(folder.path), code=1).text
    assert "trigger: manual" in folder.apply().err
    again = folder.apply()
    assert "trigger: manual" in again.err
    assert (folder.results(again), folder.there(), folder.jobs()) == (
        ["unchanged"],
        {"trigger/a"},
        [],
    )
    assert folder.apply(a=job("a", "manual")).err == ""


def test_a_plain_job_names_the_definition_that_other_files_made(folder):
    folder.apply("--set", "other", a=job("a", CRON))
    ran = folder.apply("--set", "mine", a=job("a"))
    assert "schedule/a stays as it is" in ran.err
    assert (folder.there(), len(folder.jobs())) == ({"schedule/a"}, 1)


@pytest.mark.parametrize("first", [AT, {"delay": "100d"}])
def test_an_edit_replaces_a_job_that_waits(folder, first):
    for trigger in (first, LATER, first, LATER, first):
        ran = folder.apply(a=job("a", trigger))
        assert (folder.results(ran), len(folder.jobs("scheduled"))) == (["created"], 1)
        assert folder.results(folder.apply()) == ["unchanged"]
    assert "this replaces job" in ran.err
    folder.served.node.clock.time_ms += limits.IDEMPOTENCY_TTL_S * 1000
    assert (folder.results(folder.apply()), len(folder.jobs("scheduled"))) == (["unchanged"], 1)


def test_a_job_that_you_cancelled_stays_cancelled(folder):
    folder.apply(a=job("a", AT))
    folder.jobctl("job", "cancel", folder.jobs()[0], code=0)
    assert (folder.results(folder.apply()), folder.jobs("scheduled")) == (["unchanged"], [])


def test_a_rejected_edit_replaces_nothing(folder):
    folder.apply(a=job("a", AT), b=job("b", CRON))
    needs = {"environment": {"A": {"secret": "none"}}}
    folder.apply(a=job("a", LATER) | needs, b=job("b", EVENT) | needs, code=78)
    assert (len(folder.jobs("scheduled")), folder.there()) == (1, {"schedule/b"})


def test_namesakes_in_the_files_stay(folder):
    hook = {"name": "a", "on": "x", "pipeline": "a"}
    specs = {"a": job("a", AT), "b": job("a", LATER), "c": pipeline("a"), "d": hook}
    folder.apply(**specs, e=job("a", CRON))
    assert folder.apply().err == ""
    assert len(folder.jobs("scheduled")) == 2
    assert "schedule/a is no longer in the files" in folder.apply(e=None).err
    assert folder.there() == {"schedule/a", "pipeline/a", "hook/a"}


def test_a_token_that_only_runs_jobs_cannot_prune(folder, served, monkeypatch):
    monkeypatch.setenv("JOBD_TOKEN", served.do(served.node.mint, "run"))
    assert folder.results(folder.apply(a=job("a"), b=job("b", AT))) == ["created", "created"]
    folder.apply("--prune", code=77)


def _register(folder, name, *flags):
    """Apply a script, and play its job, which registers a function under a name."""
    served, code = folder.served, f"function tick() {{}} // registers {name}"
    ran = folder.apply(*flags, a={"name": "a", "type": "js", "code": code})
    (item,) = json.loads(ran.out)["items"]
    if item["result"] == "created":
        body = {"job": item["id"], "function": "tick", "cron": "@daily"}
        assert served.api("PUT", f"/registrations/{name}", body).status == 200
        served.do(served.node.run, item["id"])
    return ran


def test_registrations_follow_the_files(folder, monkeypatch):
    monkeypatch.setattr("jobd.cli.apply.leftovers._REGISTERING_S", 0)
    _register(folder, "old")
    assert "earlier registrations stay" in _register(folder, "new", "--prune", "--yes").err
    assert "schedule/old is no longer in the files" in folder.apply().err
    assert folder.results(_register(folder, "old")) == ["created"], "the revert runs"
    assert folder.results(folder.apply("--prune", "--yes")) == ["unchanged", "deleted"]
    assert folder.there() == {"schedule/old"}
    folder.apply("--prune", "--yes", a=None, b=job("b", CRON))
    assert folder.there() == {"schedule/b"}


@pytest.mark.parametrize("named", [(), ("--set", "web")])
def test_one_file_stays_in_its_set_and_prunes_no_other(folder, named):
    folder.apply(*named, a=job("a", CRON), b=job("b", CRON))
    assert folder.apply(only="a", a=job("a", {"every": "2h"})).err == ""
    folder.apply(*named, "--prune", "--yes", only="a", a=job("c", CRON))
    assert folder.there() == {"schedule/b", "schedule/c"}
    folder.apply(only="a", a=job("c", EVENT))
    assert folder.there() == {"schedule/b", "trigger/c"}
    folder.apply(*named, "--prune", "--yes", a=None)
    assert folder.there() == {"schedule/b"}


def test_a_file_belongs_to_its_folder(folder):
    folder.apply(only="a", a=job("a", CRON))
    assert folder.apply("--prune", "--yes", only="b", a=None, b=job("b", CRON)).err == ""
    folder.apply("--prune", "--yes")
    assert folder.there() == {"schedule/b"}


def test_what_the_files_no_longer_contain_is_named_and_kept(folder):
    folder.apply(a=job("a", CRON), w=job("w", AT))
    (waiting,) = folder.jobs()
    folder.write(a=job("b", CRON), w=None)
    diff = folder.jobctl("diff", "-f", str(folder.path), code=1)
    for err in (diff.err, folder.apply().err):
        assert "schedule/a is no longer in the files" in err
        assert f"job/{waiting} is no longer in the files" in err
    folder.jobctl("diff", "-f", str(folder.path), code=0)
    assert (folder.there(), folder.jobs("scheduled")) == ({"schedule/a", "schedule/b"}, [waiting])


def test_a_renamed_webhook_gets_its_path_only_with_prune(folder):
    folder.apply(a=job("a", webhook("orders")))
    assert "trigger/a is no longer" in folder.apply(a=job("b", webhook("orders")), code=76).err
    folder.apply("--prune", code=64)
    assert folder.there() == {"trigger/a"}
    folder.apply("--prune", "--yes")
    assert folder.there() == {"trigger/b"}


def test_a_definition_that_apply_did_not_create_is_not_replaced(folder):
    assert folder.served.api("POST", "/jobs", job("a", CRON)).status == 201
    folder.apply(a=job("a", CRON))
    folder.apply("--prune", "--yes", a=job("a", EVENT), code=76)
    assert folder.there() == {"schedule/a"}


def test_a_pipeline_keeps_the_trigger_that_it_took_over(folder):
    folder.apply(a=pipeline("a"), b={"name": "a", "event": "x", "pipeline": "a"})
    folder.apply("--prune", "--yes", a=pipeline("a", EVENT), b=None)
    assert folder.there() == {"pipeline/a", "trigger/a"}


def test_the_marks_of_earlier_releases_still_count(folder, served):
    folder.apply(a=job("a", CRON), b=job("b", CRON), c=job("c", CRON))
    for item in served.api("GET", "/kv/applied").json["items"]:
        created_at = served.api("GET", path := f"/kv/applied/{item['key']}").body.split()[0]
        served.api("PUT", path, created_at, headers={"Content-Type": "application/octet-stream"})
    ran = folder.apply("--prune", "--yes", only="a")
    assert (folder.results(ran), ran.err) == (["unchanged"], "")
    folder.apply("--prune", "--yes", b=job("b"), c=None)
    assert (folder.there(), folder.jobs()) == ({"schedule/a", "trigger/b"}, [])


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"code": "export function handler() {} // run it"}, "export `handler`, but no"),
        ({"code": "function go() {}\nexport const a = go", "function": "go"}, "no function `go`"),
        ({"module": "stored.js"}, "export `handler`, but no"),
        ({"type": "python", "module": "none.py"}, "there is no file none.py"),
        ({"type": "python", "code": "def f(:"}, "can't read the job's code"),
        ({"type": "python", "code": "def f(): ...", "function": "g"}, "no function `g`"),
        ({"code": "export const a = 1\nfunction run() {}\nexport { run }"}, ""),
        ({"code": "console.log(1)"}, ""),
        ({"module": "stored.js", "function": "handler"}, ""),
    ],
)
def test_apply_warns_about_code_that_would_fail_at_its_first_run(folder, keys, expected):
    folder.served.api("PUT", "/modules/stored.js", {"code": "export const handler = () => 1"})
    specs = {"a": CRON, "b": EVENT}
    err = folder.apply(
        **{n: {"name": n, "type": "js", "trigger": specs[n]} | keys for n in specs}
    ).err
    warnings = [line for line in err.splitlines() if "no node can run" not in line]
    assert [expected in line for line in warnings] == ([True, True] if expected else [])


def test_code_that_does_not_compile_replaces_nothing(folder):
    working = {"name": "a", "type": "js", "trigger": CRON, "code": "1"}
    broken = working | {"code": "bad"}
    folder.apply(a=working)
    for trigger in CRON, EVENT:
        refused = folder.apply("--prune", "--yes", a=broken | {"trigger": trigger}, code=None)
        assert refused.code and "SyntaxError: bad" in refused.err
    for method, path in ("POST", "/jobs"), ("PUT", "/schedules/a"):
        assert b"invalid_spec" in folder.served.api(method, path, broken).body
    assert folder.results(folder.apply(a=working)) == ["unchanged"]


@pytest.mark.parametrize(("first", "then"), [(CRON, EVENT), (EVENT, CRON), ("manual", CRON)])
def test_a_pause_outlasts_a_change_of_the_trigger(folder, first, then):
    folder.apply(a=job("a", first))
    folder.jobctl("trigger", "pause", "a", code=0)
    assert "is paused too" in folder.apply(a=job("a", then)).err
    (id_,) = folder.there()
    assert "paused" in folder.jobctl(id_.partition("/")[0], "list").text
    folder.apply(a=job("a", CRON))
    folder.apply(a=job("a", "manual"))
    folder.jobctl("trigger", "run", "a", code=0)  # a saved job has no starts of its own to pause
