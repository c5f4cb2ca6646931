"""An installation in a pool ends in time, and leaves nothing half done."""

import asyncio
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path
from unittest import mock

import pytest

from actors.runners.ray_gateway.worker import RayFacts
from actors.runners.ray_gateway.worker.attempt import Attempt
from actors.runners.ray_gateway.worker.preparation import CannotStart, Preparation


def install_msgspec(target, run):
    preparation = Preparation({}, {}, target, target, ExitStack(), run, None)
    asyncio.run(preparation._install_msgspec(target))


@pytest.mark.limits(PYTHON_INSTALL_S=0.01)
def test_a_hanging_installer_is_given_up(tmp_path):
    with pytest.raises(CannotStart, match=r"need msgspec.*took more than 0\.01 s"):
        install_msgspec(tmp_path / "packages", lambda *_: asyncio.Event().wait())
    assert not list(tmp_path.iterdir())


def test_the_first_of_two_installations_stays(tmp_path):
    async def run(argv, _variables):
        Path(argv[-2], next(names)).mkdir(parents=True)
        return 0, b""

    names = iter(["first", "second"])
    for _ in range(2):
        install_msgspec(tmp_path / "packages", run)
    assert sorted(each.name for each in tmp_path.rglob("*")) == ["first", "packages"]


def test_a_stop_just_after_an_installer_has_exited_keeps_the_job_from_starting(tmp_path):
    async def wait(_):
        attempt._stop(0, {"reason": "lost"})

    launch = defaultdict(list, environment={})
    attempt = Attempt(mock.Mock(), launch, tmp_path, RayFacts())
    with mock.patch(f"{Attempt.__module__}.Process", return_value=mock.Mock(wait=wait)):
        asyncio.run(attempt._install(["uv"], {}))
        with pytest.raises(CannotStart):
            attempt._spawn(["job"], {}, "")
