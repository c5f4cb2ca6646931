"""The tree that an attempt starts with, and which of its files a resume gets again."""

from contextlib import nullcontext

import pytest

from actors import limits
from actors.core.files.layout import lay_out, leaving_room
from actors.core.files.links import Links
from actors.core.files.listing import FileEntry
from actors.core.files.objects import destinations
from actors.core.files.patterns import Patterns
from actors.core.files.sending import Sending, sources_of
from actors.core.files.workspace_update import Visit
from actors.core.python.variables import ARGUMENT_FILES
from actors.errors import InvalidInput, NotFound, TooLarge
from actors.model.job_files import FileSource, Upload
from tests.support.tables import table
from tests.unit.retention.records import JOB, OTHER, OTHER_SET, SET, spec


def tree(paths):
    """A path that ends with a slash is a folder, and `a>b` is a link."""
    entries = []
    for word in paths.split():
        path, _, target = word.partition(">")
        kind = "link" if target else "directory" if path.endswith("/") else "file"
        entries.append(FileEntry(path.rstrip("/"), kind, target=target))
    return entries


RESULTS = "log m/ m/w"


@table(
    {
        "all files": ({}, RESULTS, RESULTS),
        "in a folder": ({"target": "a/b"}, "log", "a/ a/b/ a/b/log"),
        "an empty set": ({"target": "a/"}, "", ""),
        "an empty copy of a volume": ({"target": "/a/out/"}, "", "a/out/"),
        "an empty copy at the top": ({"target": "/"}, "", ""),
        "an artifact keeps its path": ({"artifact": "m/w"}, RESULTS, "m/ m/w"),
        "a file is renamed": ({"artifact": "m/w", "target": "best"}, RESULTS, "best"),
        "a file goes into a folder": ({"artifact": "m/w", "target": "in/"}, RESULTS, "in/ in/w"),
        "a folder is renamed": ({"artifact": "./m/", "target": "in/"}, RESULTS, "in/ in/w"),
        "a download is renamed": ({"url": "u", "target": "b"}, "a.zip", "b"),
    }
)
def test_where_the_files_of_a_source_appear(source, paths, placed):
    assert lay_out([(FileSource(**source), tree(paths))]) == tree(placed)


@table(
    {
        "a link to a file": ("m/last", "m/e m/last>e", "m/ m/last"),
        "a chain of links": ("best", "best>last e last>e", "best"),
        "a link to a folder": ("new", "3/ 3.txt 3/l>w 3/w new>3", "new/ new/l>w new/w"),
        "a path through a link": ("new/w", "3/v 3/w new>3", "new/ new/w"),
        "a link to the top": ("all", "all>. w", "all/ all/all>. all/w"),
        "links inside": (
            "m",
            "m/a>b m/b>d/w m/d/up>.. m/d/w",
            "m/ m/a>b m/b>d/w m/d/ m/d/up>.. m/d/w",
        ),
        "links outside": ("m", "d/w m/a>b m/b>../d/w m/d>../d", "m/ m/a>b m/b m/d/ m/d/w"),
        "links in a link's contents": ("m", "d/l>../w m/d>../d w", "m/ m/d/ m/d/l"),
        "a link that comes back": ("m", "l>m/w m/d/a>../../l m/w", "m/ m/d/ m/d/a>../w m/w"),
        "a loop of folders": ("m", "a/b>../b b/a>../a m/a>../a", "m/ m/a/ m/a/b/ m/a/b/a>.."),
        "a link to a folder around it": ("m", "m/top>.. w", "m/ m/top>.."),
        "links that were broken": ("m", "d/l>../x m/d>../d m/l>../x", "m/ m/l>../x"),
    }
)
def test_a_part_of_the_artifacts_has_the_contents_of_links_that_leave_it(artifact, paths, placed):
    assert lay_out([(FileSource(artifact=artifact), tree(paths))]) == tree(placed)


def test_links_still_work_at_another_target():
    parts = [(FileSource(artifact="a/m", target="in"), tree("a/m/l>../m/w a/m/v>../../v a/m/w v"))]
    assert lay_out(parts) == tree("in/ in/l>w in/v in/w")
    assert lay_out([(FileSource(artifact="l", target="in/"), tree("l>w w"))]) == tree("in/ in/l")


def test_links_cannot_multiply_beyond_the_limits_of_a_set(monkeypatch):
    monkeypatch.setattr(limits, "FILE_SET_ENTRIES", 200)
    doubling = " ".join(f"{n}/a>../{n + 1} {n}/b>../{n + 1}" for n in range(10, 60))
    with pytest.raises(TooLarge, match="FILE_SET_ENTRIES"):
        lay_out([(FileSource(artifact="10"), tree(f"{doubling} 60/w"))])


def test_an_artifact_must_come_from_its_job_or_from_any_job_of_its_step():
    of_job, of_step = FileSource(job="j", artifact="m"), FileSource(step="s", artifact="m")
    assert lay_out([(of_step, tree("log")), (of_step, tree(RESULTS))]) == tree("m/ m/w")
    with pytest.raises(NotFound, match="the step s contain no m"):
        lay_out([(of_step, tree("log"))])
    for paths in ("log", "m>gone", "l>m m>l"):
        with pytest.raises(NotFound, match="job j contain no m"):
            lay_out([(of_job, tree(paths))])
    through_link = FileSource(step="s", artifact="l/w")
    assert lay_out([(through_link, tree("l>m m/w"))]) == tree("l/ l/w")


