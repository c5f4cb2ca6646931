"""List and delete the environments of jobs, and uv's cache beside them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path

from actors.backends.disk_users.directories import size_of
from actors.core.disk.disk_users import DiskItem, RunningJobs
from actors.core.supervisor.isolation import ISOLATED_HOMES, isolation_scope
from actors.errors import Conflict
from actors.model.spec import JobSpec
from actors.runners.python.environments.cache import CACHE, used_wheels
from actors.runners.python.environments.retention import (
    InUse,
    delete_environment,
    exclusively,
    is_recent,
    last_used_ms,
    trim_cache,
)


class Environments:
    """Implements `DiskUser`. `root` has a folder for each user, and for each scope of isolation."""

    def __init__(self, root: Path, running: RunningJobs, isolates_all: bool = False) -> None:
        self._isolates_all = isolates_all
        self._root = root
        self._running = running

    def _jobs(self) -> dict[str, str]:
        """Name the jobs that may be using an environment, by its scope."""
        jobs: dict[str, list[str]] = {scope: [] for scope in ("", *ISOLATED_HOMES)}
        for job, spec in self._running().items():
            if _may_have_one(spec):
                jobs[isolation_scope(spec, is_forced=self._isolates_all)].append(f"job {job}")
        return {scope: " or ".join(names[:3]) for scope, names in jobs.items()}

    async def items(self) -> list[DiskItem]:
        """List the environments. The unused part of the cache counts as the oldest."""
        return await asyncio.to_thread(list, self._items(self._jobs()))

    def _items(self, users: dict[str, str]) -> Iterator[DiskItem]:
        for path in self._root.glob("*/*"):
            if path.name == "interpreters" or path.is_symlink() or not path.is_dir():
                continue
            jobs = users[_scope_of(path)]
            try:
                with exclusively(path):
                    kept_for = f"{jobs}, perhaps" if jobs and is_recent(path) else ""
            except InUse:
                kept_for = jobs or "an idle Python process"
            wheels = used_wheels(path) if path.name == CACHE else set()
            if wheels:
                yield DiskItem(
                    kind="environment",
                    name=f"{path.relative_to(self._root)} (installed)",
                    size_bytes=sum(map(size_of, wheels)),
                    used_ms=0,
                    is_spare=True,
                    kept_for="the environments that share these packages",
                )
            yield DiskItem(
                kind="environment",
                name=str(path.relative_to(self._root)),
                size_bytes=size_of(path, without=set(map(str, wheels))),
                used_ms=last_used_ms(path),
                is_spare=True,
                kept_for=kept_for,
            )

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete an environment, unless a job has chosen it since it was listed."""
        path = self._root / item.name
        jobs = self._jobs()[_scope_of(path)]
        await asyncio.to_thread(_delete, path, item.used_ms, bool(jobs))


def _scope_of(path: Path) -> str:
    return path.parent.name if path.parent.name in ISOLATED_HOMES else ""


def _may_have_one(spec: JobSpec) -> bool:
    return spec.type == "python" or "dependencies" in spec.backend


def _delete(path: Path, used_ms: int, has_jobs: bool) -> None:
    try:
        if path.name == CACHE:
            trim_cache(path, keeps_builds=False)
        else:
            delete_environment(path, used_ms, has_jobs=has_jobs)
    except InUse:
        raise Conflict("a job is using it") from None
