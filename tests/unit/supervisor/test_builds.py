"""The limits of a build's command, and the registry that gets its login."""

from __future__ import annotations

import os

import pytest

from actors.backends.job_supervisor.containers.build_files import _registry_for_login
from actors.backends.job_supervisor.containers.docker.build_process import log_lines, output_of
from actors.backends.job_supervisor.containers.problems import CannotStartError
from actors.core.supervisor.launch import Build
from actors.core.text.dockerfile import Dockerfile


@pytest.mark.slow
@pytest.mark.limits(IMAGE_BUILD_S=0.01)
def test_an_endless_build_is_killed():
    with pytest.raises(CannotStartError, match="IMAGE_BUILD_S"):
        list(output_of(["sleep", "600"], os.environ, lambda: None))


@pytest.mark.limits(BUILD_LOG_BYTES=100)
def test_a_noisy_build_logs_its_start_and_its_end():
    logged = []
    last = log_lines(output_of(["seq", "5000"], os.environ, lambda: None), logged.append)
    assert logged[:3] == ["1", "2", "3"]
    assert "BUILD_LOG_BYTES" in logged[3]
    assert logged[4:] == last == [str(n) for n in range(4961, 5001)]


def registry(text: str) -> str:
    build = Build(dockerfile="Dockerfile", args={"GIVEN": "given.example"})
    return _registry_for_login(Dockerfile(text.encode()), build)


@pytest.mark.parametrize(
    ("text", "host"),
    [
        ("FROM python\nCOPY --from=other.example/uv /uv /", "index.docker.io"),
        ("FROM --platform=a r.example/a AS a\nFROM python\nFROM a", "r.example"),
        ('ARG A="r.example"\nARG B=$A/b\nFROM ${B}:1', "r.example"),
        ("ARG GIVEN=r.example\nFROM ${GIVEN:-other.example}/a", "given.example"),
    ],
)
def test_the_login_goes_to_the_registry_of_the_base_image(text, host):
    assert registry(text) == host


def test_the_login_never_goes_to_two_registries():
    with pytest.raises(CannotStartError, match="a login for one registry"):
        registry("FROM me/private\nFROM r.example/public")
