"""A service on a blank Debian whose Python disappears, as in an upgrade of the system."""

import json
import shutil

import pytest

from jobd.release.installer.interpreter import SUPPLIED
from tests.environments.install.archives import archive
from tests.environments.install.mirror import conda_python, python_download, python_list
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
    shutil.copy(python_download(), pc.root / "srv/python.tar.gz")
    pythons = python_list(python_download(), "file:///srv/python.tar.gz")
    (pc.root / "srv/pythons.json").write_text(json.dumps(pythons))
    mirror = "UV_PYTHON_DOWNLOADS=manual UV_PYTHON_DOWNLOADS_JSON_URL=/srv/pythons.json"
    install = f"{mirror} python3 /srv/release.zip --remote-upgrades"
    assert "it finds no CA certificates" in pc.run(install)
    ssl = conda_python(SUPPLIED) / "ssl"  # uv's own downloads look in /etc/ssl
    pc.run(f"mkdir -p {ssl}; ln -s /etc/ssl/certs/ca-certificates.crt {ssl}/cert.pem")
    pc.run(f"{install} --extra python")
    pc.run(REMOVE_PYTHON)
    pc.power_off()
    pc.boot()
    pc.run("jobd --version")
    pc.wait_for(f"{JOBCTL} api GET /readyz")
    assert "42" in pc.run(f"echo 'print(6 * 7)' >a.py; {JOBCTL} run -t python a.py").split()
    # The next release keeps that Python, even if the mirror is gone.
    said = pc.run("/usr/local/jobd/current/bin/python /srv/release.zip --extra wasm")
    assert "Warning: the service uses" not in said


def test_without_a_download_the_commands_name_the_repair(pc):
    installed = pc.run("python3 /srv/release.zip")
    pc.run("mv /usr/bin/python3.13 /usr/bin/newer; ln -sf newer /usr/bin/python3")
    repair = "sudo python3 /usr/local/jobd/release.zip"
    assert repair in pc.run("jobctl status", code=78)
    assert "Warning: the service uses /usr/bin/python3.13" in installed
    pc.run("systemctl restart jobd", code=None)
    pc.wait_for(f"journalctl -u jobd | grep '{repair}'")
    pc.run(repair, user="ann")
    pc.run(f"{JOBCTL} run -- true")
