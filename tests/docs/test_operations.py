"""The operator's pages name every key, flag, exit code, metric and path that a node has."""

from __future__ import annotations

import json
import re
import urllib.request
from pathlib import Path

import click
import msgspec
import pytest

from jobd import __main__ as command
from jobd.node.config import Config, load
from jobd.service.layout import SYSTEM
from jobd.service.unit import unit_text
from tests.docs.pages import ROOT, table
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl

RUN = (ROOT / "docs" / "operations" / "run-a-node.md").read_text("utf-8")
REFERENCE = (ROOT / "docs" / "reference" / "configuration.md").read_text("utf-8")
METRICS = (ROOT / "docs" / "reference" / "metrics.md").read_text("utf-8")


def keys(section: msgspec.Struct | None = None, prefix: str = "") -> dict[str, object]:
    """Return every key of the configuration and its default."""
    found: dict[str, object] = {}
    for field in msgspec.structs.fields(section := section or Config()):
        value = getattr(section, field.name)
        if isinstance(value, msgspec.Struct):
            found |= keys(value, f"{prefix}{field.name}.")
        else:
            found[prefix + field.name] = value
    return found


def test_every_key_has_a_row_with_its_default() -> None:
    rows = {name.strip("`"): default for name, default, _ in table(REFERENCE, "key")}
    assert rows.keys() == keys().keys()
    for name, default in keys().items():
        if default:
            text = str(default).lower() if isinstance(default, bool) else default
            assert rows[name] == f"`{text}`", name


def test_the_example_is_a_configuration(tmp_path: Path) -> None:
    example = re.search(r"```yaml\n# /etc/jobd\.yaml\n(.*?)```", RUN, re.DOTALL)
    assert example
    file = tmp_path / "jobd.yaml"
    file.write_text(example[1])
    assert load(file, {}, {}).node.slots == 8


def test_every_flag_has_a_row() -> None:
    start = command.cli.get_command(click.Context(command.cli), "start")
    assert start is not None
    flags = {flag for option in start.params for flag in option.opts}
    cells = " ".join(row[0] for row in table(REFERENCE, "flag"))
    assert set(re.findall(r"--[a-z-]+", cells)) == flags


def test_every_exit_code_has_a_row() -> None:
    codes = {int(row[0]) for row in table(REFERENCE, "code")}
    assert codes == {0, 2, 70, 75} | set(command._EXIT_CODES.values())


@pytest.mark.slow
def test_every_path_of_a_data_directory_has_a_row(node: NodeProcess) -> None:
    listed = {
        name.rstrip("/")
        for row in table(REFERENCE, "path")
        for name in re.findall(r"`([^`]+)`", row[0])
    }
    present = {path.name.removesuffix("-wal").removesuffix("-shm") for path in node.data.iterdir()}
    assert present <= listed
    # Made on first use.
    later = {"artifacts", "backups", "containers", "history", "incoming", "keys", "outgoing"}
    later |= {"checkpoints", "files", "work", "peers.json", "state.rocksdb", "tls", "topics"}
    later |= {"stops.json", "isolated", "inherited.yaml"}
    later |= {"containers/volumes", "pools", "python", "releases", "scripts", "trees", "wasm"}
    later |= {"copies"}  # by a worker or its voter
    assert listed - present <= later, "paths that no node has"


@pytest.mark.slow
def test_every_metric_has_a_row_of_its_type(node: NodeProcess) -> None:
    # A labelled metric is served once it has been counted.
    jobctl = Jobctl(node.data)
    for program, code in (("true", 0), ("false", 1)):
        jobctl("run", "--", program, code=code)
    node.call(
        "PUT", "/pipelines/p", {"name": "p", "jobs": {"a": {"type": "command", "cmd": "false"}}}
    )
    jobctl("pipeline", "trigger", "p", code=0)
    until(lambda: node.call("GET", "/pipelines/p")["health"], 30)
    address = json.loads((node.data / "run" / "node.json").read_text())["metrics"]
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=10) as answer:
        text = answer.read().decode()
    types = dict(re.findall(r"^# TYPE (\S+) (\S+)$", text, re.MULTILINE))
    served = {name: type_ for name, type_ in types.items() if not name.endswith("_created")}
    assert {row[0].strip("`"): row[1] for row in table(METRICS, "metric")} == served
    for name, _, labels, _ in table(METRICS, "metric"):
        samples = re.findall(rf"^{name.strip('`')}(?:_count)?{{([^}}]*)}}", text, re.MULTILINE)
        found = {label for sample in samples for label in re.findall(r"(\w+)=", sample)}
        if not name.startswith(("`jobd_gpu_", "`jobd_pool_", "`jobd_stream_lag_")):  # none here
            assert found == set(re.findall(r"\w+", labels)), name


def test_the_page_shows_the_unit_that_install_writes() -> None:
    command = ["/usr/local/jobd/bin/jobd", "start", "--config", str(SYSTEM.config)]
    unit = unit_text(command, SYSTEM.default_data, is_system=True, version=254, groups=["docker"])
    assert f"```ini\n{unit}```" in REFERENCE
