"""Warn of the GPU functions of an app that have `reuse`, and yet can't keep their workers."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from actors.core.cluster.absence import recorded_room
from actors.core.python.worker_settings import (
    differing_settings,
    gpu_worker_kind,
    obstacle_to_reuse,
)
from actors.core.store.view import View
from actors.model import keys
from actors.model.notice import Notice, NoticeGroup
from actors.model.spec import JobSpec


def unshared_workers(view: View, functions: Iterable[tuple[str, JobSpec]]) -> Iterator[NoticeGroup]:
    """Yield the warnings. The first function with each kind of worker stands for the others."""
    kinds: dict[str, tuple[str, JobSpec]] = {}
    for name, spec in functions:
        if spec.gpu is None or not spec.backend.get("reuse"):
            continue
        if obstacle := obstacle_to_reuse(spec):
            text = f"each call of {name} starts a new process, because it uses {obstacle}"
            notice = Notice("unreused_worker", text, "do without that, or remove `reuse`")
            yield NoticeGroup(notice, is_ignored=notice.code in spec.ignore)
        else:
            kinds.setdefault(gpu_worker_kind(spec), (name, spec))
    examples = list(kinds.values())
    if len(examples) > 1 and not _fit_on_one_card(view, [spec for _, spec in examples]):
        yield from (_difference(*examples[0], *other) for other in examples[1:])


def _fit_on_one_card(view: View, specs: list[JobSpec]) -> bool:
    """Return whether some card has room for a worker of each spec, so that none has to stop."""
    shares = [spec.gpu.memory_bytes for spec in specs if spec.gpu and spec.gpu.mode == "shared"]
    if len(shares) < len(specs):
        return False
    rooms = filter(None, (recorded_room(view, keys.last(key)) for key, _ in view.scan(keys.NODES)))
    return any(sum(shares) <= each.card.memory_bytes for room in rooms for each in room.cards)


def _difference(name: str, spec: JobSpec, other_name: str, other: JobSpec) -> NoticeGroup:
    notice = Notice(
        "unshared_worker",
        f"{name} and {other_name} can't share a GPU worker, because they differ in these "
        f"settings: {', '.join(differing_settings(spec, other))}. Unless your GPUs have room for "
        "both, each switch between them starts a new worker",
        "to avoid that, make the settings equal",
    )
    return NoticeGroup(notice, is_ignored=notice.code in (*spec.ignore, *other.ignore))
