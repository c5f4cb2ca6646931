"""A run shows the notices of its steps' work, also of the steps that it reuses."""

from actors.core.dag.notices import run_notices
from actors.core.job.files.leftovers import UNWRITTEN
from actors.model import keys
from actors.model.leftovers import Leftovers
from actors.model.run import Step
from tests.support.tables import table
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
