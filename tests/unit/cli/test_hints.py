"""A command or a flag that comes from another tool leads to its counterpart in jobctl."""

from __future__ import annotations

import pytest

from tests.support.jobctl import InProcess


@pytest.mark.parametrize(
    ("line", "meant"),
    [
        ("stop web", ["job cancel web"]),
        ("kill web", ["job cancel web"]),
        ("restart web", ["job retry web", "node restart web"]),
        ("inspect web -o json", ["job get web -o json"]),
        ("inspect web --format x", ["job get"]),
        ("rm a;b", ["job delete 'a;b'"]),
        ("port-forward web 80", ["job forward web 80"]),
        ("cp web:/a .", ["job download JOB", "run --send PATH COMMAND"]),
        ("attach web", ["logs -f JOB", "exec JOB"]),
        ("hook create", ["apply -f FILE"]),
        ("alert rm phone", ["alert delete phone"]),
        ("alert create", ["alert add"]),
        ("logout", ["context delete NAME"]),
        ("auth login", ["login"]),
        ("config", ["context", "node config"]),
        ("cron", ["schedule"]),
        ("job rm web", ["job delete web"]),
        ("job stop web", ["job cancel web"]),
        ("job kill web", ["job cancel web"]),
        ("job run", ["run COMMAND", "start NAME"]),
        ("job execute web", ["start NAME", "exec JOB"]),
        ("update web", ["apply -f FILE"]),
        ("schedule rm a", ["schedule delete a"]),
        ("schedule stop a", ["schedule pause a"]),
        ("secret rm a", ["secret delete a"]),
        ("secret create a", ["secret put a"]),
        ("secret set a never-printed", ["secret put"]),
        ("secret create a=never-printed", ["secret put"]),
        ("--url http://u:never-printed@a:1 stop web", ["--url http://a:1 job cancel web"]),
        ("--url a:1,u:never-printed@b:1 stop web", ["--url a:1,b:1 job cancel web"]),
        ("stop node", ["job cancel node"]),
        ("aply pipeline a", ["apply"]),
        ("list jobs --label team=a", ["job list --label team=a"]),
        ("stop pipeline a", ["pipeline pause a"]),
        ("delete node a", ["node --help"]),
        ("delete schedule a", ["schedule delete a"]),
        ("get job web", ["job get web"]),
        ("get -o json nodes a", ["node get -o json a"]),
        ("logs schedule a", ["schedule logs a"]),
        ("freeze", ["dev freeze"]),
        ("job cancle", ["job cancel"]),
        ("--data /a stop web", ["--data /a job cancel web"]),
    ],
)
def test_a_wrong_command_leads_to_the_right_command(
    jobctl: InProcess, line: str, meant: list[str]
) -> None:
    code, out, err = jobctl(*line.split())
    commands = " or ".join(f"`jobctl {each}`" for each in meant)
    assert (code, out, err.splitlines()[1:]) == (64, b"", [f"  Did you mean {commands}?"])


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("ps -a", "all states"),
        ("job ls --all", "all states"),
        ("ps -q", "`-o name`. See `jobctl ps --help`"),
        ("job list --name", "See `jobctl job list --help`"),
        ("--url", "See `jobctl --help`"),
        ("node list -a", "See `jobctl node list --help`"),
        ("get a b", "See `jobctl get --help`"),
        ("job create a -t container b --gpus all", "before the image"),
        ("run --image b --shm-size", "give it a value"),
        ("run --imag a", "Did you mean `--image`"),
    ],
)
def test_a_wrong_flag_gets_a_hint(jobctl: InProcess, line: str, hint: str) -> None:
    code, _, err = jobctl(*line.split())
    assert (code, hint in err) == (64, True), err
