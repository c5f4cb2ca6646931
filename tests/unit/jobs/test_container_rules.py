"""Which images a node runs, and which get its engine's socket."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from actors.core.job.attempt.launch import launch
from actors.core.spec import job_from_mapping
from actors.core.spec.job_types.container import CONTAINER
from actors.core.supervisor.container_rules import ContainerRules
from actors.model.trace import SpanContext


@pytest.mark.parametrize(
    ("rule", "image", "is_one"),
    [
        ("docker", "docker", True),
        ("docker", "docker.io/library/docker:27", True),
        ("docker", "docker@sha256:0f", True),
        ("docker", "somebody/docker", False),
        ("docker", "localhost/docker", False),
        ("docker:27", "docker:27", True),
        ("docker:27", "docker:28", False),
        ("docker:27", "docker:27@sha256:0f", False),
        ("docker:latest", "docker", True),
        ("ghcr.io/me/*", "ghcr.io/me/tools/a:1", True),
        ("ghcr.io/me/*", "ghcr.io/other/a", False),
        ("ollama/*", "ollama/ollama:0.3", True),
        ("ollama/*", "registry:5000/ollama/ollama", False),
        ("registry:5000/a", "registry:5000/a:2", True),
        ("*", "registry:5000/a:2", True),
    ],
)
def test_a_rule_names_images(rule: str, image: str, is_one: bool) -> None:
    assert ContainerRules(engine_socket=(rule,)).gives_engine(image) == is_one
    assert ContainerRules(allowed_images=("a", rule)).allows(image) == is_one


def test_without_rules_any_image_runs_and_none_has_the_engine() -> None:
    assert ContainerRules().allows("docker")
    assert not ContainerRules().gives_engine("docker")


def test_a_job_with_another_image_is_refused_with_the_remedy() -> None:
    spec = job_from_mapping({"name": "a", "type": "container", "image": "b"}, now_ms=0)
    what = launch(
        spec,
        str,
        may_wait=True,
        job_id="j",
        task_index=0,
        n=1,
        fence=1,
        node="n",
        trace=SpanContext("0" * 32, "0" * 16),
        job_types={"container": replace(CONTAINER, rules=ContainerRules(allowed_images=("c",)))},
    )
    assert "can add it to execution.container.allowed_images" in what.refusal
