"""Each notice of a job supervisor reaches the API, and `jobctl` prints it once."""

from __future__ import annotations

import json

import pytest

from actors.core.notice_codes.attempts import CODES
from tests.docs.pages import ROOT
from tests.integration.node_process import until
from tests.support.jobctl import Laptop

pytestmark = [pytest.mark.shares_node, pytest.mark.sampled]


def script(code):
    return {"type": "js", "module": "m.js", "code": code}


def returning(expression):
    return script(f"export const run = async (ctx) => {expression}")


def function(code, **keys):
    return {"type": "python", "module": "m.py", "function": "run", "code": code, **keys}


LOSSY = returning("[NaN]")
GENERATES = """
import dataclasses, uuid

@dataclasses.dataclass
class Traced:
    def __post_init__(self):
        self.state = uuid.uuid4()

def run() -> Traced:
    return Traced()
"""
JOBS = {
    "broken_registration": script("jobd.register({name: 'broken', function: 'f', events: 'no'})"),
    "discarded_changes": function("def run(): __import__('os').remove('sent')", files=["sent"]),
    "doubtful_registration": script(
        "jobd.register({name: 'doubtful', function: 'f', events: 'jobd:no'}); function f() {}"
    ),
    "entry_not_called": script("function main() {} try { JSON.parse('?'); main() } catch {}"),
    "entry_runs_twice": script("export function main(ctx) {} setTimeout(main, 10)")
    | {"ignore": ["unclear_entry"]},
    "entry_skipped": script("function main() {} if (false) main()"),
    "ignored_fetch_option": returning("fetch('unsent:', {proxy: true}).catch(String)"),
    "ignored_locale": returning("['a', 'B'].sort((a, b) => a.localeCompare(b))"),
    "lossy_json": LOSSY,
    "missing_entry": script("const unused = 1"),
    "nonstandard_call": returning("AbortSignal.timeout('soon').aborted"),
    "regenerated_attribute": function(GENERATES, convert=True),
    "result_not_json": script("function main() { const a = {}; return a.a = a } main()"),
    "rounded_integer": returning("ctx.input") | {"input": 2**60 + 1},
}
# These codes need a container engine, a package index, a pool or another rare setting.
OWN_TESTS = {
    "dependencies_skipped": "integration/python/test_later_installations.py",
    "files_left_in_container": "integration/containers/test_like_docker_cp.py",
    "files_left_in_pool": "unit/pool_runner/test_runner.py",
    "finished_registration": "integration/scripts/test_register.py",
    "hidden_sent_files": "integration/containers/test_directories.py",
    "killed_for_neighbor": "integration/ray_gateway/test_memory.py",
    "memory_not_enforced": "unit/supervisor/test_cgroup.py",
    "not_kept_for_resume": "integration/containers/test_like_docker.py",
    "unpulled_image": "environments/kubernetes/test_twins.py",
    "other_python_version": "integration/python/test_later_installations.py",
    "process_out_of_memory": "integration/supervisor/test_trees.py",
    "project_not_built": "integration/python/test_command_projects.py",
    "ray_driver_holds_gpu": "environments/pools/test_ray.py",
    "repeated_call": "integration/python/test_durable.py",
    "node_branch": "unit/javascript/test_stored_process.py",
    "requirements_conflict": "integration/python/test_later_installations.py",
    "resumed_as_other_user": "integration/containers/test_builds.py",
    "secrets_in_container": "integration/containers/test_full_disk.py",
    "unclear_entry": "unit/javascript/test_stored_entry.py",
    "uncollectable_artifact": "integration/containers/test_recovery.py",
    "undecoded_response": "unit/javascript/test_http.py",
    "unfinished_work": "integration/node/test_scripts.py",
    "unset_fields_become_set": "unit/python/test_conversion.py",
    "uv_settings_ignored": "integration/python/test_later_installations.py",
}


