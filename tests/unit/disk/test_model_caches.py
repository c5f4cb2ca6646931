"""The caches in the jobs' homes are listed, and deleted only by name."""

import asyncio
from contextlib import suppress
from pathlib import Path

import pytest

from actors.backends.disk_users.directories import WORTH_LISTING_BYTES
from actors.backends.disk_users.model_caches import ModelCaches
from actors.errors import Conflict
from jobd.node.wiring.disk_space import job_homes
from jobd.system.user_folders import SYSTEM_HOME


def fill(folder):
    folder.mkdir(parents=True)
    (file := folder / "weights").write_bytes(b"w" * WORTH_LISTING_BYTES)
    return file


def listed(caches):
    return {item.name: item for item in asyncio.run(caches.items())}


@pytest.mark.parametrize(
    ("home", "user", "expected"),
    [
        (SYSTEM_HOME, "jobd", SYSTEM_HOME),
        ("/data", "jobd", Path("/data")),
        ("/people/ada", "ada", None),
        ("/people/jobd", "jobd", None),
        ("/data", "ada", None),
    ],
)
def test_a_persons_home_is_left_alone(monkeypatch, home, user, expected):
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("USER", user)
    assert job_homes(Path("/data")).get("home") == expected


@pytest.mark.slow
def test_a_cache_is_deleted_unless_a_process_reads_it(tmp_path):
    weights, other = (fill(tmp_path / home / ".cache/torch") for home in "ab")
    caches = ModelCaches({name: tmp_path / name for name in "abc"})
    item = listed(caches)["a/torch"]
    with weights.open():
        assert [bool(each.kept_for) for each in listed(caches).values()] == [True, False]
        with pytest.raises(Conflict):
            asyncio.run(caches.delete(item, 0))
    asyncio.run(caches.delete(item, 0))
    assert (weights.parent.exists(), other.exists()) == (False, True)


@pytest.mark.slow
@pytest.mark.parametrize("link", [".cache", ".cache/torch", ".cache/torch/hub"])
def test_no_link_leads_out_of_the_home(tmp_path, link):
    for each in ("home", "outside"):
        fill(tmp_path / each / ".cache/torch/hub")
    caches = ModelCaches({"home": tmp_path / "home"})
    item = listed(caches)["home/torch"]
    (tmp_path / "home" / link).rename(tmp_path / "aside")
    (tmp_path / "home" / link).symlink_to(tmp_path / "outside" / link)
    assert not listed(caches)
    with suppress(NotADirectoryError):
        asyncio.run(caches.delete(item, 0))
    assert (tmp_path / "outside/.cache/torch/hub/weights").exists()
