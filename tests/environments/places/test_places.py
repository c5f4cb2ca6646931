"""Each row of the table, in each place to which it applies."""

import shutil
from contextlib import nullcontext
from pathlib import Path

import pytest

from tests.environments.places.table import ROWS
from tests.environments.programs.table import HALFWAY
from tests.environments.programs.ways import Shell
from tests.integration.node_process import TERMINAL, until
from tests.support.jobctl import Laptop

PROJECTS = Path(__file__).parents[1] / "programs/projects"
PATIENCE_S = 240


def copy_of(row, shell, folder):
    folder.mkdir()
    if (PROJECTS / row.name).exists():
        shutil.copytree(PROJECTS / row.name, folder, dirs_exist_ok=True)
    shutil.copy(PROJECTS / "halfway", folder)
    shell.call(row.prepare, folder)
    return folder


def log_of(node, job):
    return "".join(each["text"] for each in node.logs(job)) if node.job(job)["attempt"] else ""


@pytest.mark.timeout(900)
@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.name)
def test_a_job_ends_with_the_results_of_a_shell_or_has_warned(place_name, place, row, tmp_path):
    if place_name not in row.places:
        pytest.skip("the row doesn't apply to this place")
    shell, node = Shell({"PATH": "/usr/bin:/bin", "HOME": str(tmp_path)}), place.node
    shell.call(row.start, plain := copy_of(row, shell, tmp_path / "shell"))
    jobctl = Laptop(node, folder := copy_of(row, shell, tmp_path / "job"))
    fault = row.fault if "--resumable" in row.flags else ""
    flags = [*place.flags(fault), *row.flags, "--env=TO_BE_INTERRUPTED=1"]
    flags += ["--image", f"{place.image(row.image)}:test"] if place.image else []
    submitted = jobctl("run", "--detach", *flags, "--", "sh", "-ec", row.start, code=0)
    job, warning = submitted.text.strip(), row.warnings.get(place_name)

    def wait_for(text):
        def is_told():
            return text in log_of(node, job) + (node.job(job)["warning"] or "")

        until(lambda: node.job(job)["state"] in TERMINAL or is_told(), PATIENCE_S)
        assert is_told(), (node.job(job)["detail"], log_of(node, job))

    try:
        if fault not in ("", "lose_after_success"):
            wait_for(HALFWAY)
            job = getattr(place, fault)(job)
        if warning:
            wait_for(warning)
        if not warning or "virtual-environment" in row.name:  # the others would start again
            until(lambda: node.job(job)["state"] in TERMINAL, PATIENCE_S)
    finally:
        if node.job(job)["state"] not in TERMINAL:
            node.call("POST", f"/jobs/{job}/cancel")
            until(lambda: node.job(job)["state"] in TERMINAL, PATIENCE_S)
    if warning:
        assert warning in " ".join(jobctl("job", "get", job).both.split())
        return
    assert node.job(job)["state"] == row.state, (node.job(job)["detail"], log_of(node, job))
    assert not submitted.err.count("warning") + len(node.job(job)["file_warnings"])
    with place.without_machine(job) if fault == "lose_after_success" else nullcontext():
        jobctl("job", "download", "--force", job, *row.download, code=0)
    assert shell.call(row.load, folder) == shell.call(row.load, plain)


@pytest.mark.timeout(900)
def test_a_fan_out_moves_with_the_checkpoint_of_each_task(place_name, place):
    if place_name not in ("worker", "pod", "ray"):
        pytest.skip("there is nowhere to move")
    script = (
        "cd $JOBD_CHECKPOINT; [ ! -e saved ] || exec cat saved; "
        "echo task $JOBD_TASK_INDEX >saved; echo ready; exec sleep 3600"
    )
    flags = [*place.flags("move"), "--set=tasks=2", "--set=checkpoint={}", "--name=fan"]
    flags += ["--image", "tools:test"] if place.image else []
    node, jobctl = place.node, Laptop(place.node, place.node.data.parent)
    job = jobctl("run", "--detach", *flags, "--", "sh", "-ec", script, code=0).text.strip()

    def last_lines():
        return [jobctl("job", "logs", job, "--task", task).text.strip() for task in "01"]

    until(lambda: last_lines() == ["ready", "ready"], PATIENCE_S)
    place.move(job)
    until(lambda: node.job(job)["state"] in TERMINAL, PATIENCE_S)
    assert last_lines() == ["task 0", "task 1"]
