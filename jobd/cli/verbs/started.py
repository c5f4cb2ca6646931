"""List the jobs or runs that a pipeline, a schedule, a trigger or a hook has started."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from typing import Any, Final

from jobd.cli.base.client import Client
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.namesakes import peek
from jobd.cli.base.output import items_of
from jobd.cli.base.session import STATES
from jobd.client.endpoints import endpoint_named

POLL_S: Final = 0.5
_MARGIN_S: Final = 5  # for the time that a request takes


class Started:
    """The work of a definition, including its retries. `kind` is `job` or `run`."""

    def __init__(self, client: Client, noun: str, definition: dict[str, Any]) -> None:
        self._client = client
        self._noun = noun
        self.definition = definition
        starts = "pipeline" if noun == "pipeline" else definition["starts"]
        if not starts:
            raise Failure(
                f"the {noun} {definition['name']} starts no jobs or runs", exit_code=USAGE
            )
        target, _, name = starts.partition("/")
        if target == "job" and noun == "hook":
            name = definition["spec"]["job"].get("name")
        self.kind = "job" if target == "job" else "run"
        self._named = {"name" if target == "job" else "pipeline": name or definition["name"]}

    @classmethod
    def by(cls, client: Client, noun: str, name: str) -> Started:
        """Return the work of the definition that has this name. Raises NotFound, Failure."""
        return cls(client, noun, client.call(endpoint_named(f"get_{noun}")(name)))

    def newest_first(
        self, *, ended: bool | None = None, since: str | None = None
    ) -> Iterator[dict[str, Any]]:
        """Yield the work, or only that which has or hasn't ended. `since` is an age, such as 5s."""
        states = STATES.get((self.kind, ended))
        listed = endpoint_named(f"list_{self.kind}s")(state=states, since=since, **self._named)
        cursor = None
        while True:
            page = self._client.call(listed.with_query(cursor=cursor))
            yield from filter(self._is_own, items_of(page, self.kind))
            if not (cursor := page["next_cursor"]):
                return

    def _is_own(self, item: dict[str, Any]) -> bool:
        """Tell the definition's work from other work of the same name."""
        if self._noun == "pipeline":
            return True
        name, cause = self.definition["name"], item["cause"] or {"kind": "", "id": ""}
        match cause["kind"]:
            case "retry":
                original = peek(self._client, self.kind, cause["id"])
                return original is not None and self._is_own(original)
            case "schedule" | "backfill":
                return self._noun == "schedule" and cause["id"].rpartition("@")[0] == name
            case "webhook":
                path = (self.definition.get("webhook") or {}).get("path")
                return bool(cause["id"].partition("/")[0] == path)
            case "request":
                return bool(cause["id"] == f"{self._noun}/{name}")
            case "event" | "stream" | "hook" if self._noun != "schedule":
                chain = self._client.call(endpoint_named(f"why_{self.kind}")(item["id"]))["chain"]
                ways = [link["through"] for link in chain if link.get("through")]
                return ways[-1:] == [f"{self._noun}/{name}"]
        return bool(item.get("batch") and self.definition.get("stream"))


class NewWork:
    """The work that a definition starts from now on."""

    def __init__(self, started: Started) -> None:
        self._started = started
        self._begun_s = time.monotonic()
        self._seen = {each["id"] for each in started.newest_first(since=f"{2 * _MARGIN_S}s")}

    def until(self, is_over: Callable[[], bool]) -> Iterator[dict[str, Any]]:
        """Yield each new job or run once, oldest first, until no more are expected."""
        while True:
            is_last = is_over()
            age = f"{time.monotonic() - self._begun_s + _MARGIN_S:.0f}s"
            for item in reversed(list(self._started.newest_first(since=age))):
                if item["id"] not in self._seen:
                    self._seen.add(item["id"])
                    yield item
            if is_last:
                return
            time.sleep(POLL_S)
