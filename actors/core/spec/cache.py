"""The `cache` key of a job spec, and the checks that keep a cached result from going stale."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.spec.ignored_codes import ignored_codes
from actors.core.spec.job_types.job_type import Values
from actors.core.spec.kinds import BOOLEAN, Field, Kind, duration, either, integer, record, text
from actors.core.spec.problems import Path, Problems
from actors.core.spec.untracked_paths import untracked_path
from actors.model.cache import Cache

UNTRACKED: Final = "untracked_cache_input"
_PINNED_IMAGE: Final = re.compile(r"(?:^|@)sha256:[0-9a-f]{64}$")
_TTL: Final = duration(1)
_FIELDS: Final = {
    "ttl": Field("ttl_ms", _TTL, "how long the result may be reused"),
    "version": Field(
        "version",
        either(
            "text or a whole number",
            {str: text(r".+", "text that isn't empty", most=512), int: integer(0, 2**53)},
        ),
        "stands for the inputs that JobD can't see; change it whenever they change",
    ),
    "date": Field("date", BOOLEAN, "make the date of scheduled work a part of the key", "true"),
    "refresh": Field("refresh", BOOLEAN, "run the job and replace its cached result", "false"),
}


def _short_form(value: Any, path: Path, problems: Problems) -> Cache | None:
    ttl_ms = _TTL.read(value, path, problems)
    return None if ttl_ms is None else Cache(ttl_ms)


def _long_form(
    ttl_ms: int, version: str | int = "", *, refresh: bool = False, date: bool = True
) -> Cache:
    return Cache(ttl_ms, str(version), refresh, date)


CACHE: Final = either(
    "a duration such as 7d, or {ttl, version}",
    {str: Kind(_TTL.schema, _short_form), dict: record(_FIELDS, _long_form, ("ttl",))},
)


def check_cache(values: Values, problems: Problems) -> None:
    """Add a problem if a job with `cache` can't be cached, or needs a version and has none."""
    if not problems.clean("cache"):
        return
    if kind := _uncacheable(values):
        problems.add(("cache",), f"{kind} can't be cached")
    elif not values["cache"].version and (unseen := next(_outside_key(values), "")):
        problems.add(
            ("cache",),
            f"JobD can't tell when {unseen} changes; set cache.version (--cache-version), and "
            "change the version whenever that happens",
        )


def check_node_paths(written: Values, values: Values, problems: Problems) -> None:
    """Add a problem if a new job with `cache` names a path of its node, and has no version."""
    if not problems.clean("cache") or values["cache"].version:
        return
    if UNTRACKED not in ignored_codes(written) and (path := untracked_path(written)):
        problems.add(
            ("cache",),
            f"JobD can't tell when {path} changes; send it in `files`, or set cache.version "
            f"(--cache-version). If the result doesn't depend on it, add `ignore: [{UNTRACKED}]`",
        )


def _uncacheable(values: Values) -> str:
    trigger = values.get("trigger")
    if (values.get("tasks") or 1) > 1:
        return "a job with several tasks"
    if trigger is not None and trigger.stream is not None:
        return "a job with a stream trigger"
    if trigger is not None and trigger.serve is not None:
        return "a server"
    return "an interactive job" if values.get("interactive") else ""


def unseen_inputs(values: Values) -> Iterator[str]:
    """Yield the inputs of a job whose changes the cached result of its parent can't notice."""
    yield from _outside_key(values)
    if any(each and each.follows_ref for each in values.get("files") or ()):
        yield "a Git repository whose ref isn't a commit"


def _outside_key(values: Values) -> Iterator[str]:
    """Yield the things that a spec names, but whose contents can't be a part of its key."""
    own = values["backend"]
    image = own.get("image")
    if image and not _PINNED_IMAGE.search(image):
        yield f"the image {image}, which has no @sha256 digest,"
    if "build" in own:
        yield "the base image of a build"
    if own.get("volumes"):
        yield "the content of a volume"
    if values.get("cwd") and values.get("type") != "container":
        yield "the content of cwd"
    if any(each and each.url and not each.sha256 for each in values.get("files") or ()):
        yield "a URL without sha256"
    if any("@" in str(each) and "#sha256=" not in each for each in own.get("dependencies", ())):
        yield "a dependency's URL without #sha256"
    if (artifacts := values.get("artifacts")) is not None and artifacts.uploads:
        yield "an uploaded artifact"
