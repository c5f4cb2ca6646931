"""A command that uses only the first task of a fan-out says so."""

from __future__ import annotations

from typing import Any

import pytest

from jobd.cli.base.client import Client
from jobd.client.endpoints import Ops
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade

FILES = b'{"items": [], "next_cursor": null}'


@pytest.fixture(autouse=True)
def with_files(monkeypatch: pytest.MonkeyPatch) -> None:
    """Pretend that every task has left files and an output."""
    request = Client.send

    def answer(client: Client, asked: Any, *more: Any) -> Any:
        path = asked.request.target
        if path.partition("?")[0].endswith(("/output", "/files")):
            return request(client, Ops.get_status(), *more)._replace(body=FILES)
        return request(client, asked, *more)

    monkeypatch.setattr(Client, "send", answer)


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    ["job output {}", "job files {}", "job output-files {} output"],
)
@pytest.mark.parametrize("tasks", [1, 3])
def test_the_default_task_is_mentioned(
    served: Facade, jobctl: InProcess, line: str, tasks: int
) -> None:
    job_id = jobctl("job", "create", "a", "--tasks", str(tasks), "--", "true").text.strip()
    for reference in ("a", job_id):
        words = line.format(reference).split()
        default, chosen = jobctl(*words), jobctl(*words, "--task", "0")
        assert (default.code, default.out) == (0, chosen.out)
        assert ("--task" in default.err, "--task" in chosen.err) == (tasks > 1, False)
