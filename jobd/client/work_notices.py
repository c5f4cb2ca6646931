"""Read the notices of a job, a run or a broadcast from the API, as every client shows them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from actors.model.notice import Notice
from jobd.notices import log_notice

_FIELDS: Final = ("detail", "notices", "warning", "warnings", "file_warnings", "graph")


def shown_notices(work: Mapping[str, Any]) -> list[Notice]:
    """Return the notices of a response that aren't ignored, each with its task, step or node."""
    if _is_of_older_node(work):
        return list(_of_older_node(work))
    return [_placed(listed) for listed in work["notices"] if not listed["ignored"]]


def notices_of(work: object) -> list[Notice]:
    """Do the same as `shown_notices` for a result of the client library."""
    for name in _FIELDS:
        if getattr(work, name, None):
            return shown_notices(_as_sent(work))
    return []


def log_notices(work: object, about: str) -> None:
    """Log the notices of a result of the client library."""
    for notice in notices_of(work):
        log_notice(notice, about)


def _as_sent(work: object) -> dict[str, Any]:
    """Return the response behind a view, without the lists that its node didn't send."""
    import msgspec

    from jobd.api.views.absent import Absent

    fields = msgspec.to_builtins(work).items()
    return {name: value for name, value in fields if not isinstance(getattr(work, name), Absent)}


def _placed(listed: Mapping[str, Any]) -> Notice:
    text = listed["text"]
    if listed["where"]:
        first, *others = listed["where"]
        if unnamed := listed["count"] - len(listed["where"]):
            others.append(f"{unnamed:,} more")
        text = f"{first}: {text}"
        if others:
            text += f" (likewise {', '.join(others)})"
    return Notice(listed["code"], text, listed["remedy"])


def _is_of_older_node(work: Mapping[str, Any]) -> bool:
    """Nodes before 0.8.0 list no notices, and 0.8.0 omits `unwritten_artifacts` after a failure."""
    is_job_of_0_8 = "file_warnings" in work and "skipped_caches" not in work
    return not work.get("notices") if is_job_of_0_8 else "notices" not in work


def _of_older_node(work: Mapping[str, Any]) -> Iterator[Notice]:
    """Yield the warnings in the fields that an older node sends instead of `notices`."""
    sentences = [work.get("warning"), *work.get("file_warnings", ()), *work.get("warnings", ())]
    for step in work.get("graph", ()):
        sentences += [f"step {step['name']}: {text}" for text in step.get("warnings", ())]
    yield from (Notice("", sentence) for sentence in sentences if sentence)
    if work.get("detail") and work["state"].startswith("succeeded"):
        from actors.core.text.stored_notices import notices_in_detail

        yield from notices_in_detail(work["detail"])
