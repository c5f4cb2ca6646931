"""A running job's files are copied once they are at rest, and no copy mixes two saves."""

import asyncio
from types import SimpleNamespace

import pytest

from actors.backends.job_folders import regular_copies
from actors.backends.job_folders.regular_copies import copy_regularly


class Done(Exception):
    pass


class Timeline:
    """A job whose files have the sizes `sizes_at(second)`. A draft takes `draft_s`."""

    def __init__(self, sizes_at, draft_s, until_s, time):
        self.sizes_at, self.draft_s, self.until_s, self.now_s = sizes_at, draft_s, until_s, 0
        self.time = time  # of each file
        self.copies, self.busy, self.notes, self.last = {}, {}, [], {}

    async def sleep(self, seconds):
        self.now_s += int(seconds)
        if self.now_s > self.until_s:
            raise Done

    async def look(self):
        sizes = self.sizes_at(self.now_s) | {"train.log": self.now_s}
        return {path: (size, self.time) for path, size in sizes.items()}

    async def draft(self, cut):
        await self.sleep(self.draft_s)
        self.cut, self.read = cut, self.sizes_at(self.now_s)

    async def keep(self):
        taken = {path: size for path, size in self.read.items() if path in self.cut.taken}
        taken |= {path: size for path, size in self.cut.lengths if path in taken}
        self.last = taken | {path: self.last[path] for path in self.cut.kept(self.last)}
        self.copies[self.now_s], self.busy[self.now_s] = self.last, self.cut.busy

    def note(self, text):
        self.notes.append(text)


@pytest.fixture
def an_hour_of(monkeypatch):
    def play(sizes_at, draft_s=5, every_s=60, until_s=3600, time=0.5):
        job = Timeline(sizes_at, draft_s, until_s, time)
        monkeypatch.setattr(regular_copies, "asyncio", job)
        monkeypatch.setattr(regular_copies, "time", SimpleNamespace(monotonic=lambda: job.now_s))
        with pytest.raises(Done):
            asyncio.run(copy_regularly(job, every_s))
        return job

    return play


def test_an_outage_at_the_start_delays_only_its_own_copies(an_hour_of):
    failures = []

    def sizes_at(second):
        if second < 90 and len(failures) < 1000:  # the limit ends a loop that never pauses
            failures.append(second)
            raise OSError("the pool can't be reached")
        return {"last.pt": 1}

    job = an_hour_of(sizes_at, until_s=180)
    assert failures == [0, 60] and len(job.notes) == 1
    assert job.last == {"last.pt": 1}


@pytest.mark.parametrize("name", ["out/{}.json", "llama3/{:x}x/answer.json"])
def test_a_batch_with_a_file_for_each_item_is_copied_in_every_interval(an_hour_of, name):
    def sizes_at(second):
        return {name.format(item): 2 for item in range(second)}

    job = an_hour_of(sizes_at, draft_s=1, every_s=20, until_s=120)
    assert len(job.copies) >= 4 and all(job.busy.values()) and not job.notes
    assert all(len(copy) >= second - 14 for second, copy in job.copies.items())


