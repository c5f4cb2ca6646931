"""Name the parameters and results of jobs, keep the parameters that differ, and sort the rows."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Iterable
from typing import Any, Final, Literal

from msgspec.structs import replace

from actors import limits
from actors.core.job.origin.parameters import (
    arguments,
    corrected_by_flags,
    leaves,
    texts_by_name,
    words_in,
)
from actors.core.metrics.names import (
    better_end,
    importance,
    is_held_out,
    is_loss,
    is_result,
    phase_in,
)
from actors.core.python.variables import FROM_PROJECT
from actors.core.text.commits import commit_text
from actors.errors import InvalidInput
from actors.model.labels import SWEEP_ID, SWEPT
from actors.model.notice import Notice
from actors.model.origin import Origin
from jobd.api.views.comparison_views import ComparedJob, Comparison
from jobd.api.views.notice_views import NoticeView, messages_of

_SWEPT: Final = f"labels.{SWEPT}"
_COMMAND: Final = ("cmd", "shell", "command", "args")
RESUMED_TRAINER: Final = (
    "Trainer's train_loss covers only the last attempt of a resumed run, so rank by eval_loss"
)
_TEXT_CHARS: Final = 60
_MAIN_METRICS: Final = 3
_PRIVATE_USE: Final = 0xE000  # Unicode assigns no characters here


def parameters_of(spec: dict[str, Any]) -> dict[str, str]:
    """Return the flags of a written spec's command, and its other values by their paths."""
    words: list[str] = []
    for part in filter(None, map(spec.get, _COMMAND)):
        words += words_in(part) if isinstance(part, str) else map(str, part)
    rest = {key: value for key, value in spec.items() if key not in (*_COMMAND, "name")}
    named = ((flag or "command", text) for flag, text in arguments(words))
    found = texts_by_name((*named, *leaves(rest)))
    found.pop(f"environment.{FROM_PROJECT}", None)  # its hashes only mark the project's packages
    found.pop(f"labels.{SWEEP_ID}", None)  # it only tells sweeps apart
    swept = corrected_by_flags(_swept(found), words)
    return found | {_SWEPT + name: value for name, value in swept.items()}


def origin_values(origin: Origin | None) -> dict[str, Any]:
    """Return an origin as values for `parameters_of`. Long paths differ at their ends."""
    if origin is None:
        return {}
    folder, commit = origin.folder, commit_text(origin.commit, origin.has_edits)
    folder = folder if len(folder) <= _TEXT_CHARS else f"…{folder[1 - _TEXT_CHARS :]}"
    return {"origin": {"folder": folder} | ({"commit": commit} if commit else {})}


def numbers_in(output: Any) -> dict[str, int | float | str]:
    """Return the numbers of an output by their paths. A bare number is called `output`."""
    return {path or "output": each for path, each in leaves(output) if type(each) in (int, float)}


def comparison_of(rows: list[ComparedJob], sort: str, warnings: list[str]) -> Comparison:
    """Return the table of these rows. Raises InvalidInput for an unknown `sort`."""
    notices = list(map(_notice, warnings))
    differing = _differing([row.parameters for row in rows])
    rows = [replace(row, parameters=row.parameters | _swept(row.parameters)) for row in rows]
    # A run that ended early may have other names for its numbers.
    fullest = sorted(rows, key=lambda row: (_is_out(row), -len(row.results)))
    results = sorted(_names(row.results for row in fullest), key=importance)
    chosen = sort.removeprefix("-")
    if chosen in results and not _is_parameter(rows, chosen):
        rows = _marked(rows, chosen, is_descending=chosen != sort)
    elif chosen := next(iter(_telling(results)), ""):
        if not (doubt := _doubt(chosen, results)):
            rows = _marked(rows, chosen)
        elif len(rows) > 1:
            notices.append(doubt)
        sort = sort or {"min": chosen, "max": f"-{chosen}", None: ""}[better_end(chosen)]
    if sort and rows:
        rows = _sorted(rows, sort, [*differing, *results])
        results.sort(key=lambda name: name != sort.removeprefix("-"))
    if any(map(_has_diverged, rows)):
        notices.append(_notice("a run whose loss ends as NaN has diverged, so it ranks last"))
    most = limits.COMPARED_COLUMNS
    if is_too_wide := max(len(differing), len(results)) > most:
        notices.append(_notice(f"only {most} parameters and {most} results fit (COMPARED_COLUMNS)"))
    differing, results = differing[:most], results[:most]
    items = [_with_columns(row, differing, results) for row in rows]
    winner = next((row for row in rows if row.mark == "best"), None)
    # The tasks of a fan-out share their id, which therefore stands for the first of them.
    is_clear = winner and winner is next(row for row in rows if row.id == winner.id)
    best = winner.id if winner and is_clear else None
    marked_by = chosen if any(row.mark for row in rows) else None
    views = [NoticeView(*each) for each in notices]
    messages = messages_of(views)
    has_gaps = is_too_wide or any(each != RESUMED_TRAINER for each in warnings)
    return Comparison(
        items, differing, results, messages, _main(results), best, marked_by, views, has_gaps
    )


def _notice(text: str, remedy: str = "") -> Notice:
    return Notice("incomplete_comparison", text, remedy)


def _telling(results: list[str]) -> list[str]:
    return [name for name in results if is_result(name) and not name.startswith("-")]


def _main(results: list[str]) -> list[str]:
    """Return the first result, and the next few. One with an unknown direction is never hidden."""
    others = [name for name in _telling(results) or results if not name.endswith(".best")]
    unknown = [name for name in _telling(others) if not better_end(name)]
    return _names([_names([results[:1], others])[:_MAIN_METRICS], unknown[:1]])


