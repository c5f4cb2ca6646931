"""The UI asks where jobctl asks, and shows the states that need an answer."""

from __future__ import annotations

import re

from playwright.sync_api import expect

from actors.core.job.finish import Ending
from actors.core.store.txn import Txn
from actors.model import keys, labels
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from tests.unit.jobs import scene
from tests.unit.jobs.gpu_node import card

COMMAND = {"type": "command", "cmd": "true"}
TRAINING = {"type": "command", "shell": 'date > "$JOBD_CHECKPOINT/epoch"; false', "checkpoint": {}}
BACKUP = "name: backup\ntype: command\ncmd: tar\ncwd: /srv/www\ntrigger: manual\n"


def store(served, records):
    ops = tuple((key, encode(record)) for key, record in records.items())
    served.do(served.node.commit, Txn((), ops))


def test_saved_work_gets_the_node_that_you_choose_and_waits_for_it(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.do(served.node.record_profile)
    store(served, {keys.LEVEL: Level(SCHEMA)} | scene.node("pc"))
    tab.tolerate("400", "409", "422")
    tab.log_in("/definitions/new")
    tab.write(BACKUP)
    tab.button("Save").click()
    tab.button("Run it on pc").click()
    tab.sees("runs only on node pc")

    served.call("POST", "/nodes/pc/cordon", {})
    served.call("POST", "/triggers/backup/fire", {})
    tab.sees("Its node pc is drained or cordoned. To move it")
    expect(tab.main.locator("header")).to_contain_text("waiting for its node")
    tab.go("Definitions")
    expect(tab.row("backup")).to_contain_text("waiting for its node")


def test_a_pause_names_the_jobs_that_it_would_end(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.node.cards = (card(0, 24),)
    store(served, {keys.LEVEL: Level(SCHEMA)})
    job = served.call("POST", "/jobs", COMMAND | {"name": "render", "resources": {"gpu": 1}})["id"]
    attempt = served.do(served.node.start, job)
    tab.log_in("/gpus")
    tab.press("Pause")
    expect(tab.dialog).to_contain_text(re.compile("would end.*render"))
    with tab.page.expect_request("**/gpus/pause") as pause:
        tab.confirm()
    assert pause.value.post_data_json == {"let_finish": True}
    tab.act("Resume")
    tab.press("Pause")
    tab.dialog.get_by_label("Running jobs").select_option("stop")
    with tab.page.expect_request("**/gpus/pause") as pause:
        tab.confirm()
    assert pause.value.post_data_json == {}

    served.do(served.node.end, attempt, Ending("preempted", "evicted"))
    tab.go("Jobs")
    expect(tab.row("render")).to_contain_text("interrupted")


def test_a_rerun_after_finally_asks_whether_to_reuse_steps(tab):
    steps = {"build": COMMAND, "test": COMMAND | {"cmd": "false", "needs": ["build"]}}
    tab.node.call("PUT", "/pipelines/ci", {"name": "ci", "jobs": steps, "finally": {"rm": COMMAND}})
    run = tab.node.call("POST", "/pipelines/ci/trigger", {})["run_id"]
    tab.node.call("GET", f"/runs/{run}?wait=60s")
    tab.log_in(f"/run?id={run}")
    tab.press("Rerun failed steps")
    tab.dialog.get_by_label("Earlier steps").select_option("Reuse the successful steps")
    tab.confirm()
    tab.page.wait_for_url(lambda url: run not in url)


def test_a_job_that_continues_a_kept_checkpoint_goes_after_a_second_answer(tab):
    kept = tab.node.ended(tab.node.submit(**TRAINING))["id"]
    later = tab.node.ended(tab.node.call("POST", f"/jobs/{kept}/retry?resume=true")["id"])["id"]
    for job in (kept, later):
        tab.node.call("POST", f"/jobs/{job}/keep", {})
    tab.tolerate("404", "409")
    tab.log_in(f"/job?id={later}")
    tab.press("Delete")
    tab.confirm()
    expect(tab.dialog).to_contain_text("is kept, and continues the checkpoint of the kept job")
    tab.press("Delete anyway", tab.dialog)
    expect(tab.main.locator("h1")).to_have_text("Jobs")
    assert later not in [job["id"] for job in tab.node.call("GET", "/jobs")["items"]]


def test_a_run_with_a_kept_job_goes_after_a_second_answer(tab):
    tab.node.call("PUT", "/pipelines/once", {"name": "once", "jobs": {"build": COMMAND}})
    run = tab.node.call("POST", "/pipelines/once/trigger", {})["run_id"]
    tab.node.call("GET", f"/runs/{run}?wait=60s")
    (job,) = tab.node.call("GET", f"/jobs?run={run}")["items"]
    tab.node.call("POST", f"/jobs/{job['id']}/keep", {})
    tab.tolerate("404", "409")
    tab.log_in(f"/run?id={run}")
    tab.press("Delete")
    tab.confirm()
    expect(tab.dialog).to_contain_text("is kept, so the run was not deleted")
    tab.press("Delete anyway", tab.dialog)
    expect(tab.main.locator("h1")).to_have_text("Runs")
    assert run not in [listed["id"] for listed in tab.node.call("GET", "/runs")["items"]]


def test_an_actor_is_marked_among_the_jobs(memory_tab):
    tab = memory_tab
    tab.node.call("POST", "/jobs", COMMAND | {"name": "backup"})
    spec = {"name": "model", "type": "python", "code": "def run(): pass"}
    tab.node.call("POST", "/jobs", spec | {"labels": {labels.ACTOR: "-"}})
    tab.log_in("/actors")
    tab.link("Your actors").click()
    expect(tab.row("model")).to_contain_text("Actor")
    expect(tab.row("backup")).to_have_count(0)
    tab.link("model").click()
    expect(tab.main.locator("header")).to_contain_text("Actor")


def test_a_new_token_can_get_the_scope_host(memory_tab):
    tab = memory_tab
    tab.log_in("/tokens")
    tab.press("New token")
    tab.dialog.get_by_label("Scopes").select_option("read run write host")
    tab.confirm({"Name": "deploy"})
    expect(tab.row("deploy")).to_contain_text("host")
