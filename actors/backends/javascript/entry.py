"""The verdict on a job whose code has neither `run` nor `main`.

Such code may be a plain script that works at its top level, or a module that registers functions.
It may also be a mistake, such as `export function handler`. The job's effects tell these apart.
No other function is called on a guess: the top level may have called it already.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from actors.model.notice import Notice

_NO_EFFECT: Final = Notice(
    "missing_entry",
    "this job had no effect: its top-level code logged nothing and called nothing, and it has no"
    " function `run` or `main`",
    "Code with imports or exports must export that function.",
)


class Verdict(NamedTuple):
    """Why the job fails, or a notice about it. Both are empty if all is well."""

    error: str = ""
    notice: Notice | None = None


def without_entry(exported: Sequence[str], *, had_effect: bool, registered: bool) -> Verdict:
    """Judge a job that has finished without an entry function.

    `exported` names the functions that its module exports. A method of the default export is
    `default.NAME`.
    """
    if registered:
        return Verdict()
    if not exported:
        return Verdict() if had_effect else Verdict(notice=_NO_EFFECT)
    names = ", ".join(f"`{name}`" for name in exported)
    other = "" if "." in exported[0] else f", or set `function: {exported[0]}` in the job's spec"
    text = f"the module exports {names}, but no function `run` or `main`"
    remedy = f"Export a function named `run`{other}."
    if had_effect:
        return Verdict(
            notice=Notice("missing_entry", f"only the top-level code ran: {text}", remedy)
        )
    return Verdict(error=f"nothing ran: {text}. {remedy}")
