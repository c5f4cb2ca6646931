"""A running job's checkpoint is copied between its saves, however busy its logs are."""

import asyncio
from itertools import count
from types import SimpleNamespace

import pytest

from actors.backends import regular_copies
from actors.backends.regular_copies import copy_regularly


class Done(Exception):
    pass


class Job:
    """Its file `growing` changes at every look, and it saves during the first draft."""

    def __init__(self, growing):
        self.growing, self.looks, self.drafts = growing, count(), 0

    async def look(self):
        return {self.growing: (next(self.looks), 0), "model.pt": (min(self.drafts, 1), 0)}

    async def draft(self):
        self.drafts += 1

    async def keep(self):
        raise Done(f"kept draft {self.drafts}")

    def note(self, text):
        raise Done(text)


@pytest.mark.parametrize(
    ("growing", "result"),
    [
        ("train.log", "kept draft 2"),
        ("runs/events.out.tfevents.1.pc", "kept draft 2"),
        ("lightning_logs/version_0/metrics.csv", "kept draft 2"),
        ("lightning_logs/version_0/checkpoints/last.ckpt", "last.ckpt keeps changing"),
    ],
)
def test_only_a_copy_without_a_save_in_progress_is_kept(growing, result):
    with pytest.raises(Done, match=result):
        asyncio.run(copy_regularly(Job(growing), 0))


class Timeline:
    """A job whose files have the sizes `sizes_at(second)`. A draft takes `draft_s`."""

    def __init__(self, sizes_at, draft_s):
        self.sizes_at, self.draft_s, self.now_s = sizes_at, draft_s, 0
        self.copies, self.notes = {}, []

    async def sleep(self, seconds):
        self.now_s += int(seconds)
        if self.now_s > 3600:
            raise Done

    async def look(self):
        sizes = self.sizes_at(self.now_s) | {"train.log": self.now_s}
        return {path: (size, 0) for path, size in sizes.items()}

    async def draft(self):
        await self.sleep(self.draft_s)

    async def keep(self):
        self.copies[self.now_s] = self.sizes_at(self.now_s)

    def note(self, text):
        self.notes.append(text)


@pytest.fixture
def an_hour_of(monkeypatch):
    def play(sizes_at, draft_s=5):
        job = Timeline(sizes_at, draft_s)
        monkeypatch.setattr(regular_copies, "asyncio", job)
        monkeypatch.setattr(regular_copies, "time", SimpleNamespace(monotonic=lambda: job.now_s))
        with pytest.raises(Done):
            asyncio.run(copy_regularly(job, 60))
        return job

    return play


@pytest.mark.parametrize("draft_s", [5, 40])
@pytest.mark.parametrize("save_s", [15, 45, 240])
@pytest.mark.parametrize("name", ["weights.csv", "step-{}.txt", "state.log"])
def test_a_slow_save_that_is_named_like_a_log_is_copied_whole(an_hour_of, name, save_s, draft_s):
    def sizes_at(second):
        number, into_s = divmod(second + 270, 400)
        return {name.format(number): min(into_s, save_s)}

    job = an_hour_of(sizes_at, draft_s)
    assert {size for each in job.copies.values() for size in each.values()} == {save_s}
    assert len(job.copies) >= 8 and not job.notes


def test_a_table_that_is_often_saved_is_not_taken_for_a_log(an_hour_of):
    job = an_hour_of(lambda second: {"weights.csv": 9 if second % 7 else 1 - second}, draft_s=1)
    assert {each["weights.csv"] for each in job.copies.values()} == {9}


@pytest.mark.parametrize(
    ("sizes_at", "first_s"),
    [
        (lambda second: {"metrics.csv": second, "train_log.txt": second, "nohup.out": second}, 75),
        (lambda second: {"answers.jsonl": second}, 400),
        (lambda second: {"loss.txt": second % 13}, 400),
        (lambda second: {f"part-{second // 100}.jsonl": second % 100}, 400),
        (lambda second: {"rotated.log": second % 1000}, 75),
        (lambda second: {"stage.log": 10_000 if second < 500 else second}, 75),
    ],
)
def test_a_file_that_never_rests_delays_one_copy_at_most(an_hour_of, sizes_at, first_s):
    job = an_hour_of(sizes_at)
    assert min(job.copies) <= first_s and len(job.copies) >= 43 and not job.notes


def test_the_job_is_told_of_ever_new_tables(an_hour_of):
    job = an_hour_of(lambda second: {f"{'x' * (second // 100)}.csv": second})
    assert "name it *.log" in job.notes[0]
