"""A function prefers its caller's Python, as a project does."""

from __future__ import annotations

import sys

import pytest

import jobd

OWN = "{}.{}".format(*sys.version_info)


def plain() -> None:
    """Do nothing."""


def preferred(**options):
    return jobd.job(**options)(plain).spec().get("environment", {}).get("JOBD_PROJECT_PYTHON")


@pytest.mark.parametrize(
    "options", [{}, {"dependencies": ["six"]}, {"environment": {"A": "b"}}, {"python": None}]
)
def test_a_function_prefers_its_callers_python(options):
    assert preferred(**options) == OWN


@pytest.mark.parametrize(
    "options", [{"python": "3.12"}, {"pool": "ray"}, {"placement": {"pool": "ray"}}]
)
def test_its_own_choice_and_that_of_a_pool_come_first(options):
    assert preferred(**options) is None


def test_a_job_passes_on_only_the_preference_that_it_has(monkeypatch):
    monkeypatch.setenv("JOBD_JOB_ID", "j")
    assert preferred() is None
    monkeypatch.setenv("JOBD_PROJECT_PYTHON", "3.99")
    assert preferred() == "3.99"
