"""A line that comes from another tool works, or leads to its counterpart in jobctl."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import pytest

from jobd.cli.__main__ import cli
from jobd.cli.guesses.rules import guess
from tests.support.jobctl import InProcess
from tests.unit.cli.command_lines import parse
from tests.unit.http.facade import Facade

TABLE = Path(__file__).with_name("guesses.txt").read_text().splitlines()
ACCEPTED = dict(row.split(" = ") for row in TABLE if " = " in row)
HINTED = dict(row.split(" ? ") for row in TABLE if " ? " in row)
JOB = {"type": "command", "cmd": "x"}


@pytest.mark.parametrize("line", ACCEPTED)
def test_a_line_with_one_meaning_is_accepted(line: str) -> None:
    meant = shlex.split(ACCEPTED[line])
    assert guess(cli, shlex.split(line)) == meant
    assert guess(cli, meant) is None
    parse(cli, meant)


def test_any_other_line_gets_at_most_three_commands(jobctl: InProcess) -> None:
    suggested = {}
    for line in HINTED:
        assert guess(cli, shlex.split(line)) is None, line
        err = jobctl(*shlex.split(line), code=64).err
        assert "never-printed" not in err
        suggested[line] = " | ".join(re.findall("`jobctl (.*?)`", err))
    assert suggested == HINTED


def test_a_guess_prints_the_same_as_its_command(jobctl: InProcess) -> None:
    assert jobctl("secrets", "--json") == jobctl("secret", "list", "-o", "json", code=0)


def test_a_word_is_a_kind_only_if_nothing_has_that_name(served: Facade, jobctl: InProcess) -> None:
    served.api("POST", "/jobs", JOB | {"name": "a"})
    assert jobctl("get", "jobs", "-o", "name") == jobctl("ps", "-o", "name", code=0)
    jobctl("get", "job", code=66)
    jobctl("cancel", "job", "a", code=0)
    namesake = served.api("POST", "/jobs", JOB | {"name": "jobs"}).json["id"]
    assert jobctl("get", "jobs", "-o", "name").out.decode() == f"job/{namesake}\n"


def test_a_spec_file_in_the_place_of_a_name_leads_to_apply(jobctl: InProcess) -> None:
    for command in (["start"], ["pipeline", "trigger"]):
        assert "`jobctl apply -f a.yaml`" in jobctl(*command, "a.yaml", code=66).err


def test_a_schedule_is_created_and_deleted_as_in_other_tools(jobctl: InProcess) -> None:
    jobctl("schedule", "create", "a", "--cron", "0 3 * * *", "--", "date", code=0)
    jobctl("rm", "a", code=64)
    assert "`jobctl start a`" in jobctl("workflow", "run", "a", code=66).err
    assert jobctl("schedules", "-q").out == b"schedule/a\n"
    jobctl("delete", "schedule", "a", "-y", code=0)
    assert jobctl("schedules", "-q").out == b""


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("job list --name", "See `jobctl job list --help`"),
        ("--url", "See `jobctl --help`"),
        ("get a b", "See `jobctl get --help`"),
        ("job create a -t container b --gpus all", "before the image"),
        ("run --image b --shm-size", "give it a value"),
        ("run --imag a", "Did you mean `--image`"),
        ("run --max-retries 3 a", "Did you mean `--retry`? Retry up to N times"),
        ("run --cpus-per-task 2 a", "Did you mean `--cpu`"),
        ("run --interval 1h a", "Did you mean `--every`"),
        ("run --no-wait a", "Did you mean `--detach`"),
        ("run --file a.py python3 a.py", "`--send a.py`"),
        ("run --secret a env", "`--secret VARIABLE=SECRET`"),
        ("run -p 80:80 nginx", "`jobctl run --type container -p 80:80 nginx`"),
        ("token create a --scope read --expires 30d", "Did you mean `--ttl`"),
        ("token create a --until friday", "'--until'.\n  See `jobctl token create --help`"),
        ("token create a --harmless", "'--harmless'.\n  See `jobctl token create --help`"),
        ("pipeline trigger a --inputs {}", "Did you mean `--input`"),
        ("kill -9 a", "No such option '-9'"),
        ("ps --status done", "'done' is not one of"),
    ],
)
def test_a_wrong_flag_gets_a_hint(jobctl: InProcess, line: str, hint: str) -> None:
    code, _, err = jobctl(*line.split())
    assert (code, hint in err) == (64, True), err


@pytest.mark.parametrize(
    "line",
    [
        f"secret put API_KEY --from-file {shlex.quote(__file__)}",
        "token create API_KEY --scope read",
        "kv put API_KEY/a 1",
    ],
)
def test_an_invalid_name_gets_a_valid_name(jobctl: InProcess, line: str) -> None:
    assert "; try api-key" in jobctl(*shlex.split(line), code=64).err
