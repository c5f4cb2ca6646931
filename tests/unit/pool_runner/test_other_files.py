"""Which other files a copy takes, and when."""

import asyncio

import pytest

from actors.backends.job_folders.other_files import OtherFiles, Pace

TEMPORARY = "jobd-container/tmp/a"


class Carrier:
    """A job that has written files of some sizes, in a pool with some room and a queue."""

    def __init__(self, sizes, room_bytes=1000, wait_s=0):
        self.sizes, self.reservation = sizes, (wait_s, room_bytes)
        self.reserved, self.copies = [], []

    async def look(self):
        return {f"work/{path}": (size, 1) for path, size in self.sizes.items()}

    async def reserve(self, size_bytes):
        self.reserved.append(size_bytes)
        return self.reservation

    async def draft(self, cut):
        self.cut = cut

    async def keep(self, *, is_last=False):
        self.copies.append({name.removeprefix("work/") for name in self.cut.taken})

    def note(self, text):
        raise AssertionError(text)


def last_copy(carrier, artifacts=(), *, has_succeeded=True):
    files = OtherFiles(carrier, 0, ["src/a.py"], artifacts)
    return asyncio.run(files.send_last(artifacts, 0, int(not has_succeeded), has_unmatched=False))


def copy_for_a_moment(carrier, costly_after_ms=0):
    copies = OtherFiles(carrier, costly_after_ms, (), ()).copy_regularly(0.01)
    with pytest.raises(TimeoutError):
        asyncio.run(asyncio.wait_for(copies, 0.3))


def test_packages_and_caches_stay_in_the_pool():
    tags = {f"{folder}/CACHEDIR.TAG": 0 for folder in (".cache", "src")}
    carrier = Carrier(tags | {".venv/a.py": 1, ".cache/blob": 5, "src/model": 1, TEMPORARY: 1})
    assert last_copy(carrier).caches == ((".cache", 5),)
    assert carrier.copies == [{"src/model", TEMPORARY}]


@pytest.mark.parametrize(
    ("written", "has_succeeded", "copies"),
    [
        (["out/a", "log"], True, [{"log"}]),
        (["out/a", "log"], False, [{"out/a", "log"}]),
        (["out/a"], False, []),
    ],
)
def test_artifacts_travel_twice_only_with_the_folder_of_a_failure(written, has_succeeded, copies):
    carrier = Carrier(dict.fromkeys(written, 1))
    last_copy(carrier, ["out"], has_succeeded=has_succeeded)
    assert carrier.copies == copies


@pytest.mark.parametrize(
    ("ran_s", "code", "has_unmatched", "is_kept"),
    [(60, None, False, True), (59, 0, False, False), (59, 0, True, True), (59, None, True, False)],
)
def test_a_quick_job_keeps_its_files_only_if_a_pattern_failed(ran_s, code, has_unmatched, is_kept):
    files = OtherFiles(carrier := Carrier({"log": 1}), 60_000, (), ())
    asyncio.run(files.send_last((), ran_s, code, has_unmatched=has_unmatched))
    assert bool(carrier.copies) is is_kept


def test_files_that_do_not_fit_are_named_and_keep_their_last_copy():
    carrier = Carrier({"large": 8, "small": 1, "medium": 4}, room_bytes=5)
    assert last_copy(carrier).problem.startswith("the job's folder lacks large: ")
    assert (carrier.copies, carrier.cut.held) == ([{"small", "medium"}], {"work/large"})


def test_a_regular_copy_skips_tmp_and_pays_once():
    copy_for_a_moment(carrier := Carrier({"model": 7, TEMPORARY: 1}))
    assert (carrier.copies, sum(carrier.reserved)) == ([{"model"}], 7)


def test_a_regular_copy_waits_for_its_turn_and_for_costly_work():
    copy_for_a_moment(queued := Carrier({"model": 7}, wait_s=60))
    copy_for_a_moment(quick := Carrier({"model": 7}), costly_after_ms=60_000)
    assert (queued.reserved, queued.copies, quick.reserved) == ([7], [], [])


@pytest.mark.limits(POOL_COPY_BYTES_PER_S=10)
def test_the_copies_of_a_pool_share_one_rate():
    pace = Pace()
    assert [round(pace.reserve(size), -1) for size in (1000, 500, 1)] == [0, 100, 150]
