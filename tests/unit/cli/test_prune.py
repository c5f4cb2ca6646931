"""`apply --prune`: what apply has made goes with its file, what others have made never."""

from __future__ import annotations

import io
import json
from pathlib import Path

import pytest

from tests.support.jobctl import InProcess, Ran
from tests.unit.http.facade import Facade

FILES = {
    "tick.yaml": "{name: tick, type: command, cmd: date, trigger: {every: 1h}}",
    "ship.yaml": "{name: ship, type: command, cmd: cat, trigger: {event: order:made}}",
    "flow.yaml": "name: flow\njobs: {a: {type: command, cmd: date}}",
    "tell.yaml": "name: tell\non: x\npipeline: flow",
    "once.yaml": "{name: once, type: command, cmd: date}",
}
MADE = {"schedule/tick", "trigger/ship", "pipeline/flow", "hook/tell"}


@pytest.fixture
def files(tmp_path: Path) -> Path:
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    return tmp_path


def results(ran: Ran) -> dict[str, str]:
    return {
        item["id"]: item["result"] for item in json.loads(ran.out)["items"] if "/" in item["id"]
    }


def there(jobctl: InProcess) -> set[str]:
    nouns = ("schedule", "trigger", "pipeline", "hook")
    return {id_ for noun in nouns for id_ in jobctl(noun, "list", "-o", "name").text.split()}


@pytest.mark.slow
def test_what_a_set_has_no_more_is_deleted_once_agreed_to(jobctl: InProcess, files: Path) -> None:
    apply = ("apply", "-f", str(files), "-o", "json")
    assert results(jobctl(*apply)) == dict.fromkeys(MADE, "created")
    jobctl(*apply, "--prune", code=0)  # there is nothing to ask
    for name in FILES.keys() - {"once.yaml"}:
        (files / name).unlink()
    asked = jobctl(*apply, "--prune")
    assert (asked.code, there(jobctl)) == (64, MADE)
    assert all(f"{each} is no longer in the files" in asked.err for each in MADE)
    assert "Add --yes to delete them" in asked.err
    done = jobctl(*apply, "--prune", "--yes")
    assert (done.code, results(done), there(jobctl)) == (0, dict.fromkeys(MADE, "deleted"), set())
    assert results(jobctl(*apply, "--prune", "--yes")) == {}
    assert jobctl("kv", "list", "applied", "-o", "name").out == b""


@pytest.mark.slow
def test_what_others_have_made_stays(served: Facade, jobctl: InProcess, files: Path) -> None:
    """Before an apply, after one, by another set, or again under the same name."""
    jobctl("job", "create", "-f", str(files / "tick.yaml"), code=0)
    apply = ("apply", "-f", str(files), "--set", "web", "-o", "json")
    assert results(jobctl(*apply))["schedule/tick"] == "unchanged"
    jobctl("trigger", "delete", "ship", code=0)
    served.node.clock.time_ms += 1
    jobctl("job", "create", "-f", str(files / "ship.yaml"), code=0)
    jobctl("apply", "-f", str(files / "flow.yaml"), "--set", "flows", "--adopt", code=0)
    for name in ("tick.yaml", "ship.yaml", "flow.yaml", "tell.yaml"):
        (files / name).unlink()
    assert results(jobctl(*apply, "--prune", "--yes")) == {"hook/tell": "deleted"}
    assert there(jobctl) == MADE - {"hook/tell"}


@pytest.mark.slow
def test_nothing_is_deleted_while_a_file_is_wrong(jobctl: InProcess, files: Path) -> None:
    apply = ("apply", "-f", str(files), "--prune", "--yes")
    jobctl(*apply, code=0)
    (files / "tick.yaml").write_text("{name: tick, type: comand}")
    assert (jobctl(*apply).code, there(jobctl)) == (78, MADE)


def test_a_set_has_a_name(jobctl: InProcess, files: Path) -> None:
    jobctl("apply", "-f", "-", "--prune", code=64)
    jobctl("apply", "-f", str(files), "--set", "No Name", code=64)


@pytest.mark.slow
def test_a_file_that_replaces_what_another_one_defined_says_so(
    jobctl: InProcess, tmp_path: Path
) -> None:
    for name, command in (("a.yaml", "date"), ("b.yaml", "ls")):
        text = f"{{name: tick, type: command, cmd: {command}, trigger: {{every: 1h}}}}"
        (tmp_path / name).write_text(text)
    first, second = str(tmp_path / "a.yaml"), str(tmp_path / "b.yaml")
    assert jobctl("apply", "-f", first).err == ""
    said = f"{second}: schedule/tick was defined by another file and has been replaced\n"
    assert jobctl("apply", "-f", second).err == said
    assert jobctl("apply", "-f", second).err == ""


def test_what_comes_from_stdin_says_what_it_replaces(
    jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    told = []
    for command in ("date", "ls", "ls"):
        text = f"{{name: tick, type: command, cmd: {command}, trigger: {{every: 1h}}}}"
        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(text.encode())))
        told.append(jobctl("apply", "-f", "-").err)
    assert told == ["", "-: schedule/tick already existed and has been replaced\n", ""]
