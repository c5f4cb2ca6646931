"""The paths of a node that a container may mount, and the remedies for those that it may not."""

from __future__ import annotations

import os
import re
import sys
from fnmatch import fnmatchcase
from pathlib import Path

import pytest

from actors.backends.engines.volume_sources import with_checked_volumes
from actors.core.spec.job_types import JOB_TYPES
from actors.core.supervisor.launch import Container, Volume
from actors.core.supervisor.volume import volume_of
from actors.errors import InvalidInput
from actors.folders.access_lists import bits_of, read_list
from jobd.node.data.entries import DATA_ENTRIES
from tests.docs.pages import ROOT, table
from tests.unit.ordinary_user import without_root


@pytest.fixture
def home(top, monkeypatch):
    monkeypatch.setenv("HOME", str(top))
    (top / "state/jobd/run").mkdir(parents=True)
    return top


def mounted(*volumes, data="~/state/jobd", roots=("~",), note=lambda _: None):
    """Return the sources by their targets."""
    container = Container(
        image="a",
        volumes=tuple(Volume(**volume_of(v)) if isinstance(v, str) else v for v in volumes),
        volume_roots=tuple(map(os.path.expanduser, roots)),
        data=str(Path(data).expanduser()),
        data_entries=DATA_ENTRIES,
    )
    return {each.target: each.source for each in with_checked_volumes(container, note).volumes}


def refusal(volume, **settings):
    with pytest.raises(InvalidInput) as raised:
        mounted(volume, **settings)
    return raised.value.message


def test_a_source_is_resolved_and_must_be_in_a_root(home):
    (home / "real").mkdir()
    (home / "link").symlink_to("real")
    assert mounted("~/link:/x", "name:/y") == {"/x": f"{home}/real", "/y": "name"}
    for roots in (["~/link/below"], []):
        assert f"service, `jobd install --share {home}/real`" in refusal("~/link:/x", roots=roots)


@pytest.mark.parametrize(
    "entry",
    ["", "keys", "keys/node", "state.sqlite-wal", "releases/a", ".admin.token.new", "run/.."],
)
def test_the_data_directory_and_its_entries_are_refused(home, entry):
    (home / "link").symlink_to(home / "state/jobd" / entry)
    for source in (f"~/state/jobd/{entry}", "~/link"):
        assert "the node's data directory" in refusal(f"{source}:/x")
    assert [each.name for each in (home / "state/jobd").iterdir()] == ["run"]


def test_a_service_whose_home_is_its_data_directory_keeps_its_own_folders(home):
    (home / "models").mkdir()
    assert mounted("~/.cache/hf:/c", "~/models:/m:ro", data="~") == {
        "/c": f"{home}/.cache/hf",
        "/m": f"{home}/models",
    }
    for source in ("~", "~/keys"):
        assert "the node's data directory" in refusal(f"{source}:/x", data="~")


def test_only_the_node_mounts_a_checkpoint(home):
    path = f"{home}/state/jobd/checkpoints/j/0"
    assert mounted(Volume(path, "/c", is_own=True)) == {"/c": path}
    assert "the node's data directory" in refusal(f"{path}:/c", roots=[path])


def test_the_data_directory_is_covered_in_each_volume_that_shows_it(home):
    empty = f"{home}/state/jobd/run/empty"
    (home / "data").symlink_to("state/jobd")
    assert mounted("~:/a/", "~/state:/b", data="~/data") == {
        "/a/": str(home),
        "/b": f"{home}/state",
        "/a/state/jobd": empty,
        "/b/jobd": empty,
    }
    assert list(Path(empty).iterdir()) == []
    assert mounted("~:/a", "other:/a/state") == {"/a": str(home), "/a/state": "other"}


def test_entries_that_were_moved_to_another_disk_stay_private(home):
    (home / "disk/chunks").mkdir(parents=True)
    (home / "disk/db").touch()
    for name, target in (("files", "chunks"), ("state.sqlite", "db"), ("models", "")):
        (home / "state/jobd" / name).symlink_to(home / "disk" / target)
    assert "the node's data directory" in refusal("~/disk/chunks:/x")
    assert mounted("~/disk:/x") == {
        "/x": f"{home}/disk",
        "/x/chunks": f"{home}/state/jobd/run/empty",
        "/x/db": os.devnull,
    }


def test_an_selinux_label_reaches_neither_the_home_nor_the_data(home):
    assert "home directory" in refusal("~:/x:z")
    assert "data directory" in refusal("~/state:/x:Z")


def test_a_missing_cache_is_created(home):
    notes = []
    mounted("~/.ollama:/a", f"{home}/.cache/huggingface:/b", note=notes.append)
    assert (home / ".ollama").is_dir()
    assert (home / ".cache/huggingface").is_dir()
    assert notes[0].startswith(f"created the directory {home}/.ollama for the volume at /a; ")
    assert "`user: root`" in notes[0]


def test_the_user_of_any_image_can_read_a_new_cache_but_no_other_new_folder(home):
    umask = os.umask(0o077)  # that of a job supervisor
    try:
        mounted("~/.cache/huggingface:/a", "~/.aws:/b")
    finally:
        os.umask(umask)
    for path, mode in {".cache/huggingface": 0o755, ".cache": 0o700, ".aws": 0o700}.items():
        assert (home / path).stat().st_mode & 0o777 == mode, path


def test_the_nodes_user_can_write_to_the_folders_that_others_make_in_a_new_cache(home):
    mounted("~/.ollama:/a")
    (home / ".ollama/hub").mkdir()
    folder = os.open(home / ".ollama/hub", os.O_RDONLY)
    try:
        assert bits_of(read_list(folder), os.geteuid()) == 0o7
    finally:
        os.close(folder)


@pytest.mark.parametrize(
    ("volume", "remedy"),
    [
        ("~/datsets:/x:ro", "check the path, or create it"),
        ("{}/datsets:/x", "check the path, or create it"),
        ("~/../jobd-not-created:/x", "is outside the directories"),
        ("~/closed/datasets:/x", "(Permission denied); give the node's user access"),
        ("~/loop:/x", "(Too many levels of symbolic links); check that path"),
        # From Python 3.13 on, `realpath` continues after a loop.
        ("~/loop/../out:/x", "is outside" if sys.version_info >= (3, 13) else "(Too many levels"),
        ("~jobd-no-such-user/a:/x", "names a user"),
        ("./a:/x", "is a relative path"),
    ],
)
def test_the_remedy_fits_the_error(home, volume, remedy):
    (home / "closed").mkdir(mode=0)
    (home / "loop").symlink_to("loop")
    (home / "out").symlink_to("/etc")
    with without_root():
        assert remedy in refusal(volume.format(home))
    assert not (home / "datsets").exists()


def test_every_documented_entry_of_a_data_directory_is_private():
    page = (ROOT / "docs/reference/configuration.md").read_text()
    names = set(re.findall(r"`([\w.]+)[/`]", " ".join(row[0] for row in table(page, "path"))))
    names |= {each.directory for each in JOB_TYPES.values() if each.directory}
    assert {n for n in names if not any(fnmatchcase(n, each) for each in DATA_ENTRIES)} == set()
