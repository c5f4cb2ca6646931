"""The installer turns the PC's backup into a new cloud machine, as root and under systemd."""

import json
import re
import shutil

import pytest

from tests.environments.install.archives import archive
from tests.support.machines.machine import machines

pytestmark = pytest.mark.timeout(1800)


def test_the_recovery_key_of_the_set_up_restores_the_cloud_machine(tmp_path):
    with machines(tmp_path, "cloud", "pc") as (cloud, pc):
        shutil.copy(archive(tmp_path, version="7.1"), cloud.root / "srv")
        install = "sudo python3 /srv/jobd-7.1.zip --public"
        printed = cloud.run(f"{install} cloud", user="ann")
        (key,) = re.findall(r"JOBD-RECOVERY-\w+", printed)
        pc.run(*re.findall(r"(?m)^  (sudo python3 .*)", printed), user="ann")
        invite = re.findall(r"(?m)^  (python3 .*)", printed)[0].split()[-1]
        pc.run(f"jobctl login {invite} && jobctl kv put notes/a kept", user="ann")
        shutil.copy(archive(tmp_path, version="7.2"), pc.root / "srv")
        pc.run("jobctl node upgrade pc /srv/jobd-7.2.zip", user="ann")
        pc.run("jobctl node config pc --set node.slots=7", user="ann")
        of_the_voter = pc.run("jobctl backup create backups", user="ann").split()[-1]
        pc.run(f"jobctl backup verify {of_the_voter}", user="ann")

        cloud.run("jobd uninstall")
        pc.run("jobctl --data /var/lib/jobd backup create --without-files /srv/backups")
        shutil.copytree(*(pc.root / "srv/backups").iterdir(), cloud.root / "home/ann/backup")

        def restore(name="cloud", key=key, code=0):
            return cloud.run(
                f"echo {key} | {install} {name} --restore backup --no-hold", user="ann", code=code
            )

        assert "never overwrites" in restore(code=1)
        cloud.run("rm -r /var/lib/jobd* /etc/jobd* && userdel --force jobd")
        assert "backup of the cluster at cloud" in restore("other", code=78)
        assert "needs the recovery key" in restore(key="", code=78)
        assert "mistyped" in restore(key=key[:-1], code=78)
        assert "cluster adopt" in restore()
        assert cloud.run("find /var/lib/jobd ! -user jobd") == ""
        assert "already been restored" in restore(key="")
        assert "kept" in pc.run("jobctl kv get notes/a", user="ann")
        assert "cloud" in pc.run("jobctl run -- hostname", user="ann")

        pc.run("jobctl cluster adopt pc", user="ann")
        check_release_and_settings(pc)
        pc.run("jobctl node restart pc", user="ann")
        check_release_and_settings(pc)


def check_release_and_settings(pc):
    node = json.loads(pc.run("jobctl node get pc -o json", user="ann"))
    assert (node["state"], node["version"], node["slots_total"]) == ("up", "7.2", 7)
