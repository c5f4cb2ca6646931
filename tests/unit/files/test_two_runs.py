"""Which files of another run a download sets aside, and which of those expire.

In a row, `a=1 b=2` are two files with their contents, and `a` alone has its job's id in it.
`d/EMPTY` stands for an empty folder.
"""

import errno
import shutil
import tempfile
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest

from actors.core.files.bundle import bundle
from actors.errors import Conflict
from actors.folders.packing import pack
from actors.folders.resuming import version_of
from actors.folders.walking import walk
from actors.model.workspace_files import HeldFile
from jobd.files.cache_files import cache_of
from jobd.files.downloads.download import Download, write_replanning
from jobd.files.downloads.earlier_downloads import earlier_downloads
from jobd.files.downloads.merge import Before, FilesDiffer
from jobd.files.downloads.received import Received
from jobd.files.downloads.replaced_runs import Success
from jobd.files.downloads.sent_sets import Sent, remember
from jobd.files.downloads.set_aside import setting_aside
from jobd.notices import collecting_facts
from tests.support.tables import table
from tests.unit.files.local_files import fail_links, write


class Folder:
    """A local folder, into which the jobs `A`, `B` and so on are downloaded."""

    def __init__(self, top):
        self.top, self.mine = top, top / "mine"
        self.mine.mkdir()

    def pack(self, files, default=""):
        place = Path(tempfile.mkdtemp(dir=self.top))
        write(place, contents_of(files, default))
        for marker in place.rglob("EMPTY"):
            marker.unlink()
        return pack(walk(place))

    def get(
        self, job_id, files, *, sent="", spec=None, resumes=None, paths=(), progress=None, **options
    ):
        """Download as `--get` does, and note what is said."""
        packed, start = self.pack(files, job_id), self.pack(sent)
        remember(start, self.mine)
        spec = spec(start.summary.digest) if spec else {"files": [{"set": start.summary.digest}]}
        options["sent"] = Sent(spec, self.mine, continues=lambda other: other == resumes)
        options.setdefault("success", naming("r"))
        options.setdefault("before", Before(self.mine, ["."]))

        def chunks(digests):
            return bundle((digest, packed.read(digest)) for digest in digests)

        with Received(self.mine) as received, collecting_facts() as facts:
            planned = Download(
                chunks,
                packed.summary.digest,
                self.mine,
                paths,
                job_id=job_id,
                received=received,
                **options,
            )
            notices = []
            self.done = write_replanning(planned, None, 1, notices.append, progress)
        self.codes = [notice.code for notice in notices]
        self.said = "\n".join([*(notice.text for notice in notices), *facts])

    def files(self, pattern="**/*"):
        found = (path for path in self.mine.glob(pattern) if path.is_file())
        return {str(path.relative_to(self.mine)): path.read_text() for path in found}

    def aside(self):
        return sorted(self.files(".jobd-replaced/*/**/*").values())


def contents_of(files, default=""):
    return {path: text or default for path, _, text in (e.partition("=") for e in files.split())}


@pytest.fixture
def folder(memory_folder, monkeypatch):
    top = Path(tempfile.mkdtemp(dir=memory_folder))
    monkeypatch.setenv("XDG_CACHE_HOME", str(top / "cache"))
    return Folder(top)


def naming(*artifacts, answers=None):
    """Return a success. `answers` has the time of the last deletion in each workspace."""

    def ask(workspace_id, files):
        if workspace_id not in answers:
            return {}
        return {file.path: HeldFile("missing", "", None, answers[workspace_id]) for file in files}

    return Success(artifacts, ask)


FAILED, TOP = {"success": None}, {"success": naming(".")}


