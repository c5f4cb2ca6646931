"""Refuse the templates whose data a step would run as code.

A script takes no templates at all. Other code takes numbers, dates and choices, but no free text.
So does an argument with a syntax of its own, because some program will parse that argument.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

from actors.core.dag.free_text import FreeText, data_in
from actors.core.dag.template import Ref, data_in_code, parse
from actors.core.spec.date_formats import MALFORMED_DATE, checked_dates
from actors.core.spec.ignored_codes import ignored_codes, refusal_text
from actors.core.spec.problems import Path
from actors.core.spec.unexpanded_values import command_words
from actors.core.text.code_arguments import TEXT_AS_CODE, code_words, has_syntax
from actors.model.pipeline import StepSpec
from actors.model.templates import CODE

_AS_CODE: Final = "would be run as code here"
_AS_SYNTAX: Final = "may hold any text, which could break this argument's quotes or operators"
_USE_VARIABLE: Final = "pass it in environment and use the variable instead"
_REMEDY: Final = "pass it in environment or as an argument of its own, or restrict it with a schema"


def templates_in_scripts(step: StepSpec) -> Iterator[tuple[Path, str]]:
    """Yield a problem for each template in a step's scripts, with its path in the step."""
    job = step.job
    for key in sorted(CODE & job.keys()):
        if isinstance(job[key], str) and "module" not in job:  # a file knows no pipeline
            for name in data_in_code(job[key]):
                # Without a map, these are the script's own names, as in a loop.
                if step.map is not None or not name.startswith(("item", "map")):
                    yield (key,), f"${{{name}}} {_AS_CODE}; {_USE_VARIABLE}"
    words = command_words(job)
    for position, kind in code_words([word for _, word in words]).items():
        path, word = words[position]
        for name in data_in_code(word) if kind == "script" else ():
            yield path, f"${{{name}}} {_AS_CODE}; {_USE_VARIABLE}"


def text_in_code(
    steps: Sequence[StepSpec], inputs: Any, ignore: Sequence[str]
) -> Iterator[tuple[Path, str]]:
    """Yield a problem for each template that could put free text into code. Steps must be valid."""
    free = FreeText(inputs, steps)
    dates = () if MALFORMED_DATE in ignore else checked_dates(inputs)
    harmless = {Ref("inputs", path=(name,)) for name in dates}
    for step in steps:
        if TEXT_AS_CODE not in (*ignore, *ignored_codes(step.job)):
            for path, word, problem in _parsed_words(step.job):
                for ref in dict.fromkeys(data_in(word)):
                    is_list = path == ("command",) and parse(word) == (ref,) and free.is_list(ref)
                    if free.is_in(step, ref) and not is_list and ref not in harmless:
                        text = refusal_text(TEXT_AS_CODE, f"${{{ref}}} {problem}", _REMEDY)
                        yield (*step.path, *path), text


def _parsed_words(job: dict[str, Any]) -> Iterator[tuple[Path, str, str]]:
    """Yield the words with templates that a program parses, each with its problem."""
    if isinstance(script := job.get("command"), str):
        yield ("command",), script, _AS_CODE
    words = command_words(job)
    if not any("${" in word for _, word in words):
        return
    code = code_words([word for _, word in words])
    for position, (path, word) in enumerate(words):
        if position in code:
            yield path, word, _AS_CODE
        elif any(isinstance(piece, str) and has_syntax(piece) for piece in parse(word)):
            yield path, word, _AS_SYNTAX
