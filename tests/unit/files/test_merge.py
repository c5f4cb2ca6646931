"""A job's results come back into a folder in which the user has gone on working."""

from __future__ import annotations

import os
import re
import shutil
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors import limits
from actors.core.files.bundle import bundle
from actors.core.files.patterns import Patterns
from actors.errors import Conflict
from actors.folders.collecting import artifacts_in
from actors.folders.packing import pack
from actors.folders.unpacking import unpack
from actors.folders.walking import walk
from jobd.files.downloads.download import Download, write_replanning
from jobd.files.downloads.merge import Before, FilesDiffer
from jobd.files.downloads.received import Received
from jobd.files.downloads.sent_sets import Sent
from jobd.files.sources import prepare, with_sets
from jobd.notices import collecting_facts


def change(top, files):
    """Write files, or links for values of the type Path. None deletes a path."""
    for name, data in files.items():
        place = top / name
        if place.is_dir() and not place.is_symlink():
            shutil.rmtree(place)
        place.unlink(missing_ok=True)
        if data is not None:
            place.parent.mkdir(parents=True, exist_ok=True)
            place.symlink_to(data) if isinstance(data, Path) else place.write_text(data)


def contents(top):
    found = {each.path: Path(each.source) for each in walk(top)}
    return {
        path: place.readlink() if place.is_symlink() else place.read_text()
        for path, place in found.items()
        if (place.is_symlink() or place.is_file())
        and not path.startswith((".gitignore", ".jobd-replaced"))
    }


def set_aside(run, path):
    return sorted(file.read_text() for file in run.mine.glob(f".jobd-replaced/*/{path}"))


class Run:
    """The steps of `jobctl run --send … --get …`, with a folder in place of the node."""

    def __init__(self, tmp_path, files, send=".", get="."):
        self.mine, self.job, self._get = tmp_path / "mine", tmp_path / "job", [get]
        change(self.mine, files | {".gitignore": "*.pt"})
        self._before = Before(self.mine, self._get)
        self._spec = with_sets({"files": [send]}, self.mine, self._send)

    def _send(self, source):
        packed = prepare(source).packed
        target = "" if source.name or source.written == "." else source.written
        unpack(packed.entries, self.job / target, packed.read)
        return packed.summary.digest

    def download(self, history=None, **options):
        packed = pack(artifacts_in(self.job, Patterns(self._get), []))
        sent = Sent(self._spec, self.mine, **(history or {}))

        def chunks(digests):
            return bundle((digest, packed.read(digest)) for digest in digests)

        return Download(chunks, packed.summary.digest, self.mine, sent=sent, **options)

    def plan(self):
        return self.download(before=self._before)

    def get(self):
        with collecting_facts() as facts:
            (download := self.plan()).write()
        return [*download.notices, *facts]


@pytest.fixture(autouse=True)
def cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "cache"


