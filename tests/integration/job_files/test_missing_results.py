"""A job without a result that it was asked for fails, unless its results are optional."""

import json

import pytest

from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

pytestmark = [pytest.mark.shares_node, pytest.mark.sampled]

OPTIONAL = "--set=ignore=[unmatched_artifacts]"


@pytest.fixture
def jobctl(node, tmp_path):
    return Jobctl(node.data, tmp_path)


def ended(node, shell, **keys):
    return node.ended(node.submit(type="command", shell=shell, **keys))


@pytest.mark.parametrize("flags", [[], ["--resumable"], ["--workspace=."], ["--send=."]])
def test_a_typo_fails_and_loses_no_file(jobctl, tmp_path, flags):
    (tmp_path / "model").mkdir()  # so the job finds an empty one
    script = "mkdir output; echo new > output/w; echo 1 > loss.txt"
    ran = jobctl("run", *flags, "--get=model/", "--get=loss.txt", script, code=1)
    first, *_ = (line for line in ran.err.splitlines() if "no artifact matches" in line)
    assert "failed: no artifact matches model/; the job wrote output/w, so " in first
    assert "ignore: [unmatched_artifacts]" in first
    assert "warning" not in ran.err and "--resume" not in ran.err
    assert (tmp_path / "loss.txt").read_text() == "1\n"
    jobctl("job", "download", first.split()[2], "--folder", "output", code=0)
    assert (tmp_path / "output/w").read_text() == "new\n"


@pytest.mark.parametrize(("end", "code"), [("true", 0), ("false", 1)], ids=["typo", "crash"])
def test_a_resume_corrects_only_the_path_that_has_failed_its_job(jobctl, tmp_path, end, code):
    name = f"resumed-after-{end}"
    flags = ["--resumable", f"--name={name}", "--get=model.pt", "--get=loss.txt"]
    jobctl("run", *flags, f"touch loss.txt model.pth; {end}", code=1)
    (tmp_path / "loss.txt").unlink()
    jobctl("run", "--resume", name, "--get=model.pth", "true", code=code)
    assert (tmp_path / "model.pth").exists()
    spec = json.loads(jobctl("job", "get", name, "-o", "json", code=0).out)["spec"]
    assert spec["artifacts"]["paths"] == [*["model.pt"] * code, "loss.txt", "model.pth"]


def test_it_is_not_retried(node):
    job = ended(node, "touch backup.tar.gz", artifacts=["backup.tgz"], retry={"max_attempts": 3})
    assert (job["state"], job["reason"], job["attempt"]) == ("failed", "artifacts", 1)
    assert "the job wrote backup.tar.gz" in job["detail"]


def test_optional_results_and_a_folder_that_the_job_has_created_may_be_empty(jobctl):
    assert "warning" not in jobctl("run", OPTIONAL, "--get=plots/", "true", code=0).err
    assert "warning" not in jobctl("run", "--get=errors/", "mkdir errors", code=0).err


def test_a_fan_out_needs_each_result_from_one_task(node):
    script = 'touch log; [ "$JOBD_TASK_INDEX" != 1 ] || touch sum.csv'
    assert ended(node, script, tasks=3, artifacts=["log", "sum.csv"])["state"] == "succeeded"
    job = ended(node, "touch log sum.csv", tasks=3, artifacts=["log", "sum.tsv"])
    assert (job["state"], job["reason"]) == ("failed", "artifacts")
    assert job["detail"].startswith(
        "no artifact matches sum.tsv in any task; the job wrote sum.csv"
    )


def test_only_the_last_check_of_a_poll_needs_the_result(node, tmp_path):
    script = f"test -e {tmp_path}/seen || {{ touch {tmp_path}/seen; exit 1; }}; touch found"
    job = ended(node, script, artifacts=["found"], poll={"every": "1s", "timeout": "1m"})
    assert (job["state"], job["attempt"]) == ("succeeded", 2)


def test_the_cache_does_not_pass_off_a_job_with_optional_results(node):
    keys = {"artifacts": ["model"], "cache": "1d", "name": "cached-without-model"}
    optional = keys | {"ignore": ["unmatched_artifacts"]}
    assert ended(node, "true", **optional)["reason"] == "exit"
    assert ended(node, "true", **optional)["reason"] == "cached"
    assert ended(node, "true", **keys)["reason"] == "artifacts"


@pytest.mark.parametrize("kind", ["schedule", "pipeline"])
def test_a_backup_without_files_needs_attention_until_a_run_leaves_some(
    node, jobctl, tmp_path, kind
):
    source, name = tmp_path / "source", f"backup-{kind}"
    job = {"type": "command", "shell": f"cp -r {source}/. .", "artifacts": ["*.tar"]}
    spec = job | {"trigger": {"every": "24h"}} if kind == "schedule" else {"jobs": {"pack": job}}

    def items():
        return [item for item in node.call("GET", "/attention")["items"] if item["name"] == name]

    source.mkdir()
    (tmp_path / "spec.json").write_text(json.dumps(spec | {"name": name}))
    jobctl("apply", "-f", "spec.json", code=0)
    jobctl("start", name, code=0)
    (item,) = until(items)
    assert item["problem"] == "failed" and "no artifact matches *.tar" in item["detail"]
    (source / "notes.tar").touch()
    jobctl("start", name, "--wait", code=0)
    until(lambda: not items())
