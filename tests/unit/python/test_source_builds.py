"""Jobs share an environment of wheels, and one with builds only if their variables agree."""

from __future__ import annotations

import os

import pytest

from actors.core.python.variables import BUILD_RECORD, BUILD_VARIANT
from actors.runners.python import READY
from actors.runners.python.environments.choice import Needs, environment_of
from actors.runners.python.environments.source_builds import record_builds

UNFIT = dict.fromkeys(("JOBD_JOB_ID", "CUDA_VISIBLE_DEVICES", "PYTHONPATH", "HIDDEN"), "1")


@pytest.fixture
def chosen(tmp_path):
    def choose(**variables):
        needs = Needs(["a"], "", variables, str(tmp_path), is_command=True, secrets=["HIDDEN"])
        return environment_of(needs, tmp_path)

    return choose


def install(environment, *, is_built=False, has_asked_build=False):
    (about := environment.path / "lib/python3/site-packages/a-1.dist-info").mkdir(parents=True)
    if is_built:
        (about / "uv_build.json").touch()
    variant = environment.variables[BUILD_VARIANT]
    record_builds(environment.path, variant, has_asked_build=has_asked_build)
    (environment.path / READY).touch()
    return environment.path


def test_a_build_gets_all_variables_but_secrets_and_those_of_an_attempt(chosen):
    variables = chosen(FLAVOR="mint", HF_TOKEN="plain", MAX_JOBS="2", **UNFIT).variables
    assert variables.keys() >= {"FLAVOR", "HF_TOKEN", "MAX_JOBS"}
    assert not variables.keys() & UNFIT.keys()


def test_all_jobs_share_wheels(chosen):
    assert install(chosen(LR="1")) == chosen(LR="2").path == chosen().path


@pytest.mark.parametrize("fact", ["is_built", "has_asked_build"])
@pytest.mark.parametrize("first", [{}, {"FLAVOR": "mint"}])
def test_a_build_suits_only_its_variables(chosen, fact, first):
    path = install(chosen(**first), **{fact: True})
    assert chosen(**first, **UNFIT, MAX_JOBS="2").path == path
    others = [{"FLAVOR": "lime"}, first | {"LR": "1"}, {} if first else {"FLAVOR": "mint"}]
    assert len({path, *(chosen(**other).path for other in others)}) == 4


def test_a_variant_outlasts_the_first_environment(chosen):
    first = install(chosen(), is_built=True)
    variant = install(chosen(FLAVOR="mint"), is_built=True)
    (first / READY).unlink()
    assert chosen(FLAVOR="mint").path == variant != first


@pytest.mark.parametrize("is_built", [False, True])
def test_an_environment_without_a_record_was_built_without_variables(chosen, is_built):
    path = install(chosen(), is_built=is_built)
    (path / BUILD_RECORD).unlink()
    os.mkfifo(path / BUILD_RECORD)
    assert chosen().path == path
    assert (chosen(FLAVOR="mint").path == path) != is_built
