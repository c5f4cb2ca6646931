"""`jobctl job compare` shows how jobs differ, and ranks their results."""

from __future__ import annotations

import asyncio
import json
import time

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.job.finish import Ending
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.job import Output
from actors.model.level import Level
from jobd.api.gateway.reads import Reads
from jobd.api.view_builders.comparison import comparison_of, parameters_of
from jobd.api.views.comparison_views import ComparedJob
from jobd.client import Client
from tests.unit.http.jobs import forget, submit


@pytest.fixture
def served(served):
    set_schema(served, SCHEMA)
    return served


def set_schema(served, schema):
    served.do(served.node.commit, Txn((), ((keys.LEVEL, encode(Level(schema))),)))


def finish(served, job_id, output):
    text = json.dumps(output).encode()
    ending = Ending("succeeded", "exit", exit_code=0, output=Output(text, len(text)))
    served.do(served.node.end, served.do(served.node.start, job_id), ending)


def table(jobctl, *words):
    ran = jobctl("job", "compare", *words, code=0)
    return [line.split() for line in ran.text.splitlines()]


def row(spec=None, **results):
    parameters = parameters_of(spec or {})
    return ComparedJob(id="", name="", state="running", parameters=parameters, results=results)


def test_a_reader_ranks_a_sweep(served, jobctl, monkeypatch):
    line = "run --sweep lr=1e-4,2e-5,0.1 -e OUT=out/{lr} -- train --rate {lr} --loss mse"
    ran = jobctl(*line.split())
    first, second, _ = ran.text.split()[2::2]
    finish(served, first, {"loss": 0.4, "test": {"f1": 1}, "ok": True, "path": "x"})
    finish(served, second, {"loss": 0.3})
    monkeypatch.setenv("JOBD_TOKEN", served.do(served.node.mint, "read"))
    label = ran.err.split("`")[-2].split()[-2:]
    assert [each[4:] for each in table(jobctl, *label, "--sort", "loss")] == [
        ["lr", "loss", "test.f1", "RANK"],
        ["2e-5", "0.3", "-", "best"],
        ["1e-4", "0.4", "1", "-"],
        ["0.1", "-", "-", "-"],
    ]
    by_rate = table(jobctl, *label, "--sort", "-lr")
    assert [each[4] for each in by_rate] == ["lr", "0.1", "1e-4", "2e-5"]
    assert "duration, lr, test.f1, loss" in jobctl("job", "compare", *label, "--sort", "los").err


def test_a_value_that_combines_swept_values_gets_no_column(jobctl):
    sweep = "run --label sweep=a --sweep lr=1e-5,2e-5 --sweep seed=1,5 -- train --out {lr}/{seed}"
    jobctl(*sweep.split())
    assert table(jobctl, "--label", "sweep=a")[0][4:] == ["lr", "seed"]
    jobctl(*f"{sweep}/again".split())
    assert table(jobctl, "--label", "sweep=a")[0][4:] == ["lr", "seed", "out"]


@pytest.mark.limits("COMPARED_ROWS")
def test_a_fan_out_has_a_row_for_each_task_up_to_a_limit(jobctl):
    jobctl("job", "create", "j", f"--tasks={limits.COMPARED_ROWS + 1}", "--", "train")
    ran = jobctl("job", "compare", "j", "-o", "json", code=70)
    tasks = [each["task"] for each in json.loads(ran.out)["items"]]
    assert tasks == list(range(limits.COMPARED_ROWS))
    assert "COMPARED_ROWS" in ran.err
    assert "[incomplete_comparison]" in ran.err
    jobctl("job", "compare", "j", code=0)


