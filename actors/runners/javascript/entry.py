"""The verdict on a job in which neither `run` nor `main` has run.

Code without them may be a plain script that works at its top level, or a module that registers
functions. It may also be a mistake, such as `export function handler`. The job's effects tell these
apart. No other function is called on a guess: the top level may have called it already.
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


def with_uncalled_entry(name: str, how: str, *, had_effect: bool, registered: bool) -> Verdict:
    """Judge a job whose script refers to its entry function, but has never called it.

    `how` says whether that function is `exported`, has a call that was `skipped`, or is only
    `mentioned`. An exported function may be meant for JobD, whatever else the module does.
    """
    if registered:
        return Verdict()
    to_call = f"To have JobD call it, set `function: {name}` in the job's spec."
    if how == "skipped" or (how == "mentioned" and had_effect):
        text = f"{name}() didn't run, because the script skipped its call"
        remedy = f"If that is intended, add entry_skipped to `ignore`. {to_call}"
        return Verdict(notice=Notice("entry_skipped", text, remedy))
    return Verdict(
        error=f"{name}() didn't run: the script refers to it, but hasn't called it. {to_call} "
        "If the function is a helper, or the script decides itself, rename it."
    )
