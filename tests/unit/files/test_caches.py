"""A folder with a `CACHEDIR.TAG` is a cache, unless the job's own files are there."""

from __future__ import annotations

import pytest

from actors.core.files.caches import Caches

HUB = ["a/hub/CACHEDIR.TAG"]
# The files, the job's own paths, its artifacts, and the cache around `a/hub/blobs/1`.
CASES = {
    "a tag in a folder above": (HUB, [], [], "a/hub"),
    "a tag beside the file": (["a/hub/blobs/CACHEDIR.TAG"], [], [], "a/hub/blobs"),
    "the outermost of two tags": ([*HUB, "a/CACHEDIR.TAG"], [], [], "a"),
    "no tag": (["a/hub/blobs/1"], [], [], ""),
    "a similar name": (["a/hub/OLD-CACHEDIR.TAG", "a/cachedir.tag"], [], [], ""),
    "a folder with the name of a tag": (["a/CACHEDIR.TAG/x"], [], [], ""),
    "a tag in a folder with a shorter name": (["a/hu/CACHEDIR.TAG"], [], [], ""),
    "a tag in the top": (["CACHEDIR.TAG"], [], [], ""),
    "a tag on the job's directory": (HUB, ["a/hub"], [], ""),
    "a tag above a sent file": (HUB, ["./a/hub/data/train.csv"], [], ""),
    "a tag below the job's directory": (HUB, ["a"], [], "a/hub"),
    "a tag beside a sent folder": (HUB, ["a/hubs"], [], "a/hub"),
    "a tag below one that doesn't count": ([*HUB, "a/CACHEDIR.TAG"], ["a"], [], "a/hub"),
    "a tag on an artifact": (HUB, [], ["a/hub"], ""),
    "a tag above an artifact": (HUB, [], ["a/*/model/*.pt"], ""),
    "a tag inside an artifact": (HUB, [], ["a"], ""),
    "a tag beside an artifact": (HUB, [], ["a/model", "*.pt"], "a/hub"),
}


@pytest.mark.parametrize(("files", "own", "artifacts", "cache"), CASES.values(), ids=CASES)
def test_the_cache_around_a_file(files, own, artifacts, cache):
    assert Caches(files, own, artifacts).around("a/hub/blobs/1") == cache


def test_a_cache_includes_its_own_folder_but_not_the_one_above():
    assert [Caches(HUB).around(path) for path in ("a/hub", "a")] == ["a/hub", ""]
