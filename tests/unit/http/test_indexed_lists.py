"""Lists of jobs read only the jobs that may match, and have the same items as with a scan."""

from __future__ import annotations

import pytest

from actors import limits
from actors.core.store.state import State
from actors.model import keys
from actors.model.ids import short_id


def _submit(served, name, code=None, **labels):
    served.node.clock.time_ms += 1000
    spec = {"name": name, "type": "command", "cmd": "true", "labels": labels}
    job = served.api("POST", "/jobs", spec).json["id"]
    if code is not None:
        served.do(lambda: served.node.run(job, code=code))
    return job


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("label=sweep=a", [3, 0]),
        ("label=sweep", [3, 1, 0]),
        ("label=sweep=a&label=sweep=b&label=team=x", [1]),
        ("label=sweep&state=succeeded", [0]),
        ("name=train&name=test", [3, 2, 1, 0]),
        ("state=failed&state=pending", [3, 1]),
        ("q=rai", [3, 1, 0]),
        ("q={short_id}", [2]),
        ("run=none", []),
    ],
)
def test_a_filtered_list_skips_other_finished_jobs(served, monkeypatch, query, expected):
    other = _submit(served, "other", 0)
    jobs = [
        _submit(served, "train", 0, sweep="a"),
        _submit(served, "train", 1, sweep="b", team="x"),
        _submit(served, "test", 0),
        _submit(served, "train", sweep="a"),
    ]
    read, peek = set(), State.peek
    monkeypatch.setattr(State, "peek", lambda state, key: read.add(key) or peek(state, key))

    def listed():
        path = f"/jobs?limit=1&{query.format(short_id=short_id(jobs[2]))}"
        pages = [served.api("GET", path).json]
        while cursor := pages[-1]["next_cursor"]:
            pages.append(served.api("GET", f"{path}&cursor={cursor}").json)
        return [jobs.index(job["id"]) for page in pages for job in page["items"]]

    assert listed() == expected
    assert keys.job(other) not in read
    monkeypatch.setattr(limits, "SORTED_JOBS", 0)
    assert listed() == expected
    assert keys.job(other) in read