OLD, MINE, JOB = {"a": "old"}, {"a": "my edit"}, {"a": "the job's"}
BOTH = MINE | {"a.from-job": "the job's"}
LINKED = {"data/x": "old", "m/file": Path("../data/x"), "m/folder": Path("../data")}
CASES = {  # the files at the start, the changes on each side, the result, and whether it's reported
    "nobody changes it": (OLD, {}, {}, OLD, False),
    "I change it": (OLD, MINE, {}, MINE, True),
    "the job changes it": (OLD, {}, JOB, JOB, False),
    "both change it": (OLD, MINE, JOB, BOTH, True),
    "both make the same change": (OLD, JOB, JOB, JOB, False),
    "I save it without a change": (OLD, OLD, JOB, JOB, False),
    "I delete it": (OLD, {"a": None}, {}, {}, True),
    "I delete it and the job changes it": (OLD, {"a": None}, JOB, JOB, False),
    "the job deletes it": (OLD, {}, {"a": None}, OLD, False),
    "both create it": ({}, MINE, JOB, BOTH, True),
    "I rename its folder": ({"d/a": "1"}, {"d": None, "e/a": "1"}, {}, {"e/a": "1"}, True),
    "I make it a folder": (OLD, {"a": None, "a/b": "1"}, {}, {"a/b": "1"}, False),
    "I make its folder a file": ({"a/b": "1"}, MINE, {}, MINE, False),
    "my folder, its file": ({}, {"a/b": "1"}, JOB, {"a/b": "1", "a.from-job": "the job's"}, True),
    "my file, its folder": ({}, MINE, {"a/b/c": "1"}, MINE | {"a.from-job/b/c": "1"}, True),
    "I change an ignored result": (
        {"w.pt": "1"},
        {"w.pt": "my edit"},
        {"w.pt": "2"},
        {"w.pt": "my edit", "w.from-job.pt": "2"},
        True,
    ),
    "the other name is taken": (
        OLD,
        MINE | {"a.from-job": "mine too"},
        JOB | {"a.from-job-2": "its own"},
        MINE | {"a.from-job": "mine too", "a.from-job-2": "its own", "a.from-job-3": "the job's"},
        True,
    ),
    "the job has its own credentials": (
        {".env": "mine", "a.key": "same"},
        {},
        {".env": "example", "a.key": "same"},
        {".env": "mine", ".env.from-job": "example", "a.key": "same"},
        True,
    ),
    "the job has its own repository": (
        {".hg/a": "mine", ".hg/b": "same"},
        {},
        {".hg/a": "1", ".hg/b": "same", ".hg/c": "2"},
        {".hg/a": "mine", ".hg/b": "same"}
        | {".hg.from-job/a": "1", ".hg.from-job/b": "same", ".hg.from-job/c": "2"},
        True,
    ),
    "the job renews a key that was sent": (
        {".jobdignore": "!a.key", "a.key": "1"},
        {},
        {"a.key": "2"},
        {".jobdignore": "!a.key", "a.key": "2"},
        False,
    ),
    "I redirect a link": (
        OLD | {"l": Path("a")},
        {"l": Path("b")},
        {},
        OLD | {"l": Path("b")},
        True,
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_get_loses_the_changes_of_neither_side(tmp_path, case):
    start, mine, of_job, result, is_reported = CASES[case]
    run = Run(tmp_path, start)
    change(run.mine, mine)
    change(run.job, of_job | {"new": "result"})
    assert bool(run.get()) == is_reported
    assert contents(run.mine) == result | {"new": "result"}


def test_get_renews_a_key_and_a_repository_that_it_downloaded(tmp_path):
    for text in ("first", "the second"):
        change(tmp_path, {"job": None})
        run = Run(tmp_path, {})
        change(run.job, results := {"a.key": text, "clone/.hg/a": text})
        with Received(run.mine) as received:
            run.download(before=run._before, received=received).write()
    assert contents(run.mine) == results


@pytest.mark.parametrize("send", ["d", "d/a"])
def test_an_edit_is_kept_in_a_source_that_has_a_target(tmp_path, send):
    run = Run(tmp_path, {"d/a": "old"}, send=send)
    if send == "d/a":
        change(run.job, {"a": None, "d/a": "old"})
    change(run.mine, {"d/a": "my edit"})
    run.get()
    run.download(overwrite=True).write()
    assert contents(run.mine) == {"d/a": "my edit"}


def test_a_file_from_elsewhere_does_not_replace_its_namesake(tmp_path):
    change(tmp_path, {"other/a": "from elsewhere"})
    run = Run(tmp_path, OLD, send="../other/a")
    run.get()
    assert contents(run.mine) == OLD


def test_links_that_were_sent_stay_links(tmp_path):
    run = Run(tmp_path, LINKED, get="m")
    assert (run.get(), contents(run.mine)) == ([], LINKED)
    change(run.job, {"data/y": "result"})
    run.get()
    assert contents(run.mine) == LINKED | {"m/folder.from-job/y": "result"}


def test_a_link_in_place_of_the_results_folder_is_refused(tmp_path):
    run = Run(tmp_path, OLD | {"out": Path("../elsewhere")}, send="a")
    change(run.job, {"out/r": "result", "new": "result"})
    with pytest.raises(Conflict, match="out is a file or a link"):
        run.get()
    assert "new" not in contents(run.mine)


def downloaded(tmp_path, files):
    """Download some results, and clear the job's folder for the next run."""
    run = Run(tmp_path, {})
    change(run.job, files)
    with Received(run.mine) as received:
        run.download(received=received).write()
    change(tmp_path, {"job": None})


BEST = {"out/1/w": "old", "out/1/same": "same", "out/best": Path("1")}
NEW_BEST = {"out/best/w": "new", "out/best/same": "same"}


@pytest.mark.parametrize("send", [".", ".gitignore"])
@pytest.mark.parametrize("best", [Path("1"), "a file"])
def test_a_download_gives_way_to_a_folder(tmp_path, send, best):
    downloaded(tmp_path, BEST | {"out/best": best})
    run = Run(tmp_path, {}, send=send)
    change(run.job, {"out/best": None} | NEW_BEST)
    with pytest.raises(FilesDiffer, match="out/best already exists"):
        run.download()
    (said,) = run.get()
    assert contents(run.mine) == {"out/1/w": "old", "out/1/same": "same"} | NEW_BEST
    assert contents(run.mine / said.rpartition(" ")[2]) == {"out/best": best}


@pytest.mark.parametrize("is_planned", [False, True])
def test_a_downloaded_link_stays_once_you_have_redirected_it(tmp_path, is_planned):
    downloaded(tmp_path, BEST)
    run = Run(tmp_path, {"mine/w": "mine"}, send=".gitignore")
    change(run.job, NEW_BEST)
    write = run.plan().write if is_planned else run.get
    change(run.mine, link := {"out/best": Path("../mine")})
    with pytest.raises(Conflict, match=r"out/best (is a file or a link|changed during)"):
        write()
    assert contents(run.mine) == BEST | {"mine/w": "mine"} | link


def test_a_downloaded_link_stays_if_the_job_may_have_written_through_it(tmp_path):
    downloaded(tmp_path, BEST)
    run = Run(tmp_path, {}, get="out/best")
    change(run.job, {"out/1/w": "new"})
    run.download(renew=True).write()
    assert contents(run.mine) == BEST | {"out/best.from-job/w": "new"}


@pytest.mark.parametrize("damage", [b"", b"\x80", None])
def test_an_edit_is_kept_without_the_cache(tmp_path, cache, damage):
    run = Run(tmp_path, OLD)
    (file,) = (cache / "jobd/sent").iterdir()
    file.unlink() if damage is None else file.write_bytes(damage)
    change(run.mine, MINE)
    run.get()
    assert contents(run.mine) == MINE | {"a.from-job": "old"}


def test_a_later_download_replaces_a_changed_file_only_on_request(tmp_path):
    run = Run(tmp_path, OLD | {"b": "old", "c": "old"})
    change(run.mine, MINE | {"b": "my edit", "c": None})
    change(run.job, JOB)
    with pytest.raises(Conflict, match="a already exists"):
        run.download()
    with collecting_facts() as said:
        run.download(overwrite=True).write()
    assert contents(run.mine) == JOB | {"b": "my edit", "c": "old"}
    assert "replace a; your version" in said[0] and set_aside(run, "a") == ["my edit"]


@pytest.mark.parametrize("has_record", [True, False])
def test_overwriting_keeps_a_file_if_nobody_knows_what_was_sent(tmp_path, cache, has_record):
    run = Run(tmp_path, OLD)
    shutil.rmtree(cache)
    run._spec = run._spec if has_record else None
    change(run.mine, MINE)
    (download := run.download(overwrite=True)).write()
    assert contents(run.mine) == MINE | {"a.from-job": "old"}
    assert "can't tell whether the job changed a" in download.notices[0].text
    assert download.notices[0].code == "download_conflict"


def test_overwriting_renews_the_folder_of_a_task_except_for_edits(tmp_path):
    for text in ("first", "the second"):
        change(tmp_path, {"job": None})
        run = Run(tmp_path, {"edited": text, "untouched": text})
        with Received(run.mine) as received, collecting_facts() as facts:
            run.download(inside="0", received=received, overwrite=True).write()
        if text == "first":
            change(run.mine, {"0/edited": "my edit"})
    expected = {"edited": "my edit", "untouched": "the second"}
    assert expected.items() <= contents(run.mine / "0").items()
    assert facts[-1].endswith("didn't change: 0/edited")


def test_get_keeps_an_edit_that_is_made_during_the_download(tmp_path):
    run = Run(tmp_path, OLD)
    change(run.job, JOB | {"new": "result"})
    planned = run.plan()
    change(run.mine, MINE)
    write_replanning(planned, run.plan, 2, print)
    assert contents(run.mine) == BOTH | {"new": "result"}


def test_among_too_many_files_to_list_the_time_decides(tmp_path, monkeypatch):
    change(tmp_path, {"a": "", "d/old": "", "d/new": ""})
    monkeypatch.setattr(limits, "FILE_SET_ENTRIES", 2)
    before = Before(tmp_path, ["."])
    os.utime(tmp_path / "d/new", (2**32, 2**32))
    assert sorted(before.versions) == ["a", "d"]
    assert [before.is_unchanged(path, (0, 0, 0)) for path in ("d/old", "d/new")] == [True, False]


def test_a_link_to_an_artifact_that_is_not_downloaded_is_named(tmp_path):
    run = Run(tmp_path, {})
    change(run.job, LINKED)
    (notice,) = run.download(paths=["m"]).notices
    assert notice.code == "link_target_not_downloaded"
    assert notice.text.endswith("ask for: m/file, m/folder")


@pytest.mark.parametrize("has_links", [True, False])
def test_get_sets_aside_a_file_that_the_job_never_had(tmp_path, monkeypatch, has_links):
    def no_link(*_):
        raise PermissionError

    if not has_links:
        monkeypatch.setattr(os, "link", no_link)
    run = Run(tmp_path, {"d/w.pt": "a month of work"})
    change(run.job, {"d/w.pt": "fresh"})
    with Received(run.mine) as received, collecting_facts() as said:
        run.download(before=Before(run.mine, ["."]), received=received).write()
    (kept,) = run.mine.glob(".jobd-replaced/*/d/w.pt")
    assert (kept.read_text(), (run.mine / "d/w.pt").read_text()) == ("a month of work", "fresh")
    assert f"now in .jobd-replaced/{kept.parts[-3]}" in said[0]

    shutil.rmtree(run.job)
    second = Run(tmp_path, {".jobdignore": "*.pt\n!.jobd-replaced/*"})
    assert not (second.job / ".jobd-replaced").exists()


def train(tmp_path, job_id, path="w.pt", progress=None, **history):
    """Get a file with a new job's id in it. Return the run and what it has said."""
    change(tmp_path, {"job": None})
    run = Run(tmp_path, {})
    change(run.job, {path: job_id})
    with Received(run.mine) as received, collecting_facts() as said:
        planned = run.download(history, before=run._before, received=received, job_id=job_id)
        write_replanning(planned, run.plan, 1, lambda notice: said.append(notice.text), progress)
    return run, said


def pass_time(monkeypatch, seconds):
    later = time.time() + seconds
    monkeypatch.setattr(time, "time", lambda: later)


def fill_disk(monkeypatch, _):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(used=90, free=10))


@pytest.mark.limits("REPLACED_DOWNLOADS", "REPLACED_KEEP_S")
@pytest.mark.parametrize("end_the_stay", [pass_time, fill_disk])
def test_the_last_three_downloads_and_all_of_my_files_stay(tmp_path, monkeypatch, end_the_stay):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(used=10, free=90))
    change(tmp_path, {"mine/w.pt": "mine"})
    train(tmp_path, "A")
    run, (fact,) = train(tmp_path, "B")
    place = re.search(r"previous download of w.pt is now in (\S+)", fact)[1]
    (run.mine / place / "w.pt").write_text("edited")
    for job_id in "CDEF":
        train(tmp_path, job_id)
    assert set_aside(run, "w.pt") == ["B", "C", "D", "E", "edited", "mine"]
    end_the_stay(monkeypatch, limits.REPLACED_KEEP_S + 60)
    _, said = train(tmp_path, "G")
    assert set_aside(run, "w.pt") == ["D", "E", "F", "edited", "mine"]
    assert len(list(run.mine.glob(".jobd-replaced/2*"))) == 5
    assert re.findall(r"w.pt \(from job (.)\)", said[-1]) in (["B", "C"], ["C", "B"])