VOLUME = {"volumes": [{"source": "hf", "target": "a/data"}]}
OCCUPANTS = spec(files=(FileSource(dataset="photos", target="a/data"),)), spec(backend=VOLUME)


@table(
    {
        "a similar name": ("a/ a/data2 a/dat", "a/ a/data2 a/dat"),
        "empty folders": ("a/ a/data/ a/data/b/", "a/"),
        "a file that stands for an empty folder": ("a/ a/data/ a/data/.gitkeep", "a/"),
        "a file inside": ("a/data/x", None),
        "a file in its place": ("a/data", None),
        "a link above it": ("a>b", None),
    }
)
def test_a_dataset_or_a_volume_displaces_only_empty_folders(paths, staying):
    for occupant in OCCUPANTS:
        with pytest.raises(InvalidInput) if staying is None else nullcontext():
            assert leaving_room(tree(paths), occupant) == tree(staying or "?")
    assert leaving_room(tree(paths), spec(type="container", backend=VOLUME)) == tree(paths)


def chain(length):
    return " ".join(f"{n}>{n + 1}" for n in range(length)) + f" {length}"


@table(
    {
        "a sibling": ("d/0>w d/w", "d/0", "d/w"),
        "up and down": ("d/0>../e/w e/w", "d/0", "e/w"),
        "through a linked folder": ("0>d d/w", "0/w", "d/w"),
        "a missing target": ("0>w", "0", None),
        "through a link to nothing": ("0>x w", "0/w", None),
        "out of the tree": ("0>../w w", "0", None),
        "an absolute target": ("0>/w w", "0", None),
        "a loop": ("0>1 1>0", "0", None),
        "as long as Linux follows": (chain(40), "0", "40"),
        "longer": (chain(41), "0", None),
    }
)
def test_where_a_link_leads(paths, start, end):
    assert Links(tree(paths)).resolve(start) == end


def test_a_pattern_reaches_no_folder_that_it_does_not_name():
    assert not Patterns(["out/**"]).covers("other") and Patterns(["out/**/w"]).covers("out/w")
    assert Patterns(["a/b/*.pt", "/tmp/c", "../d"]).fixed_paths() == ["a", "a/b"]


@table(
    {
        "a folder": ("model/", None, "config.json sub/w.bin"),
        "a file keeps its name": ("./model/sub/w.bin", None, "w.bin"),
        "a wildcard": ("model/**/*.bin", None, "sub/w.bin"),
        "a task has its own folder": ("*.csv", 0, "0/a.csv"),
        "everything": (".", None, "a.csv model/config.json model/sub/w.bin model2/x"),
    }
)
def test_an_uploaded_file_keeps_its_path_below_the_fixed_part_of_its_pattern(path, index, names):
    entries = tree("a.csv model/ model/config.json model/sub/w.bin model2/x")
    found = destinations(Upload(path, "s3://models/run/"), entries, index)
    assert [str(url) for _, url in found] == [f"s3://models/run/{name}" for name in names.split()]


# -- resumes

CODE = FileSource(set=SET)


@table(
    {
        "the same files": (CODE, False),
        "a branch may have moved": (FileSource(git="url", ref="main"), True),
        "a commit can't": (FileSource(git="url", ref="0" * 40), False),
        "a URL may have new contents": (FileSource(url="url"), True),
        "unless it has a checksum": (FileSource(url="url", sha256="1"), False),
    }
)
def test_whether_a_resume_of_the_same_spec_sends_its_files_again(source, is_sent_again):
    same = spec(files=(CODE, source))
    assert (sources_of(JOB, same, {}) != sources_of(OTHER, same, {})) is is_sent_again


@table(
    {
        "other code": (FileSource(set=OTHER_SET), True),
        "a container's working directory": (FileSource(set=OTHER_SET, target="/jobd/work/a"), True),
        "another folder of a container": (FileSource(set=OTHER_SET, target="/data"), False),
        "a secret": (FileSource(secret="key"), False),
        "a function's arguments": (FileSource(set=OTHER_SET, target=ARGUMENT_FILES), False),
    }
)
def test_which_new_sources_change_the_folder_of_a_resume(source, is_change):
    before, now = spec(files=(CODE,)), spec(files=(CODE, source))
    assert (sources_of(JOB, before, {}) != sources_of(OTHER, now, {})) is is_change


def test_a_moved_volume_and_each_run_of_a_workspace_need_an_update():
    same, visit = spec(files=(CODE,)), Visit("/work", is_isolated=False)
    assert sources_of(JOB, same, {"hf": "/a"}) != sources_of(JOB, same, {"hf": "/b"})
    assert sources_of(JOB, same, {}, visit) != sources_of(OTHER, same, {}, visit)


def test_a_version_follows_the_contents_of_a_file_a_dataset_or_a_volume():
    def versions(change, modified_ns=1):
        wanted = spec(files=(FileSource(dataset="photos", set=change),))
        entries = [FileEntry("a", chunks=(change,), modified_ns=modified_ns)]
        sending = Sending(JOB, wanted, entries, is_mounted=False, volumes={"hf": change})
        assert not sending.is_for_pool
        return {sending.version_of(path) for path in ("a", "photos/1.jpg", "hf")}

    assert versions("old") == versions("old", modified_ns=2)
    assert versions("old").isdisjoint(versions("new")) and "" not in versions("old")
