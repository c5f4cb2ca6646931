"""A node compares a workspace with your files, and reads the list of your changes."""

from __future__ import annotations

import pytest

from actors.backends.job_folders.workspace_comparison import Comparison
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.times import SECOND_NS, in_later_second
from actors.core.files.workspace_conflicts import OutOfTime, differs_by_stamp
from actors.core.files.workspace_update import LocalChanges, own_folders, read_changes, replaces
from actors.errors import InvalidInput
from actors.model.job_files import FileSource
from actors.model.workspace_files import AskedFile, HeldFile
from tests.support.tables import table
from tests.unit.files.local_files import write


def asking(path, data):
    return AskedFile(path, (digest_of(data),), len(data))


@table(
    {
        "the version that differed is still there": ("old", "written", "old", 1, True),
        "a run has rewritten it since": ("old", "written", "new", 9, False),
        "a run has deleted it since": ("old", "missing", "missing", 0, False),
        "a queued run has brought your earlier edit": ("old", "sent", "new", 9, True),
        "or perhaps this very file": ("old", "sent", "new", 0, None),
        "even an empty file can be missing": ("", "missing", "missing", 0, True),
        "another size needs no reading": ("", "written", "new", 9, True),
        "the same size does": ("", "written", "new", 0, None),
    }
)
def test_what_a_stamp_decides(seen, there, stamp, size_bytes, differs):
    asked = AskedFile("w", (), 0, seen=seen)
    assert differs_by_stamp(asked, HeldFile(there, stamp), size_bytes) is differs


def test_a_comparison_follows_no_link_and_stays_inside(tmp_path):
    write(tmp_path, {"files/own": "1", "outside/secret": "1"})
    (tmp_path / "files/link").symlink_to(tmp_path / "outside")
    comparison = Comparison(tmp_path, lambda: None)
    held = comparison.answers([asking("own", b"1"), asking("link/secret", b"1")])
    assert (held["own"].differs, held["link/secret"].there) == (False, "missing")
    with pytest.raises(InvalidInput):
        comparison.answers([asking("../outside/secret", b"1")])


def test_a_comparison_that_runs_out_of_time_keeps_its_answers(tmp_path):
    write(tmp_path, {"files/a": "1", "files/b": "22"})
    checks = iter(range(2))

    def check():
        if next(checks, None) is None:
            raise OutOfTime

    held = Comparison(tmp_path, check).answers([asking("a", b"2"), asking("b", b"2")])
    assert (held["a"].differs, held["b"].differs) == (None, True)


@table(
    {
        "a file that replaces none": ({"a": 5.5}, [], 5.6, {}),
        "a later second needs no wait": ({"a": 5.0}, [4.9], 5.1, {}),
        "the same second": ({"a": 5.5}, [1, 5.1], 5.6, {"a": 6}),
        "one early file moves all, in order": (
            {"b": 6.0, "a": 5.9, "c": 5.9},
            [5.1],
            6.25,
            {"a": 6.25, "c": 6.25, "b": 6.250001},
        ),
        "nobody waits for a time in the future": ({"a": 5.5}, [6.0], 5.6, {}),
        "which hides no other file": ({"a": 5.5}, [99, 5.0], 5.6, {"a": 6}),
    }
)
def test_the_times_of_files_that_replace_others(arriving, replaced, now, expected):
    def ns(seconds):
        return round(seconds * SECOND_NS)

    times = in_later_second({p: ns(t) for p, t in arriving.items()}, map(ns, replaced), ns(now))
    assert times == {path: ns(seconds) for path, seconds in expected.items()}


def test_a_dataset_or_a_volume_comes_with_each_run():
    assert replaces("sent", "mount:set", "mount:set", is_download=False)


@table(
    {
        "too large": (2**26 + 1, b"{}"),
        "invalid": (2**26, b"[]"),
        "../answered": (1, b'{"given_up": {"../answered": "1"}}'),
        "../named": (1, b'{"named": ["../named"]}'),
        "../spared": (1, b'{"folders": {"../spared": "1"}}'),
        "../older": (1, b'{"older": [{"id": "1", "file": {"path": "../older"}}]}'),
    }
)
def test_a_bad_list_of_changes_is_refused(size_bytes, data, request):
    listed = FileEntry("changes.json", "file", size_bytes, ("chunk",))
    with pytest.raises(InvalidInput, match=request.node.callspec.id):
        read_changes([listed], lambda _: data)


@table(
    {
        "its own set": ([FileSource(set="s", target="data"), FileSource(target="data2")], True),
        "another set": ([FileSource(set="t", target="data")], False),
        "a further source": (
            [FileSource(set="s", target="data"), FileSource(target="data/a")],
            False,
        ),
        "equal artifacts": ([FileSource(set="s", target="data", job="j")], False),
    }
)
def test_a_folder_may_be_spared_only_if_it_gets(sources, may_be_spared):
    assert bool(own_folders(LocalChanges(folders={"data": "s@1"}), sources)) is may_be_spared


def test_the_lists_of_changes_of_both_releases_can_be_read_by_the_other():
    """Neither release may take the other's key for one of its own, which has another form."""
    assert {"sends", "relies_on", "unchecked"}.isdisjoint(LocalChanges.__struct_fields__)
    data = b'{"gone": ["a"], "unchecked": [{"file": {"path": "w"}, "job_id": "j"}], "sends": {}}'
    listed = FileEntry("changes.json", "file", len(data), ("chunk",))
    assert read_changes([listed], lambda _: data) == LocalChanges(gone=frozenset({"a"}))
