"""What a retry or a resume takes over from its original, and whether its definition is newer."""

import pytest
from msgspec.structs import replace

from actors.core.job.origin.latest import find_template, is_outdated
from actors.core.job.origin.run_changes import (
    arguments_of,
    changed_files,
    changed_input,
    changes_of_repeat,
    merged_input,
)
from actors.core.job.resume import take_checkpoint, with_old_files
from actors.errors import Conflict, JobdError
from actors.model import keys
from actors.model.cache import Cache
from actors.model.cause import Cause
from actors.model.checkpoint import Copies, StateCopy
from actors.model.job_files import FileSource
from actors.model.leftovers import Leftovers, Unsaved
from actors.model.run_changes import RunChanges
from actors.model.spec import Placement
from actors.model.trigger import ServerJob, ServeSource
from tests.support.tables import table
from tests.unit.retention.records import (
    CHECKPOINT,
    END,
    JOB,
    OTHER,
    OTHER_SET,
    PC,
    RESUMABLE,
    RUN,
    SENT,
    SET,
    THIRD,
    VOTER,
    custody,
    deleted,
    file_set,
    job,
    ran,
    removed,
    resumable_failure,
    spec,
    store,
    task,
    write,
)

TEMPLATE, STARTED = keys.template("train"), Cause("schedule", "train@0")


def started(changes=None, **fields):
    return job(**{"cause": STARTED, "changes": changes and RunChanges(**changes)} | fields)


EDITED = {"cwd": "/new"}


@table(
    {
        "the definition was edited": (started(), EDITED, True),
        "it was only applied again": (
            started(cache=Cache(1, refresh=True)),
            {"source": "text", "cache": Cache(1)},
            False,
        ),
        "a plain job of that name": (job(), EDITED, False),
        "a step": (started(run=RUN), EDITED, False),
        "a child": (started(parent=OTHER), EDITED, False),
        "a server's job": (started(server=ServerJob(ServeSource(), 1)), EDITED, False),
        "a job of another name": (started(name="test"), EDITED, False),
        "the job has gone": ({}, EDITED, False),
        "a retry": (job(retry_of=OTHER) | job(id_=OTHER, cause=STARTED), EDITED, True),
        "its own arguments": (
            started({"args": True}, argv=("a", "1")),
            {"argv": ("a", "2")},
            False,
        ),
        "but another program": (started({"args": True}, argv=("a", "1")), {"argv": ("b",)}, True),
        "its own tasks": (started({"tasks": True}, tasks=2), {}, False),
        "its own variable": (started({"variables": ("A",)}, environment={"A": "1"}), {}, False),
        "its own files": (started({"file_sets": (SET,)}, files=SENT), {}, False),
        "the definition's files": (started({"args": True}), {"files": SENT}, True),
        "its own key of the input": (started({"input_keys": ("a",)}, input={"a": 1}), {}, False),
        "another key was edited": (
            started({"input_keys": ("a",)}, input={"a": 1}),
            {"input": {"b": 2}},
            True,
        ),
        "a saved key is unchanged": (
            started({"args": True}, input={"b": 2}),
            {"input": {"b": 2}},
            False,
        ),
        "a saved list was edited": (started({"args": True}, input=[1]), {"input": [2]}, True),
        "its own input": (started({"whole_input": True}, input=1), {"input": 2}, False),
        "a large input isn't compared": (
            started({"args": True}, input_digest="d"),
            {"input": 2},
            False,
        ),
    }
)
def test_whether_a_definition_has_changed_since_a_job(records, saved, expected):
    state = store(records)
    write(state, {TEMPLATE: spec(**saved)})
    assert is_outdated(state, JOB) is expected


@table(
    {
        "a plain retry has the old spec": ({}, True),
        "an edited retry is the user's choice": ({"cwd": "/own"}, False),
    }
)
def test_a_retry_after_an_edit_is_as_old_as_its_spec(fields, expected):
    state = store(started())
    write(state, {TEMPLATE: spec(**EDITED)})
    write(state, job(id_=OTHER, retry_of=JOB, **fields))
    assert is_outdated(state, OTHER) is expected


