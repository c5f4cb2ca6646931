"""A cloud machine is lost, and a new voter is restored from the backup of a worker."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path

import pytest

from jobd.client import Client
from jobd.node.data.link_keys import LinkKeys
from tests.integration.access.conftest import invite_of, public_node
from tests.integration.node_process import NodeProcess, until

pytestmark = pytest.mark.slow


def test_a_workers_backup_becomes_a_voter_that_the_old_login_reaches(jobctl, tmp_path, monkeypatch):
    with ExitStack() as stack:
        cloud = public_node(tmp_path / "cloud")
        stack.callback(cloud.end)
        jobctl("login", invite_of(cloud.start()), "--name", "owner")
        cloud.call("PUT", "/secrets/db", b"fish", {"Content-Type": "application/octet-stream"})
        invite = jobctl("invite", "--node").out.strip()
        pc = NodeProcess(tmp_path / "pc", "--name=pc", f"--join={invite}")
        stack.callback(pc.end)
        pc.start()

        assert "no recovery key" in jobctl("node", "doctor", "pc").out
        old_key = jobctl("backup", "key").out.strip()
        assert old_key.startswith("JOBD-RECOVERY-")
        refused = jobctl("backup", "key")
        assert not refused.out and "--replace" in refused.err
        key = jobctl("backup", "key", "--replace").out.strip()
        assert jobctl("cluster", "ca", "replace", "--yes").code == 0
        until(lambda: "can be restored from pc" in jobctl("node", "doctor", "pc").out)
        pc.call("GET", "/status?consistency=linearizable")
        cloud.kill()

        made = jobctl("--data", str(pc.data), "backup", "create", "backups", "--without-files")
        assert made.code == 0, made.err
        backup, data = Path(made.out.strip()), tmp_path / "new"

        def restore(key):
            monkeypatch.setenv("JOBD_RECOVERY_KEY", key)
            return jobctl("--data", str(data), "backup", "restore", str(backup))

        assert "doesn't belong to this backup" in restore(old_key).err
        assert "incomplete or mistyped" in restore(key[:-1]).err
        assert not any(data.iterdir())
        assert (restored := restore(key)).code == 0, restored.err
        of_the_pc = {file.read_bytes() for file in (pc.data / "keys").iterdir()}
        assert not of_the_pc & {file.read_bytes() for file in (data / "keys").iterdir()}
        assert LinkKeys(data).own() == LinkKeys(cloud.data).own()

        port = next(word for word in cloud._args if word.startswith("--cluster="))
        new = NodeProcess(data, "--name=new", port)
        new.environment["JOBD_CFG_HTTP__PUBLIC"] = cloud.environment["JOBD_CFG_HTTP__PUBLIC"]
        stack.callback(new.end)
        new.start()
        until(lambda: jobctl("status").code == 0)
        with Client() as client:  # over the cluster port, whose key the login has pinned
            assert client.members.get_ca()
        job = new.submit(shell='test "$DB" = fish', environment={"DB": {"secret": "db"}})
        assert new.ended(job)["state"] == "succeeded"
