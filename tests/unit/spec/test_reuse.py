"""The keys `reuse`, `setup` and `around`."""

from __future__ import annotations

import pytest

from actors.core.spec import job_from_mapping
from actors.errors import InvalidSpec
from jobd.api.jobs.written_job import written_job

SCRIPT = {"name": "a", "type": "python", "module": "a.py"}


def spec_with(**keys):
    return job_from_mapping(SCRIPT | {"function": "f"} | keys, now_ms=0)


@pytest.mark.parametrize(
    ("keys", "cause"),
    [
        ({"interactive": True}, "process of their own"),
        ({"setup": "django.setup"}, "MODULE:FUNCTION"),
        ({"around": "a:b", "methods": {}, "trigger": {"serve": {}}}, "to a warm class"),
    ],
)
def test_some_settings_are_refused(keys, cause):
    with pytest.raises(InvalidSpec, match=cause):
        spec_with(reuse=True, **keys)


def test_a_script_has_no_worker():
    with pytest.raises(InvalidSpec, match="only a function"):
        job_from_mapping(SCRIPT | {"reuse": True}, now_ms=0)


def test_only_a_worker_has_an_idle_time():
    spec = spec_with(reuse=True, idle="2h")
    assert job_from_mapping(written_job(spec), now_ms=0) == spec
    assert "idle_ms" not in spec_with(reuse=True, idle="2h", placement={"pool": "ray"}).backend
    with pytest.raises(InvalidSpec, match="set `reuse` to true"):
        spec_with(idle="2h")
