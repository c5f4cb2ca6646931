"""A running job's checkpoint is copied between its saves, however busy its logs are."""

import asyncio
from itertools import count

import pytest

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


class SlowTable(Job):
    """Beside its growing log, it writes a table until its third look."""

    async def look(self):
        self.rows = min(looks := next(self.looks), 3)
        return {self.growing: (looks, 0), "weights.csv": (self.rows, 0)}

    async def draft(self):
        raise Done(f"copied {self.rows} rows")


def test_a_save_that_is_named_like_a_log_gets_time_to_end():
    with pytest.raises(Done, match="copied 3 rows"):
        asyncio.run(copy_regularly(SlowTable("train.log"), 0))
