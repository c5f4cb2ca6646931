"""Which files of the caller go with a JavaScript job."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from jobd.cli.base.failure import Failure
from jobd.cli.specs.module_files import module_files, with_module_files

MAIN = """
import { a } from './lib/a.js';
import './side';
const late = await import("./late.ts");
import missing from './missing.js';
const fs = await import('fs').catch(() => null);
"""


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    (tmp_path / "modules" / "lib").mkdir(parents=True)
    for name, text in {
        "main.js": MAIN,
        "lib/a.js": "export * from '../main.js'; export { b } from '../side.js'",
        "side.js": "",
        "late.ts": "export default 1",
        "other.js": "",
    }.items():
        (tmp_path / "modules" / name).write_text(text)
    return tmp_path


def test_a_module_comes_with_what_it_imports(directory: Path) -> None:
    found = module_files(directory / "modules" / "main.js")
    assert (found["module"], found["code"]) == ("main.js", MAIN)
    assert set(found["modules"]) == {"lib/a.js", "side.js", "late.ts"}


def test_a_spec_names_a_file_beside_it_or_in_modules(directory: Path) -> None:
    spec = {"type": "js", "module": "side.js"}
    assert with_module_files(spec, directory) == spec | {"code": ""}
    assert with_module_files(spec, directory / "modules") == spec | {"code": ""}
    pipeline = {"jobs": {"one": spec, "two": {"type": "command", "cmd": "true"}}}
    assert with_module_files(pipeline, directory)["jobs"]["one"] == spec | {"code": ""}
    for other in (spec | {"code": "1"}, spec | {"module": "none.js"}, {"module": 1}, None):
        assert with_module_files(other, directory) == other


def test_a_file_that_is_not_a_text(directory: Path) -> None:
    (directory / "side.js").write_bytes(b"\xff")
    with pytest.raises(Failure, match=r"side.js can't be read"):
        with_module_files({"module": "side.js"}, directory)


def test_final_steps_and_hooks_take_their_files_too(directory: Path) -> None:
    named = {"module": "side.js"}
    whole = named | {"code": ""}
    pipeline = {"jobs": {}, "finally": {"last": named}}
    assert with_module_files(pipeline, directory)["finally"] == {"last": whole}
    for key, given in (("js", "side.js"), ("js", named), ("job", named)):
        assert with_module_files({"on": "e", key: given}, directory)[key] == whole
    stored = {"on": "e", "js": "none.js"}
    assert with_module_files(stored, directory) == stored


@pytest.mark.slow
@pytest.mark.parametrize(
    ("remote", "is_clone"),
    [
        ("git@Example.org:me/app.git", True),
        ("ssh://git@example.org:2222/me/app", True),
        ("https://me@example.org/me/app/", True),
        ("https://example.org/you/app.git", False),
    ],
)
def test_a_clone_is_recognized_by_any_url_of_its_repository(tmp_path, remote, is_clone):
    (tmp_path / "a.py").write_text('# /// script\n# dependencies = ["rich"]\n# ///\n')
    for command in (["init"], ["add", "a.py"], ["remote", "add", "upstream", remote]):
        subprocess.run(["git", *command], cwd=tmp_path, check=True, capture_output=True)
    files = [{"git": "https://example.org/me/app.git", "target": "src/"}]
    job = with_module_files({"type": "python", "module": "a.py", "files": files}, tmp_path)
    if is_clone:
        assert (job["module"], job["dependencies"], job.get("code")) == ("src/a.py", ["rich"], None)
    else:
        assert job["module"] == "a.py" and "rich" in job["code"]
