"""Limits that only running jobs reach, at their real values on one real node."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from actors import limits
from tests.integration.node_process import NodeProcess, running
from tests.unit.limits.reaching import states

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory) -> Iterator[NodeProcess]:
    with running(tmp_path_factory.mktemp("node") / "data") as started:
        yield started


def write_text(size_bytes: int) -> str:
    return f"printf '\"%{size_bytes - 2}s\"' >$JOBD_OUTPUT"


def write_nested(depth: int) -> str:
    return f"echo '{'[' * depth}{']' * depth}' >$JOBD_OUTPUT"


@pytest.mark.limits("SCHEMA_OUTPUT_BYTES", "OUTPUT_DEPTH")
@pytest.mark.parametrize(
    ("name", "write", "keys"),
    [
        ("SCHEMA_OUTPUT_BYTES", write_text, {"output_schema": {"type": "string"}}),
        ("OUTPUT_DEPTH", write_nested, {}),
    ],
)
def test_an_output(node, name, write, keys) -> None:
    most = getattr(limits, name)
    job = node.ended(node.submit(shell=write(most + 1), **keys))
    assert job["state"] == "failed"
    assert states(name, job["detail"])
    assert node.ended(node.submit(shell=write(most), **keys))["state"] == "succeeded"


@pytest.mark.limits("OUTPUT_BYTES")
def test_the_size_of_an_output(node) -> None:
    write = f"truncate -s {limits.OUTPUT_BYTES + 1}"
    job = node.ended(node.submit(shell=f"{write} $JOBD_OUTPUT"))
    assert (job["reason"], states("OUTPUT_BYTES", job["detail"])) == ("output", True)
    assert "artifacts" in job["detail"]
    assert node.ended(node.submit(shell=f"{write} a", artifacts=["a"]))["state"] == "succeeded"


@pytest.mark.limits("ENV_BYTES")
def test_the_secrets_of_a_job(node) -> None:
    def run(count: int) -> dict:
        secrets = {f"S{n}": {"secret": "large"} for n in range(count)}
        return node.ended(node.submit(cmd="true", environment=secrets))

    node.call(
        "PUT",
        "/secrets/large",
        b"x" * limits.SECRET_BYTES,
        {"Content-Type": "application/octet-stream"},
    )
    most = limits.ENV_BYTES // limits.SECRET_BYTES - 1
    assert states("ENV_BYTES", run(most + 1)["detail"])
    assert run(most)["state"] == "succeeded"
