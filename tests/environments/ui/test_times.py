"""The times of schedules, in the zone that the viewer has chosen."""

from __future__ import annotations

from playwright.sync_api import expect

JOB = {"type": "command", "cmd": "true"}


def test_the_calendar_and_the_backfill_follow_the_choice_of_times(node, new_tab):
    node.call(
        "PUT", "/schedules/daily", JOB | {"name": "daily", "trigger": {"cron": "30 20 * * *"}}
    )
    tab = new_tab(node, timezone_id="Asia/Tokyo")
    tab.log_in("/definitions?kind=schedule")
    calendar = tab.main.get_by_role("region", name="Calendar")
    expect(calendar).to_contain_text("Asia/Tokyo")
    expect(calendar).to_contain_text("05:30")
    tab.page.get_by_label("Times", exact=True).select_option("UTC times")
    expect(calendar).to_contain_text("20:30 UTC")
    expect(calendar).not_to_contain_text("Tokyo")
    today = tab.page.evaluate("new Date().getUTCDate()")
    expect(calendar.locator("[aria-current=date] strong")).to_contain_text(f" {today} ")

    tab.link("daily").click()
    tab.press("Backfill")
    for label in ("From", "Until"):
        tab.dialog.get_by_label(label, exact=True).fill("2026-01-02T03:04")
    expect(tab.dialog).to_contain_text("--from 2026-01-02T03:04:00.000Z")


def test_a_paused_schedule_has_no_next_run(tab):
    tab.node.call("PUT", "/schedules/idle", JOB | {"name": "idle", "trigger": {"every": "1h"}})
    tab.node.call("POST", "/schedules/idle/pause")
    tab.log_in("/definitions?kind=schedule")
    expect(tab.row("idle").locator("td").last).to_have_text("\N{EN DASH}")


def test_a_time_ahead_is_rounded_to_the_nearest_unit(tab):
    job = tab.node.submit(name="later", shell="true", trigger={"delay": "3h"})
    tab.log_in(f"/job?id={job}")
    tab.sees("due in 3 h")