def test_jobs_in_the_history_are_compared_too(served, jobctl):
    ran = jobctl("run", "--sweep", "lr=1,2", "train", "{lr}")
    first = ran.text.split()[2]
    served.do(served.node.run, first)
    forget(served, first, kept=True)
    assert [each[4] for each in table(jobctl, "--label", "sweep", "--sort=lr")] == ["lr", "1", "2"]
    served.node.past.is_down = True
    assert "the history is not responding" in jobctl("job", "compare", "--label", "sweep").err
    jobctl("job", "compare", "--label", "sweep", "-o", "name", code=70)


def test_a_single_name_gets_the_command_that_compares_its_namesakes(served, jobctl):
    for rate in "12":
        jobctl("job", "create", "train", "--", "train", "--lr", rate)
    references = jobctl("job", "compare", "train").err.split("`")[1].split()[3:]
    assert [each[4] for each in table(jobctl, *references, "--sort=lr")] == ["lr", "1", "2"]


def test_a_map_has_a_row_for_each_item_that_has_run(served, jobctl):
    group = json.dumps({"jobd.items": [0.1, 0.2, 0.3], "first": 4})
    job_id = jobctl("run", "-d", "--input", group, "train").text.strip()
    finish(served, job_id, {"values": [7, None], "errors": {"1": []}})
    assert [" ".join(each[1:]) for each in table(jobctl, job_id)] == [
        "ITEM NAME STATE DURATION input output",
        "4 train succeeded - 0.1 7",
        "5 train failed - 0.2 -",
    ]


@pytest.mark.parametrize(
    ("key", "first", "second", "expected"),
    [
        ("args", ["--a", "-1", "--b=2"], ["--b", "2", "--a", "1"], {"a": "-1"}),
        ("args", ["--fp16", "opt.lr=1"], ["opt.lr=2"], {"fp16": "true", "opt.lr": "1"}),
        ("args", ["-t", "a", "-t", "b"], ["-t", "b"], {"t": "a b"}),
        ("shell", "run a --p 'x y'", "run b --p it's", {"command": "run a", "p": "'x y'"}),
        ("input", {"a": [1], "b": 1}, {"a": [2], "b": 1}, {"input.a": "[1]"}),
        ("environment", {"JOBD_FROM_PROJECT": "1f"}, {"JOBD_FROM_PROJECT": "2e"}, {}),
    ],
)
def test_only_the_parameters_that_differ_are_kept(key, first, second, expected):
    found = comparison_of([row({key: first}), row({key: second})], "", [])
    assert found.items[0].parameters == expected


def test_long_values_stay_distinct():
    rows = comparison_of([row({"code": "x" * 999 + end}) for end in "ab"], "", []).items
    assert len({each.parameters["code"][:60] for each in rows}) == 2


@pytest.mark.parametrize(("sort", "expected"), [("a", [0, 150, 1100]), ("-a", [1100, 150, 0])])
def test_a_diverged_run_is_never_the_best(sort, expected):
    rows = comparison_of([row(a=each) for each in (150, "NaN", 1100, 0)], sort, []).items
    assert [each.results["a"] for each in rows] == [*expected, "NaN"]


@pytest.mark.parametrize("sort", ["train_loss", "loss.best"])
def test_a_diverged_run_does_not_win_with_its_other_results(sort):
    found = comparison_of([row(loss="NaN", **{sort: 1}), row(loss=3, **{sort: 2})], sort, [])
    assert [each.results["loss"] for each in found.items] == [3, "NaN"]
    assert "diverged" in found.warnings[0]


def test_the_table_has_the_main_results_and_the_wide_one_has_all(served, jobctl, monkeypatch):
    finish(served, job_id := submit(served), {"seconds": 2, "loss": 1, "eval_loss": 1})
    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    monkeypatch.setenv("NO_COLOR", "1")
    assert table(jobctl, job_id)[0][4:] == ["eval_loss", "loss"]
    assert "-o wide" in jobctl("job", "compare", job_id).err
    assert table(jobctl, job_id, "-o", "wide")[0][4:] == ["eval_loss", "loss", "seconds"]


