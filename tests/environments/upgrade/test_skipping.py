"""A cluster that is two releases behind gets this one remotely, and only through the previous one.

The tests are the steps in the life of that cluster, so they run in order.
"""

from __future__ import annotations

import asyncio
import os
import sys

import pytest

import jobd
from actors.core.upgrade.skipping import PREVIOUS
from actors.model.codec import SCHEMA
from actors.model.level import FLOOR
from jobd.cli.base.failure import CHANGE_FAILED, CONFLICT, NOT_FOUND
from jobd.client import AsyncClient, Client
from tests.environments.install.archives import archive
from tests.environments.upgrade.old_cluster import OLD, old_cluster, step_for
from tests.environments.upgrade.releases import archive_of
from tests.integration.access.conftest import invite_of
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

# A test may have to install the releases first.
pytestmark = [pytest.mark.real_starts, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with old_cluster(tmp_path_factory.mktemp("site")) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return archive(tmp_path_factory.mktemp("release"))


@pytest.mark.parametrize(
    ("line", "shown"), [("status", OLD), ("node list", "pc"), ("backup create backups", "backups/")]
)
def test_jobctl_says_once_that_the_node_is_too_old_and_still_works(site, line, shown):
    ran = site.jobctl(*line.split(), code=0)
    assert shown in ran.text
    assert ran.err.count("[node_too_old]") == 1
    assert f"node cloud runs JobD {OLD}" in ran.err and step_for("cloud") in ran.err


def test_a_new_laptop_logs_in_and_fetches_a_backup(site, tmp_path):
    laptop = Jobctl({"PATH": os.environ["PATH"], "HOME": str(tmp_path)}, tmp_path)
    laptop("login", invite_of(site.cloud), code=0)
    ran = laptop("backup", "create", "backups", code=0)
    assert ran.err.count("[node_too_old]") == 1
    laptop("backup", "verify", ran.text.strip(), code=0)


def test_the_warning_also_comes_before_an_error(site):
    warning, error, *_ = site.jobctl("secret", "delete", "missing", code=NOT_FOUND).err.splitlines()
    assert "[node_too_old]" in warning and "missing" in error


@pytest.mark.parametrize("door", ["HTTP", "cluster port"])
def test_the_library_says_so_once(site, door, monkeypatch, caplog):
    monkeypatch.setenv("JOBD_DATA", str(site.cloud.data))
    given = {"address": site.cloud.url, "token": site.cloud.token} if door == "HTTP" else {}

    async def look():
        async with AsyncClient(**given) as client:
            for _ in range(2):
                await client.api("list_secrets")

    with Client(**given) as client:
        for _ in range(2):
            client.api("list_secrets")
    asyncio.run(look())
    assert [record.notice.code for record in caplog.records] == ["node_too_old"] * 2


def test_jobctl_refuses_the_direct_way(site, release):
    said = site.upgrade("pc", release, code=CONFLICT)
    assert "cloud, pc run an earlier release" in said and step_for("NODE") in said
    assert site.last_change("pc") is None


def test_the_installer_refuses_to_leave_the_worker_behind(site, tmp_path):
    """The installer switches to a release only after this rehearsal."""
    (tmp_path / ".config/jobd").mkdir(parents=True)
    (tmp_path / ".config/jobd/node.yaml").write_text(f"node: {{data: {site.cloud.data}}}")
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    installer = Jobctl(environment, program=[*site.as_user, sys.executable, "-m", "jobd"])
    ran = installer("install", "--dry-run")
    assert ran.code and not ran.out
    assert "pc runs an earlier release" in ran.err and step_for("pc") in ran.err
    assert "node_too_old" not in ran.err


def test_the_trial_refuses_the_direct_way_of_an_old_jobctl(site, release):
    said = site.upgrade("pc", release, code=CHANGE_FAILED, jobctl=site.old_jobctl)
    assert "rolled back" in said and step_for("NODE") in said
    assert site.versions() == (OLD, OLD)


def test_the_trial_refuses_while_another_node_lacks_the_previous_release(site, release):
    site.upgrade("cloud", archive_of(PREVIOUS))
    said = site.upgrade("cloud", release, code=CHANGE_FAILED, jobctl=site.old_jobctl)
    assert "pc runs an earlier release" in said and step_for("pc") in said
    assert site.versions() == (PREVIOUS, OLD) and site.level() == FLOOR - 1


def test_the_printed_steps_lead_to_this_release(site, release):
    assert "node_too_old" not in site.upgrade("pc")
    until(lambda: site.level() == FLOOR)
    site.upgrade("cloud", release)
    assert site.level() == FLOOR
    site.upgrade("pc")
    until(lambda: site.level() == SCHEMA)
    assert site.versions() == (jobd.__version__,) * 2
    site.check_work()
