"""You can free a node's disk, and look after workspaces, without a terminal."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import expect

from actors.model.ids import make_id
from tests.integration.node_process import NodeProcess, until

MODEL = "head -c 3145728 /dev/urandom > model.bin"
EPOCHS = (
    "mkdir runs; for n in 1 2 3; do head -c ${n}M /dev/zero > runs/$n.pt; done; "
    "echo 1 > $JOBD_CHECKPOINT/state"
)


def disk_of(node, job):
    return f"/node?id={node.job(job)['node']}&tab=disk"


def trained(node, name):
    return node.ended(node.submit(name=name, shell=MODEL, artifacts=["model.bin"]))["id"]


def test_a_workspace_loses_some_paths_and_then_goes(tab):
    node, workspace = tab.node, make_id(1, 1)
    node.call("PUT", f"/workspaces/{workspace}", {"folder": "/srv/vision"})
    job = node.ended(node.submit(name="fit", shell=EPOCHS, workspace={"id": workspace}))["id"]
    tab.log_in(disk_of(node, job))
    tab.press("Free space", tab.row("/srv/vision"))
    expect(tab.main.locator("h1")).to_have_text("/srv/vision")
    tab.press("Delete", tab.row("runs/3.pt"))
    expect(tab.dialog).to_contain_text("runs/3.pt (3 MiB)")
    tab.confirm()
    expect(tab.dialog).to_contain_text("The workspace now takes 3 MiB")
    tab.page.keyboard.press("Escape")
    expect(tab.row(".pt")).to_have_count(2)

    tab.main.get_by_label("Paths, one on each line").fill("state\n")
    tab.main.get_by_label("Place").select_option("checkpoint")
    tab.press("Delete paths")
    expect(tab.dialog).to_contain_text(re.compile(r"state \(\d"))
    tab.confirm()
    expect(tab.dialog).to_contain_text("The workspace now takes")
    tab.page.keyboard.press("Escape")
    left = [path.name for path in node.data.glob(f"**/*{workspace}*/**/*")]
    assert {"1.pt", "2.pt", "3.pt", "state"}.intersection(left) == {"1.pt", "2.pt"}

    tab.go("Workspaces")
    row = tab.row("/srv/vision")
    expect(row).to_contain_text(re.compile("node1.*3 MiB.*fit"))
    tab.press("Delete", row)
    expect(tab.dialog).to_contain_text(re.compile("/srv/vision.*node1.*3 MiB"))
    tab.confirm()
    tab.sees("There are no workspaces")
    assert not list(node.data.glob("**/1.pt"))


def test_the_disk_names_the_job_of_artifacts_and_says_when_their_space_returns(tab):
    job = trained(tab.node, "best")
    tab.node.call("POST", f"/jobs/{job}/keep", {})
    tab.log_in(disk_of(tab.node, job))
    row = tab.row("Kept · artifacts")
    expect(row.get_by_role("link", name="best")).to_have_attribute("href", f"/job?id={job}")
    tab.press("Delete job", row)
    tab.tolerate("409")
    tab.confirm()
    expect(tab.dialog).to_contain_text("is kept, so it was not deleted")
    tab.press("Delete anyway", tab.dialog)
    tab.sees(re.compile(r"3(\.0)? MiB of files that nothing uses.* in about \d+ minutes"))
    expect(tab.row("artifacts")).to_have_count(0)


@pytest.fixture
def hasty_node(tmp_path):
    """A node that doesn't protect files for their first minutes."""
    node = NodeProcess(tmp_path / "data", "--stop-jobs").lower(FILE_PIN_S=0)
    try:
        yield node.start()
    finally:
        node.end()


def test_the_files_of_a_deleted_job_are_pruned(hasty_node, new_tab):
    job = trained(hasty_node, "draft")
    disk = disk_of(hasty_node, job)
    hasty_node.call("DELETE", f"/jobs/{job}")
    report = f"/nodes/{hasty_node.call('GET', '/status')['node']}/disk"
    until(lambda: any(item["spare"] for item in hasty_node.call("GET", report)["items"]))
    tab = new_tab(hasty_node)
    tab.log_in(disk)
    tab.press("Prune", tab.row("Spare"))
    expect(tab.dialog).to_contain_text(re.compile(r"Spare.*\(3 MiB\)"))
    tab.confirm()
    expect(tab.dialog).to_contain_text("Deleted 3 MiB")
    assert not any(item["kind"] == "files" for item in hasty_node.call("GET", report)["items"])
