"""Read the key `ignore` of a written spec, and warn about its misspelt codes."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from actors.core.spec.problems import Path, shown
from actors.core.text.spelling import suggestion
from actors.model.notice import Notice


def ignored_codes(written: Any) -> list[str]:
    """Return the codes in the `ignore` of a job, a step or another spec, which may be invalid."""
    codes = written.get("ignore") if isinstance(written, dict) else None
    return [str(code) for code in codes] if isinstance(codes, list | tuple) else []


def refusal_text(code: str, cause: str, remedy: str) -> str:
    """Return the message of a refusal or a failure that `ignore` can lift."""
    return f"{cause}; {remedy}; to allow this, add `ignore: [{code}]`"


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
