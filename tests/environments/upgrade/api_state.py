"""Read everything that a node's API shows, and compare two such readings."""

from __future__ import annotations

import json
import re
from fnmatch import fnmatchcase

from jobd.api.table import ROUTES
from tests.integration.job_files.conftest import fetch

# Every other GET route is read, for each item of the list that precedes its parameter.
UNREAD = {
    "streams, tunnels and sign-ins": "*/stream */tail /changes */ports/* */exec */tunnel "
    "/jobs/*/actor /tunnels/* /servers/*/* /sso/start /sessions/self",
    "other forms of what is read": "*/files/* */artifacts/* */archive */batches */live/* *.svg "
    "/filesets/* /jobs/compare /maps/* /backfills/*",
    "measurements of one process or machine": "/actors* /series */usage /nodes/*/logs */doctor "
    "*/disk */machine /backups/* /status /cluster",
    "each node's own record of its requests": "/audit*",
    "forecasts, which follow the clock": "/schedules/upcoming",
}
_NAMES = ("id", "run_id", "group_id", "name", "key", "namespace", "partition")


def read_all(node):
    """Return the answer to every path that exists, and the routes that had no such path."""
    answers = {}

    def read(path):
        if path not in answers:
            status, headers, body = fetch(node, path)
            is_json = "json" in headers.get("Content-Type", "") and body
            answer = json.loads(body) if is_json else body.hex()
            if is_json and isinstance(answer, dict) and answer.get("next_cursor"):
                answer = node.call("GET", f"{path}?limit=500")
            answers[path] = answer if status < 300 else None
        return answers[path]

    def paths(template):
        found = re.fullmatch("(.*?)/{([^}]+)}(.*)", template)
        if found is None:
            return [template]
        before, parameter, after = found.groups()
        parent, _, last = before.rpartition("/")
        items = (read(parent) or {}).get(last) if last == "partitions" else None
        items = items or (read(before) or {}).get("items", ())
        keys = _NAMES if parameter in ("id", "partition") else _NAMES[3:]
        return [path for item in items for path in paths(f"{before}/{_name_of(item, keys)}{after}")]

    unread, unanswered = " ".join(UNREAD.values()).split(), []
    for route in ROUTES:
        is_read = route.method == "GET" and not any(fnmatchcase(route.path, n) for n in unread)
        if is_read and all([read(path) is None for path in paths(route.path)]):  # noqa: C419
            unanswered.append(route.path)
    return {path: answer for path, answer in answers.items() if answer is not None}, unanswered


def _name_of(item, keys=_NAMES):
    return next((item[key] for key in keys if key in item), None)


def differences(then, now, place=""):
    """Yield the place and the change of each value that is gone or different. New keys are fine."""
    if isinstance(then, list) and isinstance(now, list):
        then, now = _by_name(then), _by_name(now)
        yield from ((f"{place}:+{name}", now[name]) for name in now.keys() - then.keys())
    if isinstance(then, dict) and isinstance(now, dict):
        for key, value in then.items():
            if key in now:
                yield from differences(value, now[key], f"{place}:{key}".removeprefix(":"))
            else:
                yield f"{place}:-{key}", value
    elif then != now:
        yield place, (then, now)


def _by_name(items):
    names = [_name_of(item) if isinstance(item, dict) else None for item in items]
    is_named = None not in names and len(set(names)) == len(names)
    return dict(zip(names, items, strict=True) if is_named else enumerate(items))


def unexplained(then, now, explained):
    """Return the differences whose place matches none of the explained patterns."""
    patterns = " ".join(explained.values()).split()
    return [
        f"{place} {str(change)[:300]}"
        for place, change in differences(then, now)
        if not any(fnmatchcase(place, pattern) for pattern in patterns)
    ]
