"""The PyTorch recipes run as written, on a CPU.

A local image has the public image's tag and version of PyTorch. The containers are offline, so it
also has the packages and the model that the recipes would download.
"""

from __future__ import annotations

import json
import re
import signal
import tarfile
from pathlib import Path
from urllib.request import Request, urlopen

import pytest

from tests.environments.recipes.reader import example, reading
from tests.environments.recipes.training import IMAGE, offline_model, training_python
from tests.integration.containers.engines import running_engine
from tests.integration.containers.local_images import import_image

pytestmark = pytest.mark.timeout(1200)

FINE_TUNE, JUPYTER = "docs/recipes/fine-tune.md", "docs/recipes/jupyter.md"

# During a slow first step, the workers put nine batches of 147 MiB into shared memory.
LOADS_IMAGES = """
import multiprocessing, os, torch

loaded = multiprocessing.Semaphore(0)

def collate(images):
    batch = torch.utils.data.default_collate(images)
    loaded.release()
    return batch

images = [torch.ones(3, 224, 224)] * 256 * 9
model = torch.nn.Conv2d(3, 1, 1, stride=32)
loader = torch.utils.data.DataLoader(images, batch_size=256, num_workers=4, collate_fn=collate)
for step, batch in enumerate(loader):
    if step == 0:
        assert all(loaded.acquire(timeout=60) for _ in range(9))
    model(batch).mean().backward()
os.mkdir("model")
torch.save(model.state_dict(), "model/last.pt")
"""


@pytest.fixture(scope="module")
def engine():
    python, offline = Path(training_python()), offline_model() | {"PIP_NO_INDEX": "1"}
    models = Path(offline["HF_HUB_CACHE"])
    with running_engine("docker") as started:
        import_image(started, IMAGE, python=python, environment=offline, data=[models])
        yield started


@pytest.fixture
def reader(engine, tmp_path):
    with reading(engine, tmp_path) as ready:
        yield ready


def test_a_container_trains_with_an_ordinary_data_loader(reader):
    (reader.folder / "train.py").write_text(LOADS_IMAGES)
    reader.run(f"jobctl run --gpu 1 --image {IMAGE} --send . --get model/ -- python train.py")
    assert (reader.folder / "model" / "last.pt").exists()


def test_a_model_is_fine_tuned_and_then_trained_for_more_epochs(reader):
    reader.copy_example("fine-tune")
    script = reader.folder / "train.py"

    def epochs(log):
        return re.findall(r"'loss'.*'epoch': '?(\d)", log)

    assert epochs(reader.run(example(FINE_TUNE, "job create"))) == ["1", "2", "3"]
    assert (reader.folder / "model" / "model.safetensors").stat().st_size > 300_000_000
    reader.run("jobctl job compare --sort eval_loss train")
    before = reader.run("cksum model/model.safetensors")

    # An epoch has one step, and the first step after the resume still has a learning rate of 0.
    script.write_text(script.read_text().replace("epochs=3", "epochs=5"))
    assert epochs(reader.run(example(FINE_TUNE, "--resume train"))) == ["4", "5"]
    assert reader.run("cksum model/model.safetensors") != before


def test_a_notebook_is_created_in_jupyter_and_copied_to_the_laptop(reader):
    with reader.start("exec " + example(JUPYTER, "jobctl run")) as jobctl:
        try:
            log = ""
            while not (link := re.search(r"(http://127.0.0.1:8888)/lab(\?token=\w+)", log)):
                log += (line := jobctl.stdout.readline())
                assert line, log
            request = Request(f"{link[1]}/api/contents{link[2]}", b'{"type": "notebook"}')
            with urlopen(request, timeout=60) as response:
                name = json.load(response)["name"]
            reader.run(example(JUPYTER, "jobctl exec"))
        finally:
            jobctl.send_signal(signal.SIGINT)
            jobctl.communicate()
    with tarfile.open(reader.folder / "notebooks.tar") as archive:
        assert f"notebooks/{name}" in archive.getnames()


def test_the_image_refuses_pip_without_the_variable_that_the_recipes_set(reader):
    output = reader.run(f"! jobctl run --gpu 1 --image {IMAGE} -- pip install transformers")
    assert "externally-managed-environment" in output
