"""Unsaved text survives navigation, a reload and the end of a session."""

from __future__ import annotations

from playwright.sync_api import expect

SPEC = "name: nightly\ntype: command\nshell: echo {}\ntrigger: {{cron: 0 2 * * *}}\n".format


def log_in_again(tab):
    tab.main.get_by_label("paste a token").fill(tab.node.token)
    tab.button("Log in").click()


def test_every_editor_keeps_its_text(memory_tab):
    tab = memory_tab
    tab.tolerate("400", "422")
    tab.log_in()
    editors = ("Jobs", "Broadcasts", "Hooks", "Modules", "SQL")
    for screen in editors:
        tab.go(screen)
        if screen != "SQL":
            tab.button(f"New {screen[:-1].lower()}").click()
        if screen == "Modules":
            tab.main.get_by_label("Name").fill("mine.js")
        tab.write(f"# my text in {screen}")
    tab.page.reload()
    for screen in reversed(editors):
        expect(tab.editor).to_have_text(f"# my text in {screen}")
        if screen == "Modules":
            expect(tab.main.get_by_label("Name")).to_have_value("mine.js")
        tab.page.go_back()
        if screen != "SQL":
            tab.page.go_back()

    expect(tab.main.get_by_role("status").filter(has_text="unsaved changes")).to_have_count(5)
    tab.link("a new job").click()
    tab.write("name: hello\ntype: command\ncmd: 'true'")
    tab.button("Run job").click()
    expect(tab.main.locator("h1")).to_have_text("hello")
    expect(tab.main.get_by_role("status").filter(has_text="unsaved changes")).to_have_count(4)


def test_restored_text_does_not_overwrite_a_later_change(memory_tab):
    tab, yaml = memory_tab, {"Content-Type": "application/yaml"}
    tab.node.call("PUT", "/schedules/nightly", SPEC("first").encode(), yaml)
    tab.log_in("/definition?kind=schedule&name=nightly&tab=definition")
    tab.write(SPEC("mine"))
    tab.tolerate("401", "412")
    tab.end_session()
    tab.sees("Your session has ended")
    tab.sees("Your unsaved changes are kept")
    tab.node.call("PUT", "/schedules/nightly", SPEC("theirs").encode(), yaml)
    log_in_again(tab)
    expect(tab.editor).to_contain_text("echo mine")
    tab.button("Save").click()
    expect(tab.main.get_by_role("alert")).to_contain_text("Nothing was overwritten")

    tab.page.once("dialog", lambda question: question.accept())
    tab.button("Discard changes").click()
    expect(tab.editor).to_contain_text("echo theirs")


def test_a_dialog_keeps_its_text_without_storing_it(memory_tab):
    tab = memory_tab
    tab.log_in()
    tab.go("Secrets")
    tab.button("New secret").click()
    value = tab.dialog.get_by_label("Value")
    value.fill("open-sesame")
    for dismiss in (
        lambda: tab.page.keyboard.press("Escape"),
        lambda: tab.page.mouse.click(5, 5),
        tab.dialog.get_by_role("button", name="Close").click,
    ):
        tab.page.once("dialog", lambda question: question.dismiss())
        with tab.page.expect_event("dialog"):
            dismiss()
        expect(value).to_be_visible()
    tab.page.go_back()
    tab.tolerate("401", "412")
    tab.end_session()
    assert "open-sesame" not in tab.page.evaluate("JSON.stringify([localStorage, sessionStorage])")
    log_in_again(tab)
    expect(value).to_have_value("open-sesame")

    tab.node.call("PUT", "/secrets/door", b"x", {"Content-Type": "application/octet-stream"})
    tab.confirm({"Name": "door"})
    expect(tab.dialog.get_by_role("alert")).to_contain_text("This name is already in use")
    tab.page.once("dialog", lambda question: question.accept())
    tab.page.keyboard.press("Escape")
    expect(tab.page.locator("dialog")).to_have_count(0)


def test_logging_out_discards_unsaved_text_after_asking(memory_tab):
    tab = memory_tab
    tab.tolerate("401")
    tab.log_in("/sql")
    tab.write("select 'private'")
    tab.page.once("dialog", lambda question: question.accept())
    with tab.page.expect_event("dialog"):
        tab.page.get_by_role("button", name="Log out").click()
    tab.sees("You have logged out")
    log_in_again(tab)
    expect(tab.editor).to_contain_text("from jobs")
