"""What a download says when it meets the files of another run, and which of them it sets aside.

In a row, `a=1 b=2` are two files with their contents, and `a` alone has its job's id in it.
`d/EMPTY` stands for an empty folder.
"""

import errno
import re
import tempfile
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors.core.files.bundle import bundle
from actors.errors import Conflict
from actors.folders.packing import pack, walk
from actors.folders.resuming import version_of
from jobd.files.downloads.download import Download, write_replanning
from jobd.files.downloads.earlier_downloads import earlier_downloads
from jobd.files.downloads.merge import Before, FilesDiffer
from jobd.files.downloads.received import Received
from jobd.files.downloads.sent_sets import Sent, remember
from jobd.files.downloads.set_aside import set_aside_deleted, setting_aside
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
        self.remedies = "\n".join(notice.remedy for notice in notices)

    def named(self, words):
        """Return the files that the last download has listed after some words."""
        found = re.search(rf"{words}: (.*)", self.said)
        return re.sub(r" \(from job .\)|,| and", "", found[1]) if found else ""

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


def from_job(_):
    return {"files": [{"job": "A"}]}


WARNED, NAMED = "beside the new files", "unchanged from an earlier run"


@table(
    {
        "they share a name in a folder": ("r/w r/old", "r/w", {}, "r/old", ""),
        "or in the top folder": ("w old", "w", {}, "old", ""),
        "the old file is further down": ("r/w r/deep/old", "r/w", {}, "r/deep/old", ""),
        "one of the folders above is shared": ("r/w r/d/old", "r/w r/d/new", {}, "r/d/old", ""),
        "a subfolder of the top is a result of its own": ("w r/old", "w", {}, "", ""),
        "they share no name": ("r/a", "r/b", {}, "", ""),
        "everything is replaced": ("r/a r/b", "r/a r/b", {}, "", ""),
        "the old file wasn't asked for": ("r/w r/old", "r/w", {"paths": ["r/w"]}, "", ""),
        "it is another task's": ("0/w 0/old 1/old", "w", {"inside": "0"}, "0/old", ""),
        "a resume has deleted a file": ("r/old", "r/new", {"resumes": "A"}, "r/old", ""),
        "the job has made the same bytes": ("r/w r/b", "r/w r/b=A", {}, "", ""),
        "it may have written a sent file again": ("w b", "w b=A", {"sent": "b=A"}, "", ""),
        "or one in a numbered folder": ("1/w 1/b", "1/w 1/b=A 2/w 2/b", {"spec": from_job}, "", ""),
        "or one whose number is in no series": ("w gpt2", "w gpt2=A", {"spec": from_job}, "", ""),
        "it was sent a series and went on": ("w e1", "w e1=A e2", {"sent": "e1=A"}, "", "e1"),
        "it has got that from the job": ("w e1", "w e1=A e2", {"spec": from_job}, "", "e1"),
        "a series of folders": ("r/w r/1/b", "r/w r/1/b=A r/2/b", {"spec": from_job}, "", "r/1/b"),
        "it has only added files": ("r/e1", "r/e1=A r/e2", {"spec": from_job}, "", ""),
        "a resume builds on its own files": ("w e1", "w e1=A e2", {"resumes": "A"}, "", ""),
        "it has begun a series anew": ("e-1 e-2", "e-1 e-2=A", {"spec": from_job}, "e-2", ""),
        "it has gone beyond the old file": (
            "e-1 e-2 e-3",
            "e-1 e-2=A e-3",
            {"spec": from_job},
            "",
            "e-2",
        ),
        "the same number": ("e-01 e-1", "e-01 e-1=A", {"spec": from_job}, "", "e-1"),
        "it has only added to a series": ("e-2", "e-1 e-2=A", {"spec": from_job}, "", ""),
    }
)
def test_which_files_of_an_earlier_run_are_named(first, second, options, warned, named, folder):
    folder.get("A", first)
    folder.get("B", second, **options)
    assert (folder.named(WARNED), folder.named(NAMED)) == (warned, named)
    assert ("--workspace" in folder.remedies) is (bool(warned) and "spec" not in options)


@table(
    {
        "an edited file is yours": ("B", {"r/old": "my edit"}),
        "a job doesn't mix with itself": ("A", {}),
    }
)
def test_only_an_unchanged_file_of_another_job_is_left_over(job_id, edits, folder):
    folder.get("A", "r/w r/old")
    write(folder.mine, edits)
    folder.get(job_id, "r/w=new")
    assert not folder.named(WARNED)


@pytest.mark.parametrize("job_id", ["A", "B"])
def test_a_job_has_not_started_with_its_own_files_or_those_of_a_later_job(job_id, folder):
    folder.get("B", "r/w r/e1")
    folder.get(job_id, "r/w=new r/e1=B r/e2", spec=from_job)
    assert not folder.named(NAMED)


@pytest.mark.parametrize(("sent", "owner"), [("", "B"), ("w=same", "A")])
def test_an_identical_file_passes_to_the_job_that_has_made_it_again(sent, owner, folder):
    folder.get("A", "w=same")
    folder.get("B", "w=same", sent=sent)
    assert Received(folder.mine).job_of("w") == owner and folder.done.files == 1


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


@pytest.mark.parametrize(("files", "codes"), [("w", []), ("w unsent", ["own_file_replaced"])])
def test_the_files_of_a_build_are_set_aside_without_a_warning(files, codes, folder):
    write(folder.mine, contents_of(files, "mine"))
    folder.get("A", files, sent="w=mine", spec=built)
    assert folder.codes == codes and "your version is now in .jobd-replaced/" in folder.said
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


def test_a_download_that_a_job_has_deleted_is_moved_and_only_its_last_copies_stay(
    folder, monkeypatch
):
    monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(used=85, free=15))
    for job_id in "ABCD":
        folder.get(job_id, "w")
        with Received(folder.mine) as received, collecting_facts() as facts:
            set_aside_deleted(received, {"w": job_id})
        assert "w" not in received and "the job has deleted w" in facts[0]
    assert "w" not in folder.files() and folder.aside() == ["B", "C", "D"]
    assert len(list(received)) == 3


def test_the_checkpoints_that_a_trainer_rotates_away_count_as_one_path(folder, monkeypatch):
    monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(used=85, free=15))
    for job_id in "BCDE":
        files = f"ckpt-{job_id}/w ckpt-{job_id}/optimizer"
        folder.get(job_id, files)
        with Received(folder.mine) as received, collecting_facts() as facts:
            set_aside_deleted(received, dict.fromkeys(files.split(), job_id))
    assert folder.aside() == list("CCDDEE") and "ckpt-B/w (from job B)" in facts[-1]


def test_files_that_you_still_have_keep_their_own_copies(folder, monkeypatch):
    monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(used=85, free=15))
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
        setting_aside(Received(folder.mine), versions, [].append),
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