@table(
    {
        "the job replaces a file": ("r/w r/old", "r/w", {}, "r/old"),
        "the rest is further down": ("r/w r/d/old", "r/w", {}, "r/d/old"),
        "the replaced file is": ("r/d/w r/old", "r/d/w", {}, "r/old"),
        "the top folder is named": ("w d/old", "w", TOP, "d/old"),
        "the download names the folder too": ("r/w r/old", "r/w", {"paths": ["./r/"]}, "r/old"),
        "the job has started with the run": ("r/w r/old", "r/w", {"resumes": "A"}, "r/old"),
        "a task's folder": ("0/r/w 0/r/old 1/r/old", "r/w", {"inside": "0"}, "0/r/old"),
        "a task's top folder": ("0/w 0/old 1/old", "w", TOP | {"inside": "0"}, "0/old"),
        "they share no name": ("r/a", "r/b", {}, ""),
        "they share only an identical file": ("r/w r/old", "r/w=A r/new", {}, ""),
        "everything is replaced": ("r/a r/b", "r/a r/b", {}, ""),
        "the rest is in another folder": ("r/w rr/old old", "r/w", {}, ""),
        "each folder counts by itself": ("r/w s/a", "r/w s/b", {"success": naming("r", "s")}, ""),
        "the job has failed": ("r/w r/old", "r/w", FAILED, ""),
        "the artifacts are a pattern": ("r/w r/old", "r/w", {"success": naming("r/*")}, ""),
        "the download is a pattern": ("r/w r/old", "r/w", {"paths": ["*"]}, ""),
        "the download is a part": ("r/d/w r/d/old", "r/d/w", {"paths": ["r/d"]}, ""),
        "the names differ only in case": ("r/w r/old", "r/w r/OLD", {}, ""),
    }
)
def test_which_files_of_an_earlier_run_go_with_the_replaced_ones(
    first, second, options, rest, folder
):
    folder.get("A", first)
    before = folder.files()
    folder.get("B", second, **options)
    assert " ".join(before.keys() - folder.files().keys()) == rest and not folder.codes
    assert len(list(folder.mine.glob(".jobd-replaced/*/"))) <= 1
    assert ("the rest of the earlier run" in folder.said) is bool(rest)
    if rest:
        ((copy, text),) = folder.files(f".jobd-replaced/*/{rest}").items()
        assert f"{rest}, is now in {copy.removesuffix(f'/{rest}')}" in folder.said and text == "A"


@table(
    {
        "an older job takes nothing": ("B r/w r/b; A r/w", "r/b r/w"),
        "the newer job undoes that": ("B r/w; A r/w r/a; B r/w", "r/w"),
        "a job doesn't replace itself": ("A r/w r/a; A r/w=new", "r/a r/w"),
        "a third run stays": ("A r/a; B r/w r/b; C r/w", "r/a r/w"),
        "a file that a run has made again is of that run": (
            "A r/a; B r/a=A r/w; C r/w",
            "r/w",
        ),
        "a success completes what a failure has begun": ("A r/w r/a; B! r/w r/b; C r/w", "r/w"),
        "also with the same bytes": ("A r/w r/a; B! r/w; C r/w=B", "r/w"),
        "or what its own running download has begun": ("A r/w r/a; B! r/w=1; B r/w", "r/w"),
        "but only at the same paths": ("A r/w r/a; B! r/w; C r/c", "r/a r/c r/w"),
        "a file that you fetch again stays": ("A r/w r/a; B r/w; A r/a; B r/w; C r/w", "r/a r/w"),
    }
)
def test_the_folder_after_several_downloads(downloads, files, folder):
    """The download of `B!` is not that of a success."""
    for download in downloads.split("; "):
        job, _, names = download.partition(" ")
        folder.get(job[0], names, **(FAILED if "!" in job else {}))
    assert " ".join(sorted(folder.files("r/*"))) == files


def test_your_files_edits_and_folders_stay_and_an_emptied_download_folder_goes(folder):
    (folder.mine / "r/mine").mkdir(parents=True)
    folder.get("A", "r/w r/edited r/mine/a r/d/e/a r/shared/a")
    write(folder.mine, {"r/w": "edit", "r/edited": "edit", "r/shared/own": "own"})
    folder.get("B", "r/w")
    left = sorted(str(path.relative_to(folder.mine)) for path in folder.mine.glob("r/**/*"))
    assert left == ["r/edited", "r/mine", "r/shared", "r/shared/own", "r/w"]
    assert not {"r/d", "r/d/e/a"} & {*Received(folder.mine)}


def test_nothing_is_moved_through_a_link_of_yours(folder):
    folder.get("A", "r/w r/d/old")
    (folder.mine / "r/d").symlink_to((folder.mine / "r/d").rename(folder.top / "archive"))
    folder.get("B", "r/w")
    assert (folder.top / "archive/old").exists()


@table(
    {
        "nobody has deleted it": ("w1", "w1", {"w1": 0}, False),
        "a user has": ("w1", "w1", {"w1": 2**50}, True),
        "its workspace is gone": ("w1", "w2", {"w2": 0}, True),
        "the new job has no workspace": ("w1", "", {"w1": 2**50}, True),
        "the new job's workspace had got it": ("", "w2", {"w2": 2**50}, True),
    }
)
def test_a_download_from_a_workspace_may_be_the_last_copy(first, second, answers, stays, folder):
    folder.get("a", "r/w r/old", workspace_id=first)
    folder.get("b", "r/w", workspace_id=second, success=naming("r", answers=answers))
    assert ("r/old" in folder.files()) is stays


