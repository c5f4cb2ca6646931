"""This release restores the backup of an older cluster, whose worker nobody can log in to."""

import os

import pytest

from actors.core.upgrade.skipping import PREVIOUS
from actors.model.level import FLOOR
from tests.environments.upgrade.old_cluster import old_cluster, step_for
from tests.environments.upgrade.releases import archive_of
from tests.integration.access.conftest import invite_of
from tests.integration.job_files.conftest import succeeded
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

# The test may have to install the releases first.
pytestmark = [pytest.mark.real_starts, pytest.mark.timeout(900)]
ON_PC = {"placement": {"node": "pc"}, "environment": {"DB": {"secret": "db"}}}


def test_the_worker_follows_with_its_work_and_is_upgraded_from_the_laptop(tmp_path):
    with old_cluster(tmp_path) as site:
        cloud, pc = site.cloud, site.pc
        laptop = Jobctl({"PATH": os.environ["PATH"], "HOME": str(tmp_path)}, tmp_path)
        laptop("login", invite_of(cloud), code=0)
        cloud.call("PUT", "/secrets/db", b"fish", {"Content-Type": "application/octet-stream"})
        undone = cloud.submit(shell="echo up; sleep 600", **ON_PC)
        until(lambda: cloud.logs(undone))
        backup = laptop("backup", "create", "backups", code=0).text.strip()
        laptop("job", "cancel", undone, code=0)
        cloud.ended(undone)
        model = "echo weights | tee model $JOBD_CHECKPOINT/epoch"
        succeeded(cloud, cloud.submit(shell="echo weights >model", artifacts=["model"], **ON_PC))
        unknown = cloud.submit(shell=f"{model}; sleep 600", checkpoint={}, **ON_PC)
        until(lambda: cloud.logs(unknown))

        said, cloud = site.restore(backup), site.cloud
        until(lambda: laptop("node", "list").code == 0)
        adopted = laptop("cluster", "adopt", "pc", "--force", code=0).err
        assert f"jobctl job download {unknown} --checkpoint" in adopted
        assert "`jobctl cluster adopt pc`" in said
        assert step_for("pc") in said and step_for("pc") in adopted
        assert "restored from a backup" in pc.job(undone)["detail"]  # the old release reads it
        recovered, *_ = pc.call("GET", "/datasets")["items"]  # the job's model, then any logs

        site.upgrade("pc", archive_of(PREVIOUS), jobctl=laptop)
        until(cloud.is_ready)
        assert site.level() == FLOOR
        site.check_work()
        files = [{"dataset": recovered["name"], "target": "old"}]
        script = 'grep weights old/model && test "$DB" = fish'
        succeeded(cloud, cloud.submit(shell=script, files=files, **ON_PC))
