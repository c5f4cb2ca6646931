"""The module of a WebAssembly job travels as one of its files."""

from __future__ import annotations

import pytest

from actors.errors import InvalidInput
from jobd.files.local_paths import has_local_paths
from jobd.files.sources import with_sets

BUILT = {"step": "build", "artifact": "built.wasm"}


@pytest.fixture
def sent(tmp_path):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/app.wasm").touch()
    return lambda spec, start=".": with_sets(spec, tmp_path / start, lambda source: source.name)


def job(module, **keys):
    return {"type": "wasm", "module": module, **keys}


def test_a_module_keeps_its_path_and_comes_before_the_other_files(sent):
    assert has_local_paths(job("bin/app.wasm"))
    entry = {"set": "app.wasm", "source": "bin/app.wasm", "target": "bin"}
    assert sent(job("bin/app.wasm", files=[BUILT])) == job("bin/app.wasm", files=[entry, BUILT])


def test_a_module_outside_the_folder_of_the_spec_loses_its_path(sent, tmp_path):
    assert sent(job("../bin/app.wasm"), "bin")["module"] == "app.wasm"
    assert sent(job(tmp_path / "bin/app.wasm"))["module"] == "app.wasm"


def test_a_module_is_listed_only_once(sent):
    once = sent(job("bin/app.wasm"))
    assert not has_local_paths(once)
    assert sent(once) == once == sent(job("bin/app.wasm", files=["bin/app.wasm"]))


def test_a_module_that_is_not_here_must_be_among_the_files(sent):
    assert sent(job("built.wasm", files=[BUILT])) == job("built.wasm", files=[BUILT])
    pipeline = {"files": [{"set": "shared"}], "jobs": {"run": job("built.wasm")}}
    assert sent(pipeline) == pipeline
    with pytest.raises(InvalidInput, match=r"built\.wasm can't be sent"):
        sent(job("built.wasm"))


@pytest.mark.parametrize("spec", [job(3), job(None), job("a", files=3), job("a") | {"type": "js"}])
def test_other_specs_stay_as_they_are(sent, spec):
    assert (has_local_paths(spec), sent(spec)) == (False, spec)
