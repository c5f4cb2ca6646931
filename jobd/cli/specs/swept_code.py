"""Refuse a sweep's value that a script would change, or run as code."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.spec.ignored_codes import ignored_codes
from actors.core.spec.unexpanded_values import command_words
from actors.core.text.code_arguments import TEXT_AS_CODE, code_words, has_syntax
from actors.core.text.shell_text import mentions_shell, quotes_at
from jobd.cli.base.failure import USAGE, Failure

# The characters that have a meaning in each place.
_UNQUOTED: Final = r"""[\s'"`$\\|&;<>(){}\[\]*?]|^[#~]"""
_IN_SHELL: Final = {"none": _UNQUOTED, "double": r'["`$\\]', "single": "'", "literal": "'"}
_IN_OTHER_CODE: Final = r"""['"`$\\{}]|@(?!\d)"""
_IN_SYNTAX: Final = r"""['"\\]"""


def check_values(
    spec: dict[str, Any], grid: dict[str, list[str]], placeholder: re.Pattern[str]
) -> None:
    """Raise Failure unless each value reaches its program as it is."""
    if TEXT_AS_CODE in ignored_codes(spec):
        return
    for name, special in _places(spec, placeholder):
        for value in grid.get(name, ()):
            if found := re.search(special, value):
                variable = re.sub(r"\W", "_", name).upper()
                raise Failure(
                    f"the job's script would change the value {value!r} of {name}, because "
                    f"{found[0]!r} has a meaning there",
                    remedy=f"Pass the value with --env '{variable}={{{name}}}', and read that "
                    f"variable. If the value is code, add --set 'ignore=[{TEXT_AS_CODE}]'.",
                    exit_code=USAGE,
                )


def _places(spec: dict[str, Any], placeholder: re.Pattern[str]) -> Iterator[tuple[str, str]]:
    """Yield the name of each placeholder in code, and a pattern for what is special there."""
    for key in ("shell", "command"):
        if isinstance(script := spec.get(key), str) and not placeholder.fullmatch(script.strip()):
            line = script.lstrip().partition("\n")[0]
            is_shell = not line.startswith("#!") or mentions_shell(line)
            yield from _in_code(script, placeholder, is_shell=is_shell)
    words = [word for _, word in command_words(spec)]
    code = code_words(words)
    for position, word in enumerate(words):
        if position not in code:
            if has_syntax(placeholder.sub("", word)):
                yield from ((name, _IN_SYNTAX) for name in placeholder.findall(word))
        elif len(code) > 1 or not placeholder.fullmatch(word):  # or else each value is a script
            yield from _in_code(word, placeholder, is_shell=code[position] != "other")


def _in_code(
    code: str, placeholder: re.Pattern[str], *, is_shell: bool
) -> Iterator[tuple[str, str]]:
    for found in placeholder.finditer(code):
        before = code[: found.start()]
        is_nested = before.rfind("$(") > before.rfind(")") or before.count("`") % 2
        quotes = quotes_at(code, found.start())
        in_shell = _UNQUOTED if is_nested and quotes == "double" else _IN_SHELL[quotes]
        yield found[1], in_shell if is_shell else _IN_OTHER_CODE