def test_the_latest_definition_of_a_hooks_job_is_the_hooks():
    record = job(cause=Cause("hook", "1-0", via=("hook/page",)))[keys.job(JOB)]
    state = store({TEMPLATE: spec(), keys.template("hook:page"): spec(**EDITED)})
    assert find_template(state, JOB, record) == spec(**EDITED)
    with pytest.raises(Conflict, match="no saved job"):
        find_template(store(), JOB, record)


BEFORE = {"input_keys": ("k",), "variables": ("V",)}
ORIGINAL = {
    "argv": ("a",),
    "environment": {"V": "1", "W": "1"},
    "input": {"k": 1, "l": 1},
    "files": SENT,
}


@table(
    {
        "nothing is edited": ({}, {}),
        "a variable": ({"environment": {"V": "1", "W": "2"}}, {"variables": ("V", "W")}),
        "arguments": ({"argv": ("a", "1")}, {"args": True}),
        "tasks": ({"tasks": 2}, {"tasks": True}),
        "a key of the input": ({"input": {"k": 1, "l": 2}}, {"input_keys": ("k", "l")}),
        "a new key": ({"input": {"k": 1, "l": 1, "m": 1}}, {"input_keys": ("k", "m")}),
        "a key is removed": ({"input": {"k": 1}}, {"input_keys": (), "whole_input": True}),
        "the input is no mapping": ({"input": [1]}, {"input_keys": (), "whole_input": True}),
        "a key that just fits": (
            {"input": {"k": 1, "l": 1, "m" * 511: 1}},
            {"input_keys": ("k", "m" * 511)},
        ),
        "a longer key": (
            {"input": {"k": 1, "l": 1, "m" * 512: 1}},
            {"input_keys": (), "whole_input": True},
        ),
        "sent files": ({"files": (*SENT, FileSource(set=OTHER_SET))}, {"file_sets": (OTHER_SET,)}),
        "other sources": (
            {
                "files": (
                    FileSource(set="1", job=JOB),
                    FileSource(set="2", dataset="a"),
                    FileSource(url="u"),
                )
            },
            {},
        ),
    }
)
def test_what_an_edited_repeat_records_as_changed(edit, changed):
    old, new = spec(**ORIGINAL, changes=RunChanges(**BEFORE)), spec(**ORIGINAL | edit)
    assert changes_of_repeat(old, new) == RunChanges(**BEFORE | changed)
    assert changes_of_repeat(spec(**ORIGINAL), new) is None


def test_a_repeat_keeps_the_changes_of_its_original():
    changes = RunChanges(whole_input=True, args=True, tasks=True, file_sets=(SET,))
    old = spec(**ORIGINAL, changes=changes)
    assert changes_of_repeat(old, replace(old, input={"k": 2, "l": 1})) == changes
    assert (changed_files(old, changes), changed_input(old, changes)) == ([*SENT], old.input)
    assert [changed_input(old, RunChanges(**each)) for each in (BEFORE, {})] == [{"k": 1}, None]


@table(
    {
        "two mappings": ({"a": 1, "b": 1}, {"b": 2}, {"a": 1, "b": 2}),
        "a saved list": ([1], {"b": 2}, {"b": 2}),
        "a given list": ({"a": 1}, [2], [2]),
    }
)
def test_only_mappings_are_merged_into_a_saved_input(saved, given, result):
    assert merged_input(saved, given) == result


@table(
    {
        "a command": ({"argv": ("a", "1")},),
        "a container": ({"type": "container", "backend": {"command": ["1"], "args": ["2"]}},),
        "a script": ({"type": "python", "backend": {"args": ["1"]}},),
    }
)
def test_the_arguments_of_each_type(fields):
    assert arguments_of(spec(**fields)) == ["1"]


# -- resumes

FAILURE, FREED = resumable_failure(), custody(freed=(PC,))
NOTHING = Leftovers(unsaved=Unsaved(1))
TYPO = job("failed", checkpoint=RESUMABLE, left=NOTHING)
IN_CWD = {"checkpoint": RESUMABLE, "cwd": "/srv"}
COPIED = custody(copies=Copies((StateCopy(SET, END, ""),))) | file_set(VOTER)


