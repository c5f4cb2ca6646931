"""The REPL's `jobs` object: list the newest jobs, and work with a single job."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import islice
from typing import Any, Final

from msgspec.structs import replace

from actors.errors import Forbidden, InvalidInput, NotFound
from actors.model.ids import is_id
from jobd.api.views.job_views import AttemptView, JobDetail, JobView
from jobd.api.views.log_views import LogLine
from jobd.cli.base.job_lookup import CANCEL, DELETE, RETRY, Need, doubtful_folder, surprise_in
from jobd.cli.base.output import note
from jobd.client import Client
from jobd.client.job_names import Named, jobs_named
from jobd.client.operation import Spec
from jobd.client.short_ids import id_with_part
from jobd.repl.table import Table, fields

_SHOWN: Final = 20
_GOING: Final = ("scheduled", "waiting", "pending", "running")
_ENDED: Final = ("succeeded", "failed", "cancelled", "expired")


class JobHandle:
    """One job. What it shows is read when it is shown.

    One that was asked for by `name` is the newest of it, and changed only while it is the only one.
    """

    def __init__(
        self, client: Client, job_id: str, name: str = "", named: Named | None = None
    ) -> None:
        self.id = job_id
        self._client = client
        self._name = name
        self._named = named

    def __repr__(self) -> str:
        return fields(self.get())

    def get(self) -> JobDetail:
        """Return all that is known of it."""
        return self._client.get_job(self)

    def wait(self, timeout_s: float | None = None) -> JobDetail:
        """Wait for its end."""
        return self._client.wait(self, timeout_s=timeout_s)

    def why(self) -> dict[str, Any]:
        """Explain the job's state."""
        return self._client.explain(self)

    def logs(self, *, follow: bool = False, **options: Any) -> None:
        """Print its log; with `follow` until it is over, or Ctrl-C."""
        for line in self._client.logs(self, follow=follow, **options):
            if isinstance(line, LogLine):
                sys.stdout.write(line.data.decode(errors="replace"))
            else:
                sys.stdout.write(f"... lost: {line.what}\n")
            sys.stdout.flush()

    def attempts(self) -> Table[AttemptView]:
        """Return its attempts."""
        return Table(self._client.attempts(self))

    def output(self) -> Any:
        """Return its output."""
        return self._client.output(self)

    def cancel(self, reason: str = "") -> JobDetail:
        """Cancel it."""
        self._check_name(CANCEL, _GOING)
        return self._client.cancel(self, reason)

    def retry(self) -> JobHandle:
        """Run it again, as a new job."""
        self._check_name(RETRY, _ENDED)
        return JobHandle(self._client, self._client.retry(self).id)

    def delete(self) -> None:
        """Delete it."""
        self._check_name(DELETE, (*_GOING, *_ENDED))
        self._client.delete(self)

    def _check_name(self, need: Need, states: tuple[str, ...]) -> None:
        """Raise InvalidInput if the name fits another job in these states, or another project."""
        if self._named is None:
            return
        listed = self._client.list_jobs(
            name=self._named.names, state=states, consistency="linearizable"
        )
        found = _without_retried(listed) if states == _ENDED else listed
        if others := [job.id for job in islice(found, _SHOWN) if job.id != self.id]:
            raise _in_doubt(f"{self._name!r} may also mean {', '.join(others)}")
        if folder := doubtful_folder(need, self._named, self._named.jobs[0]):
            raise _in_doubt(f"{self._name!r} means a job from {folder}")


def _without_retried(newest_first: Iterable[JobView]) -> Iterator[JobView]:
    retried = set()
    for job in newest_first:
        if job.id not in retried:
            yield job
        retried.add(job.retry_of)


def _in_doubt(cause: str) -> InvalidInput:
    return InvalidInput(
        f"{cause}; nothing was done", remedy="Use the job's id instead of its name."
    )


class _JobTable(Table[JobView]):
    """Jobs whose rows show their nodes by name."""

    def __init__(self, jobs: Iterable[JobView], node_names: Mapping[str | None, str]) -> None:
        super().__init__(jobs)
        self._names = node_names

    def __repr__(self) -> str:
        return repr(Table(replace(job, node=self._names.get(job.node, job.node)) for job in self))


class Jobs:
    """The newest jobs; `jobs(state="failed")` filters, `jobs["name"]` is one of them."""

    def __init__(self, client: Client) -> None:
        self._client = client

    def __repr__(self) -> str:
        return repr(self())

    def __call__(self, limit: int = _SHOWN, **filters: Any) -> Table[JobView]:
        """Return the newest jobs that the filters hold for: state, type, label, name, q."""
        names: dict[str | None, str] = {}
        with suppress(Forbidden):  # a narrow token
            names = {node.id: node.name for node in self._client.list_nodes()}
        return _JobTable(self._client.list_jobs(limit=limit, **filters), names)

    def __iter__(self) -> Iterator[JobView]:
        return self._client.list_jobs()

    def __getitem__(self, reference: str) -> JobHandle:
        """Return the job of an id, its beginning or end, or a name, as in jobctl."""
        if is_id(reference):
            return JobHandle(self._client, self._client.get_job(reference).id)
        named = self._client.run(jobs_named(reference))
        if named.jobs:
            job = named.jobs[0]
            if surprise := surprise_in(reference, named, job):
                note(f"{reference} means job {job['id']} {surprise}")
            return JobHandle(self._client, job["id"], reference, named)
        if found := self._client.run(id_with_part("job", reference)):
            return JobHandle(self._client, found)
        raise NotFound(f"no job has the id or the name {reference!r}")

    def submit(self, spec: Spec) -> JobHandle:
        """Submit a job: a dict, YAML, or a path."""
        return JobHandle(self._client, self._client.submit(spec).id)

    def keys_like(self, prefix: str) -> list[str]:
        """Return what `jobs[...]` may go on with: the newest ids and names."""
        jobs = list(islice(self._client.list_jobs(), 100))
        known = dict.fromkeys([job.name for job in jobs] + [job.id for job in jobs])
        return [each for each in known if each.startswith(prefix)]
