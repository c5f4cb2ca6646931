"""A tab that reaches its node through `jobctl ui` outlives that command."""

from __future__ import annotations

import os
from contextlib import contextmanager
from types import SimpleNamespace

from playwright.sync_api import expect

from tests.integration.access.conftest import invite_of, public_node
from tests.support.jobctl import Jobctl


@contextmanager
def forwarding(jobctl):
    """Run `jobctl ui`, and yield its link."""
    with jobctl.start("ui", "--print", stderr=None, text=True) as ui:
        try:
            yield ui.stdout.readline().strip()
        finally:
            ui.terminate()


def test_a_tab_continues_when_the_command_runs_again(new_tab, tmp_path):
    node = public_node(tmp_path / "cloud")
    environment = {name: value for name, value in os.environ.items() if "JOBD_" not in name}
    environment["XDG_CONFIG_HOME"] = str(tmp_path)
    jobctl = Jobctl(environment)
    try:
        jobctl("login", invite_of(node.start()), code=0)
        with forwarding(jobctl) as link:
            tab = new_tab(SimpleNamespace(url=link.partition("/#")[0]))
            tab.tolerate("net::ERR_", "401", "422")
            tab.page.goto(link.replace("/#", "/jobs/new#"))
            tab.write("name: unsaved")
        tab.sees("command that forwards this page may have ended")
        with forwarding(jobctl) as link:
            tab.page.context.new_page().goto(link)
            tab.page.bring_to_front()
            expect(tab.main).not_to_contain_text("has not responded")
            expect(tab.editor).to_have_text("name: unsaved")
    finally:
        node.end()
