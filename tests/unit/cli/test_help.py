"""The first screen of help says of each command what it does, whole."""

from __future__ import annotations

import re
import shlex
import subprocess
import sys
from collections.abc import Iterator

import click
import pytest
from click.testing import CliRunner

import jobd.__main__
import jobd.cli.__main__
from jobd.cli.commands import ENTRY_POINTS
from jobd.cli.guesses.reading import command_words
from tests.support.jobctl import InProcess
from tests.unit.cli import command_lines

PROGRAMS = {"jobctl": jobd.cli.__main__.cli, "jobd": jobd.__main__.cli}
SCREEN_LINES, SCREEN_COLUMNS = 40, 100
GROUP_OPTIONS = 10


def helps(ctx: click.Context) -> Iterator[tuple[click.Context, str]]:
    """Yield a command and all commands below it, each with its help."""
    yield ctx, ctx.get_help()
    if isinstance(ctx.command, click.Group):
        for name, command in ctx.command.commands.items():
            yield from helps(click.Context(command, ctx, name))


def parse(line: str) -> str:
    """Parse a command line without running it, and return the name of its command."""
    name, *words = shlex.split(line.removeprefix("sudo "))
    ctx = command_lines.parse(PROGRAMS[name], words)
    assert not any(word.startswith("-") for word in ctx.params.get("words", ())), line
    return " ".join([name, *command_words(ctx)])


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_long_help_begins_with_examples_and_groups_its_options(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", str(SCREEN_COLUMNS))
    root = click.Context(PROGRAMS[name], info_name=name, **PROGRAMS[name].context_settings)
    long = [(ctx, text) for ctx, text in helps(root) if len(text.splitlines()) > SCREEN_LINES]
    assert long
    for ctx, text in long:
        path, examples = ctx.command_path, text.split("\n\n")[2]
        assert examples.startswith("Examples:\n"), f"`{path}` needs `cls=LongHelp` and examples"
        commands = [parse(line.strip()) for line in examples.splitlines()[2::2]]
        assert [command.startswith(path) for command in commands] == [True] * 3, path
        groups = [re.findall(r"^  -.*?(?=  |$)", part, re.MULTILINE) for part in text.split("\n\n")]
        assert max(map(len, groups)) <= GROUP_OPTIONS, f"`{path}` needs smaller `sections`"
        records = [each.get_help_record(ctx) for each in ctx.command.get_params(ctx)]
        flags = {f"  {each[0]}" for each in records if each and each[0].startswith("-")}
        assert flags <= {flag for group in groups for flag in group}, path


def test_the_first_24_lines_of_run_have_its_everyday_options(
    jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    screen, _, rest = jobctl("run", "--help").out.decode().partition("\nDescription:\n")
    assert len(screen.splitlines()) <= 24
    assert max(map(len, screen.splitlines())) <= 80
    option = re.compile(r"^  (?:-\w, )?--([\w-]+)", re.MULTILINE)
    assert option.findall(screen) == [
        *("name", "detach", "send", "get", "workspace"),
        *("gpu", "image", "env", "timeout", "cron"),
    ]
    assert set(option.findall(screen)) < set(option.findall(rest))


def test_the_help_fits_one_screen_and_names_every_command(
    jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    text = jobctl("--help").out.decode()
    assert len(text.splitlines()) <= SCREEN_LINES
    assert max(map(len, text.splitlines())) <= 80
    assert set(ENTRY_POINTS) <= set(re.findall(r"([\w-]+)(?:,|\n|  )", text))


def test_no_line_is_cut_off_in_a_terminal_of_80_columns() -> None:
    shown = CliRunner().invoke(jobd.__main__.cli, ["--help"], terminal_width=80).stdout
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
    assert "\n\nEveryday commands:\n  run " in done.stdout
    modules = {place.partition(":")[0] for place in ENTRY_POINTS.values()}
    assert modules & set(done.stderr.split()) <= {"jobd.cli.completion"}


@pytest.mark.parametrize(
    ("alias", "original"),
    [
        ("ps", "job list"),
        ("ls", "job list"),
        ("exec", "job exec"),
        ("job describe", "job get"),
        ("cluster token ls", "cluster token list"),
        ("runs retry", "runs rerun"),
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
    code, _, err = jobctl("help", "job", "cancle")
    assert (code, "`jobctl job cancel JOB`" in err) == (64, True)


def test_the_tail_of_a_log_has_the_short_flag_of_docker(jobctl: InProcess) -> None:
    assert b"-n, --tail N" in jobctl("logs", "--help").out
