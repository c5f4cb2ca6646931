"""A hidden folder with a `CACHEDIR.TAG` is a cache. Elsewhere, only Hugging Face's files are."""

from __future__ import annotations

import pytest

from actors.core.files.caches import Caches

HUB = [".a/hub/CACHEDIR.TAG"]
# The files, the job's own paths, its artifacts, and the cache around `.a/hub/data/1`.
CASES = {
    "a tag in a folder above": (HUB, [], [], ".a/hub"),
    "a tag beside the file": ([".a/hub/data/CACHEDIR.TAG"], [], [], ".a/hub/data"),
    "the outermost of two tags": ([*HUB, ".a/CACHEDIR.TAG"], [], [], ".a"),
    "no tag": ([], [], [], ""),
    "a similar name": ([".a/hub/OLD-CACHEDIR.TAG", ".a/cachedir.tag"], [], [], ""),
    "a folder with the name of a tag": ([".a/CACHEDIR.TAG/x"], [], [], ""),
    "a tag in a folder with a shorter name": ([".a/hu/CACHEDIR.TAG"], [], [], ""),
    "a tag in the top": (["CACHEDIR.TAG"], [], [], ""),
    "a tag on the job's directory": (HUB, [".a/hub"], [], ""),
    "a tag above a sent file": (HUB, ["./.a/hub/sets/train.csv"], [], ""),
    "a job that works in the hidden folder": (HUB, [".a"], [], ""),
    "a tag beside a sent folder": (HUB, [".ab"], [], ".a/hub"),
    "a tag on an artifact": (HUB, [], [".a/hub"], ""),
    "a tag above an artifact": (HUB, [], [".a/*/model/*.pt"], ""),
    "a tag inside an artifact": (HUB, [], [".a"], ""),
    "a tag beside an artifact": (HUB, [], [".a/model", "*.pt"], ".a/hub"),
}
REPO, COMMIT, HASH = "models--distilbert--distilgpt2", "2" * 40, "e" * 64
# As huggingface_hub 2.9 fills a `cache_dir`.
FETCHED = [
    "CACHEDIR.TAG",
    f".locks/{REPO}/{COMMIT}.lock",
    ".locks/.huggingface-shared-blobs.lock",
    f"{REPO}/.no_exist/{COMMIT}/vocab.txt",
    f"{REPO}/blobs/{COMMIT}",
    f"{REPO}/blobs/{HASH}.0a1b2c3d.incomplete",
    f"{REPO}/refs/main",
    f"{REPO}/snapshots/{COMMIT}/onnx/config.json",
    f"{REPO}/trees/{COMMIT}.json",
    "datasets--squad/refs",  # an engine lists empty folders too
    "blobs/.huggingface-shared-blobs",
    f"blobs/ee/{HASH}",
    f"blobs/ee/{HASH}.refs",
]


def caches_of(files, own=(), artifacts=()):
    return dict(Caches(files, own, artifacts).sort(files, str))


def in_models(*paths):
    return [f"models/{path}" for path in (*FETCHED, *paths)]


@pytest.mark.parametrize(("files", "own", "artifacts", "cache"), CASES.values(), ids=CASES)
def test_the_hidden_cache_around_a_file(files, own, artifacts, cache):
    assert caches_of([*files, ".a/hub/data/1"], own, artifacts)[".a/hub/data/1"] == cache


def test_a_hidden_folder_counts_below_a_job_that_works_in_another():
    assert set(caches_of([".a/b/.c/CACHEDIR.TAG", ".a/b/.c/1"], [".a/b"]).values()) == {".a/b/.c"}


def test_a_folder_with_only_fetched_files_is_one_cache():
    assert set(caches_of(in_models()).values()) == {"models"}


def test_fetched_files_are_no_cache_without_their_tag():
    assert set(caches_of([*in_models()[1:], "other/CACHEDIR.TAG"]).values()) == {"", "other"}


@pytest.mark.parametrize(
    "mine",
    [
        "tuned/model.safetensors",
        ".state",
        ".locks/mine",
        "models--mine",
        "models--mine/weights",
        "models--mine/snapshots/epoch-1/weights",
        f"tuned/{REPO}/refs/main",
        f"{REPO}/tuned/weights",
        f"{REPO}/blobs/mine",
        f"{REPO}/snapshots/{COMMIT}-tuned/weights",
        "blobs/mine",
        "blobs/ee/mine",
    ],
)
def test_no_cache_contains_a_file_of_the_job(mine):
    found = caches_of(in_models(mine))
    assert (found[f"models/{mine}"], found.get("models/CACHEDIR.TAG")) == ("", None)
    assert not any(f"models/{mine}".startswith(f"{cache}/") for cache in found.values())
    assert found[f"models/{REPO}/refs/main"].startswith(f"models/{REPO}")


@pytest.mark.parametrize(("own", "artifacts"), [(["models/sent"], []), ([], ["models/tuned"])])
def test_a_folder_with_sent_files_or_artifacts_loses_only_the_fetched_ones(own, artifacts):
    entries = {f"models/{name}" for name in (".locks", REPO, "datasets--squad", "blobs")}
    assert set(caches_of(in_models(), own, artifacts).values()) == entries


def test_the_top_is_no_cache_even_if_it_has_only_fetched_files():
    assert set(caches_of(FETCHED).values()) == {".locks", REPO, "datasets--squad", "blobs"}


def test_fetched_files_that_you_asked_for_are_no_cache():
    assert set(caches_of(in_models(), artifacts=["models"]).values()) == {""}


def test_a_search_that_breaks_off_finds_no_visible_cache():
    def files():
        yield from in_models()
        raise TimeoutError

    with pytest.raises(TimeoutError):
        next(Caches(in_models()).sort(files(), str))
