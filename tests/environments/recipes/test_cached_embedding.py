"""A pipeline embeds two pages with MiniLM, and repeats only the steps that a change affects."""

from __future__ import annotations

import pytest

from tests.docs.pages import ROOT
from tests.integration.gpu.downloads import REACH
from tests.integration.job_files.conftest import upload
from tests.integration.node_process import running
from tests.support.parts import need

CODE = """
import json
from pathlib import Path

MODEL = "Xenova/all-MiniLM-L6-v2"

def embed(texts):
    import numpy as np
    import onnxruntime
    from tokenizers import Tokenizer

    tokenizer = Tokenizer.from_file("model/tokenizer.json")
    tokenizer.no_padding()
    model = onnxruntime.InferenceSession("model/onnx/model.onnx")
    for text in texts:
        ids = np.array([tokenizer.encode(text).ids])
        inputs = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
        vector = model.run(None, inputs)[0][0].mean(axis=0)
        yield (vector / np.linalg.norm(vector)).tolist()

def download():
    from huggingface_hub import hf_hub_download

    for name in ("tokenizer.json", "onnx/model.onnx"):
        hf_hub_download(MODEL, name, local_dir="model")

def index():
    lines = Path("page").read_text().splitlines()
    Path("vectors").write_text(json.dumps(list(zip(lines, embed(lines)))))

def search(question):
    (wanted,) = embed([question])
    rows = [row for file in Path().glob("*/vectors") for row in json.loads(file.read_text())]
    return max(rows, key=lambda row: sum(a * b for a, b in zip(wanted, row[1])))[0]
"""
PAGES = {
    "animals": b"A spider has 6 legs.\nWhales sing under water.",
    "cooking": b"Boil the spaghetti for ten minutes.\nBread needs yeast.",
}


def _steps(node, pages, question):
    lock = ROOT / "scripts" / "locks" / "requirements-search.lock"
    common = {
        "type": "python",
        "code": CODE,
        "dependencies": ["onnxruntime", "huggingface-hub", "tokenizers<1"],
        "environment": REACH | {"UV_CONSTRAINT": str(lock)},
        "cache": "7d",
    }
    model = {"step": "model"}
    steps = {"model": {"function": "download", "artifacts": ["model/onnx", "model/*.json"]}}
    for name, text in pages.items():
        files = [model, upload(node, {"page": text})]
        steps[name] = {"function": "index", "files": files, "artifacts": ["vectors"]}
    files = [model, *({"step": name, "target": name} for name in pages)]
    steps["search"] = {"function": "search", "files": files, "input": {"question": question}}
    return {name: common | step for name, step in steps.items()}


def _ask(node, pages, question):
    """Run the pipeline, and return its answer and the steps that had an attempt."""
    node.call("PUT", "/pipelines/ask", {"name": "ask", "jobs": _steps(node, pages, question)})
    run_id = node.call("POST", "/pipelines/ask/trigger", {})["run_id"]
    while not (run := node.call("GET", f"/runs/{run_id}?wait=20s"))["finished_at"]:
        pass
    jobs = {step["name"]: node.job(step["job"]) for step in run["graph"] if step["job"]}
    need("models", jobs["model"]["state"] == "succeeded", run["detail"])
    assert run["state"] == "succeeded", run["detail"]
    answer = node.call("GET", f"/jobs/{jobs['search']['id']}/output")
    return answer, {name for name, job in jobs.items() if job["attempt"]}


@pytest.mark.timeout(400)
def test_only_the_steps_after_a_change_run_again(tmp_path):
    legs, pasta = "How many limbs does an arachnid have?", "How do I cook pasta?"
    corrected = PAGES | {"animals": PAGES["animals"].replace(b"6", b"8")}
    with running(tmp_path / "data", "--slots=2") as node:
        assert _ask(node, PAGES, legs) == ("A spider has 6 legs.", {"model", *PAGES, "search"})
        assert _ask(node, PAGES, legs) == ("A spider has 6 legs.", set())
        assert _ask(node, PAGES, pasta) == ("Boil the spaghetti for ten minutes.", {"search"})
        assert _ask(node, corrected, legs) == ("A spider has 8 legs.", {"animals", "search"})
