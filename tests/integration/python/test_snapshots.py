"""A job gets one version of its code, even if the files change while its submitter runs."""

from __future__ import annotations

import importlib
import sys

import pytest

from actors.errors import InvalidInput
from jobd.client import Client
from tests.integration.node_process import running

pytestmark = pytest.mark.sampled

_TASKS = """\
import jobd, pathlib
@jobd.job({keys})
def cents(_=None):
    from till import rates
    return [{version}, rates.VERSION]
"""
_WAYS = ["project=True", "", "files=['.']", "files=['till/rates.py']"]


class Checkout:
    def __init__(self, folder, keys, client):
        self.folder, self._keys, self._client = folder, keys, client
        (folder / "till").mkdir()
        for name in ("requirements.txt", "till/__init__.py", "till/other.py"):
            (folder / name).touch()
        self.pull(1)
        self.tasks, self.rates = map(importlib.import_module, ("till.tasks", "till.rates"))

    def pull(self, version):
        self.write("tasks", _TASKS.format(keys=self._keys, version=version))
        self.write("rates", f"VERSION = {version}")

    def write(self, module, code):
        (self.folder / f"till/{module}.py").write_text(code)

    def cents(self, **keys):
        return self.tasks.cents.options(client=self._client, **keys)

    def versions(self, **keys):
        return self.cents(**keys).submit().result(60)


@pytest.fixture
def checkout(request, node, tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    with Client() as client:
        yield Checkout(tmp_path, getattr(request, "param", _WAYS[0]), client)
    for name in [name for name in sys.modules if name.partition(".")[0] == "till"]:
        del sys.modules[name]


@pytest.mark.parametrize("checkout", _WAYS, indirect=True)
def test_the_last_consistent_version_is_sent_until_the_modules_are_reloaded(checkout, caplog):
    assert checkout.versions() == [1, 1]
    checkout.pull(2)
    assert checkout.versions(environment={"A": "b"}) == [1, 1]
    assert list(checkout.cents().map([0])) == [[1, 1]]
    assert "set" in checkout.cents().spec()["files"][0]
    (warning,) = caplog.messages
    assert "rates.py" in warning
    assert "[outdated_code]" in warning
    importlib.reload(checkout.tasks)
    with pytest.raises(InvalidInput, match=r"rates\.py"):
        checkout.versions()
    importlib.reload(checkout.rates)
    assert checkout.versions() == [2, 2]


@pytest.mark.parametrize("module", ["tasks", "rates"])
@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_change_before_the_first_submission_is_an_error(checkout, module, is_deleted):
    checkout.write(module, "VERSION = 2")
    if is_deleted:
        (checkout.folder / f"till/{module}.py").unlink()
    for send in (checkout.versions, checkout.cents().spec):
        with pytest.raises(InvalidInput, match=rf"{module}\.py"):
            send()


def test_only_new_contents_of_imported_and_sent_modules_count(checkout, caplog):
    (checkout.folder / ".gitignore").write_text("other.py")
    importlib.import_module("till.other")
    checkout.pull(1)
    checkout.write("other", "DEBUG = True")
    del sys.modules["till.rates"]
    checkout.write("rates", "VERSION = 2")
    assert checkout.versions() == [1, 2] and "changed" not in caplog.text


@pytest.mark.parametrize("checkout", _WAYS[:3], indirect=True)
def test_an_imported_module_that_is_ignored_gets_one_warning(checkout, caplog):
    (checkout.folder / "till/.gitignore").write_text("other.py\ntasks.py")
    checkout.cents().spec()
    importlib.import_module("till.other")
    checkout.cents(files=[".", "till/other.py"]).spec()
    assert "imported" not in caplog.text
    for _ in range(2):
        checkout.cents().spec()
    assert caplog.text.count("other.py, but") == 1
    assert "[module_not_sent]" in caplog.text


def test_the_lock_belongs_to_the_snapshot_but_separate_data_does_not(checkout):
    checkout.versions()
    checkout.pull(2)
    (checkout.folder / "requirements.txt").write_text("absent==1")
    (data := checkout.folder / "data.csv").touch()
    spec = checkout.cents(files=["data.csv"]).spec()
    assert not {"project", "dependencies"} & spec.keys()
    assert spec["files"][-1] == {"source": str(data), "target": "data.csv"}


def test_calls_with_other_options_share_a_snapshot(checkout):
    checkout.versions()
    checkout.pull(2)
    keys = {"dependencies": ["six"], "python": "3.13", "environment": {"JOBD_PRELOAD": "six"}}
    spec = checkout.cents(**keys).spec()
    assert (spec["dependencies"], spec["python"]) == (["six"], "3.13")
    assert spec["environment"]["JOBD_PRELOAD"] == "six"


def test_a_snapshot_that_the_cluster_lacks_is_an_error(checkout, tmp_path_factory, monkeypatch):
    checkout.versions()
    checkout.pull(2)
    monkeypatch.setenv("JOBD_DATA", str(data := tmp_path_factory.mktemp("other") / "data"))
    with running(data), Client() as other, pytest.raises(InvalidInput, match=r"rates\.py"):
        checkout.cents().options(client=other).submit()
