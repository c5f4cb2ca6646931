"""A cloud machine is lost, and a new voter is restored from the backup of a worker."""

from __future__ import annotations

import os
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import pytest

from actors.errors import Unauthenticated
from jobd.cli.base.client import Client as CliClient
from jobd.client import Client
from jobd.client.endpoints import Ops
from jobd.client.failover import Nodes
from jobd.dev.free_port import free_port
from jobd.discovery.choice import Given, discover
from jobd.node.backup import backup_files
from jobd.node.data.link_keys import LinkKeys
from jobd.tls.recovery_key import RecoveryKey
from tests.integration.access.conftest import invite_of, public_node
from tests.integration.node_process import NodeProcess, Refused, until


def fetch_from_the_pc(jobctl, monkeypatch, key, old_key):
    def fetch(key):
        monkeypatch.setenv("JOBD_RECOVERY_KEY", key)
        return jobctl("backup", "create", "backups", "--from", "pc")

    monkeypatch.setattr(backup_files, "is_staged", lambda _: False)  # as on another machine
    assert "not the recovery key" in fetch(old_key).err
    with monkeypatch.context() as patch:
        patch.setattr(backup_files, "_SPARE_BYTES", 2**62)
        assert "MiB free" in fetch(key).err
    made = fetch(key)
    assert made.code == 0 and "resuming" in made.err, made.err
    return Path(made.text.strip())


def check_the_scope_of_proofs(key, cloud, pc_id):
    """A proof opens only the backups of its own node, and only at the local listener."""
    for_cloud = key.proof_for(cloud.call("GET", "/status")["node"])
    with pytest.raises(Refused, match="401"):
        cloud.call("POST", "/backups", headers={"Authorization": f"Bearer {for_cloud}"})
    _, found = Nodes(partial(discover, Given(), os.environ)).local.find("pc")
    for proof, asked in (for_cloud, Ops.stage_backup()), (key.proof_for(pc_id), Ops.list_tokens()):
        with pytest.raises(Unauthenticated):
            CliClient(partial(found._replace, token=proof)).call(asked)


def test_a_workers_backup_becomes_a_voter_that_the_old_login_reaches(jobctl, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    with ExitStack() as stack:
        cloud = public_node(tmp_path / "cloud")
        stack.callback(cloud.end)
        jobctl("login", invite_of(cloud.start()), "--name", "owner")
        cloud.call("PUT", "/secrets/db", b"fish", {"Content-Type": "application/octet-stream"})
        invite = jobctl("invite", "--node").text.strip()
        pc = NodeProcess(tmp_path / "pc", "--name=pc", f"--join={invite}")
        stack.callback(pc.end)
        pc.environment["JOBD_CFG_HTTP__LOCAL"] = f"127.0.0.1:{free_port()}"
        pc.start()

        assert "no recovery key" in jobctl("node", "doctor", "pc").text
        old_key = jobctl("backup", "key").text.strip()
        assert old_key.startswith("JOBD-RECOVERY-")
        refused = jobctl("backup", "key")
        assert not refused.text and "--replace" in refused.err
        key = jobctl("backup", "key", "--replace").text.strip()
        jobctl("cluster", "ca", "replace", "--yes", code=0)
        until(lambda: "can be restored from pc" in jobctl("node", "doctor", "pc").text)
        node = pc.call("GET", "/status?consistency=linearizable")["node"]
        check_the_scope_of_proofs(RecoveryKey.parse(key), cloud, node)
        cloud.kill()

        jobctl("--data", str(pc.data), "backup", "create", "at", "--without-files", code=0)
        pc.kill()
        (tmp_path / "jobd-data").symlink_to(pc.data)  # a stopped node must not stand in
        assert jobctl("backup", "create", "backups").code != 0
        (pc.data / "tls" / "last-contact").write_text("1")
        pc.launch()
        until(lambda: "(LOCAL_TRUST_HOURS)" in jobctl("job", "list").err)
        backup, data = fetch_from_the_pc(jobctl, monkeypatch, key, old_key), tmp_path / "new"
        assert not any((pc.data / "backups").iterdir())

        def restore(key):
            monkeypatch.setenv("JOBD_RECOVERY_KEY", key)
            return jobctl("--data", str(data), "backup", "restore", "--no-hold", str(backup))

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
