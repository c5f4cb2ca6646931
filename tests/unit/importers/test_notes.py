"""The report of an import names what would fail or wait here, and the feature that helps."""

from __future__ import annotations

import json

import pytest

from jobd.cli.importers.import_ import _checked, _reader

WORKFLOW = "on: workflow_dispatch\njobs:\n  build:\n    steps:\n      - run: {}\n"
CLOUD_RUN = """
apiVersion: run.googleapis.com/v1
kind: Job
metadata: {name: train}
spec:
  template:
    spec:
      template:
        spec:
          nodeSelector: {run.googleapis.com/accelerator: nvidia-l4}
          containers: [{image: train}]
"""


def nomad(type_="batch", **task):
    task = {"Name": "t", "Driver": "docker", "Config": {"image": "a"}} | task
    job = {"ID": "j", "Type": type_, "TaskGroups": [{"Name": "g", "Tasks": [task]}]}
    return json.dumps({"Job": job})


def report(format_, text):
    made = _reader(format_, False)(text.encode())
    return "\n".join((*made.notes, *made.left_out))


@pytest.mark.parametrize(
    ("format_", "text", "said"),
    [
        ("github-actions", WORKFLOW.format("make && sudo make install"), "sudo"),
        ("crontab", "0 3 * * * /usr/bin/sudo reboot\n", "sudo"),
        ("nomad", nomad(Driver="raw_exec", Config={"command": "sudo", "args": ["x"]}), "sudo"),
        ("cloud-run", CLOUD_RUN, "train: it runs only on a GPU whose name contains L4"),
        ("nomad", nomad(Resources={"Devices": [{"Name": "nvidia/gpu/Tesla T4"}]}), "Tesla T4"),
        ("nomad", nomad("sysbatch"), "jobctl broadcast run"),
    ],
    ids=["workflow", "crontab", "raw_exec", "l4", "t4", "sysbatch"],
)
def test_a_note(format_, text, said):
    assert said in report(format_, text)


def test_no_note_without_a_difference():
    assert "sudo" not in report("github-actions", WORKFLOW.format("./sudoku /etc/sudo.conf"))
    assert "init" not in report("nomad", nomad(Config={"image": "a", "init": True}))


def test_a_builtin_is_not_taken_for_a_user():
    assert "--system" not in report("crontab", "0 3 * * * source /etc/profile && backup\n")


def test_nomad_s_devices_are_imported_with_a_note():
    arm = {"host_path": "/dev/ttyUSB0", "container_path": "/dev/arm", "cgroup_permissions": "r"}
    text = nomad(Config={"image": "a", "devices": [{"host_path": "/dev/dri"}, arm]})
    made = _reader("nomad", False)(text.encode())
    assert not made.left_out
    assert "['/dev/dri', '/dev/ttyUSB0:/dev/arm:r']" in str(made.specs)
    assert "execution.container.devices" in report("nomad", text)


def test_a_cloud_run_job_becomes_a_saved_job():
    text = CLOUD_RUN.replace("{image: train}", '{image: train, args: ["${inputs.a}"]}')
    (spec,) = _reader("cloud-run", False, saved=True)(text.encode()).specs
    assert (spec["trigger"], spec["command"]) == ("manual", ["${inputs.a}"])
    assert not _checked("-", spec).problems
    assert "--saved" in report("cloud-run", text)


@pytest.mark.parametrize(("path", "counts"), [("dump.sql", (1, 0)), ("${{ env.FILE }}", (0, 1))])
def test_a_workflow_that_loses_its_upload_is_a_draft(path, counts):
    upload = f"      - uses: actions/upload-artifact@v4\n        with: {{path: '{path}'}}\n"
    made = _reader("github-actions", False)((WORKFLOW.format("./dump") + upload).encode())
    assert (len(made.specs), len(made.drafts)) == counts
