"""What stands behind `--` is the job's command, and nothing else is."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.jobctl import InProcess
from tests.unit.cli.jobs import newest, spec_of, worker
from tests.unit.http.facade import Facade


def _is_refused(served: Facade, jobctl: InProcess, *args: str) -> str:
    ran = jobctl("job", "create", *args, code=64)
    assert served.api("GET", "/jobs").json["items"] == []
    return ran.err


def test_no_word_behind_the_dashes_is_the_jobs_name(served: Facade, jobctl: InProcess) -> None:
    said = _is_refused(served, jobctl, "--wait", "--", "echo", "rm", "-f", "FILE")
    assert "the job has no name" in said
    assert "Put a name before --" in said


def test_a_command_stands_on_one_side(served: Facade, jobctl: InProcess) -> None:
    said = _is_refused(served, jobctl, "j", "git", "log", "--", "README.md")
    assert "'git log' comes before --" in said


@pytest.mark.parametrize(
    "words", ["docker run --memory 1g alpine", "sort -o name file", "rsync a --user b host:"]
)
def test_no_option_is_taken_out_of_a_command(served: Facade, jobctl: InProcess, words: str) -> None:
    said = _is_refused(served, jobctl, "j", *words.split())
    assert "a jobctl option appears in the middle of the command" in said
    jobctl("job", "create", "j", "--", *words.split(), code=0)


def test_options_may_stand_around_a_command(served: Facade, jobctl: InProcess) -> None:
    ran = jobctl(
        "job", "create", "--cpu", "1", "j", "-t", "command", "ls", "/srv", "--label", "a=b"
    )
    spec = spec_of(served, ran.text.strip())
    assert (spec["argv"], spec["labels"]) == (["ls", "/srv"], {"a": "b"})


def test_a_file_says_what_to_run(served: Facade, jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "job.yaml"
    file.write_text("{name: j, type: command, cmd: 'true'}")
    for more in (["--", "false"], ["-t", "container"], ["--module", "m"]):
        assert "says what to run" in _is_refused(served, jobctl, "-f", str(file), *more)


@pytest.mark.parametrize(
    ("words", "argv"),
    [
        (["--", "sleep", "300", "--wait"], ["sleep", "300", "--wait"]),
        (["--", "git", "log", "--", "x"], ["git", "log", "--", "x"]),
        (["--cpu", "2", "--", "--odd"], ["--odd"]),
    ],
)
def test_no_word_behind_the_dashes_is_an_option(
    served: Facade, jobctl: InProcess, words: list[str], argv: list[str]
) -> None:
    ran = jobctl("job", "create", "j", *words)
    assert spec_of(served, ran.text.strip())["argv"] == argv


def test_a_container_without_a_name_says_what_comes_first(
    served: Facade, jobctl: InProcess
) -> None:
    ran = jobctl("job", "create", "-t", "container", "alpine", code=64)
    assert "jobctl job create NAME -t container IMAGE" in ran.err


def test_a_containers_image_may_stand_on_either_side(served: Facade, jobctl: InProcess) -> None:
    for words in (["alpine", "--", "ls", "-l"], ["--", "alpine", "ls", "-l"]):
        ran = jobctl("job", "create", "j", "-t", "container", *words)
        backend = spec_of(served, ran.text.strip())["backend"]
        assert (backend["image"], backend["command"]) == ("alpine", ["ls", "-l"])


def test_one_string_is_run_by_the_containers_shell(served: Facade, jobctl: InProcess) -> None:
    ran = jobctl("job", "create", "j", "-t", "container", "alpine", "echo hi | wc -c")
    backend = spec_of(served, ran.text.strip())["backend"]
    assert (backend["entrypoint"], backend["command"]) == (
        ["/bin/sh", "-ec"],
        ["echo hi | wc -c", "jobd-script"],
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "argv"),
    [
        (["git", "log", "--", "x"], ["git", "log", "--", "x"]),
        (["--", "git", "log", "--", "x"], ["git", "log", "--", "x"]),
        (["--", "echo hi"], ["echo hi"]),
        (["echo hi"], ["/bin/sh", "-ec", "echo hi", "jobd-script"]),
    ],
)
def test_run_takes_every_word_from_the_command_on(
    served: Facade, jobctl: InProcess, words: list[str], argv: list[str]
) -> None:
    with worker(served, lambda job_id: served.do(served.node.run, job_id)):
        jobctl("run", *words, code=0)
    assert spec_of(served, newest(served))["argv"] == argv


def test_run_without_a_command_says_what_it_takes(jobctl: InProcess) -> None:
    for words in ([], ["--"]):
        ran = jobctl("run", *words)
        assert (ran.code, "no command was given" in ran.err) == (64, True)