@table(
    {
        "the job has left it unchanged": ("r", "old", True),
        "the job never got it": ("r", "", False),
        "nobody knows what it got": ("r", None, True),
        "another folder is the volume": ("s", "old", False),
    }
)
def test_a_file_in_a_relative_volume_is_no_rest_of_its_run(home, sent, stays, folder):
    def with_volume(digest):
        files = [{"set": "a" * 64 if sent is None else digest, "target": "/out"}]
        return {"files": files, "artifacts": {"changes": [{"path": "/out", "to": home}]}}

    folder.get("A", "r/w r/old")
    folder.get("B", "r/w", sent=sent or "", spec=with_volume)
    assert ("r/old" in folder.files()) is stays


def test_a_rest_that_cannot_be_moved_is_an_error_and_the_next_download_moves_it(folder):
    folder.get("A", "r/w r/old")
    write(folder.mine, {".jobd-replaced": "not a folder"})
    with pytest.raises(Conflict, match="r/old can't be moved"):
        folder.get("B", "r/w", resumes="A")
    (folder.mine / ".jobd-replaced").unlink()
    folder.get("B", "r/w")
    assert folder.files("r/*") == {"r/w": "B"} and folder.aside() == ["A"]


@pytest.mark.parametrize(("sent", "maker"), [("", "B"), ("w=same", "A")])
def test_an_identical_file_passes_to_the_job_that_has_made_it_again(sent, maker, folder):
    write(folder.mine, {"own": "same"})
    folder.get("A", "w=same own=same")
    folder.get("B", "w=same own=same", sent=sent, workspace_id="w1")
    received = Received(folder.mine)
    assert [received.job_of("w"), received.job_of("own")] == [maker, None]
    assert (received.run_of("w"), received.workspace_of("w"), folder.done.files) == ("B", "w1", 2)


def test_a_run_includes_the_downloads_with_which_it_has_started(folder):
    folder.get("A", "r/a")
    folder.get("B", "r/a=A r/w", sent="r/a=A")
    folder.get("C", "r/w")
    assert folder.files("r/*") == {"r/w": "C"}


LATER = {"before": None}
FORCE, RENEW = LATER | {"overwrite": True}, LATER | {"renew": True}
REFUSED = None


@table(
    {
        "a download is renewed": ("", RENEW, "B", ["A"]),
        "or replaced with force": ("", FORCE, "B", ["A"]),
        "but not unasked": ("", LATER, REFUSED, []),
        "an edit is not renewed": ("edit", RENEW, REFUSED, []),
        "force sets an edit aside": ("edit", FORCE, "B", ["edit"]),
        "a sent file needs force": ("sent", RENEW | {"sent": "w=sent"}, REFUSED, []),
        "the job has replaced it itself": ("sent", FORCE | {"sent": "w=sent"}, "B", []),
        "force never reverts an edit": ("edit", FORCE | {"sent": "w=B"}, "edit", []),
        "nor does a plain download": ("edit", LATER | {"sent": "w=B"}, "edit", []),
        "a resume replaces a later download": ("", {"sent": "w=older"}, "B", ["A"]),
    }
)
def test_what_a_later_download_does_with_a_local_file(edit, options, result, aside, folder):
    folder.get("A", "w")
    write(folder.mine, {"w": edit} if edit else {})
    with pytest.raises(FilesDiffer) if result is REFUSED else nullcontext():
        folder.get("B", "w", **options)
    assert (folder.files()["w"], folder.aside()) == (result or edit or "A", aside)


def built(digest):
    return {"backend": {"build": {"set": digest}}}


@pytest.mark.parametrize("files", ["w", "w unsent"])
def test_the_files_of_a_build_are_set_aside_without_a_warning(files, folder):
    write(folder.mine, contents_of(files, "mine"))
    folder.get("A", files, sent="w=mine", spec=built)
    assert not folder.codes and "your version is now in .jobd-replaced/" in folder.said
    assert folder.aside() == ["mine"] * len(files.split())
    assert folder.files()[".jobd-replaced/.gitignore"] == "*\n"


def test_a_sent_file_arrives_where_you_never_had_it(folder):
    folder.get("A", "w=sent", sent="w=sent")
    assert folder.files() == {"w": "sent"}


def test_a_repeated_conflict_makes_no_further_copy(folder):
    write(folder.mine, {".env": "mine"})
    for _ in range(2):
        folder.get("A", ".env")
    assert folder.files() == {".env": "mine", ".env.from-job": "A"}


