"""The wheel's contents, and what a user's type checker sees of them."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path
from zipfile import ZipFile

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.thorough]

ROOT = Path(__file__).parents[3]
BUILT = shutil.ignore_patterns("node_modules", ".next", "out", "static", "__pycache__")
PROGRAM = """
import actors
from jobd.client import AsyncClient, Client

with Client() as client:
    reveal_type(client.submit({"type": "command", "cmd": "true"}))
reveal_type(actors.wait)
reveal_type(actors.NotFound("").retryable)
actors.no_such_verb
client.no_such_verb
client.get_job(7)
reveal_type(client.kv.put)
reveal_type(AsyncClient().kv.list("a"))
reveal_type(AsyncClient().get_job)
"""
FUNCTIONS = """
from typing import assert_type
import jobd

@jobd.job(retry={"max_attempts": 3})
def size(text: str, unit: int = 1) -> int: return 1

@jobd.job
async def fetch(url: str) -> list[str]: return []

@jobd.server(idle="1m")
class Model(jobd.Server):
    def plain(self) -> str: return ""
    @jobd.method
    def size(self, text: str, unit: int = 1) -> int: return 1
    @jobd.method
    async def fetch(self, url: str) -> bytes: return b""

app = jobd.App("shop")

@app.job(retry_for=OSError)
def bill(order: int) -> bytes: raise jobd.Retry(after="1s")

@app.job
async def ping() -> str: raise jobd.Fatal("no")

@app.server(idle="1m")
class Till(jobd.Server): ...

@jobd.step(retry={"max_attempts": 2})
def render(order: int) -> jobd.File: return jobd.File("a")

retry = {"max_attempts": 2}
bill.options(retry=retry, retry_for=(OSError, "KeyError"), timeout=None, project=True)
bill.options(priority="high")  # wrong
jobd.job(retries=3)  # wrong
jobd.App("shop", timeout=30)  # wrong
app.job(yield_after="1m")  # wrong
jobd.server(trigger={})  # wrong
app.server(threads="2")  # wrong
Till.deploy(idel="1m")  # wrong
assert_type(render(1), jobd.File)
render("1")  # wrong
assert_type(bill.submit(1).result(logs=True), bytes)
assert_type(ping.submit().result(), str)
assert_type(Till.deploy(check=True), Till)
assert_type(app.deploy()[0].name, str)
with jobd.testing.inline():
    bill.submit("1")  # wrong

async def call_a_server() -> None:
    model = Model.deploy()
    assert_type(jobd.get_server(Model).plain(), str)
    assert_type(model.size("a", unit=2), int)
    assert_type(next(model.size.map(["a"])), int)
    assert_type(next(model.size.map(["a"], return_exceptions=True)), int | jobd.JobFailed)
    assert_type(await model.fetch("a"), bytes)
    assert_type(next(model.fetch.map(["a"])), bytes)
    model.size(1)  # wrong
    model.size.map([1])  # wrong
    model.other()  # wrong

async def main() -> None:
    assert_type(size("a"), int)
    assert_type(size.options(priority=1).submit("a", unit=2).result(), int)
    assert_type(next(size.map(["a"])), int)
    assert_type(next(size.map(["a"], return_exceptions=True)), int | jobd.JobFailed)
    assert_type(await fetch("a"), list[str])
    assert_type(fetch.submit("a").result(), list[str])
    assert_type(next(fetch.map(["a"])), list[str])
    assert_type(await size.submit_async("a"), jobd.Call[int])
    assert_type(await fetch.call("id"), list[str])
    assert_type(await jobd.Call[int]("id").result_async(1), int)
    await size.submit_async(1)  # wrong
    size.submit(1)  # wrong
    size.submit("a", units=2)  # wrong
    size.map([1])  # wrong
"""


@pytest.fixture(scope="module")
def built_wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Build it from a copy: setuptools leaves files behind."""
    tmp_path = tmp_path_factory.mktemp("wheel")
    source = tmp_path / "source"
    for package in ("actors", "jobd"):
        shutil.copytree(ROOT / package, source / package, ignore=BUILT)
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, source)
    for leftover in ("lib", f"bdist.{sysconfig.get_platform()}/wheel"):
        (folder := source / "build" / leftover / "jobd").mkdir(parents=True)
        (folder / "removed.py").touch()
    without_npm = os.environ | {"JOBD_SKIP_UI": "1", "PATH": ""}
    build = "from jobd.ui.build_backend import build_wheel; build_wheel('..')"
    subprocess.run(
        [sys.executable, "-c", build], cwd=source, env=without_npm, check=True, capture_output=True
    )
    (wheel,) = tmp_path.glob("*.whl")
    return wheel


def test_the_wheel_has_no_files_of_an_earlier_build(built_wheel: Path) -> None:
    with ZipFile(built_wheel) as wheel:
        assert "jobd/removed.py" not in wheel.namelist()


@pytest.fixture(scope="module")
def seen(built_wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> str:
    """The report of mypy, which looks for py.typed in installed packages only."""
    tmp_path = tmp_path_factory.mktemp("user")
    environment = tmp_path / "environment"
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", environment], check=True)
    (packages,) = environment.glob("lib/python*/site-packages")
    with ZipFile(built_wheel) as wheel:
        wheel.extractall(packages)
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    (tmp_path / "program.py").write_text(PROGRAM)
    (tmp_path / "user.py").write_text(FUNCTIONS)
    return subprocess.run(
        [sys.executable, "-m", "mypy", "--strict", "--cache-dir", os.devnull, "--python-executable",
         environment / "bin" / "python", "program.py", "user.py"],
        cwd=tmp_path, capture_output=True, text=True,
    ).stdout  # fmt: skip


def test_a_strict_type_checker_sees_the_types_of_the_wheel(seen: str) -> None:
    assert 'program.py:6: note: Revealed type is "jobd.api' in seen
    assert 'program.py:7: note: Revealed type is "def [R' in seen
    assert 'program.py:8: note: Revealed type is "bool"' in seen
    assert seen.count('has no attribute "no_such_verb"') == 2
    assert 'Argument 1 has incompatible type "int"; expected "str | _HasId"' in seen
    told = "def (namespace: str, key: str, value: bytes, *, if_match: int | None =)"
    assert (
        f'program.py:12: note: Revealed type is "{told} -> jobd.api.views.kv_views.KvItem"' in seen
    )
    assert '"typing.AsyncGenerator[jobd.api.views.kv_views.KvItem, None]"' in seen
    assert "-> typing.Coroutine[Any, Any, jobd.api.views.job_views.JobDetail]" in seen
    assert len(re.findall(r"^(?!user\.py).*: error: ", seen, re.MULTILINE)) == 3


def test_type_checkers_see_the_signature_through_submit_and_map(seen: str) -> None:
    wrong = {str(n) for n, line in enumerate(FUNCTIONS.splitlines(), 1) if line.endswith("# wrong")}
    assert set(re.findall(r"user\.py:(\d+): error", seen)) == wrong, seen
