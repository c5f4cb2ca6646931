"""A command that names an unsent local file gets a line that works, also without a terminal."""

from __future__ import annotations

import shlex

import pytest

from tests.support.jobctl import Jobctl

pytestmark = [pytest.mark.shares_node, pytest.mark.sampled]

_FILES = {
    "hello.py": "import helper\nprint(helper.WORD)",
    "helper.py": "WORD = 'hello'",
    "hello.sh": "#!/bin/sh\necho hello",
    "greet": "#!/bin/sh\necho hello",
    "data/my words.txt": "hello\n",
}


@pytest.fixture
def jobctl(node, tmp_path):
    (tmp_path / "data").mkdir()
    for name, text in _FILES.items():
        (tmp_path / name).write_text(text)
        if text.startswith("#!"):
            (tmp_path / name).chmod(0o755)
    return Jobctl(node.data, tmp_path)


def recommended(ran):
    (line,) = (line for line in ran.err.splitlines() if line.startswith("  jobctl "))
    return shlex.split(line)[1:]


@pytest.mark.parametrize(
    "line",
    [
        "run python3 hello.py",
        "run hello.py",
        "run ./hello.py",
        "run --send . hello.py",
        "run --idempotency-key unsent -- greet",
        "run 'hello.sh && true'",
        "run -- sh -c './hello.sh&&true'",
        "job create unsent --follow -- dd 'if=data/my words.txt'",
    ],
)
def test_the_recommended_line_works(jobctl, line):
    failed = jobctl(*shlex.split(line))
    assert failed.code and "install it on this node" not in failed.err
    assert jobctl(*recommended(failed), code=0).text == "hello\n"


@pytest.mark.parametrize("verb", ["run", "broadcast run --wait"])
def test_a_local_program_is_sent_as_in_a_spec(jobctl, verb):
    assert "hello" in jobctl(*verb.split(), "./hello.sh", code=0).text


@pytest.mark.parametrize(
    "line",
    ["false data", "--send . false hello.py", "--cwd / false hello.py", "'false > hello.py'"],
)
def test_other_failures_get_no_such_advice(jobctl, line):
    assert "n't sent" not in jobctl("run", *shlex.split(line), code=1).err


def test_a_schedule_gets_the_line_when_it_is_saved(jobctl):
    saved = jobctl("job", "create", "greeter", "--cron", "0 2 1 7 *", "sh", "hello.sh", code=0)
    _, *line = shlex.split(saved.err.split("`")[1])
    assert "warning" not in jobctl(*line, code=0).err
    ran = jobctl("schedule", "fire", "greeter", "--follow", code=0)
    assert (ran.text, ran.err) == ("hello\n", "")


@pytest.mark.parametrize(
    ("kind", "keys"),
    [
        ("trigger", "trigger: manual\ntype: command\nshell: python3 hello.py"),
        ("pipeline", "defaults: {type: command}\njobs: {a: {cmd: sh, args: [hello.sh]}}"),
    ],
)
def test_a_spec_gets_the_key_when_it_is_saved(jobctl, kind, keys):
    file, spec = jobctl.folder / "spec.yaml", f"name: unsent-{kind}\n{keys}\n"
    file.write_text(spec)
    warned = jobctl("apply", "-f", file, code=0).err
    assert warned.count("n't sent") == 1
    file.write_text(spec + warned.split("`")[1])
    assert "warning" not in jobctl("apply", "-f", file, code=0).err
    jobctl("start", f"unsent-{kind}", "--wait", code=0)


def test_files_that_stay_on_the_node_get_a_command(jobctl):
    jobctl(*recommended(jobctl("run", "--resumable", "echo 1 > result.csv", code=0)), code=0)
    assert (jobctl.folder / "result.csv").read_text() == "1\n"
