"""`scripts/run` on blank machines that lack pip, venv and JobD's version of Python."""

import os
import shutil
import subprocess
import sys

import pytest

from jobd.release.build import CHECKOUT, clean_copy
from jobd.release.installer.interpreter import PYTHON
from tests.environments.install.mirror import conda_python
from tests.support.machines.machine import machines
from tests.support.parts import need

pytestmark = pytest.mark.timeout(1200)


@pytest.mark.parametrize("python", ["without venv", "3.8"])
def test_the_first_command_reaches_a_job(tmp_path, python):
    with machines(tmp_path, "pc") as (pc,):
        checkout = clean_copy(CHECKOUT, pc.root / "home/ann/my jobd")
        shutil.copytree(CHECKOUT / "scripts", checkout / "scripts")
        shutil.copy(CHECKOUT / ".python-version", checkout)
        pc.run("chown -R ann ~ann")
        # An earlier version has left this environment.
        pc.run("cd my*; python3 -m venv --without-pip .venv", user="ann")
        pc.run('cd my*; echo "#!$PWD/.venv/bin/python" >.venv/bin/pip', user="ann")
        variables = "JOBD_SKIP_UI=1"
        if python == "3.8":
            shutil.copytree(conda_python("3.8"), pc.root / "srv/old", symlinks=True)
            pc.run("rm /usr/bin/python3*; ln -s /srv/old/bin/python3 /usr/bin")
            variables += " SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt"  # it was moved
        run = f"cd my*; {variables} scripts/run &>log &"
        wait = "until grep -qs 'resumes from' log || ! kill -0 $!; do sleep 0.3; done"
        assert "resumes from" in pc.run(f"{run} {wait}; cat log", user="ann")
        assert f"(python {PYTHON})" in pc.run("cd my*; .venv/bin/pip --version", user="ann")


def test_a_taken_port_is_reported_before_the_installation(tmp_path):
    need("root", os.geteuid() == 0, "only root can create a network namespace")
    shutil.copytree(CHECKOUT / "scripts", tmp_path / "scripts")
    code = "import os, socket; s = socket.create_server(('', 9090)); os.system('scripts/run 2>&1')"
    command = ["unshare", "--net", sys.executable, "-c", code]
    said = subprocess.check_output(command, cwd=tmp_path, env={"PATH": os.defpath}, text=True)
    assert "port 9090" in said and "--metrics 127.0.0.1:0" in said
    assert not (tmp_path / ".venv").exists()