def test_a_comparison_gives_no_needless_hints(served, jobctl, monkeypatch):
    for loss in (1, 2):
        finish(served, submit(served, labels={"a": "b"}), {"loss": loss, "loss.best": loss})
    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    [warning] = jobctl("job", "compare", "--label", "a=b").err.splitlines()
    assert "sort by" in warning and "jobctl get" not in warning


def ranked(sort="", **runs):
    rows = [replace(each, id=name) for name, each in runs.items()]
    found = comparison_of(rows, sort, [])
    return [each.id for each in found.items], found.best


def test_validation_decides_which_run_is_best():
    runs = {"overfitted": row(acc=0.99, val_acc=0.71), "sound": row(acc=0.86, val_acc=0.84)}
    assert ranked(**runs) == (["sound", "overfitted"], "sound")
    assert ranked("val_acc", **runs) == (["overfitted", "sound"], "sound")
    assert ranked("-acc", **runs) == (["overfitted", "sound"], "overfitted")


def marks(sort="", **runs):
    found = comparison_of([replace(each, id=name) for name, each in runs.items()], sort, [])
    assert found.best == next((each.id for each in found.items if each.mark == "best"), None)
    return {each.id: each.mark for each in found.items if each.mark}, found.marked_by


DICE = {"over": row(train_loss=0.05, val_dice=0.61), "sound": row(train_loss=0.3, val_dice=0.84)}


@pytest.mark.parametrize(
    ("sort", "expected"),
    [
        ("", ({}, None)),
        ("duration", ({}, None)),
        ("-val_dice", ({"sound": "highest"}, "val_dice")),
        ("val_dice", ({"over": "lowest"}, "val_dice")),
        ("train_loss", ({"over": "best"}, "train_loss")),
        ("-train_loss", ({"over": "best"}, "train_loss")),
    ],
)
def test_the_sort_chooses_the_result_and_its_sign_only_an_unknown_direction(sort, expected):
    assert marks(sort, **DICE) == expected


@pytest.mark.parametrize(
    "names",
    [
        "train_loss",
        "loss",
        "train_acc lr",
        "loss val_dice",
        "test_acc val_dice",
        "loss best_val_f1",
    ],
)
def test_no_run_is_marked_by_a_guess(names):
    rows = [row(**dict.fromkeys(names.split(), n)) for n in (1, 2)]
    found = comparison_of(rows, "", [])
    assert (found.best, [each.mark for each in found.items]) == (None, ["", ""])
    assert "no run is marked" in found.warnings[0]


def test_a_warning_keeps_the_remedy_that_the_node_gave_it(served, jobctl, caplog):
    ids = jobctl("run", "--sweep", "lr=1,2", "train", "{lr}").text.split()[2::2]
    for number, job_id in enumerate(ids):
        finish(served, job_id, {"loss": number})
    with Client(served.url, token=served.token) as client:
        (warning,) = client.compare_jobs(*ids).warnings
    (notice,) = [record.notice for record in caplog.records if hasattr(record, "notice")]
    assert notice.remedy.startswith("sort by") and notice.message == warning
    assert notice.line in jobctl("job", "compare", *ids).err


def test_a_validation_result_is_shown_whatever_its_name():
    names = ["loss", "eval_runtime", "eval_loss", "eval_f1", "eval_acc", "eval_dice"]
    found = comparison_of([row(**dict.fromkeys(names, n)) for n in (1, 2)], "", [])
    assert found.main_metrics == ["eval_loss", "eval_f1", "eval_acc", "eval_dice"]
    assert (found.marked_by, found.warnings) == ("eval_loss", [])


def test_runs_with_the_same_result_share_the_mark():
    runs = {"a": row(acc=1), "b": row(acc=0.5), "c": row(acc=1)}
    assert marks(**runs) == ({"a": "best", "c": "best"}, "acc")


