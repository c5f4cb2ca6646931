"""`apply` across the release in which the node began to replace and mark definitions."""

from __future__ import annotations

import json

import pytest
import yaml

from actors.model.codec import SCHEMA
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl
from tests.unit.cli.applied_folder import CRON, EVENT, PAUSED, job, pipeline, webhook

pytestmark = pytest.mark.timeout(900)  # a test may have to install the release first
PRUNE = ("--prune", "--yes")
SPECS = (
    job("cron", CRON) | {"files": ["data.txt"]},
    job("every", {"every": "9h"}),
    job("paused", PAUSED),
    job("saved", "manual") | {"files": ["data.txt"]},
    job("event", EVENT),
    job("stream", {"stream": {"topic": "t"}}),
    job("server", {"serve": {"idle": "1m"}}),
    job("later", {"delay": "100d"}),
    pipeline("flow", CRON),
    pipeline("called", webhook("flow")),
    {"name": "emitter", "emit": "got:it"} | webhook("in"),
    {"name": "hook", "on": "x", "pipeline": "flow"},
)


class Site:
    """A node of a release, a folder of specs, and the jobctl of both versions."""

    def __init__(self, place, version):
        release = checkout_of(version)
        self.installation = Installation(place / "python", release)
        self.node, self.folder = NodeProcess(place / "data"), place / "jobs"
        self.node.use_python(self.installation.python)
        self.old = Jobctl(self.node.data, self.folder, [release / ".venv/bin/jobctl"])
        self.new = Jobctl(self.node.data, self.folder)
        self.folder.mkdir()
        (self.folder / "data.txt").write_text("rows")
        self.write(*SPECS)

    def write(self, *specs):
        for spec in specs:
            (self.folder / f"{spec['name']}.yaml").write_text(yaml.safe_dump(spec))

    def delete(self, name):
        (self.folder / f"{name}.yaml").unlink()

    def upgrade(self):
        self.node.stop()
        self.installation.install(ROOT)
        self.node.start()
        until(lambda: self.node.call("GET", "/cluster")["level"] == SCHEMA)

    def revisions(self):
        paths = ("/schedules", "/pipelines", "/kv/applied")
        return [item["revision"] for path in paths for item in self.node.call("GET", path)["items"]]


@pytest.fixture
def site(tmp_path, request):
    site = Site(tmp_path, getattr(request, "param", "0.6.0"))
    try:
        site.node.start()
        yield site
    finally:
        site.node.end()


def changes(jobctl, *flags):
    items = json.loads(jobctl("apply", "-f", ".", "-o", "json", *flags, code=0).out)["items"]
    return {item["id"]: item["result"] for item in items if item["result"] != "unchanged"}


def test_a_folder_of_0_6_0_is_unchanged_and_both_clients_can_manage_it(site):
    assert len(changes(site.old)) == len(SPECS)
    site.upgrade()
    revisions = site.revisions()
    site.new("diff", "-f", ".", code=0)
    assert changes(site.new, *PRUNE) == changes(site.old, *PRUNE) == {}
    assert site.revisions() == revisions

    site.write(job("cron", EVENT), job("paused", CRON), job("added", CRON))
    site.delete("every")
    assert changes(site.new, *PRUNE) == {
        "trigger/cron": "created",
        "schedule/added": "created",
        "schedule/every": "deleted",
    }
    assert site.node.call("GET", "/schedules/paused")["state"] == "paused"

    site.write(job("cron", CRON))
    site.delete("added")
    assert changes(site.old, *PRUNE) == {"schedule/cron": "created", "schedule/added": "deleted"}
    assert changes(site.new, *PRUNE) == {}


def test_this_jobctl_applies_to_a_node_of_0_6_0(site):
    assert len(changes(site.new)) == len(SPECS)
    assert changes(site.new) == changes(site.old) == {}
    site.new("diff", "-f", ".", code=0)
    site.write(job("cron", {"cron": "@hourly"}))
    site.delete("event")
    assert changes(site.new, *PRUNE) == {"schedule/cron": "changed", "trigger/event": "deleted"}

    site.write(job("cron", EVENT))
    assert "`jobctl schedule delete cron`" in site.new("apply", "-f", ".", code=76).err
    site.new("schedule", "delete", "cron", code=0)
    assert changes(site.new) == {"trigger/cron": "created"}


def test_other_files_for_one_run_ask_for_an_upgrade(site):
    site.old("apply", "-f", "saved.yaml", code=0)
    assert "Upgrade the node" in site.new("start", "saved", "--send", "data.txt", code=76).err


@pytest.mark.parametrize("site", ["0.7.0"], indirect=True)
def test_an_edit_is_noticed_in_a_definition_that_0_7_0_has_saved_and_printed(site):
    script, frozen, printed = (
        site.folder / name for name in ("run.sh", "../old.yml", "../new.yml")
    )
    script.write_text("echo old")
    site.old("job", "create", "a", "--set=trigger=manual", "--send=run.sh", "sh run.sh", code=0)
    frozen.write_text(site.old("get", "a", "--spec", code=0).text)
    for is_upgraded in (False, True):
        if is_upgraded:
            site.upgrade()
        script.write_text("echo old")
        assert "warning" not in site.new("start", "a", "--wait", code=0).err
        script.write_text("echo new")
        started = site.new("start", "a", "--follow", code=0)
        assert started.text == "old\n" and "yours differ: run.sh" in started.err
        assert "[stored_copy_differs]" in site.new("diff", "-f", frozen).err
    printed.write_text(site.new("get", "a", "--spec", code=0).text)
    site.new("apply", "-f", printed, code=0)
    assert site.old("start", "a", "--follow", code=0).text == "new\n"
