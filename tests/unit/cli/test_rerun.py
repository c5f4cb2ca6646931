"""`jobctl runs rerun` tells you which definition it uses, and which steps it keeps."""

from contextlib import closing

from actors.core.job import Ending
from jobd.cli.pipelines.run_narrator import RunNarrator
from tests.unit.pipelines.over_http import advance, end, evicted, put, trigger
from tests.unit.rules.work import on_terminal

SPEC = b"""
name: demo
inputs: {properties: {lr: {default: 1}}}
jobs:
  train: {type: command, cmd: fit}
  upload: {type: command, cmd: rclnoe, needs: [train]}
"""


def failed_run(served):
    put(served, SPEC)
    run = trigger(served)
    end(served, run, "train")
    end(served, run, "upload", good=False)
    return run


def test_a_plain_rerun_says_when_a_newer_definition_exists(served, jobctl):
    run = failed_run(served)
    assert "--latest" not in jobctl("runs", "rerun", run).err
    put(served, SPEC.replace(b"rclnoe", b"rclone"))
    assert "--latest" in jobctl("runs", "rerun", run).err


def test_the_plan_comes_before_the_rerun(served, jobctl):
    run = failed_run(served)
    put(served, SPEC.replace(b"rclnoe", b"rclone").replace(b"default: 1", b"default: 2"))
    ran = jobctl("runs", "rerun", run, "--latest")
    assert [" ".join(line.split()) for line in ran.err.splitlines()] == [
        "STEP ACTION REASON",
        "train keep succeeded, and unchanged",
        "upload run it did not succeed",
        "the input lr stays 1, although its default is now 2",
    ]
    specs = [served.api("GET", f"/runs/{r}/definition") for r in (run, ran.text.strip())]
    assert [each.json["spec"]["jobs"]["upload"]["cmd"] for each in specs] == ["rclnoe", "rclone"]


def test_a_changed_step_comes_with_the_way_to_keep_it(served, jobctl):
    run = failed_run(served)
    put(served, SPEC.replace(b"fit", b"tune"))
    assert "add --from STEP" in jobctl("runs", "rerun", run, "--latest").err
    kept = jobctl("runs", "rerun", run, "--latest", "--from", "upload").err
    assert "`cmd` changed, but the rerun starts at upload" in kept
    evicted(served, run)
    assert "moved to the history" in jobctl("runs", "rerun", run, "--latest").err


def test_a_step_that_cannot_start_is_retried_only_with_a_newer_definition(served, jobctl):
    put(served, SPEC)
    run = trigger(served)
    advance(served, run)
    job = served.api("GET", "/jobs").json["items"][0]["id"]
    served.node.end(served.node.start(job), Ending("failed", "spawn", detail="fit was not found"))
    advance(served, run)
    lines = (("runs", "wait", run), ("runs", "get", run), ("get", job))
    for line in lines:
        shown = on_terminal(jobctl, *line)
        assert "fit was not found" in shown and "jobctl retry" not in shown
    put(served, SPEC.replace(b"fit", b"tune"))
    for line in lines:
        assert on_terminal(jobctl, *line).endswith("--latest")


def test_no_status_line_repeats_the_outcome_of_a_run(served, capfdbinary):
    run = served.api("GET", f"/runs/{failed_run(served)}").json
    narrator = RunNarrator(None, lists_steps=False, purpose="")
    narrator.line.on = True
    with closing(narrator.line):
        narrator.show(run, [])
    assert b"failed" not in capfdbinary.readouterr().err
