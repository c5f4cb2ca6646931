"""A run's first and last lines on a terminal. The tests run each line that jobctl recommends."""

from __future__ import annotations

import json
import os
import re
import shlex
import sys
from fnmatch import fnmatchcase

import pytest

from tests.integration.python.conftest import write_wheel
from tests.support.jobctl import Jobctl

_ETL = """
name: etl
defaults: {type: command}
jobs:
  check: {gate: {}}
  load: {shell: "echo loading; test -e %s || { echo no table; exit 3; }", needs: [check]}
  notify: {shell: "true", needs: [load]}
"""


@pytest.fixture
def folder(terminal, tmp_path):
    (folder := tmp_path / "project").mkdir()
    terminal.run(f"cd {folder}")
    return folder


def check(terminal, line, code, *patterns):
    """Compare all lines that a command leaves with glob patterns, and return the last line."""
    exit_code, lines = terminal.run(line)
    assert (exit_code, len(lines)) == (code, len(patterns)), "\n".join(lines)
    assert all(map(fnmatchcase, lines, patterns)), "\n".join(lines)
    return lines[-1]


def test_a_first_script_gets_the_line_that_works(terminal, folder):
    (folder / "hello.sh").write_text("printf hello")
    start = "Running hello.sh (??????) on vm"
    line = check(
        terminal,
        "jobctl run bash hello.sh",
        127,
        start,
        "bash: hello.sh: No such file or directory",
        "✗ Failed after *s with exit code 127. hello.sh is on this machine, but wasn't sent. Try:",
        "  jobctl run --send hello.sh bash hello.sh",
    )
    check(terminal, line, 0, "Sent 1 file (12 B)", start, "hello", "✓ Succeeded in *s.")


@pytest.mark.thorough
@pytest.mark.parametrize("script", ["setup.js", "setup.ts", "ts/setup.ts"])
def test_a_script_for_jobd_is_not_sent_to_node_js(terminal, folder, script):
    (folder / "ts").mkdir()
    (folder / script).write_text("export function run() { return jobd.store.get('a/b') }")
    _, lines = terminal.run(f"jobctl run {script}")
    assert lines[-1] == f"  jobctl run -t js {script}"
    exit_code, lines = terminal.run(lines[-1])
    assert exit_code == 0, lines


def test_a_failed_training_has_one_next_step(terminal, folder):
    (folder / ".git").mkdir()
    (folder / "train.sh").write_text("echo 1 > last.pt; exit 3")
    line = check(
        terminal,
        "jobctl run --resumable --send . --get model/ sh train.sh",
        3,
        "Sent 1 file (24 B)",
        "Running train.sh (??????) on vm",
        "✗ Failed after *s with exit code 3. It saved last.pt. To continue from the checkpoint:",
        "  jobctl run --resume ?????? --send .",
    )
    (folder / "train.sh").write_text("mkdir model; mv last.pt model")
    start = f"Running train.sh (??????) on vm, resuming {line.split()[3]}"
    check(terminal, line, 0, "Sent 1 file *", start, "✓ Succeeded in *s. Downloaded model/ (2 B).")
    assert (folder / "model/last.pt").read_text() == "1\n"


@pytest.mark.thorough
def test_all_commands_that_stay_with_a_job_end_alike(terminal):
    (_, (_, submitted)) = terminal.run("jobctl job create alike 'echo broken; exit 4'")
    named = "✗ alike (??????) failed on vm after *s with exit code 4."
    check(terminal, submitted.split("`")[1], 0, "broken", named)
    line = check(terminal, "jobctl wait alike", 4, "  broken", f"{named} To see its log:", "*")
    check(terminal, line, 0, "broken")
    ending = "✗ Failed after *s with exit code 4."
    start = "Running alike (??????) on vm, repeating ??????"
    check(terminal, "jobctl retry alike --follow", 4, start, "broken", ending)


@pytest.mark.thorough
def test_an_installation_leaves_one_line_or_one_error(terminal, node, folder, tmp_path):
    write_wheel(tmp_path, "tiny", "")
    script = "# /// script\n# dependencies = ['tiny==%s']\n# ///\nimport tiny\nprint('ran')"
    run = f"run -e UV_FIND_LINKS={tmp_path} -e UV_OFFLINE=1 -e UV_NO_CONFIG=1 -t python"
    (folder / "a.py").write_text(script % "1.0")
    installed = "Installed 1 package for Python 3.* in *s"
    check(terminal, f"jobctl {run} a.py", 0, "Running a.py *", installed, "ran", "✓ Succeeded *")

    write_wheel(tmp_path, "small", "")
    (folder / "b.py").write_text(script.replace("tiny", "small") % "1.0")
    check(terminal, f"jobctl {run} --wait b.py", 0, "Running b.py *", installed, "✓ Succeeded *")

    (folder / "a.py").write_text(script % "1.5000")
    _, lines = terminal.run(f"jobctl {run} --get model/ a.py")
    piped = Jobctl(node.data, folder)(*shlex.split(run), "--get", "model/", "a.py", code=1)
    for text in ("\n".join(lines), piped.err):
        assert text.count("No solution found") == 1, text
        assert not re.search("warning|You have Python", text), text
    assert lines[1].startswith("✗ Failed to start: uv failed: ")
    assert any("Creating virtual environment" in text for text in terminal.run(lines[-1])[1])


