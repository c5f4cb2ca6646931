"""The batch recipe runs as written, with Ollama's client and server in a local image."""

from __future__ import annotations

import pytest

from tests.environments.install.mirror import conda_package
from tests.environments.reach.llama import client_python, model_file
from tests.environments.recipes.reader import example, reading, real_warnings
from tests.integration.containers.engines import running_engine
from tests.integration.containers.local_images import import_image
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(900)

PAGE = "docs/recipes/ollama-batch.md"
VERSION = "0.24.0"
PROMPTS = ("What is the capital of France?", "Explain in detail why the sky is blue.", "-x or y?")
# The container is offline, so `ollama pull` creates a small model of that name instead.
WRAPPER = """#!/bin/sh
[ "$1" = pull ] || exec {ollama} "$@"
cat > /tmp/Modelfile <<END
FROM {model}
PARAMETER temperature 0
PARAMETER num_predict 60
PARAMETER num_thread 1
END
exec {ollama} create "$2" -f /tmp/Modelfile
"""


@pytest.fixture(scope="module")
def reader(tmp_path_factory):
    folder = tmp_path_factory.mktemp("ollama")
    prefix, model = conda_package("ollama", VERSION, build="cpu*"), model_file()
    ollama, wrapper = prefix / "bin" / "ollama", folder / "ollama"
    wrapper.write_text(WRAPPER.format(ollama=ollama, model=model))
    wrapper.chmod(0o755)
    with running_engine("docker") as engine:
        tag, variables = f"ollama/ollama:{VERSION}", {"OLLAMA_NO_CLOUD": "1"}
        data = [model, *prefix.glob("lib/ollama")]
        import_image(engine, tag, [wrapper, ollama], environment=variables, data=data)
        server = f'FROM {tag}\nENV OLLAMA_HOST=0.0.0.0\nCMD ["ollama", "serve"]\n'
        (folder / "Dockerfile").write_text(server)
        engine.build("ollama/ollama", folder)
        import_image(engine, "python:3.12-slim", python=client_python())
        with reading(engine, folder, JOBD_CFG_EXECUTION__CONTAINER__HOST_NETWORK="python") as ready:
            ready.copy_example("ollama-batch")
            ready.copy_example("ollama-client")
            (ready.folder / "prompts.txt").write_text("\n\n".join(PROMPTS))
            yield ready


@pytest.fixture(scope="module")
def log(reader):
    """The log of a batch that was interrupted after its first answer. It has pulled the model."""

    def progress():
        return [job["progress"] for job in reader.node.call("GET", "/jobs")["items"]]

    with reader.start("jobctl run -f answers.yaml --get answers.txt >log 2>&1") as jobctl:
        until(lambda: any(progress()) or jobctl.poll() is not None, 300)
        reader.run("jobctl job hold answers")
        until(lambda: not reader.node.call("GET", "/jobs?state=running")["items"], 120)
        reader.run("jobctl job release answers")
    assert reader.node.call("GET", "/jobs")["items"][0]["attempt"] == 2
    return (reader.folder / "log").read_text()


def test_an_interrupted_batch_continues_and_long_answers_arrive_as_plain_text(reader, log):
    assert log.count('"done": 1') == log.count('"done": 3') == 1
    answers = (reader.folder / "answers.txt").read_text()
    assert "\x1b" not in answers
    assert all(answers.count(f"## {prompt}\n") == 1 for prompt in PROMPTS)
    assert "Paris" in answers
    assert max(map(len, answers.splitlines())) > 100


def test_the_batch_runs_three_times_without_a_warning(reader, log):
    assert not real_warnings(log)
    for _ in range(2):
        reader.run("jobctl run -f answers.yaml --get answers.txt")


def test_the_saved_job_takes_other_prompts(reader, log):
    reader.run("jobctl apply -f answers.yaml")
    reader.run(f"jobctl start answers --wait -- '{PROMPTS[0].replace('France', 'Italy')}'")
    answers = reader.run("mkdir other; cd other; jobctl job download answers; cat answers.txt")
    assert "Rome" in answers
    assert "France" not in answers


def test_a_container_calls_the_server(reader, log):
    reader.save_files("docs/guides/servers.md")
    reader.run("jobctl apply -f ollama.yaml")
    # This node has no public address, so the container reaches it on loopback.
    spec = reader.folder / "ask.yaml"
    local = spec.read_text().replace("https://jobs.example.org:8443", reader.node.url)
    spec.write_text(f"{local}network: host\n")
    for _ in range(3):
        assert "Paris" in reader.run(example(PAGE, "ask.yaml").replace("Why?", PROMPTS[0]))
