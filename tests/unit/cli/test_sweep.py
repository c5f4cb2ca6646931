"""`jobctl run --sweep` submits a job for each combination of values."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

from jobd.client.job_names import sweep_label
from tests.unit.cli.jobs import spec_of


@pytest.fixture
def sweep(served, jobctl, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def specs(line):
        ran = jobctl("run", "-o", "json", *shlex.split(line), code=0)
        return [spec_of(served, item["id"]) for item in json.loads(ran.out)["items"]]

    return specs


def test_each_combination_is_one_job_even_if_the_command_is_repeated(served, sweep):
    line = "--idempotency-key k --sweep lr=1e-5,2e-5 --sweep b=8,016 -- train {lr} -b={b}"
    specs = sweep(line)
    assert [spec["argv"][1:] for spec in specs] == [
        [lr, b] for lr in ("1e-5", "2e-5") for b in ("-b=8", "-b=016")
    ]
    assert sweep(line) == specs
    assert (
        len(served.api("GET", f"/jobs?label=sweep={specs[0]['labels']['sweep']}").json["items"])
        == 4
    )


def test_the_job_list_tells_the_runs_apart(jobctl, sweep):
    sweep("--sweep lr=1e-5,2e-5 -- train {lr}")
    rows = jobctl("ps").text.splitlines()
    assert sorted(row.split()[2] for row in rows[1:]) == ["lr=1e-5", "lr=2e-5"]


@pytest.mark.parametrize(
    ("labels", "expected"),
    [
        ({"sweep": "s", "sweep.lr": "1"}, "sweep=s"),
        ({"sweep": "mine", "sweep.lr": "1", "jobd.sweep": "s"}, "jobd.sweep=s"),
        ({"sweep": "s", "jobd.sweep": "s"}, "sweep=s"),  # a copy that has changed every value
        ({"sweep": "mine"}, ""),
    ],
)
def test_the_label_that_selects_a_job_s_sweep(labels, expected):
    assert sweep_label({"labels": labels}) == expected


def test_other_braces_and_quoted_commas_are_kept(sweep):
    specs = sweep("""--sweep 'a="1,2",{a}' -- echo {a} ${a} {b} {}""")
    assert [spec["argv"][1:] for spec in specs] == [
        [a, "${a}", "{b}", "{}"] for a in ("1,2", "{a}")
    ]


def test_a_file_s_input_gets_numbers_and_its_code_is_unchanged(sweep):
    code = "export const run = ({lr}) => lr"
    given = {"input": {"lr": "{lr}"}, "environment": {"LR": "{lr}"}, "labels": {"sweep": "mine"}}
    Path("j.yaml").write_text(json.dumps({"name": "j", "type": "js", "code": code} | given))
    first, second = sweep("--sweep lr=1e-5,auto -f j.yaml")
    assert (first["input"], second["input"]) == ({"lr": 1e-5}, {"lr": "auto"})
    assert (first["environment"], first["backend"]["code"]) == ({"LR": "1e-5"}, code)
    sweep_id = second["labels"]["jobd.sweep"]
    assert first["labels"] == {"sweep": "mine", "sweep.lr": "1e-5", "jobd.sweep": sweep_id}


def test_a_mistake_submits_nothing(served, jobctl):
    for flags, cause in {
        "--sweep a": "takes NAME=VALUE",
        "--sweep a=1,": "takes NAME=VALUE",
        "--sweep a=1 --sweep b=2": "doesn't use {b}",
        "--sweep a=1" + ",1" * 500: "501 jobs",
        "--sweep a=1 --follow": "can't be combined",
        "--sweep a=1 --name n --every 1h": "creates a schedule",
        "--sweep a=ok,NOT! --name {a}": "$.jobs[1].name",
    }.items():
        ran = jobctl("run", *flags.split(), "--", "echo", "{a}")
        assert ran.code and cause in ran.err, flags
    assert served.api("GET", "/jobs").json["items"] == []