@pytest.fixture
def run(node, tmp_path):
    """Run a spec with `jobctl`, and return its stderr and its job."""

    def run_spec(spec):
        (tmp_path / "sent").write_text("old")
        (tmp_path / "job.json").write_text(json.dumps({"name": "warns"} | spec))
        ran = Laptop(node, tmp_path)("run", "-f", "job.json", code=0)
        return ran.err, node.job(node.call("GET", "/jobs?name=warns&limit=1")["items"][0]["id"])

    return run_spec


def listed(work):
    return [(notice["code"], notice["ignored"]) for notice in work["notices"]]


def test_every_code_has_a_row():
    rows = [*JOBS, *OWN_TESTS]
    wrong = sorted(code for code in {*rows, *CODES} if rows.count(code) != int(code in CODES))
    assert not wrong, (
        f"Each code needs one row in JOBS or OWN_TESTS. Correct {wrong} "
        "in tests/integration/job_types/test_notices.py."
    )
    for code, path in OWN_TESTS.items():
        assert code in (ROOT / "tests" / path).read_text(), path


@pytest.mark.parametrize("code", JOBS)
def test_a_job_has_its_notice_and_jobctl_prints_it_once(node, run, code):
    printed, job = run(JOBS[code])
    if code.endswith("_registration"):
        node.call("DELETE", f"/registrations/{code.removesuffix('_registration')}")
    assert listed(job) == [(code, False)]
    assert job["notices"][0]["remedy"]
    assert printed.count("warning") == printed.count(f"[{code}]") == 1, printed


@pytest.mark.parametrize("code", ["lossy_json"])
def test_ignore_silences_the_log_too(run, code):
    printed, job = run(JOBS[code] | {"ignore": [code]})
    assert listed(job) == [(code, True)]
    assert "warning" not in printed


@pytest.mark.parametrize("flags", [(), ("-f",), ("--tail=1",)])
def test_logs_prints_a_notice_once_even_if_it_skips_that_line(node, run, tmp_path, flags):
    _, job = run(returning("{ AbortSignal.timeout('soon'); console.log('done') }"))
    printed = Laptop(node, tmp_path)("logs", job["id"], *flags, code=0).err
    assert printed.count("[nonstandard_call]") == 1


def test_a_failed_job_keeps_the_notices_of_its_latest_attempt_only(node):
    code = "{ if (ctx.job.attempt === 1) 'a'.localeCompare('B'); AbortSignal.timeout(-1); throw 1 }"
    job = node.ended(node.submit(**returning(code), retry={"max_attempts": 2, "delay": "1ms"}))
    assert (job["attempt"], listed(job)) == (2, [("nonstandard_call", False)])


@pytest.mark.parametrize(("keys", "count"), [({}, 1), ({"map": {"over": [1, 2]}}, 2)])
def test_a_run_has_the_notices_of_a_step_and_of_a_maps_items(node, keys, count):
    node.call("PUT", "/pipelines/lossy", {"name": "lossy", "jobs": {"a": LOSSY | keys}})
    path = f"/runs/{node.call('POST', '/pipelines/lossy/trigger', {})['run_id']}"
    until(lambda: node.call("GET", path)["finished_at"])
    node.call("DELETE", "/pipelines/lossy")
    (notice,) = node.call("GET", path)["notices"]
    assert (notice["code"], notice["count"]) == ("lossy_json", count)


def test_a_broadcast_has_the_notices_of_its_jobs(node):
    made = node.call("POST", "/broadcast", {"name": "lossy", "broadcast": {}, **LOSSY})
    path = f"/broadcast/{made['group_id']}"
    until(lambda: node.call("GET", path)["ended_at"])
    assert listed(node.call("GET", path)) == [("lossy_json", False)]


def test_ignore_keeps_a_script_out_of_its_branch_for_node(run):
    code = "const run = () => typeof process === 'undefined' || require('os')"
    assert run({"type": "js", "code": code, "ignore": ["node_branch"]})[1]["state"] == "succeeded"
