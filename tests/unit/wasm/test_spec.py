"""The keys of a WebAssembly job."""

from __future__ import annotations

import pytest

from actors.core.spec.job import job_from_mapping
from actors.errors import InvalidSpec


@pytest.mark.parametrize(
    ("keys", "path", "message"),
    [
        ({"module": None}, "$.module", "module is missing"),
        ({"bare": True, "artifacts": ["a"]}, "$.artifacts", "a bare module has no directory"),
        ({"resources": {"gpu": 1}}, "$.resources.gpu", "can't use a GPU"),
        ({"cwd": "/"}, "$.cwd", "not wasm"),
        ({"args": ["a\0"]}, "$.args[0]", ""),
    ],
)
def test_keys_that_cannot_work_are_refused(keys, path, message):
    with pytest.raises(InvalidSpec) as refused:
        job_from_mapping({"name": "a", "type": "wasm", "module": "a.wasm"} | keys, now_ms=0)
    (problem,) = refused.value.problems
    assert (problem.path, message in problem.message) == (path, True)