def test_a_followed_pipeline_ends_with_the_log_of_its_failed_step(terminal, node, folder):
    (folder / "etl.yaml").write_text(_ETL % (folder / "table"))
    jobctl = Jobctl(node.data, folder)
    jobctl("apply", "-f", "etl.yaml", code=0)
    terminal.type("clear; jobctl pipeline trigger etl --follow")
    approval = re.search("jobctl (runs approve .*)", terminal.until("check is waiting"))
    jobctl(*approval[1].split(), code=0)
    lines = terminal.until(lambda screen: screen.rstrip().endswith("\n$")).rstrip().splitlines()
    patterns = [
        "Running etl (??????)*",  # with the date in UTC, unless that is today's here
        *("  ! check   needs approval:", "    jobctl runs approve *"),
        *("  ✓ check   approved by *", "  ✗ load    failed after *s", "  · notify  didn't run"),
        *("The last lines of etl/load (??????):", "  loading", "  no table"),
        "✗ etl (??????) failed after *exit code 3*",
    ]
    assert all(map(fnmatchcase, lines, patterns)), "\n".join(lines)
    (folder / "table").touch()
    check(terminal, f"{lines[-2]} --wait", 0, "Running etl *", "✓ etl (??????) succeeded in *s.")


def test_a_new_node_prints_commands_that_work(terminal, folder):
    addresses = "--http 127.0.0.1:0 --cluster 127.0.0.1:0"
    terminal.resize(200, 24)
    terminal.type(f"{sys.executable} -m jobd start --data new --stop-jobs {addresses}")
    try:
        ui, first = map(shlex.split, re.findall("  jobctl (.*)", terminal.until("echo hello")))
        jobctl = Jobctl({"PATH": os.defpath, "HOME": str(folder)})
        assert jobctl(*first, code=0).text == "hello\n"
        assert "http://127.0.0.1:" in jobctl(*ui, code=0).both
    finally:
        terminal.press("C-c")
        terminal.until("stopped")


@pytest.mark.thorough
@pytest.mark.parametrize("line", ["kv put notes/a 1", "event emit shop:order:paid", "run -d true"])
def test_only_a_terminal_gets_the_confirmation_of_a_change(terminal, node, line):
    check(terminal, f"jobctl {line}", 0, "*", "✓ *")
    assert Jobctl(node.data)(*line.split(), code=0).err == ""


@pytest.mark.thorough
def test_a_long_wait_leaves_no_line(terminal):
    lines = ("Running true * on vm", "✓ Succeeded in *s.")
    check(terminal, "jobctl run --delay 3s --wait true", 0, *lines)


@pytest.mark.thorough
def test_a_job_that_fits_no_node_gets_only_the_warning_and_the_live_line(terminal):
    terminal.type("jobctl run --gpu 1 -- true")
    *warning, live = terminal.until("job true is queued").strip().splitlines()
    assert warning[-1].endswith("[no_fitting_node]") and live.startswith("job true is queued")
    terminal.press("C-c")
    terminal.until("cancelled")


@pytest.mark.thorough
def test_the_log_of_a_failed_item_in_a_sub_pipeline_reaches_a_pipe_too(node, tmp_path):
    (tmp_path / "nested.yaml").write_text(
        "{name: inner, jobs: {part: {type: command, shell: echo broken; false, map: {over: [1]}}}}"
        "\n---\n{name: outer, jobs: {call: {pipeline: inner}}}"
    )
    jobctl = Jobctl(node.data, tmp_path)
    jobctl("apply", "-f", "nested.yaml", code=0)
    said = jobctl("start", "outer", "--wait", code=1).err
    assert re.search("The last lines of outer/call/part/0 .*\n  broken\n", said), said


def test_a_step_that_lacks_an_artifact_gets_the_edit_that_works(node, tmp_path):
    jobctl = Jobctl(node.data, tmp_path)

    def apply(**count):
        find = {"shell": "mkdir out; echo 2 > out/primes", "artifacts": ["out"]}
        steps = {"find": find, "count": {"needs": ["find"], "shell": "wc ./out/primes"} | count}
        (tmp_path / "primes.json").write_text(json.dumps({"name": "primes", "jobs": steps}))
        jobctl("apply", "-f", "primes.json", code=0)

    elsewhere = {"files": [{"step": "find", "target": "in"}]}
    for count in ({"shell": "wc out/other"}, {"cwd": str(tmp_path)}, elsewhere):
        apply(**count)
        assert "artifact" not in jobctl("start", "primes", "--wait", code=1).err
    apply()
    said = jobctl("start", "primes", "--wait", code=1).err
    assert "out/primes is an artifact of the step find" in said, said
    assert "Add `files: [{step: find}]` to count" in said
    apply(files=[{"step": "find"}])
    jobctl(*said.splitlines()[-1].split()[1:], "--wait", code=0)


def test_a_narrow_token_gets_the_full_id_and_the_missing_scope(terminal, node, folder):
    (folder / "saver.yaml").write_text(
        "{name: saver, type: command, trigger: manual, checkpoint: {folder: true}, shell: date >a}"
    )
    jobctl = Jobctl(node.data, folder)
    jobctl("apply", "-f", "saver.yaml", code=0)
    token = jobctl("token", "create", "saver", "--only", "job/saver", code=0).text.strip()
    terminal.run(f"export JOBD_TOKEN={token}")
    _, lines = terminal.run("jobctl start saver --follow")
    assert fnmatchcase(lines[0], "Running saver (??????)*"), lines
    assert lines[-2].endswith("with a token that has the scope run:"), lines
    assert re.fullmatch(r"  jobctl job download \w{26} --folder", lines[-1]), lines


@pytest.mark.thorough
def test_a_run_counts_the_items_of_a_step_once(terminal, node, folder):
    (folder / "map.yaml").write_text(
        "{name: map, jobs: {part: {type: command, shell: echo, map: {over: [1]}}}}"
    )
    _, lines = terminal.run("jobctl apply map.yaml; jobctl start map --wait; jobctl runs get map")
    assert "".join(lines).count("1 of 1 items") == 1, lines
