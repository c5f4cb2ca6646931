"""The options that a container job shares with Docker, from the spec to the engine's request."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core.spec import job_from_mapping
from actors.errors import InvalidSpec
from actors.runners.job_supervisor.containers.docker.request import create_request
from actors.runners.job_supervisor.containers.engine import Image
from jobd.api.jobs.written_job import written_job
from tests.unit.spec.containers import launch_of, spec_of

NEW = [
    {"init": False},
    {"network": "host"},
    {"extra_hosts": {"db": "::1"}},
    {"ulimits": {"memlock": -1}},
    {"volumes": ["/a:/b:Z"]},
]


@pytest.mark.parametrize("keys", [*NEW, {"kill_signal": "TERM"}, {"kill_signal": "INT"}])
def test_an_option_is_written_back(keys) -> None:
    assert job_from_mapping(written_job(spec_of(keys)), now_ms=0) == spec_of(keys)


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"deploy": {"resources": {}}}, "Docker Compose; use `resources: {gpu: 1"),
        ({"limits": {"memlock": -1}}, "in `ulimits`"),
        ({"ulimits": {"nofile": 9}}, "use `limits.nofile`"),
        ({"ulimits": {"stack": {"soft": -1, "hard": 9}}}, "above the hard limit"),
        ({"extra_hosts": ["db:example.com"]}, "a name and an IP address"),
        ({"network": "host", "ports": ["80:80"]}, "remove `ports`"),
        ({"ports": [0]}, "from 1 to 65535"),
        ({"ports": ["80/udp"]}, "such as 8080:80"),
        ({"volumes": ["/a:/b:z,Z"]}, "expected a volume"),
    ],
)
def test_a_mistake_gets_a_remedy(keys, message) -> None:
    with pytest.raises(InvalidSpec) as raised:
        spec_of(keys)
    (problem,) = raised.value.problems
    assert message in problem.message


def test_a_free_port_needs_newer_nodes() -> None:
    spec = spec_of({"ports": [8888, "80:80"]})
    assert spec == spec_of({"ports": ["8888", "80:80"]})


def test_memory_may_be_locked_without_a_limit() -> None:
    request = create_request(launch_of({"ulimits": {"memlock": "unlimited"}}), "k")
    assert request["HostConfig"]["Ulimits"] == [{"Name": "memlock", "Soft": -1, "Hard": -1}]


def test_the_image_and_the_job_decide_whether_python_buffers() -> None:
    def setting(keys: dict[str, Any], image: Image) -> list[str]:
        variables = create_request(launch_of(keys), "k", image=image)["Env"]
        return [each for each in variables if each.startswith("PYTHONUNBUFFERED")]

    assert setting({}, Image()) == ["PYTHONUNBUFFERED=1"]
    assert setting({}, Image(variables=frozenset({"PYTHONUNBUFFERED"}))) == []
    assert setting({"environment": {"PYTHONUNBUFFERED": ""}}, Image()) == ["PYTHONUNBUFFERED="]


@pytest.mark.parametrize(("name", "number"), [("", 15), ("QUIT", 3), ("2", 2), ("SIGRTMIN+3", 37)])
def test_the_stop_signal_of_an_image_has_several_forms(name, number) -> None:
    request = create_request(launch_of({}), "k", image=Image(stop_signal=name))
    assert request["StopSignal"] == str(number)


@pytest.mark.parametrize(
    ("keys", "grace_ms"),
    [({}, 10_000), ({"checkpoint": {}}, 60_000), ({"checkpoint": {}, "kill_grace": "10s"}, 10_000)],
)
def test_a_job_with_a_checkpoint_gets_a_minute_to_save(keys, grace_ms) -> None:
    assert spec_of(keys).kill_grace_ms == grace_ms
    assert job_from_mapping(written_job(spec_of(keys)), now_ms=0) == spec_of(keys)
