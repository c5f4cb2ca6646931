"""Definitions that were saved before the node began to replace and mark them."""

from __future__ import annotations

import pytest
import yaml

from tests.environments.upgrade.applied import SPECS, changes
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess
from tests.support.jobctl import Jobctl
from tests.unit.cli.applied_folder import CRON, EVENT, job

pytestmark = pytest.mark.timeout(900)  # a test may have to install the release first
PRUNE = ("--prune", "--yes")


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
        self.installation.upgrade(self.node)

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


def test_a_folder_of_0_6_0_is_unchanged_and_can_be_managed(site):
    assert len(changes(site.old)) == len(SPECS)
    site.upgrade()
    revisions = site.revisions()
    site.new("diff", "-f", ".", code=0)
    assert changes(site.new, *PRUNE) == {}
    assert site.revisions() == revisions

    site.write(job("cron", EVENT), job("paused", CRON), job("added", CRON))
    site.delete("every")
    assert changes(site.new, *PRUNE) == {
        "trigger/cron": "created",
        "schedule/added": "created",
        "schedule/every": "deleted",
    }
    assert site.node.call("GET", "/schedules/paused")["state"] == "paused"


@pytest.mark.parametrize("site", ["0.7.0"], indirect=True)
def test_an_edit_is_noticed_in_a_definition_that_0_7_0_has_saved_and_printed(site):
    script, frozen, printed = (
        site.folder / name for name in ("run.sh", "../old.yml", "../new.yml")
    )
    script.write_text("echo old")
    site.old("job", "create", "a", "--set=trigger=manual", "--send=run.sh", "sh run.sh", code=0)
    frozen.write_text(site.old("get", "a", "--spec", code=0).text)
    site.upgrade()
    assert "warning" not in site.new("start", "a", "--wait", code=0).err
    script.write_text("echo new")
    started = site.new("start", "a", "--follow", code=0)
    assert started.text == "old\n" and "yours differ: run.sh" in started.err
    assert "ignore: [stored_copy_differs]" in site.new("diff", "-f", frozen).err
    printed.write_text(site.new("get", "a", "--spec", code=0).text)
    site.new("apply", "-f", printed, code=0)
    assert site.new("start", "a", "--follow", code=0).text == "new\n"