def test_the_place_of_a_replaced_file_begins_with_the_time(tmp_path):
    train(tmp_path, "A")
    _, (warning,) = train(tmp_path, "B")
    assert re.search(r"\.jobd-replaced/\d{4}-\d\d-\d\d-\d{6}-", warning)


def test_an_interrupted_download_pushes_out_no_older_download(tmp_path):
    def interrupt(*_):
        raise KeyboardInterrupt

    for job_id in "ABCD":
        run, _ = train(tmp_path, job_id)
    with pytest.raises(KeyboardInterrupt):
        train(tmp_path, "E", progress=interrupt)
    assert set_aside(run, "w.pt") == ["A", "B", "C"]


@pytest.mark.parametrize(
    ("path", "history", "kept"),
    [
        ("sent", {}, []),
        ("sent", {"is_retry": True}, ["A"]),
        ("w.pt", {"is_retry": True, "continues": "A".__eq__}, []),
    ],
)
def test_a_download_that_the_job_started_with_is_replaced(tmp_path, path, history, kept):
    train(tmp_path, "A", path)
    run, warnings = train(tmp_path, "B", path, **history)
    assert (set_aside(run, path), len(warnings)) == (kept, len(kept))


def test_get_replaces_no_file_that_it_cannot_set_aside(tmp_path):
    run = Run(tmp_path, {"w.pt": "mine", ".jobd-replaced": "not a folder"})
    change(run.job, {"w.pt": "fresh"})
    with pytest.raises(Conflict, match="can't hold a copy"):
        run.get()
    assert (run.mine / "w.pt").read_text() == "mine"
