"""The recipes for a Dockerfile, an image and a Conda environment run as written.

The containers are offline, so the local images hold the packages that they would download.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.environments.recipes.reader import Reader, example
from tests.integration.containers.engines import running_engine
from tests.integration.containers.local_images import import_image
from tests.integration.containers.offline_node import offline_node
from tests.support.parts import need

pytestmark = pytest.mark.timeout(1200)

PAGE = "docs/recipes/build-image.md"
TRAIN = "import os, six\nos.mkdir('model')\nopen('model/w', 'w').write(six.__file__)\n"


def local_channel(folder):
    """Download Python and six from conda-forge, and return a folder that can replace its host."""
    variables = os.environ | {"CONDA_PKGS_DIRS": str(folder / "pkgs")}
    create = ["micromamba", "create", "-qy", "-p", folder / "env", "--override-channels"]
    subprocess.run([*create, "-c", "conda-forge", "python=3.12", "six"], env=variables, check=True)
    records = [json.loads(each.read_text()) for each in folder.glob("env/conda-meta/*.json")]
    for subdir in {each["subdir"] for each in records}:
        (place := folder / "host/conda-forge" / subdir).mkdir(parents=True)
        own = {each["fn"]: each for each in records if each["subdir"] == subdir}
        (place / "repodata.json").write_text(json.dumps({"packages.conda": own}))
        for name in own:
            shutil.copy(next((folder / "pkgs").rglob(name)), place)
    return folder / "host"


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    folder = tmp_path_factory.mktemp("images")
    need("conda", shutil.which("micromamba") is not None, "micromamba")
    python, wheels, channels = folder / "venv/bin/python", folder / "wheels", local_channel(folder)
    subprocess.run([sys.executable, "-m", "venv", folder / "venv"], check=True)
    subprocess.run([python, "-m", "pip", "download", "-q", "-d", wheels, "six"], check=True)
    (folder / "bin").mkdir()
    mamba = Path(shutil.copy(shutil.which("micromamba"), folder / "bin/mamba"))
    with running_engine("docker") as started:
        pip = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(wheels), "PIP_BREAK_SYSTEM_PACKAGES": "1"}
        import_image(started, "python:3.12", python=python, environment=pip, data=[wheels])
        conda = {"MAMBA_CHANNEL_ALIAS": channels.as_uri(), "MAMBA_SSL_VERIFY": "false"}
        image = "condaforge/miniforge3"
        import_image(started, image, [mamba], python=python, environment=conda, data=[channels])
        yield started


@pytest.fixture
def reader(engine, tmp_path):
    with offline_node(engine, tmp_path / "data") as node:
        ready = Reader(node, tmp_path / "laptop")
        (ready.folder / "train.py").write_text(TRAIN)
        yield ready


@pytest.mark.parametrize(
    ("command", "name", "text", "place"),
    [
        ("pip install", "requirements.txt", "six", "-packages/six"),
        (
            "mamba create",
            "environment.yml",
            "name: other\nchannels: [conda-forge]\ndependencies: [python=3.12, six]",
            "envs/mine",
        ),
    ],
)
def test_a_training_gets_its_packages(reader, command, name, text, place):
    (reader.folder / name).write_text(text)
    reader.run(example(PAGE, command))
    assert place in (reader.folder / "model/w").read_text()


def test_a_dockerfile_is_built_and_a_fix_reaches_the_next_run(reader):
    instructions = "RUN pip install six\nWORKDIR /app\nCOPY . .\nCMD python train.py"
    (reader.folder / "Dockerfile").write_text(f"FROM python:3.12\n{instructions}")
    (reader.folder / "train.py").write_text(f"{TRAIN}exit(1)")
    reader.run("! " + example(PAGE, "--build"))
    (reader.folder / "train.py").write_text("open('model/w', 'a').write(' fixed')")
    reader.run(example(PAGE, "--build"))
    assert (reader.folder / "model/w").read_text().endswith("-packages/six.py fixed")
