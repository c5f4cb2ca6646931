"""The UI states what jobctl states, because both have it from the node."""

from __future__ import annotations

import pytest
from playwright.sync_api import expect

from tests.integration.tunnels.forwards import voter_and_worker
from tests.support.jobctl import Jobctl
from tests.unit.jobs.gpu_node import card


def test_a_voter_with_a_worker_does_not_run_on_its_own(new_tab, tmp_path):
    with voter_and_worker(tmp_path) as (cloud, _):
        tab = new_tab(cloud)
        tab.log_in("/cluster")
        tab.sees("2 of 2 members up")
        tab.page.goto("about:blank")


def test_a_broadcast_of_a_command_shows_the_last_lines(tab):
    spec = {"name": "ask", "type": "command", "shell": r"printf 'first\n\033[32mlast words\n'"}
    broadcast = tab.node.call("POST", "/broadcast", spec)["group_id"]
    assert "(log) last words" in Jobctl(tab.node.data)("broadcast", "get", broadcast).text
    tab.log_in(f"/broadcast?id={broadcast}")
    expect(tab.main.get_by_role("listitem", name="node1")).to_contain_text("(log) last words")
    expect(tab.main).not_to_contain_text("null")


def test_the_folder_of_a_workspace_has_no_date(tab, tmp_path):
    jobctl = Jobctl(tab.node.data, tmp_path)
    job = jobctl("run", "-d", "--workspace", ".", "--get", "missing", "--", "true").text.strip()
    tab.node.ended(job)
    assert "until you delete the workspace" in jobctl("job", "download", job).err
    tab.log_in(f"/job?id={job}&tab=files")
    tab.sees("working directory until you delete the workspace")


def test_a_job_is_kept_on_the_terms_that_jobctl_prints(tab):
    job = tab.node.submit(name="model", shell="echo 1 > model", artifacts=["model"])
    tab.node.ended(job)
    jobctl = Jobctl(tab.node.data)
    tab.log_in(f"/job?id={job}&tab=retention")
    tab.sees(", and then while there is room")
    assert ", and then while there is room" in jobctl("job", "get", job).text
    jobctl("job", "keep", job, code=0)
    tab.sees("on node1 until you delete the job")
    assert "on node1 until you delete the job" in jobctl("job", "get", job).text


@pytest.mark.parametrize(("name", "is_fixed"), [("broken", True), ("another", False)])
def test_a_changed_job_deals_with_the_failure_of_its_original(tab, name, is_fixed):
    tab.node.ended(failed := tab.node.submit(name="broken", shell=f"exit {len(name)}"))
    tab.log_in(f"/job?id={failed}")
    tab.press("Run with changes")
    tab.write(f"name: {name}\ntype: command\nshell: echo {name}\n")
    tab.button("Run job").click()
    tab.sees("✔ succeeded")
    assert (failed in str(tab.node.call("GET", "/attention")["items"])) != is_fixed


def test_a_job_says_that_its_gpu_is_paused(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.node.cards = (card(0, 24),)
    spec = {"name": "train", "type": "command", "cmd": "true", "resources": {"gpu": 1}}
    served.call("POST", "/jobs", spec)
    tab.log_in("/jobs")
    expect(tab.row("train")).to_contain_text("queued (needs a GPU)")
    served.node.cards = (card(0, 24, state="yielding", reason="game.exe uses 20 GiB"),)
    expect(tab.row("train")).to_contain_text("GPU 0 of n1 is yielding: game.exe uses 20 GiB")
    tab.go("Queue")
    tab.sees("queued while GPU 0 of n1 is yielding")
    tab.settle()
    assert tab.main.inner_text().count("game.exe") == 1
    tab.act("Cancel")
    expect(tab.main.get_by_role("listitem", name="train")).to_have_count(0)


def test_an_untouched_editor_follows_its_definition(memory_tab):
    tab, served = memory_tab, memory_tab.node

    def apply(command):
        spec = {"name": "a", "type": "command", "cmd": command, "trigger": "manual"}
        served.call("PUT", "/definitions/a", spec)

    apply("first")
    tab.log_in("/definition?name=a")
    tab.press("Edit")
    expect(tab.editor).to_contain_text("first")
    apply("second")
    expect(tab.editor).to_contain_text("second")
    tab.write("name: a\ntype: command\ncmd: mine\ntrigger: manual\n")
    apply("third")
    tab.sees("third")
    tab.tolerate("412")
    tab.button("Save").click()
    expect(tab.main.get_by_role("alert")).to_contain_text("Somebody else")
    tab.page.once("dialog", lambda question: question.accept())
    tab.button("Discard changes").click()
    expect(tab.editor).to_contain_text("third")
    expect(tab.main.get_by_role("alert")).to_have_count(0)


def test_a_deletion_names_the_work_that_it_concerns(tab):
    node = tab.node
    node.call("PUT", "/streams/orders", {})
    reader = {"type": "command", "cmd": "true", "trigger": {"stream": {"topic": "orders"}}}
    node.call("PUT", "/definitions/reader", reader | {"name": "reader"})
    node.call("PUT", "/pipelines/ship", {"name": "ship", "jobs": {"approval": {"gate": {}}}})
    run = node.call("POST", "/pipelines/ship/trigger", {})["run_id"]
    tab.log_in("/topic?name=orders")
    tab.press("Delete")
    expect(tab.dialog).to_contain_text("The trigger reader reads this topic")
    tab.page.goto("/definition?name=ship")
    tab.press("Delete")
    expect(tab.dialog).to_contain_text(f"run {run[-6:]} waits for approval")