def resumed(records, older_copy=False, **fields):
    """Return the directory of the resume."""
    wanted = spec(**{"checkpoint": CHECKPOINT} | fields)
    return take_checkpoint(store(records), JOB, OTHER, wanted, older_copy=older_copy)[0]


@table(
    {
        "a failure": (FAILURE, {}, JOB),
        "on another node": (FAILURE, {"placement": Placement(node=VOTER)}, JOB),
        "a cwd stays on its node": (
            job("failed", **IN_CWD),
            {"placement": Placement(node=PC)},
            JOB,
        ),
        "a copy outlasts its node": (FAILURE | COPIED | removed(PC), {"older_copy": True}, JOB),
        "a typo's folder is still there": (TYPO, {}, JOB),
        "it has gone, and a new one will do": (TYPO | FREED, {}, ""),
        "also for a step": (resumable_failure(left=NOTHING, run=RUN) | FREED, {}, ""),
        "and a fan-out": (
            resumable_failure(tasks=2) | task(0, "failed", left=NOTHING) | FREED,
            {},
            "",
        ),
    }
)
def test_which_directory_a_resume_gets(records, fields, directory):
    assert resumed(records, **fields) == directory


@table(
    {
        "the job has gone": ({}, {}, "no longer exist"),
        "it ran in a workspace": (resumable_failure(workspace="w"), {}, "only be resumed there"),
        "it goes on": (job("pending", checkpoint=CHECKPOINT), {}, "has not finished"),
        "it has no checkpoint": (job("failed"), {}, "its spec has no"),
        "it never ran": (resumable_failure(last=()), {}, "never started"),
        "it has been resumed": (TYPO | custody(THIRD, freed=(PC,)), {}, "has taken its checkpoint"),
        "its saves were deleted": (
            job("failed", checkpoint=RESUMABLE) | FREED,
            {},
            "to free disk space",
        ),
        "its empty checkpoint was": (
            resumable_failure(left=NOTHING) | FREED,
            {},
            "to free disk space",
        ),
        "one task's was": (
            resumable_failure(tasks=2)
            | task(0, "failed")
            | task(1, "failed", last=(ran(on=VOTER),))
            | FREED,
            {},
            "to free disk space",
        ),
        "that was recorded": (FAILURE | FREED | deleted("checkpoint"), {}, "was deleted on"),
        "it has succeeded without a save": (job(checkpoint=CHECKPOINT), {}, "it has succeeded"),
        "its node was removed": (FAILURE | removed(PC), {}, "no longer in the cluster"),
        "the new spec has no checkpoint": (FAILURE, {"checkpoint": None}, "the new spec has no"),
        "or other tasks": (FAILURE, {"tasks": 2}, "number of tasks"),
        "a cwd can't move": (
            job("failed", **IN_CWD),
            {"placement": Placement(node=VOTER)},
            "can't move",
        ),
        "nor can a state into one": (
            FAILURE,
            IN_CWD | {"placement": Placement(node=VOTER)},
            "can't move",
        ),
        "it has no older copy": (FAILURE, {"older_copy": True}, "has no copies"),
    }
)
def test_which_resumes_are_refused(records, fields, refusal):
    with pytest.raises(JobdError, match=refusal):
        resumed(records, **fields)


@table(
    {
        "a resumable job stays so": (RESUMABLE, CHECKPOINT, RESUMABLE),
        "a plain checkpoint too": (CHECKPOINT, CHECKPOINT, CHECKPOINT),
        "a spec without one is refused later": (RESUMABLE, None, None),
    }
)
def test_a_resume_keeps_the_folder_and_the_artifacts_that_its_original_got(old, given, kept):
    got = FileSource(job=THIRD, set=SET)
    state = store(job("failed", checkpoint=old, files=(got,)))
    wanted = spec(checkpoint=given, files=(FileSource(job=THIRD),))
    assert with_old_files(state, JOB, wanted) == spec(checkpoint=kept, files=(got,))
    assert with_old_files(store(), JOB, wanted) == wanted