@pytest.mark.slow
@pytest.mark.parametrize(("period_s", "every_s"), [(8, 900), (45, 10), (400, 60), (400, 900)])
def test_saves_are_copied_beside_a_database_that_never_rests(an_hour_of, every_s, period_s):
    job = an_hour_of(lambda s: {"last.pt": 999 - s // period_s, "mlflow.db": s}, 1, every_s)
    second, copy = max(job.copies.items())
    assert second > 3500 - every_s and "mlflow.db" not in copy
    assert (999 - copy["last.pt"] + 1) * period_s > second - 100
    assert "mlflow.db" in job.busy[second]


@pytest.mark.slow
@pytest.mark.parametrize("has_database", [False, True])
@pytest.mark.parametrize(("file_s", "every_s"), [(4, 300), (30, 20), (30, 60), (80, 300)])
@pytest.mark.parametrize("way", ["in place", "renamed", "at once", "numbered"])
def test_no_copy_mixes_two_saves(an_hour_of, way, file_s, every_s, has_database):
    def sizes_at(second):
        save, into_s = divmod(second + 310, 317)
        sizes = {"mlflow.db": second} if has_database else {}
        for index, name in enumerate(("model", "optimizer", "step")):
            begin_s, end_s = index * file_s * (way != "at once"), (index + 1) * file_s
            old, new = f"step-{save - 1}/{name}", f"step-{save}/{name}"
            old, new = (old, new) if way == "numbered" else (name, name)
            sizes[old] = save * 1000 - 1000
            if into_s >= end_s:
                sizes[new] = save * 1000
            elif into_s >= begin_s:
                sizes[f"{new}.tmp" if way == "renamed" else new] = 1 + into_s
        return sizes

    job = an_hour_of(sizes_at, every_s=every_s, until_s=1500)
    for copy in list(job.copies.values())[1:]:
        saved = [size for path, size in copy.items() if path != "mlflow.db"]
        assert all(size % 1000 == 0 for size in saved)
        assert way == "numbered" or len(set(saved)) <= 1
        assert way != "numbered" or saved.count(max(saved)) == 3
    assert max(size for size in job.last.values() if size % 1000 == 0) >= 3000


@pytest.mark.parametrize("names", [["study.db"], ["runs.sqlite3", "runs.sqlite3-wal"]])
def test_a_database_that_never_rests_is_copied_between_two_writes(an_hour_of, names):
    job = an_hour_of(lambda second: dict.fromkeys(names, second // 2), draft_s=1, until_s=600)
    assert 6 <= len(job.copies) <= 10 and not job.notes
    for second, copy in job.copies.items():
        assert copy == dict.fromkeys(names, second // 2) and job.busy[second]
        assert (second - 1) // 2 == second // 2  # no write fell into the draft


def test_a_database_is_never_ahead_of_the_files_that_it_lists(an_hour_of):
    def sizes_at(second):
        return {"done.db": second // 2} | {f"out/{item}.json": 2 for item in range(second // 2)}

    job = an_hour_of(sizes_at, draft_s=1, until_s=300)
    assert job.copies and all("done.db" not in copy for copy in job.copies.values())


def test_a_busy_database_is_left_out_where_times_are_whole_seconds(an_hour_of):
    job = an_hour_of(lambda second: {"study.db": second // 2}, draft_s=1, until_s=300, time=0)
    assert job.copies and all("study.db" not in copy for copy in job.copies.values())


@pytest.mark.parametrize("busy", ["data", "data-wal"])
def test_a_database_and_its_journal_come_from_the_same_moment(an_hour_of, busy):
    def sizes_at(second):
        after_pause = max(0, second - 150)
        sizes = dict.fromkeys(("data", "data-wal"), min(second, 1) + after_pause // 100)
        return sizes | {busy: min(second, 1) + after_pause, "last.pt": second // 100}

    job = an_hour_of(sizes_at, draft_s=1, until_s=900)
    assert {(each["data"], each["data-wal"]) for each in job.copies.values()} == {(1, 1)}
    assert job.last["last.pt"] >= 7


@pytest.mark.parametrize("ledger", ["jobs.log", "joblog"])
def test_a_log_never_lists_an_item_whose_result_the_copy_lacks(an_hour_of, ledger):
    def sizes_at(second):
        return {ledger: second} | {f"out/{item}.json": 2 for item in range(second)}

    job = an_hour_of(sizes_at, draft_s=1, every_s=20, until_s=120)
    assert len(job.copies) >= 4
    for second, copy in job.copies.items():
        assert second - 14 <= copy[ledger] <= len(copy) - 1


def test_a_quiet_copy_has_no_line_of_an_item_that_ends_during_the_draft(an_hour_of):
    def sizes_at(second):
        items = second // 17
        return {"jobs.log": items} | {f"out/{item}.json": 2 for item in range(items)}

    job = an_hour_of(sizes_at, draft_s=9, until_s=600)
    assert len(job.copies) >= 6 and not any(job.busy.values())
    assert all(copy["jobs.log"] == len(copy) - 1 for copy in job.copies.values())


@pytest.mark.parametrize("size_at", [lambda s: s, lambda s: 1000 - s], ids=["grows", "shrinks"])
def test_a_rewritten_status_is_neither_cut_nor_ahead_of_the_results(an_hour_of, size_at):
    def sizes_at(second):
        return {"status.json": size_at(second)} | {f"out/{item}.json": 2 for item in range(second)}

    job = an_hour_of(sizes_at, draft_s=1, every_s=20, until_s=120)
    assert len(job.copies) >= 2 and all("status.json" not in e for e in job.copies.values())


def test_a_save_that_outpaces_a_copy_does_not_cost_the_other_files(an_hour_of):
    job = an_hour_of(lambda s: {"last.pt": s // 30} | ({"first.pt": 1} if s else {}), draft_s=40)
    assert job.last["first.pt"] == 1


def test_a_table_is_copied_beside_a_file_that_never_rests(an_hour_of):
    job = an_hour_of(lambda second: {"answers.jsonl": second, "cache.bin": second}, until_s=900)
    assert job.last.keys() == {"answers.jsonl"} and job.last["answers.jsonl"] > 800
    assert all("cache.bin" in busy for busy in job.busy.values())


@pytest.mark.parametrize("made_s", [0, 1], ids=["sent", "made by the job"])
@pytest.mark.parametrize(("draft_s", "every_s"), [(1, 20), (5, 60)])
def test_a_batch_that_deletes_each_input_is_copied(an_hour_of, made_s, draft_s, every_s):
    def sizes_at(second):
        inputs = {f"files/in/{item}.jpg": 1 for item in range(second, 400) if second >= made_s}
        return inputs | {f"files/out/{item}.json": 2 for item in range(second)}

    job = an_hour_of(sizes_at, draft_s, every_s, until_s=300)
    assert len(job.copies) >= 3 and not job.notes
    for second, copy in job.copies.items():
        assert {f"files/out/{item}.json" for item in range(second - 20)} <= copy.keys()
        assert "files/in/0.jpg" not in copy and "in/" in job.busy[second]


def test_a_job_is_told_if_another_file_spoils_each_draft(an_hour_of):
    def sizes_at(second):
        return {f"files/in/{item}.jpg": 1 + (item < second) for item in range(200)}

    job = an_hour_of(sizes_at, draft_s=1, every_s=20, until_s=150)
    (note,) = job.notes
    assert "keeps changing or deleting older files, such as in/" in note and not job.copies


@pytest.mark.parametrize("draft_s", [5, 40])
@pytest.mark.parametrize("save_s", [15, 45, 240])
@pytest.mark.parametrize("name", ["weights.csv", "step-{}.txt", "state.log"])
def test_a_slow_save_that_is_named_like_a_log_is_copied_whole(an_hour_of, name, save_s, draft_s):
    def sizes_at(second):
        number, into_s = divmod(second + 270, 400)
        return {name.format(number): min(into_s, save_s)}

    job = an_hour_of(sizes_at, draft_s)
    assert {size for each in job.copies.values() for size in each.values()} == {save_s}
    assert len(job.copies) >= 8


def test_a_table_that_is_often_saved_is_not_taken_for_a_log(an_hour_of):
    job = an_hour_of(lambda second: {"weights.csv": 9 if second % 7 else 1 - second}, draft_s=1)
    assert {each.get("weights.csv", 9) for each in job.copies.values()} == {9} and job.last


@pytest.mark.parametrize(
    ("sizes_at", "first_s"),
    [
        (lambda second: {"metrics.csv": second, "train_log.txt": second, "nohup.out": second}, 75),
        (lambda second: {"answers.jsonl": second}, 400),
        (lambda second: {"loss.txt": second % 13}, 400),
        (lambda second: {"rotated.log": second % 1000}, 75),
        (lambda second: {"stage.log": 10_000 if second < 500 else second}, 75),
    ],
)
def test_a_log_or_a_table_that_never_rests_is_copied_as_it_is(an_hour_of, sizes_at, first_s):
    job = an_hour_of(sizes_at)
    late = [busy for second, busy in job.busy.items() if second > first_s]
    assert len(late) >= 43 and late.count("") >= len(late) - 6


@pytest.mark.parametrize("folder", ["wandb/run-1/files", "mlruns/0/run/artifacts/metrics"])
def test_a_model_in_the_folder_of_a_tracker_is_never_cut_off(an_hour_of, folder):
    def sizes_at(second):
        logs = {"wandb/run-1/run-1.wandb": second, "mlruns/0/run/metrics/val/loss": second}
        saves = range(0, second, 70)
        return logs | {f"{folder}/model-{start}.pt": min(40, second - start) for start in saves}

    job = an_hour_of(sizes_at, draft_s=1, every_s=20, until_s=200)
    copied = [each for copy in job.copies.values() for each in copy.items()]
    assert {size for path, size in copied if path.endswith(".pt")} == {40}
    assert "" in job.busy.values()
