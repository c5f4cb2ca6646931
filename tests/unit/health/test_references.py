"""Which filters wait for the jobs of a definition that is being deleted."""

from __future__ import annotations

from actors.core.health.references import Reference, means, missing, references_of_filter
from actors.model.target import Target
from actors.model.trigger import EventSource, TriggerRecord
from tests.unit.tables import cases, stored

SAVED = TriggerRecord(principal="", created_ms=1, updated_ms=1, target=Target("job", "backup"))
DONE = ("jobd:job:completed",)


@cases({
    "a job's event": (DONE, {"name": "backup"}, ["job/backup"]),
    "a task's event, by a glob": (("jobd:task:*",), {"$.name": ["a", "b"]}, ["job/a", "job/b"]),
    "beside a custom event": (("order:made", *DONE), {"name": "backup"}, ["job/backup"]),
    "a custom event": (("order:made",), {"name": "backup", "pipeline": "p"}, []),
    "a node's name": (("jobd:node:lost",), {"name": "backup"}, []),
    "another field": (DONE, {"reason": "exit"}, []),
    "a pipeline's step": (DONE, {"name": "backup", "pipeline": "p"}, ["pipeline/p"]),
    "any step": (DONE, {"name": "backup", "step": "backup"}, []),
})  # fmt: skip
def test_what_a_filter_names(types, where, expected):
    found = references_of_filter(EventSource(types, tuple(where.items())))
    assert [reference.key for reference in found] == expected


@cases({
    "a saved job that still exists": ("job/backup", "trigger/backup", True),
    "a deleted schedule": ("job/load", "schedule/load", True),
    "a deleted pipeline": ("job/load", "pipeline/load", True),
    "another definition has these jobs": ("job/backup", "pipeline/backup", False),
    "another name": ("job/load", "trigger/dump", False),
    "a hook has the name of the work that it watches": ("job/load", "hook/load", False),
    "a secret": ("job/load", "secret/load", False),
    "the object itself": ("secret/load", "secret/load", True),
    "an app's job": ("job/shop-report", "app/shop", True),
    "an app's schedule": ("schedule/shop-report", "app/shop", True),
    "another app's job": ("job/shopping-report", "app/shop", False),
    "a secret with an app's prefix": ("secret/shop-key", "app/shop", False),
})  # fmt: skip
def test_what_a_reference_means(named, key, expected):
    assert (
        means(stored({"trigger/backup": SAVED}), Reference(*named.split("/"), "$"), key) is expected
    )


def test_a_jobs_name_is_never_missing():
    job, pipeline = Reference("job", "load", "$"), Reference("pipeline", "load", "$")
    assert missing(stored({}), [job, pipeline]) == [pipeline]
