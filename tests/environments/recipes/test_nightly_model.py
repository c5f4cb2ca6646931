"""The nightly recipe builds its image, downloads a real model, and fills a bucket, on a CPU.

The containers are offline. Their base image already has the packages, and Hugging Face's client
downloads the model from a local mirror.
"""

from __future__ import annotations

import hashlib
import os
import subprocess
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from tests.bench.environments import interpreter
from tests.environments.pools.engine import in_network
from tests.environments.recipes.reader import example, reading
from tests.integration.containers.engines import running_engine
from tests.integration.containers.local_images import import_image
from tests.integration.job_files.seaweed import BUCKET, KEYS, running_s3, s3_program
from tests.integration.node_process import until
from tests.support.parts import need

PAGE = "docs/recipes/nightly-model.md"
MIRROR_PORT = 8099  # in the engine's own network
NOTES = b"The invoice is paid.\n\nThe spare key is under the flowerpot.\n\nBuy milk."
QUIET = {"HF_HUB_DISABLE_TELEMETRY": "1"}
OFFLINE = QUIET | {"PIP_NO_INDEX": "1", "PIP_BREAK_SYSTEM_PACKAGES": "1"}
DOWNLOAD = """
from huggingface_hub import hf_hub_download
for name in ("onnx/model.onnx", "tokenizer.json"):
    path = hf_hub_download("Xenova/all-MiniLM-L6-v2", name)
print(path, end="")
"""


@contextmanager
def mirroring(snapshot):
    """Serve a model's files as the Hub does, and yield the list of the downloads."""
    downloads = []

    class Mirror(BaseHTTPRequestHandler):
        def do_HEAD(self):
            name = self.path.partition("/resolve/main/")[2]
            if not name:
                self.send_error(404)
                return
            data = (snapshot / name).read_bytes()
            self.send_response(200)
            self.send_header("X-Repo-Commit", snapshot.name)
            self.send_header("ETag", hashlib.sha256(data).hexdigest())
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            if self.command == "GET":
                downloads.append(name)
                self.wfile.write(data)

        def do_GET(self):
            self.do_HEAD()

    with ThreadingHTTPServer(("", MIRROR_PORT), Mirror) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield downloads
        finally:
            server.shutdown()


def save_recipe(reader):
    reader.copy_example("embeddings")
    spec = reader.folder / "nightly.yaml"
    for_cpu = "build: {context: ., args: {RUNTIME: onnxruntime}}"
    assert for_cpu in (reader.folder / "Dockerfile").read_text()
    spec.write_text(spec.read_text().replace("build: .", for_cpu))
    for name, key in zip(("s3-access-key", "s3-secret-key"), KEYS, strict=True):
        reader.run(f"printf %s {key} | jobctl secret put {name}")


@pytest.mark.timeout(900)
def test_each_night_has_its_own_index_and_the_model_is_downloaded_once(tmp_path):
    python = Path(interpreter("onnx", ("onnxruntime", "huggingface-hub", "tokenizers<1")))
    here = {"env": os.environ | QUIET, "cwd": tmp_path, "text": True}
    download = subprocess.run([python, "-c", DOWNLOAD], stdout=subprocess.PIPE, check=False, **here)
    need("models", download.returncode == 0, "all-MiniLM-L6-v2")
    s3_program()  # while the network is there
    (tmp_path / "s3").mkdir()
    with (
        running_engine("docker") as engine,
        in_network(engine.pid),
        mirroring(Path(download.stdout).parent) as downloads,
        running_s3(tmp_path / "s3") as (endpoint, s3),
        reading(engine, tmp_path, JOBD_CFG_EXECUTION__S3__ENDPOINT=endpoint) as reader,
    ):
        mirror = {"HF_ENDPOINT": f"http://host.docker.internal:{MIRROR_PORT}"}
        import_image(engine, "python:3.12-slim", python=python, environment=OFFLINE | mirror)
        s3.put_object(Bucket=BUCKET, Key="notes/home.md", Body=NOTES)
        save_recipe(reader)
        log = reader.run(example(PAGE, "jobctl apply"))
        assert "3 notes of 1 files" in log
        assert "warning:" not in log
        [first] = reader.node.call("GET", "/jobs")["items"]
        reader.run("jobctl schedule backfill nightly --from 2026-01-01 --to 2026-01-02")
        until(lambda: len(reader.node.call("GET", "/jobs?state=succeeded")["items"]) == 3, 240)
        for job in reader.node.call("GET", "/jobs")["items"]:
            assert {each["code"] for each in reader.node.job(job["id"])["notices"]} <= {
                "unused_gpu"
            }

        days = ("2026-01-01", "2026-01-02", first["submitted_at"][:10])
        keys = [f"indexes/{day}/index.npz" for day in days]
        stored = s3.list_objects_v2(Bucket=BUCKET, Prefix="indexes/")["Contents"]
        assert [item["Key"] for item in stored] == keys
        assert sorted(downloads) == ["onnx/model.onnx", "tokenizer.json"]
        index = s3.get_object(Bucket=BUCKET, Key=keys[0])["Body"].read()

    (tmp_path / "index.npz").write_bytes(index)
    ask = [python, reader.folder / "search.py", "ask", "How do I unlock the door?"]
    assert "spare key" in subprocess.check_output(ask, **here).split("\n\n")[0]
