"""What all screens share: login, scopes, themes, the keyboard, and a node that goes away."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from playwright.sync_api import expect

from tests.environments.ui.tab import Tab
from tests.integration.node_process import running


def test_a_first_start_leads_to_the_first_job(new_tab: Callable[..., Tab], tmp_path: Path) -> None:
    with running(tmp_path / "data") as node:
        tab = new_tab(node)
        tab.log_in()
        tab.link("Create your first job").click()
        tab.sees("can run this job")
        tab.button("Run job").click()
        expect(tab.main.get_by_role("log")).to_contain_text("Hello from")
        tab.page.close()


def test_a_link_logs_in_once_and_a_token_is_not_stored(tab: Tab) -> None:
    link = tab.node.call("POST", "/sessions/links")["path"]
    tab.page.goto(link)
    tab.sees("Needs attention")
    expect(tab.page).to_have_url("/")
    tab.tolerate("401")
    tab.page.get_by_role("button", name="Log out").click()
    tab.sees("Log in to JobD")
    tab.page.goto(link)
    expect(tab.main.get_by_role("alert")).to_contain_text("link")

    tab.main.get_by_label("paste a token").fill(tab.node.token)
    tab.button("Log in").click()
    tab.sees("Needs attention")
    assert tab.node.token not in str(tab.page.context.storage_state())


def test_scopes_hold_until_the_token_is_revoked(tab: Tab) -> None:
    reader = tab.node.call("POST", "/tokens", {"name": "reader", "scopes": ["read"]})
    job = tab.node.ended(tab.node.submit(shell="true"))["id"]
    tab.log_in(f"/job?id={job}", reader["token"])
    expect(tab.button("Run again (needs run)")).to_be_disabled()
    tab.button("More actions").click()
    expect(tab.button("Delete (needs write)")).to_be_disabled()
    for screen in ("Secrets", "Tokens", "Audit", "SQL"):
        tab.go(screen)
        tab.sees("This page needs the admin scope")
    tab.tolerate("401")
    tab.node.call("DELETE", f"/tokens/{reader['id']}")
    tab.sees("Log in to JobD")


def test_the_theme_is_the_systems_until_one_is_chosen(tab: Tab) -> None:
    tab.page.emulate_media(color_scheme="dark")
    tab.log_in()
    body = tab.page.locator("body")
    expect(body).to_have_css("background-color", "rgb(16, 20, 24)")
    tab.page.get_by_label("Theme").select_option("light")
    tab.page.route("**/*.js", lambda route: route.fulfill(content_type="text/javascript"))
    tab.page.reload()  # without the bundles, as at the first paint
    expect(body).to_have_css("background-color", "rgb(255, 255, 255)")


def test_the_keyboard_leads_to_a_job(tab: Tab) -> None:
    older, newer = (tab.node.submit(name=name, shell="true") for name in ("older", "newer"))
    tab.log_in()
    tab.page.keyboard.press("Control+k")
    tab.dialog.get_by_role("combobox").fill("newer")
    expect(tab.dialog.get_by_role("option").first).to_contain_text("newer")
    tab.page.keyboard.press("Enter")
    expect(tab.page).to_have_url(f"/job?id={newer}")
    tab.go("Jobs")
    expect(tab.row("older")).to_be_visible()
    for key in ("ArrowDown", "ArrowDown", "Enter"):
        tab.page.keyboard.press(key)
    expect(tab.page).to_have_url(f"/job?id={older}")


def test_an_action_is_copied_as_commands_that_work(tab: Tab) -> None:
    node = tab.node
    tab.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    tab.log_in("/jobs/new")
    tab.write('name: copied\ntype: command\ncmd: echo\nargs: ["it\'s $HOME `id` END"]\n')
    tab.main.get_by_text("as jobctl and curl").click()
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    for snippet in tab.main.locator("details .snippet").all():
        snippet.get_by_role("button").click()
        line = tab.page.evaluate("navigator.clipboard.readText()")
        environment = {"PATH": path, "JOBD_URL": node.url, "JOBD_TOKEN": node.token}
        subprocess.run(["sh", "-c", line], env=environment, check=True)
    jobs = node.call("GET", "/jobs?name=copied")["items"]
    said = [node.logs(node.ended(job["id"])["id"])[0]["text"] for job in jobs]
    assert said == ["it's $HOME `id` END\n"] * 2


def test_a_silent_node_is_named_and_the_log_catches_up(tab: Tab, tmp_path: Path) -> None:
    node, pipe = tab.node, tmp_path / "pipe"
    os.mkfifo(pipe)
    tab.page.clock.install()
    tab.log_in(f"/job?id={node.submit(shell=f'echo before; cat {pipe}')}")
    lines = tab.main.locator(".line > span")
    expect(lines).to_have_text(["before"])
    os.kill(node.pid, signal.SIGSTOP)
    try:
        pipe.write_text("meanwhile\n")
        tab.page.clock.fast_forward(5000)
        tab.sees(re.compile(r"node1 has not responded for \d+ s. Trying again."))
        expect(lines).to_have_text(["before"])
    finally:
        os.kill(node.pid, signal.SIGCONT)
    expect(lines).to_have_text(["before", "meanwhile"])
    tab.sees("✔ succeeded")
    expect(tab.main).not_to_contain_text("has not responded")


def test_a_long_line_on_a_slow_link_is_not_taken_for_silence(tab: Tab, tmp_path: Path) -> None:
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    job = tab.node.submit(shell=f"echo before; cat {pipe}; sleep 600")
    tab.page.clock.install()
    tab.log_in(f"/job?id={job}")
    lines = tab.main.locator(".line > span")
    expect(lines).to_have_text(["before"])
    slow = {"offline": False, "latency": 0, "downloadThroughput": 40_000, "uploadThroughput": -1}
    tab.page.context.new_cdp_session(tab.page).send("Network.emulateNetworkConditions", slow)
    with tab.page.expect_response(re.compile("/changes")):  # only a new request is slowed down
        tab.page.clock.fast_forward(5000)
    pipe.write_text("x" * 250_000 + "\nafter\n")
    expect(lines.last).to_have_text("after")
    tab.node.call("POST", f"/jobs/{job}/cancel")


def test_a_slow_answer_and_an_error_say_what_to_do(tab: Tab) -> None:
    tab.page.clock.install()
    tab.log_in()
    stalled = True
    tab.page.route("**/v1/hooks?*", lambda route: None if stalled else route.continue_())
    tab.go("Hooks")
    tab.page.clock.run_for(5000)
    tab.sees("Still waiting for the hooks")
    stalled = False
    tab.button("Try again").click()
    tab.sees("There are no hooks yet")

    tab.tolerate("404")
    with tab.page.expect_response("**/v1/definitions/absent?*") as answer:
        tab.page.goto("/definition?kind=pipeline&name=absent")
    problem = answer.value.json()
    paragraphs = tab.main.get_by_role("alert").locator("p")
    said = [problem[part].replace("`", "") for part in ("detail", "remedy")]
    expect(paragraphs).to_have_text(said, ignore_case=True)


def test_the_palette_finds_secrets_tokens_and_namespaces_and_prefers_an_exact_name(tab):
    tab.node.call("PUT", "/secrets/hub-key", b"x", {"Content-Type": "application/octet-stream"})
    tab.node.call("POST", "/tokens", {"name": "laptop", "scopes": ["read"]})
    for name in ("scores", *(f"old-scores-{n}" for n in range(12))):
        tab.node.call("PUT", f"/kv/{name}/best", 1)
    tab.log_in()
    tab.page.keyboard.press("Control+k")
    for name, kind in {"hub-key": "secret", "laptop": "token", "scores": "namespace"}.items():
        tab.dialog.get_by_role("combobox").fill(name)
        expect(tab.dialog.get_by_role("option").first).to_have_text(name + kind)
    tab.page.keyboard.press("Enter")
    expect(tab.page).to_have_url("/kv?namespace=scores")


def test_unused_screens_are_under_more_and_names_are_found(memory_tab):
    tab = memory_tab
    tab.node.call("PUT", "/modules/resize.js", {"code": "export const run = () => 1;"})
    for namespace in ("applied", "applied-jobs", "applied-missing", "applied-projects"):
        tab.node.call("PUT", f"/kv/{namespace}/of-apply", 1)
    tab.log_in()
    menu = tab.page.get_by_label("Screens")
    expect(menu).to_contain_text("Modules")
    expect(menu.locator("[href='/kv']")).to_have_count(0)
    expect(menu).not_to_contain_text("Hooks")
    tab.go("Hooks")
    tab.page.keyboard.press("Control+k")
    for name, kind in (("resize.js", "module"), (tab.node.node.name, "node")):
        tab.dialog.get_by_role("combobox").fill(name)
        expect(tab.dialog.get_by_role("listbox")).to_contain_text(name + kind)


def test_the_palette_finds_keys_and_runs(tab):
    tab.node.call("PUT", "/kv/models/champion", 1)
    steps = {"only": {"type": "command", "cmd": "true"}}
    tab.node.call("PUT", "/pipelines/nightly", {"name": "nightly", "jobs": steps})
    run = tab.node.call("POST", "/pipelines/nightly/trigger", {})["run_id"]
    tab.log_in()
    for texts, hint, page in (
        (("champ", "models/ch"), "championkey", "/kv?namespace=models&key=champion"),
        ((run, run[-6:]), "run of nightly", f"/run?id={run}"),
    ):
        for text in texts:
            tab.page.keyboard.press("Control+k")
            tab.dialog.get_by_role("combobox").fill(text)
            tab.dialog.get_by_role("option").filter(has_text=hint).click()
            expect(tab.page).to_have_url(page)


def test_the_error_page_of_a_proxy_gets_a_remedy(tab: Tab) -> None:
    tab.tolerate("504")
    tab.page.route("**/api/v1/secrets*", lambda route: route.fulfill(status=504, body="<h1>"))
    tab.log_in("/secrets")
    tab.sees("raise the proxy's timeout")


def test_the_search_leads_to_the_manual_whose_links_and_images_work(tab):
    tab.log_in()
    tab.page.keyboard.press("Control+k")
    tab.dialog.get_by_role("combobox").fill("nginx")
    tab.dialog.get_by_role("option", name="manual").first.click()
    expect(tab.main.locator("img").first).not_to_have_js_property("naturalWidth", 0)
    tab.link("gate").click()
    expect(tab.main.get_by_role("heading", name="Wait for approval")).to_be_in_viewport()


def test_the_search_reads_the_text_of_the_manual_whose_long_pages_list_their_sections(tab):
    tab.log_in()
    tab.page.keyboard.press("Control+k")
    for phrase, page in (
        ("timezone", "Schedules"),
        ("retry", "Jobs"),
        ("environment variable", "Job spec"),
    ):
        tab.dialog.get_by_role("combobox").fill(phrase)
        found = tab.dialog.get_by_role("option").filter(has_text=re.compile(f"^{page}(:|manual)"))
        expect(found.first).to_be_visible()
    found.click()
    last = tab.main.get_by_role("navigation", name="On this page").get_by_role("link").last
    heading = tab.main.get_by_role("heading", name=last.inner_text(), exact=True)
    expect(heading).not_to_be_in_viewport()
    last.click()
    expect(heading).to_be_in_viewport()


def test_an_editor_leads_to_the_examples(tab):
    tab.log_in("/definitions/new")
    tab.link("complete examples").click()
    tab.sees("Archive a folder on one node every night.")


def test_the_keyboard_skips_the_menu(tab):
    tab.log_in("/definitions")
    for key in ("Tab", "Enter", "Tab"):
        tab.page.keyboard.press(key)
    expect(tab.button("New definition")).to_be_focused()
