"""The shells that are rejected before any tunnel opens, and the spec of an interactive job."""

from __future__ import annotations

import pytest

from actors.core.spec import job_from_mapping
from actors.errors import InvalidSpec
from jobd.api.jobs.written_job import written_job
from tests.unit.cli.pools import BIG, lease
from tests.unit.spec.containers import spec_of

COMMAND = {"name": "a", "type": "command", "cmd": "true"}


@pytest.mark.parametrize("flags", ["-it", "-ti", "-i -t", "-t -i", "--tty", "--interactive -t"])
def test_the_flags_of_docker_change_nothing(jobctl, flags):
    plain = jobctl("job", "exec", "a", "--", "bash", code=66)
    assert jobctl("job", "exec", *flags.split(), "a", "--", "bash") == plain


@pytest.mark.parametrize("command", ["exec {}", "forward {} 80"])
def test_the_error_for_a_job_that_has_ended_leads_to_the_cause(served, jobctl, command):
    job_id = served.api("POST", "/jobs", COMMAND | {"interactive": True}).json["id"]
    served.api("POST", f"/jobs/{job_id}/cancel")
    assert f"`jobctl job why {job_id}`" in jobctl("job", *command.format(job_id).split()).err


def test_other_mistakes_and_the_commands_own_flags_are_rejected(jobctl):
    for line in ("run --nosuch grep -i a", "run -t nosuch -- grep -i a", "job exec --nosuch a ls"):
        code, _, err = jobctl(*line.split())
        assert (code, "-it" in err) == (64, False), err


def test_a_job_that_is_not_running_is_explained(served, jobctl):
    job = served.api("POST", "/jobs", COMMAND).json["id"]
    code, _, err = jobctl("job", "exec", "a", "--", "sh")
    assert (code, f"jobctl job why {job}" in err) == (76, True)
    served.api("POST", f"/jobs/{job}/cancel")
    assert "has ended (cancelled)" in jobctl("job", "exec", "a", "--", "sh").err


@pytest.mark.parametrize("is_interactive", [False, True])
def test_retrying_an_interactive_job_says_how_to_connect(served, jobctl, is_interactive):
    job = served.api("POST", "/jobs", COMMAND | {"interactive": is_interactive}).json["id"]
    served.api("POST", f"/jobs/{job}/cancel")
    code, out, err = jobctl("job", "retry", job)
    assert (code, f"`jobctl job exec {out.decode().strip()}`" in err) == (0, is_interactive)


def test_a_job_in_a_pool_is_out_of_reach(served, jobctl):
    served.node.pools["big"] = BIG
    lease(served, served.node.name)
    job = served.api("POST", "/jobs", COMMAND | {"placement": {"pool": "big"}}).json["id"]
    served.do(served.node.start, job)
    code, _, err = jobctl("job", "exec", "a", "--", "sh")
    assert (code, "runs in the pool big" in err) == (76, True)


@pytest.mark.parametrize(
    ("keys", "path"),
    [
        ({"trigger": {"every": "1m"}}, "trigger"),
        ({"retry": {"max_attempts": 2}}, "retry.max_attempts"),
        ({"tasks": 2}, "tasks"),
        ({"stdin": "input", "input": 1}, "stdin"),
        ({"idle_timeout": "1m"}, "idle_timeout"),
    ],
)
def test_an_interactive_job_rejects_the_settings_that_cannot_work(keys, path):
    with pytest.raises(InvalidSpec) as raised:
        job_from_mapping(COMMAND | {"interactive": True} | keys, now_ms=0)
    (problem,) = raised.value.problems
    assert problem.path == f"$.{path}"
    assert "interactive job does not support" in problem.message


def test_an_interactive_job_is_kept_from_earlier_releases_and_is_written_back():
    keys = {"interactive": True}
    assert job_from_mapping(written_job(spec_of(keys)), now_ms=0) == spec_of(keys)
