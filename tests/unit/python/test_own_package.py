"""A package that nobody asked to send exposes no data, and never gets a submission refused."""

from __future__ import annotations

import pytest

from actors.core.spec.job import job_from_mapping
from jobd.files.sources import prepare, with_sets
from jobd.functions.own_code import with_own_code
from jobd.functions.source import Source


def _spec(root, code="from . import rates"):
    (root / "shop/sub").mkdir(parents=True)
    (root / "shop/sub/rates.py").touch()
    spec = {"name": "a", "type": "python", "code": code}
    return with_own_code(spec, Source(root, "shop/tasks.py", code))


def test_only_modules_are_sent(tmp_path):
    spec = _spec(tmp_path)
    for name in ("secrets.json", "customers.db", "local.py", "../outside.py"):
        (tmp_path / "shop" / name).touch()
    (tmp_path / "shop/.gitignore").write_text("local.py")
    (tmp_path / "shop/linked.py").symlink_to(tmp_path / "outside.py")
    sources = []
    with_sets(spec, tmp_path, sources.append)
    (prepared,) = map(prepare, sources)
    assert {each.path for each in prepared.packed.entries} == {"sub", "sub/rates.py"}
    assert ["linked.py"] in prepared.left_out.values()


@pytest.mark.parametrize("guard", ['__name__ == "__main__"', "TYPE_CHECKING"])
def test_an_import_that_no_job_runs_sends_nothing(tmp_path, guard):
    assert "files" not in _spec(tmp_path / "a", f"if {guard}: import shop")
    assert "files" in _spec(tmp_path / "b", f"if {guard}: pass\nelse: import shop")


def test_a_spec_can_still_get_a_cwd_or_be_posted_as_it_is(tmp_path):
    spec = _spec(tmp_path)
    sent = with_sets(spec, tmp_path, lambda source: prepare(source).packed.summary.digest)
    assert job_from_mapping(sent, now_ms=0).files
    assert not job_from_mapping(sent | {"cwd": "/srv"}, now_ms=0).files
    assert not job_from_mapping(spec, now_ms=0).files
