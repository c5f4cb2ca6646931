"""The last copy of a costly result goes only if its disk is low, and JobD tells you.

The oracle knows only that rule: whether the disk has the result, and what the clients say. The
simulated year crosses places, drains, reboots and limits. The way of sending can't affect the rule,
because a result's worth follows from its job's record. The UI shows the `detail` that HTTP returns,
and the jobs of a sweep are started by hand.
"""

from __future__ import annotations

from itertools import product
from typing import NamedTuple, get_args

import pytest

from actors.core.spec.job_types import JOB_TYPES
from actors.errors import NotFound
from actors.model.keeping import ResultKind
from jobd.client import Client
from tests.support.crossing import covering, pairs_of
from tests.support.seeds import chosen_seeds
from tests.support.starts import STARTS
from tests.unit.memory.topics import topics_of
from tests.unit.rules.lone_disk import LoneDisk
from tests.unit.rules.work import on_terminal

pytestmark = pytest.mark.slow

TYPES = {
    "command": {"cmd": "true"},
    "container": {"image": "alpine"},
    "python": {"code": "def train(): ...", "function": "train"},
    "js": {"code": "function main() {}"},
    "wasm": {"module": "train.wasm"},
}
RESULTS = [kind for kind in get_args(ResultKind) if kind != "logs"]  # the page's exception
KEYS = {"artifacts": {"artifacts": ["model.pt"]}, "checkpoint": {"checkpoint": {}}}
FLAGS = {"folder": ["--folder"], "checkpoint": ["--checkpoint"]}
WHY = "was short of disk space"


class Case(NamedTuple):
    type: str
    start: str
    result: str
    fails: bool

    @property
    def is_accepted(self):
        if self.result == "output" and self.fails:
            return False
        if self.type == "js" and self.result != "output":  # it has no folder
            return False
        if self.type == "wasm" and self.result == "checkpoint":
            return False
        needs = {
            "call": self.type == "python",
            "resume": self.result == "checkpoint",
            "server": self.type not in ("js", "wasm"),
        }
        return needs.get(self.start, True)


def cases():
    """Every pair of values, or with `JOBD_TEST_SEEDS` every combination."""
    every = [Case(*values) for values in product(JOB_TYPES, STARTS, RESULTS, (False, True))]
    every = [case for case in every if case.is_accepted]
    return every if chosen_seeds() else covering(every, pairs_of)


def explanations(home, jobctl, job_id, result, folder):
    """Yield what each client says when it is asked for the job, and for the result itself."""
    job = home.call("GET", f"/jobs/{job_id}")
    yield "HTTP", str([job["deleted"], job["output_deleted"]])
    yield "pipe", " ".join(jobctl("job", "get", job_id, code=0).text.split())
    yield "terminal", on_terminal(jobctl, "job", "get", job_id)
    download = ["download", "--to", folder, *FLAGS.get(result, ())]
    ran = jobctl("job", *(["output"] if result == "output" else download), job_id, "--task=0")
    yield "download", " ".join(ran.err.split()) * bool(ran.code)
    with Client(home.served.url, token=home.served.token) as client:
        with pytest.raises(NotFound) as refusal:
            if result == "output":
                client.output(job_id)
            else:
                client.download_files(
                    job_id, to=folder, **{result: True} if result in FLAGS else {}
                )
        yield "Python", str(refusal.value)


@pytest.mark.parametrize("case", cases(), ids=lambda case: ", ".join(map(str, case)))
def test_the_rule(served, jobctl, tmp_path, case):
    with topics_of(served, tmp_path / "topics"):
        home = LoneDisk(served, case.result, fails=case.fails)
        spec = {"name": "train", "type": case.type, "labels": {}} | TYPES[case.type]
        if case.type in ("container", "wasm"):
            with Client(served.url, token=served.token) as client:
                (tmp_path / "train.wasm").write_text("code")
                spec["files"] = [{"set": client.upload(tmp_path / "train.wasm")}]
        STARTS[case.start](home, spec | KEYS.get(case.result, {}))
        home.finish(job_id := home.await_job("train"))
        home.pass_hours(0)
        size_bytes = home.results_bytes

        home.pass_hours(2, 24 * 8, 24 * 8, 24 * 30)
        assert home.results_bytes == size_bytes > 0, "it has gone from a roomy disk"
        job = home.call("GET", f"/jobs/{job_id}")
        kept = [part["kind"] for part in job["kept"]] + ["output"] * bool(job["output_kept"])
        assert case.result in kept and job["result_limits"]
        assert not [alert for alert in home.alerts() if "deleted" in alert]

        home.run_short_of_space()
        assert home.results_bytes == 0
        status = " ".join(jobctl("status", "-o", "wide", code=0).text.split())
        assert f"lost its {case.result}" in status and WHY in status
        (alert,) = [alert for alert in home.alerts() if "deleted" in alert]
        assert f"the {case.result} of" in alert and WHY in alert
        # Two days later, the job is in the history. The history in memory has no tasks.
        for hours in [()] if case.start == "tasks" else [(), (48,)]:
            home.pass_hours(*hours)
            told = dict(explanations(home, jobctl, job_id, case.result, tmp_path / "got"))
            assert not {client: text for client, text in told.items() if WHY not in text}, hours
