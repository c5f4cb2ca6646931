"""Which launches a node isolates, and which variables they inherit."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.job_types.job_type import LaunchContext
from actors.core.supervisor.isolation import IsolationRules, isolated_variables
from actors.core.supervisor.launch import Isolation, Launch
from actors.errors import Conflict
from actors.model.spec import JobSpec, Placement

PATHS = Isolation(data="/data")
SPEC = JobSpec(name="a", type="command")


def isolation_of(spec, *, is_forced):
    keys = JOB_TYPES["command"].keys_of(spec)
    context = LaunchContext(spec, keys, IsolationRules(PATHS, is_forced), str, "job", 1, "node")
    return JOB_TYPES["command"].launch(Launch(argv=("true",), user=spec.user), context).isolation


def test_a_node_that_isolates_all_jobs_leaves_out_those_that_it_hands_to_a_pool():
    assert isolation_of(SPEC, is_forced=True) == PATHS
    assert isolation_of(replace(SPEC, placement=Placement(pool="ray")), is_forced=True) is None


def test_such_a_node_refuses_another_user():
    assert isolation_of(replace(SPEC, user="ann"), is_forced=False) is None
    with pytest.raises(Conflict, match=r"execution\.isolate"):
        isolation_of(replace(SPEC, user="ann"), is_forced=True)


def test_the_caches_of_other_jobs_are_not_inherited():
    inherited = {"HOME": "/var/lib/jobd-home", "HF_HOME": "/models", "CUDA_HOME": "/usr/local/cuda"}
    expected = {"HOME": "/data/isolated/home", "CUDA_HOME": "/usr/local/cuda"}
    assert isolated_variables(inherited, PATHS) == expected