def _doubt(name: str, results: list[str]) -> Notice | None:
    """Return why the first result can't name the best run by itself, if it can't."""
    because = f"no run is marked as the best, because {name}"
    if not better_end(name):
        remedy = f"sort by -{name} to mark the highest, or by {name} to mark the lowest"
        return _notice(f"{because} may be better high or low", remedy)
    is_of_training = phase_in(name) == "train" or is_loss(name) or any(map(is_held_out, results))
    if is_of_training and not is_held_out(name):
        remedy = f"sort by {name} to mark the best anyway"
        return _notice(f"{because} is no validation result", remedy)
    return None


def _marked(rows: list[ComparedJob], name: str, is_descending: bool = False) -> list[ComparedJob]:
    """Mark the runs that lead in a result, unless they have nothing to beat."""
    mark: Literal["best", "lowest", "highest"] = "highest" if is_descending else "lowest"
    if end := better_end(name):
        mark, is_descending = "best", end == "max"
    values = [None if _is_out(row) else row.results.get(name) for row in rows]
    numbers = [each for each in values if isinstance(each, int | float)]
    top = (max if is_descending else min)(numbers, default=None)
    if top is None or not any(_is_out(row) or row.results.get(name, top) != top for row in rows):
        return rows
    return [replace(r, mark=mark) if n == top else r for r, n in zip(rows, values, strict=True)]


def _names(rows: Iterable[Iterable[str]]) -> list[str]:
    return list(dict.fromkeys(name for row in rows for name in row))


def _swept(parameters: dict[str, str]) -> dict[str, str]:
    return {n.removeprefix(_SWEPT): v for n, v in parameters.items() if n.startswith(_SWEPT)}


def _with_columns(row: ComparedJob, parameters: list[str], results: list[str]) -> ComparedJob:
    """Return a row with only these parameters and results, in their order."""
    texts = {name: _short(row.parameters[name]) for name in parameters if name in row.parameters}
    numbers = {name: row.results[name] for name in results if name in row.results}
    return replace(row, parameters=texts, results=numbers)


def _differing(rows: list[dict[str, str]]) -> list[str]:
    """Return the names whose values differ, except those that only repeat a sweep's value."""

    def is_in_all(name: str) -> bool:
        return all(name in row for row in rows)

    def is_constant(name: str) -> bool:
        return is_in_all(name) and all(row[name] == rows[0][name] for row in rows)

    def repeats(name: str, sources: list[str]) -> bool:
        return is_in_all(name) and len({_template(row, name, sources) for row in rows}) == 1

    names = [name for name in _names(rows) if not is_constant(name)]
    swept = [name for name in names if name.startswith(_SWEPT)]
    shared = [name for name in swept[: limits.COMPARED_COLUMNS] if is_in_all(name)]
    choices = [*([name] for name in shared), shared]
    others = [name for name in names if not any(repeats(name, each) for each in choices)]
    return _names([[name.removeprefix(_SWEPT) for name in (*swept, *others)]])


def _template(row: dict[str, str], name: str, sources: list[str]) -> str:
    """Return a parameter with placeholders instead of the values of the sources."""
    text = row[name]
    # Long values come first, because `1` is also a part of `1e-5`.
    for source in sorted(filter(row.get, sources), key=lambda each: -len(row[each])):
        text = text.replace(row[source], chr(_PRIVATE_USE + sources.index(source)))
    return text


def _short(text: str) -> str:
    """Cut a long value. A digest keeps different values apart."""
    if len(text) <= _TEXT_CHARS:
        return text
    return f"{text[: _TEXT_CHARS - 8]}… {hashlib.sha256(text.encode()).hexdigest()[:6]}"


def _sorted(rows: list[ComparedJob], sort: str, columns: list[str]) -> list[ComparedJob]:
    """Sort numbers by value, even if they are text. Missing values and NaN always come last."""
    name = sort.removeprefix("-")
    if name not in (known := ["duration", *columns]):
        raise InvalidInput(
            f"these jobs have no result or differing parameter called {name!r}",
            remedy=f"Sort by one of these: {', '.join(known[: limits.COMPARED_COLUMNS])}.",
        )
    is_parameter = _is_parameter(rows, name)
    ranked, last = [], []
    for row in rows:
        value = row.parameters.get(name) if is_parameter else row.results.get(name)
        if rank := _rank(value if name in columns else row.duration_ms):
            ranked.append((rank, row))
        else:
            last.append(row)
    ranked.sort(key=lambda each: each[0], reverse=sort != name)
    rows = [*(row for _, row in ranked), *last]
    return sorted(rows, key=_is_out) if name in columns and not is_parameter else rows


def _is_parameter(rows: list[ComparedJob], name: str) -> bool:
    """`--loss mse` must not hide the result `loss`, but `--lr` overrides a logged `lr`."""
    is_score = better_end(name) and any(name in row.results for row in rows)
    return not is_score and len({row.parameters.get(name) for row in rows}) > 1


def _is_out(row: ComparedJob) -> bool:
    """Return whether a run ranks last, whatever its results are."""
    return row.state == "failed" or _has_diverged(row)


def _has_diverged(row: ComparedJob) -> bool:
    return any(value == "NaN" and "loss" in name.lower() for name, value in row.results.items())


def _rank(value: float | str | None) -> tuple[float, str] | None:
    if value is None:
        return None
    try:
        number = float(value)
    except (ValueError, OverflowError):
        return math.inf, str(value)
    return None if math.isnan(number) else (number, "")
