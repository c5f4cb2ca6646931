"""List the jobs or runs that a pipeline, a schedule, a trigger or a hook has started."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, Literal, overload

from jobd.cli.base.client import Client
from jobd.cli.base.failed_records import how_to_repeat_records
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.namesakes import peek
from jobd.cli.base.output import age, items_of, note
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.base.session import LISTED, STATES, only_of
from jobd.cli.verbs.failures import FailedWork, open_failures
from jobd.client.endpoints import endpoint_named

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, RunJson, ScheduleDetailJson


POLL_S: Final = 0.5
_MARGIN_S: Final = 5  # for the time that a request takes
_PAGE: Final = 200


@overload
def listed_work(client: Client, kind: Literal["job"], **filters: Any) -> Iterator[JobJson]: ...
@overload
def listed_work(client: Client, kind: str, **filters: Any) -> Iterator[JobJson | RunJson]: ...
def listed_work(client: Client, kind: str, **filters: Any) -> Iterator[JobJson | RunJson]:
    """Yield the jobs or the runs that pass some filters, newest first."""
    listed = endpoint_named(f"list_{kind}s")(**filters)
    # The newest is usually enough, and a longer page may have to wait for the history.
    page = client.call(listed.with_query(limit=1))
    yield from items_of(page, kind)
    while page["next_cursor"]:
        page = client.call(listed.with_query(limit=_PAGE, cursor=page["next_cursor"]))
        yield from items_of(page, kind)


def created_at(work: Mapping[str, Any]) -> str:
    """Return when a job or a run was created, as a timestamp that sorts by time."""
    return str(work.get("submitted_at") or work["created_at"])


class Started:
    """The work of a definition, including its retries. `kind` is `job` or `run`."""

    def __init__(self, client: Client, noun: str, definition: Mapping[str, Any]) -> None:
        self._client = client
        self._noun = noun
        self._id = f"{noun}/{definition['name']}"
        self.definition = definition
        starts = "pipeline" if noun == "pipeline" else definition["starts"]
        if not starts:
            raise Failure(
                f"the {noun} {definition['name']} starts no jobs or runs", exit_code=USAGE
            )
        target, _, name = starts.partition("/")
        if target == "job" and noun == "hook":
            job = definition["spec"].get("job") or definition["spec"]["js"]
            name = job.get("name") if isinstance(job, dict) else ""  # or else a module's name
        self.kind = "job" if target == "job" else "run"
        self._named = {"name" if target == "job" else "pipeline": name or definition["name"]}

    @classmethod
    def by(cls, client: Client, noun: str, name: str) -> Started:
        """Return the work of the definition that has this name. Raises NotFound, Failure."""
        return cls(client, noun, client.call(endpoint_named(f"get_{noun}")(name)))

    def newest_first(
        self, *, ended: bool | None = None, since: str | None = None
    ) -> Iterator[JobJson | RunJson]:
        """Yield the work, or only that which has or hasn't ended. `since` is an age, such as 5s."""
        states = STATES.get((self.kind, ended))
        listed = listed_work(self._client, self.kind, state=states, since=since, **self._named)
        return filter(self.is_own, listed)

    def newest(self, *, ended: bool | None = None) -> JobJson | RunJson | None:
        """Return the newest work, or the newest that has or hasn't ended."""
        return next(self.newest_first(ended=ended), None)

    def chosen(self, *, ended: bool | None, resume: bool = False) -> JobJson | RunJson | None:
        """Return the newest work, or for a cancellation the only unfinished. Raises Failure."""
        if ended is False:
            unfinished = list(islice(self.newest_first(ended=False), LISTED))
            self._mention_backfills(unfinished)
            return only_of(self._client, self.kind, unfinished, ended, f"belong to {self._id}")
        newest = self.newest(ended=ended)
        if newest and ended and not resume:
            self._check_repeat(newest)
        return newest

    def _mention_backfills(self, unfinished: list[JobJson | RunJson]) -> None:
        """Say how to stop a backfill, which would otherwise go on with its next day."""
        causes = {work["cause"]["kind"] for work in unfinished if work["cause"]}
        if "backfill" not in causes:
            return
        schedule: ScheduleDetailJson | None = peek(
            self._client, "schedule", self.definition["name"]
        )
        if schedule is None:
            return
        for backfill in schedule["backfills"]:
            note(f"jobctl: to stop the whole backfill, use `jobctl cancel {backfill['id']}`")

    def _check_repeat(self, newest: JobJson | RunJson) -> None:
        """Raise Failure if a retry would repeat a success although other work has failed."""
        if not newest["state"].startswith("succeeded") or not (failures := self.failures()):
            return
        for failed in failures:
            count = f"  (the latest of {failed.failures})" if failed.failures > 1 else ""
            work = hinted_id(self._client, failed.work)
            note(f"{work}  {failed.problem}  {age(failed.at)}{count}")
        remedy = f"Retry one of the failures above by its id, or {self.kind}/{newest['id']}."
        if stream := self.definition.get("stream"):
            purpose, command = how_to_repeat_records(self.definition["name"], stream)
            remedy = f"{purpose}, use `{command}`."
        raise Failure(
            f"the newest {self.kind} of {self._id} has succeeded; nothing was repeated",
            remedy=remedy,
            exit_code=USAGE,
        )

    def failures(self) -> list[FailedWork]:
        """Return the failures that nothing has repaired."""
        name, health = self.definition["name"], self.definition.get("health")
        subjects = (self._id, f"pipeline/{name}" if self.kind == "run" else "")
        work = listed_work(self._client, self.kind, **self._named)
        return open_failures(self._client, subjects, health, work)

    def is_own(self, item: JobJson | RunJson) -> bool:
        """Tell the definition's work from other work of the same name."""
        if self._noun == "pipeline":
            return True
        name, cause = self.definition["name"], item["cause"] or {"kind": "", "id": ""}
        match cause["kind"]:
            case "retry":
                original = peek(self._client, self.kind, cause["id"])
                return original is not None and self.is_own(original)
            case "schedule" | "backfill":
                return self._noun == "schedule" and cause["id"].rpartition("@")[0] == name
            case "webhook":
                path = (self.definition.get("webhook") or {}).get("path")
                return bool(cause["id"].partition("/")[0] == path)
            case "request":
                return bool(cause["id"] == self._id)
            case "event" | "stream" | "hook" if self._noun != "schedule":
                chain = self._client.call(endpoint_named(f"why_{self.kind}")(item["id"]))["chain"]
                ways = [link["through"] for link in chain if link.get("through")]
                return ways[-1:] == [self._id]
        return bool(item.get("batch") and self.definition.get("stream"))


class NewWork:
    """The work that a definition starts from now on."""

    def __init__(self, started: Started) -> None:
        self._started = started
        self._begun_s = time.monotonic()
        self._seen = {each["id"] for each in started.newest_first(since=f"{2 * _MARGIN_S}s")}

    def until(self, is_over: Callable[[], bool]) -> Iterator[JobJson | RunJson]:
        """Yield each new job or run once, oldest first, until no more are expected."""
        while True:
            is_last = is_over()
            since = f"{time.monotonic() - self._begun_s + _MARGIN_S:.0f}s"
            for item in reversed(list(self._started.newest_first(since=since))):
                if item["id"] not in self._seen:
                    self._seen.add(item["id"])
                    yield item
            if is_last:
                return
            time.sleep(POLL_S)
