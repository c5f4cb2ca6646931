"""The README's first example, on a PC that begins with a GPU, JobD's Python and no compiler."""

import re
import shutil

import pytest

from jobd.release.build import CHECKOUT
from jobd.release.installer.interpreter import PYTHON
from tests.environments.install.archives import archive
from tests.environments.install.mirror import conda_python
from tests.support.machines.machine import machines
from tests.support.nvml.machine import RTX_4090, Machine

pytestmark = pytest.mark.timeout(1800)

# Like Triton and torch.compile, this script compiles code while it runs.
TRAINING = """
import subprocess, sys, sysconfig, tqdm
for compiler, language in tqdm.tqdm([("gcc", "c"), ("g++", "c++")]):
    flags = ["-shared", "-I", sysconfig.get_path("include"), "-o", f"model/{language}.so"]
    source = b"#include <Python.h>"
    subprocess.run([compiler, *flags, "-x", language, "-"], input=source, check=True)
print("trained with Python", sys.version)
"""


def add_gpu(pc):
    (pc.root / "srv/gpu").mkdir()
    Machine(pc.root / "srv/gpu").set(RTX_4090)
    pc.run("echo /srv/gpu >/etc/ld.so.conf.d/gpu.conf; ldconfig; touch /dev/dxg")


@pytest.fixture
def pc(tmp_path):
    with machines(tmp_path, "pc") as (pc,):
        shutil.copytree(conda_python(PYTHON), pc.root / "usr/local/python", symlinks=True)
        pc.run("rm /usr/bin/python3*")
        pc.run("command -v cc gcc g++", code=1)
        add_gpu(pc)
        shutil.copy(archive(tmp_path), pc.root / "srv/release.zip")
        # This Python has been moved, so it has lost the path of its certificates.
        pc.run("echo system-certs = true >>/etc/uv/uv.toml")
        variables = "SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt NVML_STATE=/srv/gpu/state"
        pc.run(f"systemctl set-environment {variables}")
        pc.run(f"{variables} /usr/local/python/bin/python3 /srv/release.zip")
        yield pc


def run_example(pc, requirements, script):
    project = pc.root / "srv/project"
    (project / "model").mkdir(parents=True)
    (project / "requirements.txt").write_text(requirements)
    (project / "train.py").write_text(script)
    line = re.search(r"(?m)^jobctl run .*", (CHECKOUT / "README.md").read_text())[0]
    return pc.run(f"cd /srv/project; JOBD_DATA=/var/lib/jobd {line}")


def test_a_training_can_compile_its_kernels(pc):
    assert f"trained with Python {PYTHON}" in run_example(pc, "tqdm", TRAINING)
    assert pc.run("ls /srv/project/model").split() == ["c++.so", "c.so"]
    assert "jobs can compile" in pc.run("jobctl --data /var/lib/jobd node doctor pc", code=None)