def test_the_table_says_highest_where_it_does_not_know_what_is_best(served, jobctl):
    ids = [submit(served) for _ in DICE]
    for job_id, each in zip(ids, DICE.values(), strict=True):
        finish(served, job_id, each.results)
    assert table(jobctl, *ids)[0][4:] == ["val_dice", "train_loss"]
    assert "-val_dice" in jobctl("job", "compare", *ids).err
    assert table(jobctl, *ids, "--sort", "-val_dice")[1][4:] == ["0.84", "0.3", "highest"]


@pytest.mark.parametrize("sort", ["", "val_loss"])
def test_a_failed_run_ranks_last(sort):
    crashed = replace(row(val_loss=0.1), state="failed")
    assert ranked(sort, a=crashed, b=row(), c=row(val_loss=2)) == (["c", "b", "a"], "c")
    assert ranked(sort, a=crashed, b=crashed)[1] is None


@pytest.mark.parametrize("other", [row(), row(val_loss=1), row(**{"-val_loss": 2})])
def test_a_run_that_has_beaten_none_is_not_the_best(other):
    assert ranked(a=row(val_loss=1), b=other)[1] is None


def test_the_id_of_a_fan_out_marks_only_its_first_row():
    tasks = [replace(row(val_loss=2 - n), id="j", task=n) for n in range(2)]
    assert [comparison_of(tasks, sort, []).best for sort in ("", "-val_loss")] == ["j", None]


def test_a_few_results_are_the_main_ones():
    names = ["lr", "train_loss", "train_acc", "test_loss", "val_loss", "val_loss.best", "val_acc"]
    found = comparison_of([row(**dict.fromkeys(names, 1))], "", [])
    assert found.main_metrics == ["val_loss", "val_acc", "test_loss"]
    assert comparison_of([row(output=1)], "", []).main_metrics == ["output"]


def test_a_sweep_of_loss_functions_is_sorted_by_the_result():
    rows = [row({"args": ["--loss", name]}, loss=n) for name, n in (("l1", 2), ("mse", 1))]
    assert [each.results["loss"] for each in comparison_of(rows, "loss", []).items] == [1, 2]


def test_an_interrupted_run_has_its_whole_duration_and_a_warning(served, jobctl):
    straight, resumed = submit(served), submit(served)
    served.do(served.node.end, served.do(served.node.start, resumed), Ending("preempted", "held"))
    time.sleep(0.01)  # the wait in the queue doesn't count
    for job_id in (straight, resumed):
        finish(served, job_id, {"train_loss": 0, "train_runtime": 1})
        ran = jobctl("job", "compare", job_id, "-o", "json", code=0)
        assert ("train_loss" in ran.err) == (job_id == resumed)
    first, last = served.node.state.get(keys.job(resumed)).record.last
    running_ms = last.ended_ms - first.started_ms - (last.started_ms - first.ended_ms)
    assert json.loads(ran.out)["items"][0]["duration_ms"] == running_ms
    assert "attempt 2; add `--attempt 1`" in jobctl("logs", resumed).err
    assert not jobctl("logs", straight).err and not jobctl("logs", resumed, "--attempt=2").err


@pytest.mark.limits("COMPARED_COLUMNS")
def test_too_many_columns_are_cut_except_for_the_sorted_column():
    most = limits.COMPARED_COLUMNS
    found = comparison_of([row(**{f"n{i}": i for i in range(most + 1)})], f"n{most}", [])
    assert (len(found.results), found.results[0]) == (most, f"n{most}")
    assert "COMPARED_COLUMNS" in found.warnings[0] and found.truncated


def test_a_slow_node_causes_a_warning(served, jobctl, monkeypatch):
    job_id = submit(served)
    served.do(served.node.start, job_id)
    assert "not responding" not in jobctl("job", "compare", job_id).err
    monkeypatch.setattr(Reads, "metrics", lambda *_: asyncio.Event().wait())
    assert "a node is not responding" in jobctl("job", "compare", job_id).err
