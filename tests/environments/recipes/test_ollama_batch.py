"""The batch recipe runs as written, with Ollama's client and server in a local image."""

from __future__ import annotations

import pytest

from tests.environments.install.mirror import conda_package
from tests.environments.reach.llama import model_file
from tests.environments.recipes.reader import reading
from tests.integration.containers.engines import running_engine
from tests.integration.containers.local_images import import_image

VERSION = "0.24.0"
PROMPTS = ("What is the capital of France?", "Explain in detail why the sky is blue.")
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


@pytest.mark.timeout(900)
def test_long_answers_arrive_as_plain_text(tmp_path):
    prefix, model = conda_package("ollama", VERSION, build="cpu*"), model_file()
    ollama, wrapper = prefix / "bin" / "ollama", tmp_path / "ollama"
    wrapper.write_text(WRAPPER.format(ollama=ollama, model=model))
    wrapper.chmod(0o755)
    with running_engine("docker") as engine:
        tag, offline = f"ollama/ollama:{VERSION}", {"OLLAMA_NO_CLOUD": "1"}
        data = [model, *prefix.glob("lib/ollama")]
        import_image(engine, tag, [wrapper, ollama], environment=offline, data=data)
        with reading(engine, tmp_path) as reader:
            reader.save_files("docs/recipes/ollama-batch.md")
            (reader.folder / "prompts.txt").write_text("\n\n".join(PROMPTS))
            reader.run("jobctl job create -f answers.yaml --wait; jobctl job download answers")

    answers = (reader.folder / "answers.txt").read_text()
    assert "\x1b" not in answers
    assert all(f"## {prompt}\n" in answers for prompt in PROMPTS)
    assert "Paris" in answers
    assert max(map(len, answers.splitlines())) > 100
