"""`scripts/run` on blank machines that lack pip and venv, or a Python that is new enough."""

import json
import os
import shutil
import subprocess
import sys

import pytest

from jobd.release.build import CHECKOUT, clean_copy
from tests.environments.install.mirror import conda_python, python_download, python_list
from tests.support.machines.machine import machines
from tests.support.parts import need

pytestmark = pytest.mark.timeout(1200)


@pytest.mark.parametrize("python", ["without venv", "too old"])
def test_the_first_command_reaches_a_job(tmp_path, python):
    with machines(tmp_path, "pc") as (pc,):
        checkout = clean_copy(CHECKOUT, pc.root / "home/ann/my jobd")
        shutil.copytree(CHECKOUT / "scripts", checkout / "scripts")
        pc.run("chown -R ann ~ann")
        variables = "JOBD_SKIP_UI=1"
        if python == "too old":
            shutil.copytree(conda_python("3.8"), pc.root / "srv/old", symlinks=True)
            pc.run("rm /usr/bin/python3*; ln -s /srv/old/bin/python3 /usr/bin")
            shutil.copy(python_download(), pc.root / "srv/python.tar.gz")
            pythons = python_list(python_download(), "file:///srv/python.tar.gz")
            (pc.root / "srv/pythons.json").write_text(json.dumps(pythons))
            variables += (
                " UV_PYTHON_DOWNLOADS=manual UV_PYTHON_DOWNLOADS_JSON_URL=/srv/pythons.json"
            )
            variables += " SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt"  # it was moved
        run = f"cd my*; {variables} scripts/run &>log &"
        wait = "until grep -qs 'resumes from' log || ! kill -0 $!; do sleep 0.3; done"
        assert "resumes from" in pc.run(f"{run} {wait}; cat log", user="ann")
        pc.run("cd my*; .venv/bin/pip --version", user="ann")


def test_a_taken_port_is_reported_before_the_installation(tmp_path):
    need("root", os.geteuid() == 0, "only root can create a network namespace")
    shutil.copytree(CHECKOUT / "scripts", tmp_path / "scripts")
    code = "import os, socket; s = socket.create_server(('', 9090)); os.system('scripts/run 2>&1')"
    command = ["unshare", "--net", sys.executable, "-c", code]
    said = subprocess.check_output(command, cwd=tmp_path, env={"PATH": os.defpath}, text=True)
    assert "port 9090" in said and "--metrics 127.0.0.1:0" in said
    assert not (tmp_path / ".venv").exists()
