"""The checkpoint of a failed job can be resumed, downloaded and deleted."""

from __future__ import annotations

import tarfile

from playwright.sync_api import expect

# Each attempt adds a line to its checkpoint, and only the first line makes it fail.
SCRIPT = (
    'cd "$JOBD_CHECKPOINT"; echo done >> epochs; n=$(wc -l < epochs); echo epoch $n; [ $n != 1 ]'
)
TRAINING = {"type": "command", "shell": SCRIPT, "checkpoint": {}}


def failed_job(node, name):
    return node.ended(node.submit(name=name, **TRAINING))["id"]


def test_a_checkpoint_is_downloaded_and_resumed(tab):
    job = failed_job(tab.node, "train")
    tab.log_in(f"/job?id={job}&tab=checkpoint")
    tab.sees("1 file, 5 B")
    tab.sees(f"jobctl job download {job} --task 0 --checkpoint")
    with tarfile.open(tab.download(tab.button("Download all")).path()) as archive:
        assert [(each.name, each.size) for each in archive] == [("epochs", 5)]
    expect(tab.main.locator("button.main")).to_have_text("Resume")
    for action, warning in (("Run again", "from scratch"), ("Delete", "deletes the checkpoint")):
        tab.press(action)
        expect(tab.dialog).to_contain_text(warning)
        tab.page.keyboard.press("Escape")

    tab.go("Overview")
    tab.main.get_by_role("listitem", name="train").get_by_role("button", name="Resume").click()
    tab.confirm()
    tab.sees("epoch 2")
    tab.link(f"job {job[-6:]}").click()
    tab.sees("Resumed by")
    expect(tab.button("Resume")).to_have_count(0)


def test_a_job_shows_its_dates_and_can_be_kept(tab):
    tab.log_in(f"/job?id={failed_job(tab.node, 'keeper')}&tab=retention")
    tab.sees("and then while there is room")
    tab.act("Keep")
    tab.sees("until you delete the job")
    tab.act("Stop keeping")
    tab.sees("and then while there is room")


def test_a_kept_job_is_marked_and_goes_only_after_a_dialog_that_says_so(tab):
    best, other = (failed_job(tab.node, name) for name in ("model-best", "model-other"))
    tab.node.call("POST", f"/jobs/{best}/keep", {})
    tab.log_in("/jobs?q=model-")
    expect(tab.row("Kept")).to_contain_text("model-best")
    tab.main.get_by_label("Select all").check()
    tab.press("Delete 1 job")
    expect(tab.dialog).to_contain_text("skips 1 kept job: model-best")
    tab.confirm()
    expect(tab.row("model-")).to_have_count(1)

    tab.page.goto(f"/node?id={tab.node.job(best)['node']}&tab=disk")
    row = tab.row("model-best").filter(has_text="Kept · checkpoint")
    row.get_by_role("button", name="Delete").click()
    expect(tab.dialog).to_contain_text("Its job is kept")
    tab.confirm()
    expect(tab.dialog).to_contain_text("Deleted")

    tab.page.goto(f"/job?id={best}")
    expect(tab.main.locator("header")).to_contain_text("Kept")
    tab.press("Delete")
    tab.tolerate("404", "409")  # the page may hear of the deletion before it is left
    tab.confirm()
    expect(tab.dialog).to_contain_text("is kept, so it was not deleted")
    tab.press("Delete anyway", tab.dialog)
    expect(tab.dialog).to_have_count(0)
    assert not {best, other} & {job["id"] for job in tab.node.call("GET", "/jobs")["items"]}


def test_a_job_resumes_with_a_changed_spec(tab):
    tab.log_in(f"/job?id={failed_job(tab.node, 'tune')}")
    tab.press("Resume with changes")
    script = "echo found $(cat $JOBD_CHECKPOINT/epochs)"
    tab.write(f"name: tune\ntype: command\ncheckpoint: {{}}\nshell: {script}")
    tab.button("Resume job").click()
    tab.sees("found done")


def test_a_successful_job_names_the_files_that_stayed(tab):
    job = tab.node.submit(shell="echo 42 > best.pt", checkpoint={})
    tab.log_in(f"/job?id={tab.node.ended(job)['id']}")
    expect(tab.main.get_by_text("keeps 1 file (3 B)")).to_contain_text("best.pt")
    tab.sees(f"jobctl job download {job} --folder")
    expect(tab.main.locator("button.main")).to_have_text("Run again")


def test_a_run_resumes_its_steps(tab):
    tab.node.call("PUT", "/pipelines/nightly", {"name": "nightly", "jobs": {"fit": TRAINING}})
    run = tab.node.call("POST", "/pipelines/nightly/trigger", {})["run_id"]
    assert tab.node.call("GET", f"/runs/{run}?wait=60s")["state"] == "failed"
    tab.log_in()
    expect(tab.main.get_by_role("listitem", name="nightly")).to_contain_text("Resume")
    tab.link("nightly").click()
    expect(tab.main.locator("button.main")).to_have_text("Resume")
    tab.act("Resume")
    expect(tab.main.locator("header")).to_contain_text("✔ succeeded")


def test_a_checkpoint_is_deleted_from_the_disk_of_its_node(tab):
    job = failed_job(tab.node, "distill")
    [checkpoint] = tab.node.job(job)["checkpoints"]
    tab.log_in(f"/node?id={checkpoint['node']}&tab=disk")
    row = tab.row("distill").filter(has_text="checkpoint")
    row.get_by_role("button", name="Delete").click()
    tab.confirm()
    expect(tab.dialog).to_contain_text("Deleted")
    tab.page.keyboard.press("Escape")
    expect(row).to_have_count(0)
    assert not tab.node.job(job)["checkpoints"]
