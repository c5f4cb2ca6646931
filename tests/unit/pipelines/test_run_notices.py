"""A run shows the notices of its steps' work, also of the steps that it reuses."""

from actors.core.dag.notices import run_notices
from actors.core.dag.unmatched_notes import notes_of_run
from actors.core.job.files.leftovers import UNWRITTEN
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.job_files import ArtifactRecord
from actors.model.leftovers import Leftovers
from actors.model.run import Step
from tests.support.tables import table
from tests.unit.pipelines import world as pipelines
from tests.unit.retention.records import END, JOB, RERUN, RUN, job, read, run, store

WARNED = job(left=Leftovers(warnings=(UNWRITTEN,)))


def item_of(run_id):
    return {keys.step(run_id, "train", 0): Step(state="succeeded", since_ms=END, job=JOB)}


@table(
    {
        "a job": ({"job": JOB}, {}, "step train"),
        "a reused job": ({"job": JOB, "reused": RUN}, {}, "step train"),
        "a map": ({"members": 1}, item_of(RERUN), "step train/0"),
        "a reused map has its items in the earlier run": (
            {"members": 1, "reused": RUN},
            item_of(RUN),
            "step train/0",
        ),
    }
)
def test_a_rerun_has_the_notices_of_each_step(fields, items, where):
    state = store(WARNED | items | run(id_=RERUN))
    steps = {"train": Step(state="succeeded", since_ms=END, **fields)}
    (group,) = run_notices(state, RERUN, read(state, keys.run(RERUN)), steps)
    assert (group.first.code, *group.where) == ("unwritten_artifacts", where)


def detail_after(step, *, unmatched=(), **ending):
    """Return the detail of a run whose last job ends like this."""
    world = pipelines.World({"a": pipelines.JOB | step})
    world.go_on()
    if "map" in step:
        world.end_job("a", index=0)
    job_id = world.step("a", 1 if "map" in step else None).job
    record = ArtifactRecord(set="", files=0, size_bytes=0, unmatched=unmatched)
    world.commit(Txn((), ((keys.artifacts(job_id, 0), encode(record)),)))
    world.finish(world.claim(job_id), **ending)
    world.go_on()
    return world.run.detail


MAP = {"map": {"over": [1, 2]}}
OWN_WORDS = {"detail": "no artifact matches my query"}


@table(
    {
        "a job": ({}, {"unmatched": ("a; b",)}, "a: no artifact matches a; b"),
        "an item": (MAP, {"unmatched": ("a; b",)}, "a: item 1: no artifact matches a; b"),
        "an item that only says so": (MAP, OWN_WORDS, ""),
        "a failure explains its artifacts": (
            {"continue_on_failure": True},
            {"unmatched": ("x",), "outcome": "failed", **OWN_WORDS},
            "failures ignored: a",
        ),
    }
)
def test_a_runs_detail_names_the_patterns_that_its_records_have_as_unmatched(step, end, detail):
    assert detail_after(step, **end) == detail


@table(
    {
        "a child that has succeeded": ("succeeded", ["outer: a: no artifact matches x"]),
        "a failure explains its artifacts": ("failed", []),
    }
)
def test_a_run_names_the_unmatched_patterns_of_its_child_run(outcome, notes):
    child = pipelines.World({"a": pipelines.JOB, "b": pipelines.JOB})
    child.go_on()
    record = ArtifactRecord(set="", files=0, size_bytes=0, unmatched=("x",))
    child.commit(Txn((), ((keys.artifacts(child.step("a").job, 0), encode(record)),)))
    child.end_job("a")
    child.finish(child.claim(child.step("b").job), outcome=outcome)
    child.go_on()
    steps = {"outer": Step(state="succeeded", since_ms=END, run=child.run_id)}
    assert list(notes_of_run(child.state, RUN, steps)) == notes
