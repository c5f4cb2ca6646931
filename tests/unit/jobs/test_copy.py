"""What a changed copy takes from its original, and how a job with swept values is named."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from actors.core.job.display.display_name import display_name
from actors.core.job.origin.copy import changed_copy, printed_labels
from actors.core.spec.job import job_from_mapping
from actors.model.job import Job
from actors.model.job_files import FileSource
from actors.model.labels import COPY_OF
from actors.model.origin import Origin
from jobd.api.view_builders.comparison import parameters_of

SWEEP = {"sweep": "s"}


def spec(keys, labels=SWEEP):
    keys = {"shell": keys} if isinstance(keys, str) else keys
    written = {"name": "fit", "type": "command"} | keys
    return replace(job_from_mapping(written, now_ms=0), labels=labels)


def with_input(value, shell="fit"):
    return {"shell": shell, "input": value}


def with_variables(shell="fit", **variables):
    return {"shell": shell, "environment": variables}


def container(**keys):
    return {"type": "container", "image": "alpine"} | keys


# The value of `lr`, the original, and its copy.
KEPT = {
    "nothing changes": ("1", "fit --lr 1", "fit --lr 1"),
    "another flag with that value": ("1", "fit --lr 1 --epochs 1", "fit --lr 1 --epochs 2"),
    "the flag's spelling": ("1", "fit --lr 1", "fit --lr=1"),
    "a flag is added": ("1", "fit 1", "fit 1 --fast"),
    "the program": ("1", "fit 1", "tune 1"),
    "a flag beside its variable": ("1", with_variables("a -n 1", LR="1"), with_variables(LR="1")),
    "beside a number": ("1e-5", with_input({"lr": 1e-5, "n": 1}), with_input({"lr": 1e-5})),
    "JobD's own variable": ("1", with_variables("a 1", JOBD_A="1"), with_variables("a 1")),
    "beside a swept flag": ("--fast", "fit --fast -n 1", "fit --fast -n 2"),
    "the timeout": ("1", {"shell": "fit 1", "timeout": "1m"}, "fit 1"),
}
DROPPED = {
    "the flag": ("0.2", "fit --lr 0.2", "fit --lr 0.25"),
    "the flag goes": ("1", "fit --lr 1", "fit"),
    "the flag is repeated": ("1", "fit --lr 1", "fit --lr 1 --lr 2"),
    "a flag of its name is added": ("1", "fit 1", "fit 1 --lr 2"),
    "a flag of another name": ("1", "fit --rate 1 -n 2", "fit --rate 2 -n 1"),
    "a position": ("1", "fit 1 2", "fit 2 1"),
    "a part of a word": ("1", "fit v1.pt", "fit v2.pt"),
    "a variable": ("1", with_variables(RATE="1"), with_variables(RATE="2")),
    "the input": ("1e-5", with_input({"a": 1e-5}, "a 1e-5"), with_input({"a": 1}, "a 1e-5")),
    "a swept flag": ("--fast", "fit --fast", "fit --slow"),
    "several words": ("-a 1", "fit -a 1", "fit -a 2"),
    "the image": ("3", container(image="alpine:3"), container(image="alpine:4")),
    "a container's script": ("1", container(command="a --lr 1"), container(command="a --lr 2")),
}


@pytest.mark.parametrize("case", KEPT | DROPPED)
@pytest.mark.parametrize("is_printed", [True, False])
def test_a_swept_value_goes_when_its_place_changes(case, is_printed):
    value, before, after = (KEPT | DROPPED)[case]
    original = spec(before, SWEEP | {"sweep.lr": value})
    copy = spec(after, printed_labels(original, "id") if is_printed else original.labels)
    expected = original.labels if case in KEPT else SWEEP | {"jobd.sweep": "s"}
    assert changed_copy(original, copy).labels == expected


LABELS = {
    "a value of your own": (SWEEP | {"sweep.lr": "1"}, SWEEP | {"sweep.lr": "2"}, {}),
    "the copy leaves the sweep": (SWEEP | {"sweep.n": "7"}, {}, {}),
    "one value is left": (SWEEP | {"sweep.lr": "1", "sweep.n": "7"}, SWEEP, {"sweep.n": "7"}),
    "a label of your own": ({"sweep.n": "7"}, {}, {"sweep.n": "7"}),
    "no sweep at all": (SWEEP, SWEEP, {}),
    "a copy's copy": (SWEEP | {"jobd.sweep": "id"}, SWEEP, {"jobd.sweep": "id"}),
}


@pytest.mark.parametrize("case", LABELS)
def test_a_copy_stays_in_its_sweep_unless_you_say_otherwise(case):
    before, given, added = LABELS[case]
    copy = changed_copy(spec("fit --lr 1 -n 7", before), spec("fit --lr 2 -n 7", given))
    assert copy.labels == given | added


OLD, NEW, NO_GIT = Origin("/old", "abc"), Origin("/new"), Origin("/old")
OTHER_CODE = {"backend": {"code": "2"}}
OTHER_FILES = {"files": (FileSource(set="2"),)}
PRINTED = {"labels": {COPY_OF: "id"}}
# The original's origin, the changes of its copy, and the copy's origin.
ORIGINS = {
    "nothing is sent": (OLD, {}, OLD),
    "files are left out": (OLD, {"files": (), "backend": {}}, OLD),
    "the code is edited": (OLD, OTHER_CODE, replace(OLD, has_edits=True)),
    "edits need a commit": (NO_GIT, OTHER_CODE, NO_GIT),
    "a resume sends the same files": (OLD, {"origin": NEW}, NEW),
    "a printed spec has the same files": (OLD, PRINTED | {"origin": NEW}, OLD),
    "a printed spec is submitted from a third folder": (
        OLD,
        PRINTED | {"origin": replace(NEW, submitted_in="/here")},
        replace(OLD, submitted_in="/here"),
    ),
    "a printed spec has other files": (OLD, PRINTED | OTHER_FILES | {"origin": NEW}, NEW),
    "a printed spec has other code": (OLD, PRINTED | OTHER_CODE | {"origin": NEW}, NEW),
    "the original has none": (None, PRINTED | {"origin": NEW}, NEW),
}


@pytest.mark.parametrize("case", ORIGINS)
def test_a_copy_has_the_origin_of_its_files(case):
    origin, changes, expected = ORIGINS[case]
    stored = replace(spec("fit"), backend={"code": "1"}, files=(FileSource(set="1"),))
    copy = changed_copy(replace(stored, origin=origin), replace(stored, **changes))
    assert copy.origin == expected


@pytest.mark.parametrize(
    ("original", "job_id", "expected"),
    [
        (spec("fit"), "id", SWEEP),
        (replace(spec("fit"), origin=OLD), "id", SWEEP | {COPY_OF: "id"}),
        (spec("fit", SWEEP | {"sweep.n": "1"}), "id", SWEEP | {COPY_OF: "id"}),
        (spec("fit", SWEEP | {"sweep.n": "1"}), "", SWEEP),
    ],
)
def test_a_printed_spec_names_a_job_that_has_something_to_pass_on(original, job_id, expected):
    assert printed_labels(original, job_id) == expected


@pytest.mark.parametrize(
    ("label", "shell", "shown"),
    [
        ("0.2", "fit --lr 0.2", "0.2"),
        ("0.2", "fit --lr 0.25", "0.25"),
        ("2", "fit --lr 0.2", "0.2"),
        ("2", "fit --lr 2.5", "2.5"),
        ("2", "fit lr=12", "12"),
        ("2", "fit --rate 3", "2"),
        ("slow", "fit --lr plans/my_slow.json", "slow"),
        ("slow", "fit --lr slow2", "slow2"),
        ("slow", "fit --lr veryslow", "veryslow"),
        ("7", "fit --lr 7b", "7"),
        ("50", "fit --lr plan50", "50"),
        ("1", "fit --lr 1e-5", "1e-5"),
        ("5", "fit --lr 1e5", "1e5"),
        ("0.2", "fit --lr $LR", "0.2"),
        ("0.2", 'fit --lr "${LR}"', "0.2"),
        ("0.2", "fit --lr `printenv LR`", "0.2"),
    ],
)
def test_a_name_and_a_comparison_show_a_flag_that_contradicts_its_label(label, shell, shown):
    job = Job(
        state="pending",
        since_ms=0,
        name="fit",
        type="command",
        submitted_ms=0,
        labels={"sweep.lr": label},
    )
    assert display_name(job, spec(shell)) == f"fit lr={shown}"
    compared = parameters_of({"shell": shell, "labels": job.labels})
    assert compared["labels.sweep.lr"] == shown
