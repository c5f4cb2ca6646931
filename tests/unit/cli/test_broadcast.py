"""jobctl broadcast, and the routes behind it."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from actors.model.broadcast import Policy, Targets
from jobd.cli.base.failure import CANCELLED, INVALID_SPEC, NOT_FOUND, USAGE
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.rules.work import open_tasks, settle


def start(jobctl: InProcess, *args: str) -> str:
    return jobctl("broadcast", "run", *args, code=0).text.strip()


def stored(served: Facade, key: str) -> Any:
    entry = served.node.state.get(key)
    assert entry is not None
    return entry.record


def test_flags_become_the_spec(jobctl: InProcess, served: Facade) -> None:
    flags = (
        "--count 1 --stagger 2s --min-success 50% --timeout 1m --env A=b --image alpine -- df -h"
    )
    id_ = start(jobctl, *flags.split())
    policy = Policy(Targets(count=1), stagger_ms=2000, timeout_ms=60_000, min_success="50%")
    assert stored(served, f"broadcast/{id_}").policy == policy
    spec = stored(served, f"spec/{id_}")
    assert (spec.backend, spec.environment) == (
        {"image": "alpine", "command": ["df", "-h"]},
        {"A": "b"},
    )


def test_a_file_takes_its_modules_along(jobctl: InProcess, served: Facade, tmp_path: Path) -> None:
    for name in ("map", "reduce"):
        (tmp_path / f"{name}.js").write_text(name)
    file = tmp_path / "b.yaml"
    file.write_text(
        "{name: b, type: js, module: map.js, reduce: {strategy: js, module: reduce.js}}"
    )
    id_ = start(jobctl, "-f", str(file))
    assert stored(served, f"spec/{id_}").backend["code"] == "map"
    assert stored(served, f"spec/{id_}/reducer").backend["code"] == "reduce"


@pytest.mark.parametrize(
    ("args", "code"),
    [
        ("run", USAGE),
        ("run --code 1 true", USAGE),
        ("run --reduce sum --reduce-sql x true", USAGE),
        ("run --count 0 true", INVALID_SPEC),
        ("run --secret A=unknown true", INVALID_SPEC),
        ("get unknown", NOT_FOUND),
    ],
)
def test_mistakes(jobctl: InProcess, args: str, code: int) -> None:
    jobctl("broadcast", *args.split(), code=code)


def test_a_repeat_starts_nothing(jobctl: InProcess, served: Facade) -> None:
    key = ("--idempotency-key", "k")
    assert start(jobctl, *key, "true") == start(jobctl, *key, "true")
    assert "a different body" in jobctl("broadcast", "run", *key, "false").err
    assert served.node.state.count("broadcast") == 1


@pytest.mark.slow
def test_list_and_cancel(jobctl: InProcess) -> None:
    first, second = start(jobctl, "true"), start(jobctl, "true")
    page = json.loads(jobctl("broadcast", "list", "--limit", "1", "-o", "json").out)
    assert [item["group_id"] for item in page["items"]] == [second]
    rest = jobctl("broadcast", "list", "--cursor", page["next_cursor"], "-o", "name")
    assert rest.text == f"broadcast/{first}\n"
    jobctl("broadcast", "cancel", "true", code=USAGE)
    jobctl("broadcast", "cancel", second)
    assert first in jobctl("broadcast", "cancel", "true").text
    jobctl("broadcast", "get", first, "--wait", code=CANCELLED)


@pytest.mark.slow
def test_a_name_waits_for_the_whole_broadcast(jobctl: InProcess, served: Facade) -> None:
    group = start(jobctl, "--name", "check", "true")
    [(member, _)] = served.do(open_tasks, served.node)
    served.do(served.node.run, member)
    jobctl("cancel", f"broadcast/{group}", code=0)  # before it has seen that success
    served.do(settle, served.node)
    jobctl("wait", member, code=0)
    jobctl("wait", "check", "--until", "running", code=0)
    jobctl("wait", "check", code=CANCELLED)
    assert json.loads(jobctl("wait", "check", "-o", "json", code=CANCELLED).out)["id"] == member
    assert f"one job of broadcast {group}" in jobctl("get", "check", code=0).err


def test_202_then_the_stream_tells_changes_and_closes(served: Facade) -> None:
    made = served.api("POST", "/broadcast?wait=1ms", {"name": "b", "type": "command", "cmd": "x"})
    assert made.status == 202
    path = f"/broadcast/{made.json['group_id']}"
    with served.stream(f"{path}/stream") as frames:
        told = ((event, data["state"]) for event, _, data in frames)
        assert [next(told), next(told)] == [("node", "pending"), ("progress", "running")]
        served.api("POST", f"{path}/cancel", {})
        assert list(told) == [("node", "missing"), ("end", "cancelled")]