def test_two_long_names_that_differ_only_at_their_ends_get_two_copies(folder):
    paths, before = [f"{'n' * 200}{end}" for end in "ab"], Before(folder.mine, ["."])
    write(folder.mine, dict.fromkeys(paths, "mine"))
    folder.get("A", f"{paths[0]}=1 {paths[1]}=2", before=before)
    assert sorted(folder.files().values()) == ["1", "2", "mine", "mine"]


@table(
    {
        "the job has written into it": ("out/w", {"sent": "out/old"}, ()),
        "the job has left a sent file": ("out/w=1", {"sent": "out/w=1"}, ()),
        "it has left a sent folder empty": ("out/EMPTY", {"sent": "out/EMPTY"}, ("out",)),
        "a later download brings that": ("out/EMPTY", LATER | {"sent": "out/EMPTY"}, ()),
        "it has made an empty folder": ("out/EMPTY", {}, ()),
        "it has no such folder": ("other", {}, ("out",)),
    }
)
def test_which_requested_paths_have_no_result(files, options, unmatched, folder):
    folder.get("A", files, paths=["out"], **options)
    assert folder.done.unmatched == unmatched


@pytest.fixture
def low_disk(monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(used=85, free=15))


def test_the_rest_of_a_run_never_expires_even_if_its_path_is_used_again(folder, low_disk):
    for number in range(5):
        folder.get(f"{number}a", "r/w r/old")
        folder.get(f"{number}b", "r/w")
    assert len(folder.files(".jobd-replaced/*/r/old")) == 5
    assert sorted(folder.files(".jobd-replaced/*/r/w").values()) == ["3a", "3b", "4a"]


def test_a_replaced_copy_is_no_rest_of_its_run(folder):
    folder.get("A", "w v", **TOP)
    folder.get("B", "w", **FAILED)
    (copy,) = folder.files(".jobd-replaced/*/w")
    folder.get("C", "w v", **TOP)
    assert folder.files()[copy] == "A"


def test_no_copy_of_0_9_0_expires_because_its_job_may_only_have_lacked_it(folder, low_disk):
    for job_id in "AB":
        folder.get(job_id, "w")
    (file,) = cache_of("received").iterdir()
    old = {path: fields[:4] for path, fields in msgspec.msgpack.decode(file.read_bytes()).items()}
    file.write_bytes(msgspec.msgpack.encode(old))
    for job_id in "CDEF":
        folder.get(job_id, "w")
    assert folder.aside() == list("ACDE")


def test_files_that_you_still_have_keep_their_own_copies(folder, low_disk):
    for job_id in "AB":
        for number in range(4):
            folder.get(f"{job_id}{number}", f"fold-{number}/w")
    assert folder.aside() == ["A0", "A1", "A2", "A3"]


@pytest.mark.parametrize("new", [{}, {"a": "new"}], ids=["removed", "replaced"])
def test_a_failed_download_keeps_the_copy_of_a_file_that_it_has_touched(new, folder):
    write(folder.mine, {"a": "first", "b": "second"})
    versions = {path: version_of((folder.mine / path).stat()) for path in "ab"}
    with (
        pytest.raises(KeyboardInterrupt),
        setting_aside(Received(folder.mine), versions),
    ):
        (folder.mine / "a").unlink()
        write(folder.mine, new)
        raise KeyboardInterrupt
    assert folder.aside() == ["first"]


def test_a_folder_or_a_deleted_file_is_no_download(folder):
    folder.get("A", "r/a r/b")
    (folder.mine / "r/a").unlink()
    with Received(folder.mine) as received:
        received.add("r", "A")
    assert [received.job_of(path) for path in ("r", "r/a", "r/b")] == [None, None, "A"]
    assert received.has_folder("r")


def test_only_the_downloads_among_some_files_are_looked_up(folder):
    folder.get("A", "a b")
    assert earlier_downloads(folder.mine, ["."], among={"a"}) == {"a": "A"}


def test_a_download_gives_up_on_a_file_that_keeps_changing(folder):
    with pytest.raises(Conflict, match="changed during the download"):
        folder.get("A", "w", progress=lambda *_: write(folder.mine, {"w": "mine"}))
    assert folder.files() == {"w": "mine"}


def test_a_link_that_cannot_be_created_is_named_and_not_counted(folder, monkeypatch):
    (place := folder.top / "job").mkdir()
    (place / "latest").symlink_to(".")
    packed = pack(walk(place))
    monkeypatch.setattr(folder, "pack", lambda *_: packed)
    fail_links(monkeypatch, errno.EPERM)
    folder.get("A", "")
    assert (folder.codes, folder.done.files) == (["link_not_created"], 0)
