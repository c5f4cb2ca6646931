"""An app shares one snapshot and its defaults, and deploys its schedules and servers."""

from __future__ import annotations

import importlib
import sys

import pytest

import jobd
from actors.errors import Conflict, InvalidSpec, Unauthenticated
from jobd.client import Client
from tests.integration.python.deploying import as_default

_JOBS = """\
import os, jobd
app = jobd.App(
    "kiosk", project=True, setup="kiosk.state:prepare", environment={"B": "app"},
    env_file=".env", retry={"max_attempts": 2},
)

@app.job
def purge(days: int) -> int:
    return days

app.schedule("nightly", purge.spec(days=30), cron="0 3 * * *")
deployed = app.deploy()

@app.server
class Till:
    def __init__(self):
        assert "BROKEN" not in os.environ, "no drawer"

    def total(self):
        return 7
"""
_TASKS = """\
import os, pathlib
from kiosk import state
from kiosk.jobs import app

@app.job(environment={"B": "own"})
def look():
    variables = [os.environ.get(name) for name in "ABC"]
    return [*variables, state.prepared, pathlib.Path("price.txt").read_text()]

@app.job(durable=True)
def delegate():
    return look.submit().result()
"""
_FILES = {
    "requirements.txt": "",
    ".env": "A=app\nJOBD_CONTEXT=service\nJOBD_TOKEN=narrow",  # which no call may get
    "price.txt": "5",
    "kiosk/__init__.py": "",
    "kiosk/state.py": "prepared = []\ndef prepare(): prepared.append(1)",
    "kiosk/jobs.py": _JOBS,
    "kiosk/tasks.py": _TASKS,
}


@pytest.fixture
def kiosk(node, tmp_path, monkeypatch):
    (tmp_path / "kiosk").mkdir()
    for name, text in _FILES.items():
        (tmp_path / name).write_text(text)
    monkeypatch.syspath_prepend(tmp_path)
    with as_default(node):
        importlib.import_module("kiosk.tasks")
        yield sys.modules["kiosk"]
        jobd.App("kiosk").deploy(prune=True)
    for name in [name for name in sys.modules if name.partition(".")[0] == "kiosk"]:
        del sys.modules[name]


def test_calls_share_the_first_snapshot_and_merged_defaults(kiosk, tmp_path):
    (tmp_path / "price.txt").write_text("500")
    assert kiosk.tasks.look.submit().result(60) == ["app", "own", None, [1], "5"]
    other = kiosk.tasks.look.options(environment={"B": None, "C": "call"})
    assert other.submit().result(60) == ["app", None, "call", [1], "5"]
    assert kiosk.tasks.delegate.submit().result(60) == ["app", "own", None, [1], "5"]
    importlib.reload(kiosk.state)
    assert kiosk.tasks.look.submit().result(60)[-1] == "500"


def test_data_files_are_read_for_each_call(kiosk, tmp_path):
    look = kiosk.tasks.look.options(files=["price.txt"])
    for price in "6", "70":
        (tmp_path / "price.txt").write_text(price)
        assert look.submit().result(60)[-1] == price


@pytest.mark.thorough
def test_a_deploy_names_a_trigger_that_it_leaves_out(kiosk, capsys):
    app = jobd.App("kiosk")
    purge = app.job(trigger={"stream": {"topic": "days"}})(kiosk.jobs.purge.__wrapped__)
    app.deploy()
    assert "store it with Client().submit(purge.spec())" in capsys.readouterr().err
    with Client() as client:
        client.submit(purge.spec())
        client.triggers.delete("kiosk-purge")


def test_deploy_reports_changes_and_prunes_only_on_request(kiosk, capsys, caplog):
    assert kiosk.jobs.deployed == [("created", "schedule", "kiosk-nightly")]
    assert kiosk.jobs.app.deploy() == [("created", "server", "kiosk-till")]
    assert kiosk.jobs.app.deploy() == []
    later = jobd.App("kiosk")
    later.schedule("nightly", kiosk.jobs.purge.spec(days=30), cron="0 4 * * *")
    assert later.deploy() == [("updated", "schedule", "kiosk-nightly")]
    assert "the server kiosk-till is no longer declared" in capsys.readouterr().err
    with Client() as client:
        command = {"type": "command", "cmd": "true"}
        client.schedules.put(command | {"name": "kiosk-other", "trigger": {"every": "9h"}})
        after_till = {"event": "jobd:job:failed", "filter": {"name": "kiosk-till"}}
        client.submit(command | {"name": "follower", "trigger": after_till})
        assert later.deploy(prune=True) == [("deleted", "server", "kiosk-till")]
        assert "trigger/kiosk-till is still needed by trigger/follower" in caplog.text
        client.triggers.delete("follower")
        assert jobd.Call(client.schedules.fire("kiosk-nightly").id).result(60) == 30
        later.schedule("other", command, every="1h")
        with pytest.raises(Conflict, match="doesn't belong to the app"):
            later.deploy()
        client.schedules.delete("kiosk-other")
        later.schedule("wrong", command, cron="never")
        with pytest.raises(InvalidSpec):
            later.deploy()
        assert "kiosk-other" not in [each.name for each in client.schedules.list()]


def test_a_checked_deploy_keeps_the_working_version(kiosk):
    before_reload = kiosk.jobs.Till
    importlib.reload(kiosk.jobs)
    till = before_reload.deploy(check=True)
    with pytest.raises(jobd.ServerUnavailable, match=r"left as it is.*no drawer"):
        before_reload.deploy(check=True, environment={"BROKEN": "1"})
    assert till.total() == 7
    assert kiosk.jobs.app.deploy(prune=True) == []


@pytest.mark.thorough
def test_functions_follow_a_change_of_the_cluster(kiosk, monkeypatch):
    call = kiosk.jobs.purge.submit(1)
    with monkeypatch.context() as patch:
        patch.setenv("JOBD_TOKEN", "of-another-cluster")
        with pytest.raises(Unauthenticated):
            kiosk.jobs.purge.submit(2)
        assert call.result(60) == 1
