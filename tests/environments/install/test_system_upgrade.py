"""A service on a blank Debian whose Python disappears, as in an upgrade of the system."""

import shutil

import pytest

from jobd.release.installer.interpreter import PYTHON
from tests.environments.install.archives import archive
from tests.environments.install.mirror import conda_python
from tests.support.machines.machine import machines

pytestmark = pytest.mark.timeout(1200)
JOBCTL = "jobctl --data /var/lib/jobd"
REMOVE_PYTHON = "rm -r /usr/bin/python3* /usr/lib/python3*"


@pytest.fixture
def pc(tmp_path):
    with machines(tmp_path, "pc") as (pc,):
        shutil.copy(archive(tmp_path), pc.root / "srv/release.zip")
        yield pc


def test_a_service_outlives_the_system_s_python(pc):
    install = "python3 /srv/release.zip --remote-upgrades"
    pc.run("mv /etc/ssl/certs /etc/ssl/elsewhere")
    said = pc.run(f"SSL_CERT_FILE=/etc/ssl/elsewhere/ca-certificates.crt {install}", code=1)
    assert "it finds no CA certificates" in said and "Link /etc/ssl/cert.pem" in said
    pc.run("mv /etc/ssl/elsewhere /etc/ssl/certs")
    pc.run(install)
    pc.run(REMOVE_PYTHON)
    pc.power_off()
    pc.boot()
    pc.run("jobd --version")
    pc.wait_for(f"{JOBCTL} api GET /readyz")
    assert "42" in pc.run(f"echo 'print(6 * 7)' >a.py; {JOBCTL} run -t python a.py").split()
    # The next release keeps that Python, even if the mirror is gone.
    pc.run("rm /srv/mirror/python.tar.gz")
    said = pc.run("/usr/local/jobd/current/bin/python /srv/release.zip --extra wasm")
    assert "Warning: the service uses" not in said


def test_without_a_download_the_commands_name_the_repair(pc):
    shutil.copytree(conda_python(PYTHON), pc.root / "usr/local/python", symlinks=True)
    pc.run("mv /srv/mirror/python.tar.gz /srv")
    installed = pc.run("PATH=$PATH:/usr/local/python/bin; /usr/bin/python3 /srv/release.zip")
    pc.run("rm -r /usr/local/python")
    repair = "sudo python3 /usr/local/jobd/release.zip"
    assert repair in pc.run("jobctl status", code=78)
    assert f"Warning: the service uses /usr/local/python/bin/python{PYTHON}" in installed
    pc.run("systemctl restart jobd", code=None)
    pc.wait_for(f"journalctl -u jobd | grep '{repair}'")
    pc.run("mv /srv/python.tar.gz /srv/mirror")
    pc.run(repair, user="ann")
    pc.run(f"{JOBCTL} run -- true")
