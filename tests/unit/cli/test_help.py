"""The first screen of help says of each command what it does, whole."""

from __future__ import annotations

import subprocess
import sys

import click
import pytest
from click.testing import CliRunner

import jobd.__main__
import jobd.cli.__main__
from jobd.cli.commands import ENTRY_POINTS
from tests.support.jobctl import InProcess


@pytest.mark.parametrize("program", [jobd.__main__.cli, jobd.cli.__main__.cli])
def test_no_line_is_cut_off_in_a_terminal_of_80_columns(program: click.Group) -> None:
    shown = CliRunner().invoke(program, ["--help"], terminal_width=80).stdout
    _, commands = shown.split("Show this message and exit.\n")
    assert commands
    assert [line for line in commands.splitlines() if line.endswith("...")] == []


@pytest.mark.slow
def test_the_help_starts_with_run_and_imports_no_command() -> None:
    script = (
        "import sys; from jobd.cli.__main__ import cli;"
        "cli.main(['--help'], standalone_mode=False); print(*sys.modules, file=sys.stderr)"
    )
    done = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=True
    )
    assert "and exit.\n\nRun jobs:\n  run " in done.stdout
    modules = {place.partition(":")[0] for place in ENTRY_POINTS.values()}
    assert modules & set(done.stderr.split()) <= {"jobd.cli.completion"}


@pytest.mark.parametrize(
    ("alias", "original"),
    [
        ("ps", "job list"),
        ("ls", "job list"),
        ("exec", "job exec"),
        ("job describe", "job get"),
        ("job explain", "job why"),
        ("cluster promote", "cluster add"),
        ("cluster token ls", "cluster token list"),
        ("pipeline run", "pipeline trigger"),
        ("runs retry", "runs rerun"),
        ("schedule run", "schedule fire"),
    ],
)
def test_an_alias_leads_to_its_command(alias: str, original: str) -> None:
    ours, theirs = (
        CliRunner().invoke(jobd.cli.__main__.cli, f"{words} --help") for words in (alias, original)
    )
    assert (ours.exit_code, theirs.exit_code) == (0, 0)
    assert ours.stdout.partition("\n\n")[2] == theirs.stdout.partition("\n\n")[2]


@pytest.mark.parametrize("word", ["version", "--version"])
def test_the_version_is_a_command_and_a_flag(word: str) -> None:
    assert CliRunner().invoke(jobd.cli.__main__.cli, word).stdout == f"jobctl {jobd.__version__}\n"


@pytest.mark.parametrize("words", [[], ["run"], ["ls"], ["job"], ["cluster", "token", "list"]])
def test_help_is_a_command_too(jobctl: InProcess, words: list[str]) -> None:
    assert jobctl("help", *words) == (0, jobctl(*words, "--help").out, "")


def test_help_runs_nothing_and_rejects_an_unknown_command(jobctl: InProcess) -> None:
    assert jobctl("help", "run", "echo", "hi") == jobctl("run", "--help")
    code, _, err = jobctl("help", "job", "stop")
    assert (code, "`jobctl job cancel`" in err) == (64, True)


def test_the_tail_of_a_log_has_the_short_flag_of_docker(jobctl: InProcess) -> None:
    assert b"-n, --tail N" in jobctl("logs", "--help").out
