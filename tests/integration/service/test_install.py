"""`jobd install` and `jobd uninstall` on a machine without systemd.

tests/environments/systemd has the rest.
"""

from __future__ import annotations

import fcntl
import json
import sys
from pathlib import Path

import pytest

from jobd.dev.free_port import free_port
from jobd.node.data.link_keys import LinkKeys
from tests.integration.node_process import running, until
from tests.integration.service.machine import Machine


@pytest.fixture
def pc(tmp_path):
    ports = ("HTTP__BIND", "TELEMETRY__METRICS", "CLUSTER__BIND")
    return Machine(tmp_path / "pc", **{f"JOBD_CFG_{key}": "127.0.0.1:0" for key in ports})


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    data = tmp_path_factory.mktemp("cloud") / "data"
    LinkKeys(data).make()
    with running(data, "--name=cloud", f"--cluster=127.0.0.1:{free_port()}") as node:
        yield node


def files_of(machine):
    return [path for path in machine.home.rglob("*") if path.is_file()]


def test_a_dry_run_and_bad_options_change_nothing(pc):
    printed = pc.run("jobd", "install", "--public", "jobs.example.org", "--dry-run")
    assert f"==> {pc.config} would be created <==" in printed
    assert "advertise: jobs.example.org:" in printed
    assert "without a scheme" in pc.run("jobd", "install", "--public", "https://a.org", code=78)
    assert "invite" in pc.run("jobd", "install", "--join", "-", given="nonsense", code=78)
    assert list(pc.home.iterdir()) == []


@pytest.mark.parametrize(
    ("data", "also_ignored"), [("elsewhere", ", JOBD_DATA"), (".local/state/jobd", "")]
)
def test_settings_in_the_environment_get_a_warning(tmp_path, data, also_ignored):
    pc = Machine(tmp_path / "pc", JOBD_DATA=str(tmp_path / "pc" / data))
    warning = f"ignores JOBD_CFG_NODE__NAME{also_ignored}. Put its settings in {pc.config}."
    assert warning in pc.run("jobd", "install", "--dry-run")


def test_a_folder_that_cannot_be_created_is_reported(pc):
    (pc.home / ".config").touch()
    assert f"{pc.config.parent}: Not a directory" in pc.run("jobd", "install", code=78)


def test_a_revoked_invite_leaves_nothing_behind(pc, cloud):
    invite = cloud.call("POST", "/invites/nodes", {})
    cloud.call("DELETE", f"/cluster/join-tokens/{invite['id']}")
    assert "invite" in pc.run("jobd", "install", "--join", invite["invite"], code=77)
    assert files_of(pc) == []
    assert not pc.data.exists()


def test_a_worker_is_installed_and_uninstalled(pc, cloud):
    invite = cloud.call("POST", "/invites/nodes", {})["invite"]
    installed = pc.run("jobd", "install", "--join", invite)
    assert not any(invite.encode() in path.read_bytes() for path in files_of(pc))
    with pc.running(installed) as node:
        worker = json.loads((pc.data / "node.json").read_text())["id"]
        view = cloud.call("GET", f"/nodes/{worker}")
        assert view["role"] == "worker"
        pc.config.write_text(pc.config.read_text().replace("role: worker", "role: voter"))
        assert "the invite was not used" in pc.run("jobd", "install", "--join", invite)

        cloud.call("POST", f"/nodes/{cloud.call('GET', '/status')['node']}/cordon")
        code = "import os, time; open('pid', 'w').write(str(os.getpid())); time.sleep(600)"
        cloud.submit(cmd=sys.executable, args=["-c", code], cwd=str(pc.home))
        pid = until(lambda: (pc.home / "pid").exists() and (pc.home / "pid").read_text())
        assert "Stop the node" in pc.run("jobd", "uninstall", code=78)
        node.terminate()
        node.wait()
        assert Path(f"/proc/{pid}/exe").exists()

        assert f"the data in {pc.data}" in pc.run("jobd", "uninstall")
        until(lambda: not Path(f"/proc/{pid}/exe").exists())
        with (pc.data / "run" / "jobs.lock").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)  # the job supervisor held it
    assert (pc.data / "node.json").exists()
