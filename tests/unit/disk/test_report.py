"""A disk's report says whose each item is, and how or when its space becomes free."""

import pytest

from actors.core.disk.disk_users import DiskItem, Disks
from actors.core.disk.usage import DiskUsage
from actors.core.disk.workspace_paths import PathSize, WorkspaceUsage
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.ids import make_id, short_id
from actors.model.keeping import Keep
from actors.model.workspace import Workspace
from jobd.api.view_builders.disks import disk_report
from tests.unit.jobs.given import Given

WORKSPACE = make_id(1, 1)


def shown(given, kind, name, **facts):
    item = DiskItem(kind=kind, name=name, size_bytes=2048, **facts)
    (view,) = disk_report(Disks(DiskUsage(0, 1)), [item], [], given.state, given.now).items
    return view


def store(given, key, record):
    given.commit(Txn((), ((key, encode(record)),)))


@pytest.mark.parametrize(("left_ms", "is_kept"), [(1, True), (0, False)])
def test_the_files_of_a_job_have_its_name_and_its_keep(left_ms, is_kept):
    given = Given()
    job = given.accept(name="train")
    store(given, keys.keep(job), Keep(given.now + left_ms))
    artifacts, volume = shown(given, "artifacts", job), shown(given, "volume", job)
    assert (artifacts.job_name, artifacts.is_kept) == ("train", is_kept)
    assert (volume.job_name, volume.is_kept) == (None, False)


@pytest.mark.parametrize(
    ("folder", "name"), [("/srv/vision", "/srv/vision"), ("", f"Workspace {short_id(WORKSPACE)}")]
)
def test_a_workspace_is_named_only_while_the_cluster_knows_it(folder, name):
    given = Given()
    assert shown(given, "workspace", WORKSPACE).display_name is None
    store(given, keys.workspace(WORKSPACE), Workspace(folder=folder, used_ms=1))
    assert shown(given, "workspace", WORKSPACE).display_name == name
    assert shown(given, "volume", WORKSPACE).display_name is None


def test_an_item_that_sums_up_files_says_which():
    assert shown(Given(), "data", "store").display_name == "The node's own data (store)"
    assert shown(Given(), "logs", "jobs").display_name == "The logs of all jobs"


@pytest.mark.parametrize("are_in_checkpoint", [False, True])
def test_a_workspace_names_its_largest_paths(are_in_checkpoint):
    usage = WorkspaceUsage(WORKSPACE, 2048, (PathSize("runs", 1024),), are_in_checkpoint)
    view = shown(Given(), "workspace", WORKSPACE, usage=usage)
    assert [(entry.path, entry.size_bytes) for entry in view.largest_paths] == [("runs", 1024)]
    assert view.are_in_checkpoint is are_in_checkpoint and "runs (1.0 KiB)" in view.how_to_free


@pytest.mark.parametrize(("left_ms", "wait"), [(-1, "1 minute,"), (60_001, "2 minutes,")])
def test_recent_files_say_when_they_can_go(left_ms, wait):
    given = Given()
    assert wait in shown(given, "files", "unused", spare_ms=given.now + left_ms).how_to_free


def test_an_item_names_its_user_and_has_no_advice():
    busy = shown(Given(), "image", "busy", kept_for="job 7")
    assert (busy.in_use_by, busy.how_to_free, busy.are_in_checkpoint) == ("job 7", None, False)
    assert shown(Given(), "image", "idle").in_use_by is None
