"""Read the key `ignore` of a written spec, and refuse the certain mistakes that it doesn't list."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from actors.core.spec.problems import Path, shown
from actors.core.text.spelling import suggestion
from actors.errors import InvalidSpec, Problem
from actors.model.notice import Notice, Refusal
from actors.model.spec_warning import SpecWarning


def ignored_codes(written: Any) -> list[str]:
    """Return the codes in the `ignore` of a job, a step or another spec, which may be invalid."""
    codes = written.get("ignore") if isinstance(written, dict) else None
    return [str(code) for code in codes] if isinstance(codes, list | tuple) else []


def refusal_text(code: str, cause: str, remedy: str) -> str:
    """Return the message of a refusal or a failure that `ignore` can lift."""
    separator = " To" if remedy.endswith("?") else "; to"
    return f"{cause}; {remedy}{separator} allow this, add `ignore: [{code}]`"


def refuse_certain(warnings: Iterable[SpecWarning], within: str = "$") -> None:
    """Raise InvalidSpec for each `Refusal` that isn't ignored. `within` is the spec's own path."""
    problems = [
        Problem(within + each.path[1:], each.line, each.column, refusal_text(*each.notice))
        for each in warnings
        if isinstance(each.notice, Refusal) and not each.is_ignored
    ]
    if problems:
        raise InvalidSpec(problems)


def unknown_codes(written: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield a warning for each code that silences nothing. A later release may know that code."""
    if not (codes := ignored_codes(written)):
        return
    from actors.core.notice_codes import CODES, RETIRED  # few specs need these long tables

    for index, code in enumerate(codes):
        if code not in CODES and code not in RETIRED:
            remedy = suggestion(code, CODES) or "copy the code from the brackets after a warning"
            notice = Notice("unknown_code", f"no warning has the code {shown(code)}", remedy)
            yield ("ignore", index), notice
