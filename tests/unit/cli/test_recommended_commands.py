"""Every command that a message recommends exists, with its flags and its number of arguments."""

from __future__ import annotations

import ast
import re
import shlex
from collections.abc import Iterator
from itertools import chain, takewhile
from pathlib import Path

import click
import pytest

import jobd.__main__
import jobd.cli.__main__
from jobd.cli.commands import ENTRY_POINTS
from jobd.cli.guesses.choices import CHOICES
from jobd.cli.guesses.lines import USAGES

ROOT = Path(jobd.__file__).parent.parent
PROGRAMS = {"jobctl": jobd.cli.__main__.cli, "jobd": jobd.__main__.cli}
COMPUTED = "…"  # stands for any part of a message that is known only at run time
SHELL_SYNTAX = ("|", "<", ">", "&", "#")
QUOTED = re.compile(r"`(?:sudo )?(job(?:ctl|d) [^`]+)`")
# Outside backticks, only the second word tells a command from a sentence about jobctl.
BARE = re.compile(
    rf"(?:^ *|: )(jobctl (?:{'|'.join(ENTRY_POINTS)})(?: [^`\n]*[^`\n.,:])?)$", re.MULTILINE
)


def text_of(node: ast.AST) -> str:
    if isinstance(node, ast.JoinedStr):
        return "".join(map(text_of, node.values))
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return node.value
    return COMPUTED


def commands_in(node: ast.AST) -> Iterator[str]:
    """Yield the commands in all strings of a syntax tree, and those that `jobctl_line` builds."""
    if isinstance(node, ast.Constant | ast.JoinedStr):
        yield from QUOTED.findall(text_of(node))
        yield from BARE.findall(text_of(node))
    elif isinstance(node, ast.Call) and getattr(node.func, "id", "") == "jobctl_line":
        yield shlex.join(["jobctl", *map(text_of, node.args)])
    else:
        for child in ast.iter_child_nodes(node):
            yield from commands_in(child)


def problem_of(line: str) -> str:
    """Return why the parser rejects a line, or "". A message may leave out the last arguments."""
    name, *words = takewhile(lambda word: not word.startswith(SHELL_SYNTAX), shlex.split(line))
    ctx = click.Context(PROGRAMS[name])
    while True:
        try:
            values, words, _ = ctx.command.make_parser(ctx).parse_args([*words, COMPUTED])
        except click.NoSuchOption as error:
            return "" if COMPUTED in error.option_name else error.message
        for param in ctx.command.params:
            value = values.get(param.name)
            is_literal = isinstance(value, str) and value.isalpha() and value.islower()
            if is_literal and value not in getattr(param.type, "choices", [value]):
                return f"{value} is no choice"
        if not isinstance(ctx.command, click.Group) or ctx.command.name == "why":
            break
        if not words or COMPUTED in words[0] or words[0].isupper():
            return ""
        command = ctx.command.get_command(ctx, words[0])
        if command is None:
            return f"there is no command {words[0]}"
        ctx, words = click.Context(command, ctx, **command.context_settings), words[1:]
    extra = [word for word in words if COMPUTED not in word]
    return f"{extra} are too many" if extra and ctx.command.name != "why" else ""


@pytest.mark.parametrize(
    "line",
    ["jobctl secrets list", "jobctl ps --json", "jobctl get a b", "jobctl ps -o xml", "jobd x"],
)
def test_a_wrong_command_is_noticed(line: str) -> None:
    assert problem_of(line)


@pytest.mark.slow
def test_every_recommended_command_parses() -> None:
    places = {f"jobctl {line}": "guesses" for line in chain(USAGES.values(), *CHOICES.values())}
    for path in (*ROOT.glob("actors/**/*.py"), *ROOT.glob("jobd/**/*.py")):
        source = path.read_text()
        if "jobctl" in source or "jobd " in source:
            places |= dict.fromkeys(commands_in(ast.parse(source)), path.name)
    assert len(places) > 300
    problems = [
        f"{place}: {line}: {problem}"
        for line, place in places.items()
        if (problem := problem_of(line))
    ]
    assert not problems, "\n".join(problems)
